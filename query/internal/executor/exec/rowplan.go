package exec

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/value"
)

// A RowPlan runs a query one row at a time, without batches, fragments or hash tables, whose setup costs more than a few rows do. Each
// operator pushes its rows to the next, in slots that all share, and joins are nested loops. A run that exceeds its budget of rows, or
// needs another node for several of them, ends with ErrNeedsProgram. It is safe for concurrent use.
type RowPlan struct {
	root  rowStep
	width int // of a result row
	rowShape
	// pause is how many runs give up at once, after one has wasted its time.
	pause atomic.Int32
	idle  idleRuns
}

// A rowShape is what a run of compiled operators needs.
type rowShape struct {
	slots, states int
	calls         bool // they call functions of the session
	isBounded     bool // they read only single rows by key
}

const (
	// maxRowPlanRows is the budget of rows and index entries that a run reads. Beyond it, batches repay their setup.
	maxRowPlanRows = 1 << 10
	// maxRowPlanBytes bounds their size, since a RowPlan accounts for no memory.
	maxRowPlanBytes = 1 << 20
	// pairsPerRow is how many pairs of buffered rows a join or a grouping compares for the price of reading one.
	pairsPerRow = 16
	// rowPlanPause is the pause of a plan that has given up.
	rowPlanPause = 64
)

// A RowSource reads single rows.
type RowSource interface {
	// Row returns the value at a key. The caller keeps data. used is nil if it depends on all of it.
	Row(ctx context.Context, key string, used Projection) (data []byte, found bool, err error)
}

// A rangeSource is a RowSource for plans that read several rows. It reads only what is on this node.
type rangeSource interface {
	LockingSource
	// IsRemote reports whether reading the keys from first to last can need messages.
	IsRemote(first, last string) bool
	// ReadRange calls visit for the first or the last n rows in [start, end), in ascending order. Its arguments are valid during the call.
	// The rows count only if it returns true.
	ReadRange(ctx context.Context, start, end string, n int, last bool, visit func(key string, data []byte)) (bool, error)
}

// ErrNeedsProgram says that a RowPlan has met more rows or large values than it reads, or rows on other nodes. It has called no function
// with an effect yet.
var ErrNeedsProgram = errors.New("exec: the query needs the vectorized executor")

// A rowStep works on the slots of the current row.
type rowStep func(r *rowRun) error

// A rowOp is a compiled operator.
type rowOp struct {
	run rowStep // calls emit for each of its rows
	// emit is set by the operator above. It ends the run early by an enoughRows.
	emit     rowStep
	isSingle bool // a run has at most one row
}

// An enoughRows ends the input of the operator that has created it. Its size gives each one its own address.
type enoughRows struct{ _ byte }

func (*enoughRows) Error() string { return "exec: the remaining rows are not needed" }

// consume runs an input, whose emit may return e.
func (e *enoughRows) consume(r *rowRun, input *rowOp) error {
	if err := input.run(r); err != error(e) { //nolint:errorlint // it is never wrapped
		return err
	}
	return nil
}

// A rowAssignment computes a slot.
type rowAssignment struct {
	slot int
	expr rowExpr
}

// A rowState is what one operator or subquery keeps during a run. An operator never runs within itself, so it needs only one.
type rowState struct {
	count, skip, limit int64
	flag               bool
	rows               []value.Value // buffered ones, of the operator's width
	order              []int32       // their positions, sorted
	stored             []storedRow
	spans              []span
	groups             []rowAccumulator
}

// maxKeptValues bounds a buffer that a run leaves to the next.
const maxKeptValues = 1 << 10

// reset drops what the state refers to, and keeps its smaller buffers.
func (s *rowState) reset() {
	s.flag, s.rows, s.stored, s.spans, s.groups = false, emptied(s.rows), emptied(s.stored), emptied(s.spans), emptied(s.groups)
}

func emptied[T any](list []T) []T {
	if cap(list) > maxKeptValues {
		return nil
	}
	clear(list[:cap(list)])
	return list[:0]
}

// A rowRun is one execution of a RowPlan.
type rowRun struct {
	run
	source  RowSource
	ranges  rangeSource   // the same; nil if the plan is bounded
	locking lockingSource // the same; may be nil
	built   buildMeter
	slots   []value.Value // the columns of the current row
	stack   []value.Value // the arguments of the calls in progress
	states  []rowState
	failure error // see integerExpr
	// failedParams has the error that a row raises if it uses a further parameter, by slot.
	failedParams map[int]error

	results     []value.Value // all columns of each row
	resultCount int

	key        []byte
	keys, data arena
	reading    *rowState                     // gets the rows of keepFunc
	keepFunc   func(key string, data []byte) // the method value keep, kept to allocate it once

	pairsLeft, bytesLeft int    // of its budget
	largeBytes           uint64 // of the large values that it has read
}

