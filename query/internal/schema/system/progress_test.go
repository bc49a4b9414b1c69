package system_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// Each of the two relations lists only its kind of statement, with PostgreSQL's columns.
func TestProgressRows(t *testing.T) {
	of := &catalog.Table{ID: 7, Name: "t"}
	list := []system.Progress{
		{Backend: 3, Database: "shop", DatabaseOID: 17000, Table: of, Command: "COPY FROM", Type: "PIPE", Rows: 10, Bytes: 200},
		{Backend: 4, Database: "shop", Table: of, Index: 2, Command: "CREATE INDEX", Phase: "building", Rows: 30, Total: 50},
	}
	for f, want := range map[system.Fact]map[string]string{
		system.CopyProgress: {"pid": "3", "datid": "17000", "datname": "shop", "command": "COPY FROM", "type": "PIPE", "bytes_processed": "200", "bytes_total": "0", "tuples_processed": "10"},
		system.IndexProgress: {
			"pid": "4", "datname": "shop", "command": "CREATE INDEX", "phase": "building", "tuples_done": "30", "tuples_total": "50", "blocks_total": "0", "index_relid": value.NewInt(value.Int8, int64(system.TableOID(of)+3)).String(),
		},
	} {
		rows := system.ProgressRows(f, list)
		require.Len(t, rows, 1)
		relation := system.Find(system.Catalog, map[system.Fact]string{system.CopyProgress: "pg_stat_progress_copy", system.IndexProgress: "pg_stat_progress_create_index"}[f])
		require.Equal(t, f, relation.FactsOf())
		for i, c := range relation.Columns {
			if text, is := want[c.Name]; is {
				require.Equal(t, text, rows[0][i].String(), c.Name)
			}
		}
	}
}
