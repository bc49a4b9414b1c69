package system

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Progress is the progress of a COPY or a CREATE INDEX.
type Progress struct {
	Backend  uint32 // process ID of the session
	Database string
	// DatabaseOID is the OID of Database.
	DatabaseOID uint32
	// Table is the target of the statement. It is nil for COPY of a query.
	Table *catalog.Table
	Index uint16
	// Command, Type and Phase have PostgreSQL's values. Type is only set for COPY and Phase only for an index.
	Command, Type, Phase string
	Rows, Bytes          int64
	// Total is about how many rows an index will have, 0 if that is unknown.
	Total int64
}

// ProgressRows returns the rows of pg_stat_progress_copy if f is CopyProgress, and of pg_stat_progress_create_index
// if it is IndexProgress. It skips the other kind of statement in list.
func ProgressRows(f Fact, list []Progress) [][]value.Value {
	relation := "pg_stat_progress_copy"
	if f == IndexProgress {
		relation = "pg_stat_progress_create_index"
	}
	of := Find(Catalog, relation)
	return of.rows(func(add func(row)) {
		for _, p := range list {
			r := row{"pid": int(int32(p.Backend)), "datid": p.DatabaseOID, "datname": p.Database, "relid": 0, "command": p.Command}
			if p.Table != nil {
				r["relid"] = tableOID(p.Table)
			}
			switch {
			case f == CopyProgress && p.Type != "":
				r["type"], r["bytes_processed"], r["tuples_processed"] = p.Type, int(p.Bytes), int(p.Rows)
			case f == IndexProgress && p.Phase != "":
				r["index_relid"], r["phase"], r["tuples_done"], r["tuples_total"] = tableOID(p.Table)+1+uint32(p.Index), p.Phase, int(p.Rows), int(p.Total)
			default:
				continue
			}
			for _, c := range of.Columns {
				if _, known := r[c.Name]; !known {
					r[c.Name] = 0 // as PostgreSQL has it
				}
			}
			add(r)
		}
	})
}