// CallsSession reports whether Run needs Input.Calls.
func (p *RowPlan) CallsSession() bool { return p.calls }

// BeginsWithPage reports whether the plan can read several rows of a table, so that any run may end with ErrNeedsProgram. Other plans read
// single rows by key, on any node.
func (p *RowPlan) BeginsWithPage() bool { return !p.isBounded }

// Run returns the rows of the query. Of in it uses Params, Now, Memory, Calls and Variables.
func (p *RowPlan) Run(ctx context.Context, in *Input, source RowSource) ([][]value.Value, error) {
	var ranges rangeSource
	if !p.isBounded {
		ranges, _ = source.(rangeSource)
		if ranges == nil || (p.pause.Load() > 0 && p.pause.Add(-1) >= 0) {
			return nil, ErrNeedsProgram
		}
	}
	r := takeRun[rowRun](&p.idle)
	if r == nil {
		r = &rowRun{slots: make([]value.Value, p.slots), states: make([]rowState, p.states)}
		r.input, r.meter, r.ownInput.Bucket, r.keepFunc = &r.ownInput, &r.built, -1, r.keep
	}
	r.ctx, r.poller, r.source, r.ranges = ctx, interrupt.NewPoller(ctx), source, ranges
	r.ownInput.Params, r.ownInput.Now, r.ownInput.Memory, r.ownInput.Calls = in.Params, in.Now, in.Memory, in.Calls
	r.ownInput.Variables = in.Variables
	r.locking, _ = source.(lockingSource)
	r.pairsLeft, r.bytesLeft = pairsPerRow*shortcut.RowPlan.Limit(maxRowPlanRows), maxRowPlanBytes
	r.built.mayRepeat = !p.isBounded // it counts the texts of all rows, which a Program frees batch by batch
	defer p.recycle(r)
	if err := p.root(r); err != nil {
		// A key may have used a parameter that no row needs, which only a scan can tell.
		if errors.Is(err, errTooManyRows) || (len(r.failedParams) > 0 && !p.calls && isDataError(err)) {
			err = ErrNeedsProgram
		}
		if errors.Is(err, ErrNeedsProgram) && !p.isBounded {
			p.pause.Store(int32(shortcut.RowPlan.Limit(rowPlanPause)))
		}
		return nil, err
	}
	return r.copyResults(p.width), ctx.Err()
}

// copyResults returns the rows in memory of their own.
func (r *rowRun) copyResults(width int) [][]value.Value {
	if r.resultCount == 0 {
		return nil
	}
	rows, all := make([][]value.Value, r.resultCount), make([]value.Value, len(r.results))
	copy(all, r.results)
	for i := range rows {
		rows[i] = all[i*width:][:width:width]
	}
	return rows
}

// spend charges the budget for some pairs of rows. A bounded plan has none.
func (r *rowRun) spend(pairs int) error {
	r.pairsLeft -= pairs
	if (r.pairsLeft < 0 || r.bytesLeft < 0) && r.ranges != nil {
		return ErrNeedsProgram
	}
	return nil
}

func (r *rowRun) assign(list []rowAssignment) (err error) {
	for _, a := range list {
		if r.slots[a.slot], err = a.expr(r); err != nil {
			return err
		}
	}
	return nil
}

// save appends some slots to a buffer.
func (r *rowRun) save(buffer []value.Value, slots []int) []value.Value {
	for _, slot := range slots {
		buffer = append(buffer, r.slots[slot])
	}
	return buffer
}

// restore is the inverse of save, for the row at the start of saved.
func (r *rowRun) restore(saved []value.Value, slots []int) {
	for i, slot := range slots {
		r.slots[slot] = saved[i]
	}
}

// recycle releases the memory of a run, and keeps its buffers for the next one.
func (p *RowPlan) recycle(r *rowRun) {
	r.release()
	clear(r.slots)
	r.failedParams = nil
	for i := range r.states {
		r.states[i].reset()
	}
	clear(r.results)
	if r.results = r.results[:0]; cap(r.results) > maxKeptValues {
		r.results = nil
	}
	r.stack, r.resultCount, r.largeBytes = emptied(r.stack), 0, 0
	r.ownInput.Params, r.ownInput.Calls, r.ownInput.Variables = nil, nil, nil
	r.ctx, r.poller, r.source, r.ranges, r.locking, r.built = nil, interrupt.Poller{}, nil, nil, nil, buildMeter{}
	if !r.wide {
		keepRun(&p.idle, r)
	}
}
