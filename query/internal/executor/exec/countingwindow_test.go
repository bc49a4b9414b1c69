package exec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// Row numbers and ranks are right for partitions and peer groups of any length, across batches, and
// with nulls.
func TestNumbering(t *testing.T) {
	d := memory.New(memory.Executed, 3)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	run("create table t (i int primary key, few int, many int, word text)")
	run("insert into t select i, nullif(i % 3, 1), i * 7919 % 900, 'w' || i % 40 from generate_series(1, 4000) i")
	ways := map[string]memory.Answer{"whole": memory.Executed, "local": memory.SharedMemory(nil, 0, 100), "tight": memory.LowMemory(1<<17, nil)}
	for i, over := range []string{"", "partition by few", "partition by few order by many", "order by few", "partition by word, few order by many desc", "partition by many order by i", "order by word nulls first, few"} {
		for j, where := range []string{"", " where i % 5 = 2", " where i < 0"} {
			sql := fmt.Sprintf("select few, many, word, rank() over w, dense_rank() over w from t%s window w as (%s) order by 1, 2, 3, 4", where, over)
			counted := fmt.Sprintf("select count(*), sum(n), max(n), count(distinct n) from (select row_number() over (%s) n from t%s) s", over, where)
			for k, sql := range []string{sql, counted} {
				if !slowtest.IsSampled(harness.Seed(), 2, i, j, k) {
					continue
				}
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
