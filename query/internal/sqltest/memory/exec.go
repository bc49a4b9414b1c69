package memory

import (
	"context"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/mirror"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Executed optimizes q, runs it on the tables d with package exec, and returns its rows.
func Executed(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
	return runPlan(ctx, plan.Optimize(q, nil), d, exec.Input{})
}

// LowMemory runs plans with package exec and a memory limit, so that operators spill to disk. Every other plan is
// distributed over servers with the same limit.
func LowMemory(bytes int64, rows func(plan.Rel) float64) Answer {
	r, n := &remoteServer{server: exec.NewServer(exec.NewMemory(bytes), new(sqlstate.Defects))}, 0
	return func(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
		in := exec.Input{MemoryBytes: bytes, Disk: &exec.Disk{FS: vfs.NewMem()}}
		if q, n = plan.Optimize(q, nil), n+1; n%2 == 0 {
			r.tables, in.Remote = d, r
			q = plan.Distribute(q, rows)
		}
		return runPlan(ctx, q, d, in)
	}
}

// Distributed runs plans with package exec, whose fragments run on a simulated server: sometimes for parts of their
// rows, or for none. rows returns the estimated cardinality of operators; nil: unknown.
func Distributed(rows func(plan.Rel) float64) Answer {
	return DistributedWith(plan.JoinOptions{}, rows)
}

// DistributedWith is Distributed with join options.
func DistributedWith(j plan.JoinOptions, rows func(plan.Rel) float64) Answer {
	return distributedAnswer(j, rows, 0, 0)
}

// Columnar is Distributed with columnar storage in groups of that many rows.
func Columnar(rows func(plan.Rel) float64, group int) Answer {
	return distributedAnswer(plan.JoinOptions{}, rows, 0, group)
}

// distributedAnswer returns an Answer that distributes each plan and runs its fragments on a simulated server. bytes
// limits the memory, 0 for no limit. group is the number of rows per columnar group, 0 to read rows.
func distributedAnswer(j plan.JoinOptions, rows func(plan.Rel) float64, bytes int64, group int) Answer {
	r := &remoteServer{server: exec.NewServer(nil, new(sqlstate.Defects)), groupRows: group}
	return func(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
		r.tables = d
		in := exec.Input{Remote: r, MemoryBytes: bytes, Disk: &exec.Disk{FS: vfs.NewMem()}}
		return runPlan(ctx, j.Distribute(plan.Optimize(q, nil), rows), d, in)
	}
}

// RandomStatistics is Distributed with random statistics for each plan, so that all join orders and methods occur.
func RandomStatistics() Answer {
	r, n := &remoteServer{server: exec.NewServer(nil, new(sqlstate.Defects))}, uint64(0)
	return func(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
		r.tables, n = d, n+1
		known, rng := &plan.OptimizerInput{Tables: map[uint32]*catalog.Statistics{}}, rand.New(rand.NewPCG(n, 0))
		for _, name := range slices.Sorted(maps.Keys(d.schema.Tables)) {
			t := d.schema.Tables[name]
			s := &catalog.Statistics{Rows: int64(math.Pow(10, rng.Float64()*7)), Columns: make([]catalog.Distribution, len(t.Columns))}
			for i := range s.Columns {
				s.Columns[i].Distinct = 1 + rng.Int64N(s.Rows)
			}
			known.Tables[t.ID] = s
		}
		q = plan.Distribute(plan.Optimize(q, known), plan.NewEstimator(known).Rows)
		return runPlan(ctx, q, d, exec.Input{Remote: r})
	}
}

// SharedMemory is Columnar within one process, where fragments share received rows in memory. bytes limits the memory, 0
// for no limit.
func SharedMemory(rows func(plan.Rel) float64, bytes int64, group int) Answer {
	var m *exec.Memory
	if bytes > 0 {
		m = exec.NewMemory(bytes)
	}
	r := &remoteServer{server: exec.NewServer(m, new(sqlstate.Defects)), groupRows: group, local: true}
	return func(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
		r.tables = d
		in := exec.Input{Remote: r, Local: true, MemoryBytes: bytes, Disk: &exec.Disk{FS: vfs.NewMem()}}
		return runPlan(ctx, plan.JoinOptions{Local: true}.Distribute(plan.Optimize(q, nil), rows), d, in)
	}
}

// runPlan compiles a plan and returns its rows. Without in.Report it runs the plan twice, to check that a compiled plan
// can be reused.
func runPlan(ctx context.Context, q *plan.Query, d *Tables, in exec.Input) (out [][]value.Value, err error) {
	p, err := exec.Compile(q.Rel, q.Outputs())
	if err != nil {
		return nil, err
	}
	in.Params = system.FactsWithoutSession(q.Facts)
	in.Now, in.Source, in.Bucket = value.NewTimestamp(0), d, -1
	run := func() error {
		out = nil
		return p.Run(ctx, &in, func(b *batch.Batch) error {
			out = b.AppendValues(out)
			return nil
		})
	}
	if in.Report == nil {
		if err := run(); err != nil {
			return nil, err
		}
	}
	err = run()
	return out, err
}

// Open implements exec.Source.
func (d *Tables) Open(_ context.Context, start, end string) exec.Rows {
	keys := d.keysBetween(start, end)
	return func(visit func(string, []byte) bool) (bool, error) {
		for len(keys) > 0 {
			key := keys[0]
			keys = keys[1:]
			if !visit(key, d.rows[key]) {
				return true, nil
			}
		}
		return false, nil
	}
}

// keysBetween returns the keys in a range, in order.
func (d *Tables) keysBetween(start, end string) []string {
	keys := d.sortedKeys()
	from, _ := slices.BinarySearch(keys, start)
	to, _ := slices.BinarySearch(keys, end)
	return keys[from:max(from, to)]
}

// A remoteServer simulates the nodes that run fragments of a plan.
type remoteServer struct {
	tables    *Tables
	groupRows int // rows per group of the column store, 0 to read rows
	server    *exec.Server
	calls     int
	local     bool // answer calls concurrently, most of them with the caller's context, as on one node
}

// Ask implements exec.Remote. It leaves every fifth call to the caller, and splits the key range of the others in two
// where it may.
func (r *remoteServer) Ask(ctx context.Context, calls []exec.Call) ([][][]byte, error) {
	answers := make([][][]byte, len(calls))
	var all errgroup.Group
	if !r.local {
		all.SetLimit(1)
	}
	for i, c := range calls {
		if r.calls++; r.calls%5 == 0 {
			continue // the caller runs it
		}
		cuts := []string{c.Start, c.End}
		if keys := r.tables.keysBetween(c.Start, c.End); !c.Whole && len(keys) > 1 {
			cuts = []string{c.Start, keys[len(keys)/2], c.End}
		}
		answers[i] = make([][]byte, len(cuts)-1)
		for j := range cuts[1:] {
			rows := rowRange{r.tables, cuts[j], cuts[j+1]}
			var from exec.Source = rows
			if r.groupRows > 0 {
				from = columnarRange{rows, r.groupRows}
			}
			ctx := ctx
			if r.local && r.calls%7 == 0 {
				ctx = context.Background() // as if the call went to another node
			}
			all.Go(func() (err error) {
				answers[i][j], err = r.server.Answer(ctx, from, c.Arg)
				return err
			})
		}
	}
	return answers, all.Wait()
}

// A rowRange is a source with some of the rows.
type rowRange struct {
	d          *Tables
	start, end string
}

func (p rowRange) Open(ctx context.Context, start, end string) exec.Rows {
	return p.d.Open(ctx, max(start, p.start), min(end, p.end))
}

// A columnarRange is a rowRange that also has its tables in columnar form.
type columnarRange struct {
	rowRange
	groupRows int // how many rows are packed together
}

// Columns returns a source that also has the tables in columnar form, in groups of that many rows.
func Columns(d *Tables, group int) exec.Columnar {
	return columnarRange{rowRange{d, "", "\xff"}, group}
}

// Columns implements exec.Columnar.
func (c columnarRange) Columns(t *catalog.Table, start, end string, list []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.columnarBatches(t, c.d.keysBetween(max(start, c.start), min(end, c.end)), list, skip)
}

// columnarBatches returns a cursor of the rows at some keys as batches of columns, or nil if a row cannot be decoded.
func (c columnarRange) columnarBatches(t *catalog.Table, keys []string, list []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	next, err := mirror.Sealed(t, func(yield func(string, []byte) bool) {
		for _, key := range keys {
			if !yield(key, c.d.rows[key]) {
				return
			}
		}
	}, c.groupRows, list, skip)
	if err != nil {
		return nil
	}
	return next
}

// CachedColumns implements exec.PartialColumnar: it returns a cursor of all rows of the bucket, or nil if [start, end)
// exceeds the range of c.
func (c columnarRange) CachedColumns(t *catalog.Table, bucket int, start, end string, list []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	if start < c.start || end > c.end {
		return nil
	}
	return c.columnarBatches(t, c.d.keysBetween(t.Span(bucket)), list, skip)
}

// ColumnsBackward implements exec.BackwardColumnar: it returns the groups of rows from the last one to the first.
func (c columnarRange) ColumnsBackward(t *catalog.Table, start, end string, list []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	left := c.d.keysBetween(max(start, c.start), min(end, c.end))
	next := c.columnarBatches(t, nil, list, skip)
	return func() (*batch.Batch, error) {
		for {
			b, err := next()
			if b != nil || err != nil || len(left) == 0 {
				return b, err
			}
			from := (len(left) - 1) / c.groupRows * c.groupRows
			next, left = c.columnarBatches(t, left[from:], list, skip), left[:from]
		}
	}
}

// TailStart implements exec.TailSource.
func (d *Tables) TailStart(_ context.Context, start, end string, n int) (string, error) {
	if keys := d.keysBetween(start, end); len(keys) > n {
		return keys[len(keys)-n], nil
	}
	return start, nil
}

func (p rowRange) TailStart(ctx context.Context, start, end string, n int) (string, error) {
	key, err := p.d.TailStart(ctx, max(start, p.start), min(end, p.end), n)
	if key <= p.start {
		key = start
	}
	return key, err
}
