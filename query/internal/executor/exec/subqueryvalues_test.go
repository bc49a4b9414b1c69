package exec_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/value"
)

// withMemory returns empty tables whose queries have a limit of memory, and a disk.
func withMemory(limit int64) (*memory.Tables, *lowMemory) {
	w := &lowMemory{limit: limit, fs: vfs.NewMem(), memory: exec.NewMemory(1 << 30)}
	return memory.New(func(ctx context.Context, q *plan.Query, d *memory.Tables) ([][]value.Value, error) {
		return w.answer(ctx, q, d)
	}, 1), w
}

// ANY and ALL of rows with nulls have the results of comparing each pair, in memory and on disk.
func TestRowSubqueriesAgreeWithPairs(t *testing.T) {
	t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
	rng := rand.New(rand.NewPCG(harness.Seed(), 0))
	kinds := []string{"text", "int", "numeric", "bigint", "int", "text", "int"} // 7 columns have more patterns of nulls than there are projections
	for _, width := range []int{1, 2, 3, 7} {
		row := func(id int) string {
			return fmt.Sprintf("(%d, %s)", id, list(width, func(column int) string {
				if rng.IntN(4) == 0 {
					return "null"
				}
				if column == 0 { // wide, so that few rows need the disk
					return fmt.Sprintf("repeat('%d', 3000)", rng.IntN(2+12/width))
				}
				return fmt.Sprintf("'%d'", rng.IntN(2+12/width))
			}))
		}
		columns := list(width, func(i int) string { return fmt.Sprint("c", i) })
		definition := list(width, func(i int) string { return fmt.Sprintf("c%d %s", i, kinds[i]) })
		script := []string{
			"create table l (id int, " + definition + ")", "insert into l values " + list(120, row),
			"create table r (id int, " + definition + ")", "insert into r values " + list(20, row),
		}
		pairwise := memory.New(memory.Naive, 1)
		inMemory, _ := withMemory(1 << 20)
		onDisk, w := withMemory(64)
		for _, rows := range []int{1, 3, 20} {
			script = append(script, "select id, "+list(12, func(i int) string {
				test, quantifier := []string{"=", "<>", "<", "<=", ">", ">="}[i/2], []string{"any", "all"}[i%2]
				return fmt.Sprintf("(%s) %s %s (select %[1]s from r where id < %[4]d)", columns, test, quantifier, rows)
			})+" from l")
		}
		for _, sql := range script {
			want, err := pairwise.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			for _, d := range []*memory.Tables{inMemory, onDisk} {
				got, err := d.Run(t.Context(), sql)
				require.NoError(t, err, sql)
				require.Equal(t, texts(want, false), texts(got, false), sql)
			}
		}
		require.Positive(t, w.spilled["project"])
		require.Zero(t, w.memory.Used())
	}
}

// If the rows of IN exceed the memory, a search reads few of them.
func TestSpilledSubqueryIsNotScanned(t *testing.T) {
	const rows, limit = 40_000, 256 << 10
	d, w := withMemory(limit)
	work := func(outerRows int) int64 {
		before := stats.RevisitedRows.Load()
		got, err := d.Run(t.Context(), fmt.Sprintf(`select count(*) filter (where (i, 'x') in (select g / 2, 'x' from generate_series(1, %d) g))
			from generate_series(%d, %d, -1) i`, 2*rows, rows+1, rows+2-outerRows))
		require.NoError(t, err)
		require.Equal(t, []string{fmt.Sprint(outerRows-1, "|")}, texts(got, true))
		require.LessOrEqual(t, w.most, int64(limit))
		return stats.RevisitedRows.Load() - before
	}
	require.Less(t, work(12)-work(2), int64(rows/10))
	require.Positive(t, w.spilled["aggregate"])
}
