package exec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// A series and a recursive query return rows as they are read, so their length has no limit, and a LIMIT ends them.
func TestInfiniteRowsEndAtLimit(t *testing.T) {
	tables := memory.New(memory.Answer(memory.Executed), 1)
	for sql, want := range map[string]int64{
		"select sum(g) from generate_series(1, 300000) g":                                                                   300_000 * 300_001 / 2,
		"select max(g) from (select g from generate_series(1, 9000000000000000000) g limit 5000) x":                         5_000,
		"with recursive n (i) as (select 1 union all select i + 1 from n) select max(i) from (select i from n limit 300) x": 300,
	} {
		rows, err := tables.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		require.Equal(t, want, rows[0][0].Int(), sql)
	}
}
