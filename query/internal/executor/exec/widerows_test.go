package exec_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A wideRun runs plans with 8 MiB for operators, and notes their widest batch.
type wideRun struct {
	memory *exec.Memory
	dir    string
	calls  func(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error)
	// onBatch is called for each batch of the result; may be nil.
	onBatch func()

	widest int // bytes of the texts of a batch
}

func newWideRun(t *testing.T) *wideRun {
	return &wideRun{memory: exec.NewMemory(8 << 20), dir: t.TempDir()}
}

// answer returns the rows with each text replaced by its length.
func (w *wideRun) answer(ctx context.Context, q *plan.Query, d *memory.Tables) (out [][]value.Value, err error) {
	q = plan.Optimize(q, nil)
	p, err := exec.Compile(q.Rel, q.Outputs())
	if err != nil {
		return nil, err
	}
	in := exec.Input{Source: d, Bucket: -1, Memory: w.memory, Disk: &exec.Disk{FS: vfs.Default, Dir: w.dir}, Calls: w.calls}
	err = p.Run(ctx, &in, func(b *batch.Batch) error {
		size := 0
		for _, row := range b.AppendValues(nil) {
			for i, v := range row {
				if size += len(v.Text()); v.Kind() == value.Text {
					row[i] = value.NewInt(value.Int8, int64(len(v.Text())))
				}
			}
			out = append(out, row)
		}
		if w.widest = max(w.widest, size); w.onBatch != nil {
			w.onBatch()
		}
		return nil
	})
	return out, err
}

func (w *wideRun) run(t *testing.T, sql string) ([][]value.Value, error) {
	rows, err := memory.New(w.answer, 1).Run(t.Context(), sql)
	require.Zero(t, w.memory.Used(), sql)
	return rows, err
}

// Each query handles 100 MB of texts, more than the 64 MiB that may be in flight. Batches stay short, and the sum of the last column
// shows that each row was computed once.
func TestWideRowsComeInShortBatches(t *testing.T) {
	slowtest.Mark(t)
	const (
		series = " from generate_series(1, 250) i"
		wide   = "repeat('wide text, ', 36364) || i" // 400,004 bytes and the number
		all    = 250*400_004 + 9 + 2*90 + 3*151
	)
	for sql, sum := range map[string]int64{
		"select " + wide + series:                                   all,
		"select length(" + wide + ")" + series:                      all,
		"select i" + series + " where " + wide + " <> 'x'":          250 * 251 / 2,
		"select max(" + wide + ")" + series:                         400_006,
		"select count(distinct " + wide + ")" + series:              250,
		"select " + wide + series + " order by 1":                   all,
		"select i" + series + " order by " + wide + " desc limit 1": 99,
		"select distinct " + wide + series:                          all,
		"select (select " + wide + " offset 0)" + series:            all,
		"select repeat('wide text, ', 36364)" + series:              250 * 400_004,
		"select x from (select " + wide + " x from generate_series(1, 1) i offset 0) a, generate_series(1, 250)": 250 * 400_005,
		"select lag(x, 0) over () from (select " + wide + " x" + series + ") a":                                  all,
		"select repeat('wide text, ', case when i > 2000 then 36364 else 0 end) from generate_series(1, 2250) i": 250 * 400_004,
	} {
		w := newWideRun(t)
		rows, err := w.run(t, sql)
		require.NoError(t, err, sql)
		for _, row := range rows {
			sum -= row[len(row)-1].Int()
		}
		require.Zero(t, sum, sql)
		require.Less(t, w.widest, 5<<20, sql) // a sort or an aggregation returns up to 4 MiB at once
	}
}

// The buffers of expressions and the runs of a sort must not keep the texts of rows that are gone.
func TestWideRowsAreFreed(t *testing.T) {
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const rows = "(select i, lpad(i::text, 1000000, 'wide text, ') x from generate_series(1, 100) i offset 0) a"
	for _, sql := range []string{"select case when i > 0 then x end from " + rows, "select x from " + rows + " order by 1"} {
		w, batches, before := newWideRun(t), 0, live()
		w.onBatch = func() {
			if batches++; batches%20 == 0 {
				require.Less(t, live()-before, int64(32<<20), sql)
			}
		}
		_, err := w.run(t, sql)
		require.NoError(t, err, sql)
		require.Greater(t, batches, 40, sql)
	}
}

// An evaluation that starts again with fewer rows must not repeat calls that have effects.
func TestEffectsBesideWideTextsHappenOnce(t *testing.T) {
	for _, list := range []string{"pg_sleep(i), %s", "length(pg_sleep(i)::text || %s)", "pg_try_advisory_lock(i), %s", "case when pg_try_advisory_lock(i) then length(%s) end"} {
		w, calls := newWideRun(t), 0
		w.calls = func(_ context.Context, f *function.Scalar, args [][]value.Value) (results []value.Value, _ error) {
			for range args {
				if calls++; f.Result == value.Bool {
					results = append(results, value.NewBool(true))
				} else {
					results = append(results, value.NewText(""))
				}
			}
			return results, nil
		}
		rows, err := w.run(t, "select "+fmt.Sprintf(list, "repeat('wide text, ', 10000 + i)")+" from generate_series(1, 100) i")
		require.NoError(t, err, list)
		require.Equal(t, 100, calls, list)
		for i, row := range rows {
			require.Equal(t, int64(11*(10001+i)), row[len(row)-1].Int(), list)
		}
	}
}

// Values that one row needs at the same time fail if other statements hold the memory, and so do aggregates that collect too much.
func TestValuesThatDoNotFit(t *testing.T) {
	w := newWideRun(t)
	const sql = "select length(repeat('x', 20000000 + i)) from generate_series(1, 2) i"
	var other exec.Hold
	require.NoError(t, other.Resize(w.memory, 60<<20))
	_, err := memory.New(w.answer, 1).Run(t.Context(), sql)
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err))
	other.Release()
	_, err = w.run(t, sql)
	require.NoError(t, err)

	for _, sql := range []string{
		"select repeat('a', 30000000), repeat('b', 30000000), repeat('c', 30000000)",
		"select jsonb_array_length(('[' || repeat('1,', 3000000) || '1]')::jsonb)",
		"select string_to_array(repeat('a', 3000000), null) @> '{a}'",
		"select cardinality(array_agg(repeat('x', 100000 + i))) from generate_series(1, 200) i",
		"select length(string_agg(repeat('x', 100000 + i)::bytea, '')) from generate_series(1, 200) i",
		"select length(json_agg(to_json(repeat('x', 100000 + i)))::text) from generate_series(1, 200) i",
	} {
		_, err := w.run(t, sql)
		require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err), "%s: %v", sql, err)
	}
}

// A batch is split although an earlier column was computed for all its rows.
func TestLaterColumnSplitsBatch(t *testing.T) {
	for _, sql := range []string{
		"select k, repeat('a', k % 7), repeat('b', 9000 + k) from generate_series(1, 1000) k",
		"select k, upper(repeat('a', k % 7)), lpad('b', 9000 + k) from generate_series(1, 1000) k where k > 100",
		"select k, max(repeat('a', k % 7)), max(repeat('b', 9000 + k)) from generate_series(1, 1000) k group by k",
	} {
		rows, err := newWideRun(t).run(t, sql)
		require.NoError(t, err, sql)
		require.GreaterOrEqual(t, len(rows), 900, sql)
		for _, row := range rows {
			require.Equal(t, []int64{row[0].Int() % 7, 9000 + row[0].Int()}, []int64{row[1].Int(), row[2].Int()}, sql)
		}
	}
}
