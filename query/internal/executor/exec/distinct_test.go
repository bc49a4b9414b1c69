package exec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// DISTINCT aggregates have the same results if each bucket removes its duplicates first: with and
// without other aggregates, and for no rows or only nulls.
func TestDistinctAggregates(t *testing.T) {
	d := memory.New(memory.Executed, 4)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	run("create table t (i int primary key, g int, few int, word text, f float8, d numeric, none int, near int, wide bigint)")
	run("insert into t select i, i % 3, nullif(i * 7 % 50, 9), 'w' || i % 20, i % 6 / 2.0, i % 8 / 4.0, null, i / 2 - 700, (i - 1500)::bigint / 2 * 1000000007 from generate_series(1, 3000) i")
	few := func(r plan.Rel) float64 { // rows of each operator: few enough after grouping
		if _, ok := r.(*plan.Aggregate); ok {
			return 10
		}
		return 100_000
	}
	ways := map[string]memory.Answer{
		"spread": memory.Distributed(nil), "by statistics": memory.Distributed(few), "columns": memory.Columnar(few, 100), "tight": memory.LowMemory(1<<16, few),
	}
	for i, aggs := range []string{
		"count(distinct few)", "count(distinct few), count(*)", "count(*), sum(distinct few), avg(i), min(word), count(distinct few)",
		"count(distinct few % 7)", "count(distinct f), count(f)", "count(distinct d), sum(d), max(i)", "sum(distinct d)", "count(distinct none), count(none)",
		"count(distinct word), max(word)", "count(distinct near), sum(distinct near)", "count(distinct wide), min(distinct wide), max(distinct wide)", "count(distinct wide), count(distinct near)", "count(distinct word), count(distinct few)", "count(distinct few) filter (where i > 9)", "count(distinct g)",
		"array_agg(distinct g), count(*)", "count(distinct few), string_agg(distinct word, ',')",
	} {
		for j, rest := range []string{"", " where i < 0", " where i < 20"} {
			for k, group := range []string{"", " group by g order by g", " group by word, g order by word, g"} {
				if !slowtest.IsSampled(harness.Seed(), 3, i, j, k) {
					continue
				}
				sql := fmt.Sprintf("select %s from t%s%s", aggs, rest, group)
				d.Answer(memory.Naive)
				want := run(sql)
				for name, way := range ways {
					d.Answer(way)
					require.Equal(t, want, run(sql), "%s: %s", name, sql)
				}
			}
		}
	}
}
