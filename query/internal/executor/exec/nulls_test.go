package exec_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// Rows with nulls are found in groups whose zone maps would exclude them by their other values: in a
// top-N sort, and in a join with IS NOT DISTINCT FROM.
func TestNullsInGroups(t *testing.T) {
	d := memory.New(memory.Executed, 1)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	// Up and down have greater and lesser values the later a row comes, early and late are null in the
	// first and in the last rows, now is null now and then, and so is wide, whose groups each have the least value.
	run("create table t (i int primary key, up int, down int, early int, late int, now int, wide int)")
	run(`insert into t select i, i, -i, case when i > 700 then i end, case when i < 800 then i end, nullif(i * case when i % 2 = 0 then 1 else -1 end, case when i % 97 = 0 then i * case when i % 2 = 0 then 1 else -1 end end), case when i % 97 = 0 then null when i % 2 = 0 then 1000 - i else -5000 end
		from generate_series(1, 900) i`)
	run("update t set down = null where i in (640, 641, 877)")
	run("update t set up = null where i in (3, 640, 877)")
	run("create table few (k int)")
	run("insert into few values (750), (760), (null)")
	var all []string
	for i, column := range []string{"up", "down", "early", "late", "now", "wide"} {
		for j, order := range []string{"", " desc", " nulls first", " desc nulls last"} {
			for k, limit := range []string{"1", "2 offset 1", "5", "250"} {
				if slowtest.IsSampled(harness.Seed(), 4, i, j, k) {
					all = append(all, fmt.Sprintf("select %s, i from t order by %[1]s%s, i limit %s", column, order, limit))
				}
			}
		}
		all = append(all,
			fmt.Sprintf("select i, k from t join few on %s is not distinct from k order by i, k limit 2000", column),
			fmt.Sprintf("select i, k from t left join few on %s is not distinct from k and i > 600 order by i, k limit 2000", column),
			fmt.Sprintf("select i from t where exists (select 1 from few where k is not distinct from %s) order by i limit 2000", column))
	}
	ways := map[string]memory.Answer{"groups of 10": memory.Columnar(nil, 10), "groups of 64": memory.Columnar(several, 64), "rows": memory.Distributed(nil)}
	for _, sql := range all {
		d.Answer(memory.Naive)
		want := run(sql)
		for name, way := range ways {
			d.Answer(way)
			require.Equal(t, want, run(sql), "%s: %s", name, sql)
		}
	}
}

func several(plan.Rel) float64 { return 100 }

// With NULLS LAST, values replace the nulls of a top-N sort, even if its first thousands of rows are
// all null.
func TestNullsAreLast(t *testing.T) {
	d := memory.New(memory.Executed, 1)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	run("create table t (i int primary key, x int)")
	for from := 0; from < 9000; from += 1000 {
		run(fmt.Sprintf("insert into t select i, null from generate_series(%d, %d) i", from+1, from+1000))
	}
	for _, order := range []string{"x", "-x desc nulls last"} {
		require.Equal(t, []string{"500|8001|8500|"}, run("select count(x), min(i), max(i) from (select i, x from (select i, x from t where i <= 8000 union all select i, i from t where i > 8000) t order by "+order+" limit 500) best"), order)
	}
}

// If one part of an OR is implied by every other part, the OR is reduced to it.
func TestImpliedDisjunctIsReduced(t *testing.T) {
	d := memory.New(memory.Executed, 1)
	for _, sql := range []string{"create table t (a int primary key, b int)", "insert into t values (1, 1), (2, 2), (3, 1)"} {
		_, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	for _, where := range []string{"b = 1 or (b = 1 and a = 3)", "(b = 1 and a = 3) or b = 1", "(a < 3 and b = 1 and a > 0) or (a > 0 and b = 1) or (b = 1 and a = 1 and a > 0)"} {
		rows, err := d.Run(t.Context(), "select a from t where "+where)
		require.NoError(t, err, where)
		require.ElementsMatch(t, []string{"1|", "3|"}, texts(rows, true), where)
	}
}

// A join that runs twice, and only spills the second time, does not use the keys of the first time.
func TestJoinRunsTwice(t *testing.T) {
	d := memory.New(memory.Executed, 1)
	var q *plan.Query
	run := func(sql string) {
		_, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	run("create table l (i int primary key, k int)")
	run("insert into l select i, i / 10 from generate_series(1, 200) i")
	run("create table r (i int primary key, k int, t text)")
	run("insert into r select i, 15, repeat('x', 100) from generate_series(990, 1000) i")
	d.Answer(func(_ context.Context, of *plan.Query, _ *memory.Tables) ([][]value.Value, error) {
		q = plan.Optimize(of, nil)
		return nil, nil
	})
	run("select l.i, r.t from l join r on l.k = r.k")
	p, err := exec.Compile(q.Rel, q.Outputs())
	require.NoError(t, err)
	d.Answer(memory.Executed)
	rows, more := make([]int, 3), false
	in := exec.Input{Source: memory.Columns(d, 10), Bucket: -1, MemoryBytes: 32 << 10, Disk: &exec.Disk{FS: vfs.NewMem()}}
	require.NoError(t, p.RunAgain(t.Context(), &in, len(rows), func(time int, b *batch.Batch) {
		if rows[time] += b.Len(); !more {
			more = true // the first time the right side has been read by now
			run("insert into r select i, 5, repeat('x', 100) from generate_series(1, 989) i")
		}
	}))
	require.Equal(t, []int{10 * 11, 10*989 + 10*11, 10*989 + 10*11}, rows)
}
