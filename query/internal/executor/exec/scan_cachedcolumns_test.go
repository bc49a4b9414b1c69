package exec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// A range of keys has the same rows, whether it is read by row or by column.
func TestRangesOfKeysInColumns(t *testing.T) {
	for _, buckets := range []int{1, 3} {
		d := memory.New(memory.Executed, buckets)
		run := func(sql string) []string {
			rows, err := d.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			return texts(rows, true)
		}
		run("create table t (i int primary key, j int, word text)")
		run("insert into t select i, i % 7, 'w' || i % 100 from generate_series(1, 500) i")
		for _, cond := range []string{
			"i <= 300", "i between 100 and 400", "i > 499", "i < 5", "i > 100 and j = 3", "i > 100 or j = 3", "i in (5, 7) or i > 200", "i > 300 and i < 200",
			"i >= 100 and word < 'w3'",
		} {
			for _, sql := range []string{
				"select count(*), sum(i), min(word) from t where %s", "select i, j from t where %s order by i desc limit 300", "select i from t where %s limit 0",
				"select i, j from t where %s order by j desc, i limit 30",
				"select a.i, b.i from t a join t b on b.i = a.i + 1 where a.%s order by 1",
			} {
				if sql = fmt.Sprintf(sql, cond); cond[0] != 'i' || len(cond) > 12 && sql[7] == 'a' {
					continue // of which only the first column would be that of a table
				}
				d.Answer(memory.Naive)
				want := run(sql)
				for name, way := range map[string]memory.Answer{"columns": memory.Columnar(nil, 50), "local": memory.SharedMemory(nil, 0, 50), "rows": memory.Distributed(nil)} {
					d.Answer(way)
					require.Equal(t, want, run(sql), "%s: %s", name, sql)
				}
			}
		}
	}
}

// The first rows by the key are those that rows in any order would give, whatever type the key has and however many there are.
func TestTopNByKey(t *testing.T) {
	for _, buckets := range []int{1, 3} {
		d := memory.New(memory.Executed, buckets)
		run := func(sql string) []string {
			rows, err := d.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			return texts(rows, true)
		}
		run("create table w (word text, i int, primary key (word, i))")
		run("create table n (i int primary key, word text)")
		run("insert into w select 'w' || i / 3, i from generate_series(1, 1500) i")
		run("insert into n select i, 'w' || i % 10 from generate_series(1, 1500) i")
		for _, sql := range []string{
			"select * from w order by word, i limit 5", "select * from w where word >= 'w3' order by word, i desc limit 70", "select i from w where word > 'w9' order by word, i limit 300",
			"select * from w where word >= 'w3' and i % 5 = 0 order by word, i limit 20", "select * from w where word = 'w30' order by word, i limit 2 offset 1",
			"select * from w where word >= 'w2' and word < 'w21' order by word, i limit 100", "select i from n order by i limit 3 offset 90",
			"select * from n where i > 200 order by i limit 65", "select * from n where i > 200 order by i limit 0", "select * from n where i in (5, 700, 9) order by i limit 2",
			"select * from n where i > 1490 order by i limit 20", "select a.i, b.word from n a join w b on b.i = a.i where a.i > 30 order by a.i limit 10",
		} {
			d.Answer(memory.Naive)
			want := run(sql)
			for name, way := range map[string]memory.Answer{"columns": memory.Columnar(nil, 50), "local": memory.SharedMemory(nil, 0, 50), "rows": memory.Distributed(nil)} {
				d.Answer(way)
				require.Equal(t, want, run(sql), "%s: %s", name, sql)
			}
		}
	}
}
