package rowsource

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A Transaction reads rows through a transaction, from any shard.
type Transaction struct {
	Runner *runner.Runner
	Tx     *txn.Tx
	// Locks has the statement's row locks. If it is nil, only plan.LockRows locks rows.
	Locks *Locks
	// Spool receives all result rows, unless it is nil.
	Spool *exec.RowSpool
	// Spools keeps the rows that the plans of a statement share. It may be nil.
	Spools *exec.Spools
	// Calls computes functions of the session. It is nil if there is none.
	Calls func(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error)
	// CallRows runs the user-defined functions that return rows. It is nil if the plan calls no user-defined function.
	CallRows func(ctx context.Context, call *function.UserCall, args []value.Value, emit func(row []value.Value) error) error
	// Before hides the writes of this command and of later ones, unless it is 0.
	Before txn.Command
	// isSingleNode says that the cluster is known to be; asking reads the clock. Its place keeps the struct within the 128 bytes that a
	// closure captures without an allocation.
	isSingleNode bool
	// Statistics say which tables are small. It may be nil.
	Statistics *catalog.AllStatistics

	scan       *plan.Scan // see ReadFor; may be nil
	prefetched []prefetchedSpans
	onlyReads  bool // see WithoutLocks
}

// Open returns an iterator over the rows in [start, end), which the transaction reads in growing pages. It implements
// exec.Source. For a span of one key it may lock the row: see rowAt.
func (s Transaction) Open(ctx context.Context, start, end string) exec.Rows {
	if end == start+"\x00" {
		return s.rowAt(ctx, start)
	}
	page, complete := s.prefetchedRows(start, end)
	if complete && len(page) == 0 {
		return noRows
	}
	if complete {
		start = end
	}
	return s.pages(ctx, page, start, end)
}

// pages returns an iterator over the rows of page, and then those in [start, end). Inside Open its variables would be allocated for
// each span, also for the many empty ones.
func (s Transaction) pages(ctx context.Context, page []txn.Row, start, end string) exec.Rows {
	tx, before, limit := s.Tx, s.Before, firstPageRows // the closure would copy all of s
	return func(visit func(string, []byte) bool) (more bool, err error) {
		for {
			for len(page) > 0 {
				row := page[0]
				page = page[1:]
				if !visit(row.Key, row.Value) {
					return true, nil
				}
			}
			if start == end {
				return false, nil
			}
			var next string
			visible := tx.ReadBefore(before)
			page, next, err = tx.ScanPage(ctx, start, end, limit)
			tx.ReadBefore(visible)
			if err != nil {
				return false, err
			}
			start = cmp.Or(next, end)
			limit = nextPageRows(limit, page)
		}
	}
}

// rowAt returns an iterator over the row at a key, if there is one: see Row.
func (s Transaction) rowAt(ctx context.Context, key string) exec.Rows {
	return func(visit func(string, []byte) bool) (bool, error) {
		data, found, err := s.Row(ctx, key, nil)
		if err == nil && found {
			visit(key, data)
		}
		return false, err
	}
}

// Row returns the row at a key. It locks the row first if the current scan feeds a change or a plan.LockRows. It implements exec.RowSource.
func (s Transaction) Row(ctx context.Context, key string, used exec.Projection) ([]byte, bool, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	if s.changeOf(s.scan).locksRow(s.Tx, key) && s.scan.Table.Has(key) {
		return s.getChanged(ctx, key)
	}
	isLocked, err := s.lockBeforeRead(ctx, key)
	if err != nil {
		return nil, false, err
	}
	if used != nil && !isLocked {
		return s.Tx.GetPart(ctx, key, used)
	}
	return s.Tx.Get(ctx, key)
}

// GetUnlocked returns the row at a key, without the lock that rowAt takes. It implements exec.LockingSource.
func (s Transaction) GetUnlocked(ctx context.Context, key string) ([]byte, bool, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	return s.Tx.Get(ctx, key)
}

// Ask runs fragments on the shards of their spans, and returns the answers by call and shard. It implements
// exec.Remote. A call without answers is left to this node, as where the transaction has more writes than a
// call can carry. Ask repeats all calls if a shard was split or moved meanwhile.
func (s Transaction) Ask(ctx context.Context, calls []exec.Call) ([][][]byte, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	for {
		list, ends := make([]txn.Call, 0, len(calls)), make([]int, len(calls)) // by call: where its parts end in list
		for i, c := range calls {
			list = s.callsByShard(&c, list)
			ends[i] = len(list)
		}
		answers, err := s.Tx.ComputeOverWrites(ctx, fragmentProgram, list)
		if errors.Is(err, cluster.ErrSplit) {
			continue // a shard was split or moved meanwhile
		}
		if err != nil {
			return nil, err
		}
		results, from := make([][][]byte, len(calls)), 0
		for i, end := range ends {
			if end > from {
				results[i] = answers[from:end:end]
			}
			from = end
		}
		return results, nil
	}
}

// InOneShard reports whether a shard has all keys in [start, end).
func (s Transaction) InOneShard(start, end string) bool {
	shard, ok := s.Runner.Node.Locate(start)
	return ok && (shard.Span.End == "" || end != "" && end <= shard.Span.End)
}

