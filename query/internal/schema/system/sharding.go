package system

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// shardingText implements phantom_sharding: it describes how a table is sharded, in the words of SHARD BY. It returns null for a relation
// that stores no rows. It is a function because pg_dump and psql would copy or show a storage parameter.
func shardingText(w *pgCatalog, a values) (value.Value, error) {
	o := w.relationByOID(uint32(a[0].Int()))
	if o == nil || o.table == nil || o.index != nil || o.table.Group.Method == 0 {
		return value.Value{}, nil
	}
	t := o.table.Table
	clause := t.Group.Method.String()
	if t.Group.Method == catalog.Hash {
		names := make([]string, len(t.Shard))
		for i, column := range t.Shard {
			if names[i] = function.QuoteName(t.Columns[column].Name); t.Columns[column].Hidden {
				names[i] = "row ID"
			}
		}
		clause += fmt.Sprintf(" (%s) buckets %d", strings.Join(names, ", "), t.Group.Buckets)
	}
	if t.AutoSharded {
		clause = "default: " + clause
	}
	return value.NewText(clause), nil
}