// callsByShard appends a call for each shard in the span of c, none if the fragment is to run on this node.
func (s Transaction) callsByShard(c *exec.Call, list []txn.Call) []txn.Call {
	had := len(list)
	if s.InOneShard(c.Start, c.End) {
		list = append(list, txn.Call{Start: c.Start, End: c.End, Arg: c.Arg}) // the usual case: one shard
	} else if parts := s.Runner.Node.Parts(meta.Span{Start: c.Start, End: c.End}); !c.Whole || len(parts) == 1 {
		for _, p := range parts {
			list = append(list, txn.Call{Start: p.Span.Start, End: p.Span.End, Arg: c.Arg})
		}
	}
	for _, part := range list[had:] {
		if s.Tx.Wrote(part.Start, part.End) && !s.Tx.CanSendWrites(part.Start, part.End) {
			return list[:had]
		}
	}
	return list
}

// RunQuery runs a query and returns its rows, without a limit on their memory. report may be nil.
func (s Transaction) RunQuery(ctx context.Context, program *exec.Program, params []value.Value, now value.Value, report *exec.Report) ([][]value.Value, error) {
	return s.CollectRows(ctx, program, params, now, report, &Collector{Runner: s.Runner}, nil)
}

// CollectRows runs a query and returns the rows that c keeps in memory, none if they go to s.Spool. a may be nil.
func (s Transaction) CollectRows(
	ctx context.Context, program *exec.Program, params []value.Value, now value.Value, report *exec.Report, c *Collector, a Admitter,
) (rows [][]value.Value, err error) {
	in := s.input(params, now, report)
	if s.Spool != nil {
		return nil, program.RunAdmitted(ctx, &in, a, s.Spool.Add)
	}
	if a != nil {
		err = program.RunAdmitted(ctx, &in, a, func(b *batch.Batch) error { return c.addAdmitted(ctx, a, b) })
	} else {
		err = program.Run(ctx, &in, c.add)
	}
	return c.Rows, err
}

// OpenStream begins a query whose rows are computed on demand.
func (s Transaction) OpenStream(ctx context.Context, program *exec.StreamProgram, params []value.Value, now value.Value) *exec.Stream {
	in := s.input(params, now, nil)
	return program.Open(ctx, &in)
}

func (s *Transaction) input(params []value.Value, now value.Value, report *exec.Report) exec.Input {
	return exec.Input{
		Params: params, Now: now, Source: s, Remote: s, Format: s.Runner.Format(), Bucket: -1, Local: s.Runner.IsSingleNode(),
		Memory: s.Runner.Memory, MemoryBytes: s.Runner.StatementBytes, Disk: s.Runner.Disk, Report: report, Calls: s.Calls, CallRows: s.CallRows,
		Spools: s.Spools,
	}
}

// idleSources spares RunRowPlan the allocation of its source.
var idleSources = sync.Pool{New: func() any { return new(Transaction) }}

// RunRowPlan runs a query one row at a time. It uses only Runner, Tx, Before and Locks.
func (s Transaction) RunRowPlan(ctx context.Context, p *exec.RowPlan, in *exec.Input) ([][]value.Value, error) {
	source := idleSources.Get().(*Transaction) //nolint:forcetypeassert // the pool has no others
	*source = s
	rows, err := p.Run(ctx, in, source)
	*source = Transaction{}
	idleSources.Put(source)
	return rows, err
}

// Large reads a large value of the row at key from its pieces. It implements exec.LargeValueSource.
func (s Transaction) Large(ctx context.Context, key string, l row.Large) (string, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	return rowwriter.ReadLarge(ctx, s.Tx, key, l)
}

// Scan calls visit for all rows of a table.
func (s Transaction) Scan(ctx context.Context, t *catalog.Table, visit func([]value.Value) error) error {
	for bucket := range t.Group.Buckets {
		var bad error
		start, end := t.Span(bucket)
		_, err := s.Open(ctx, start, end)(func(key string, data []byte) bool {
			var values []value.Value
			if values, bad = rowwriter.DecodeRow(ctx, s.Tx, t, key, string(data)); bad == nil {
				bad = visit(values)
			}
			return bad == nil
		})
		if err := errors.Join(bad, err); err != nil {
			return err
		}
	}
	return nil
}

// Pages of rows from other nodes grow from firstPageRows to maxPageRows rows.
const firstPageRows, maxPageRows = 64, 16 << 10

// pageBytes is the size at which pages stop growing. Each exists three times while it is read.
const pageBytes = 1 << 20

// nextPageRows returns the limit of the page that follows one with a limit.
func nextPageRows(limit int, page []txn.Row) int {
	rowBytes := 1 + rowwriter.StoredBytes(page)/max(len(page), 1)
	return min(4*limit, maxPageRows, max(pageBytes/rowBytes, firstPageRows))
}

// FirstShards returns the part of [start, end) that is in its first n shards, or with backward in its last.
func (s *Transaction) FirstShards(start, end string, n int, backward bool) (from, to string) {
	if shard, ok := s.Runner.Node.Locate(start); ok && (shard.Span.End == "" || end <= shard.Span.End) {
		return start, end
	} else if ok && n == 1 && !backward {
		return start, shard.Span.End
	}
	switch parts := s.Runner.Node.Parts(meta.Span{Start: start, End: end}); {
	case len(parts) <= n:
		return start, end
	case backward:
		return parts[len(parts)-n].Span.Start, end
	default:
		return start, parts[n-1].Span.End
	}
}
