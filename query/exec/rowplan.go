package exec

import (
	"context"
	"errors"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// A RowPlan runs a query one row at a time, without batches, fragments or iterators, whose setup costs more than a few rows do. It
// exists for plans that begin with a short VALUES list, a short page or range, or the row at a primary or unique key, and continue with
// filters, projections, and joins with further such rows. It is safe for concurrent use.
type RowPlan struct {
	values  [][]rowAssignment // the rows of VALUES, or one empty row
	page    *rowPage          // replaces them unless it is nil
	steps   []rowStep         // for each of them
	results []int             // slots
	slots   int
	calls   bool      // it calls functions of the session
	idle    sync.Pool // of *rowRun
}

// A RowSource reads single rows.
type RowSource interface {
	// Row returns the value at a key. The caller keeps data. used is nil if it depends on all of it.
	Row(ctx context.Context, key string, used Projection) (data []byte, found bool, err error)
}

// ErrNeedsProgram says that a RowPlan has met more large values than it reads, or that its page is not short and
// local. It has called no function of the session yet.
var ErrNeedsProgram = errors.New("exec: the row has large values")

// A rowStep works on the slots of the current row, and reports whether the row goes on.
type rowStep func(r *rowRun) (bool, error)

// A rowAssignment computes a slot.
type rowAssignment struct {
	slot int
	expr rowExpr
}

// A rowRun is one execution of a RowPlan.
type rowRun struct {
	run
	source  RowSource
	page    *pageRun // nil unless the plan has a page
	built   buildMeter
	slots   []value.Value // the columns of the current row
	stack   []value.Value // the arguments of the calls in progress
	key     []byte
	results [][]value.Value
	failure error // see integerExpr

	largeBytes uint64 // of the large values that it has read
}

// CallsSession reports whether Run needs Input.Calls.
func (p *RowPlan) CallsSession() bool { return p.calls }

// Run returns the rows of the query. Of in it uses Params, Now, Memory, Calls and Variables.
func (p *RowPlan) Run(ctx context.Context, in *Input, source RowSource) ([][]value.Value, error) {
	r, ok := p.idle.Get().(*rowRun)
	if !ok {
		r = &rowRun{slots: make([]value.Value, p.slots)}
		r.input, r.meter, r.ownInput.Bucket = &r.ownInput, &r.built, -1
	}
	r.ctx, r.poller, r.source = ctx, interrupt.NewPoller(ctx), source
	r.ownInput.Params, r.ownInput.Now, r.ownInput.Memory, r.ownInput.Calls = in.Params, in.Now, in.Memory, in.Calls
	r.ownInput.Variables = in.Variables
	defer p.recycle(r)
	if p.page != nil {
		return p.runPage(r)
	}
	for _, row := range p.values {
		if err := r.assign(row); err != nil {
			return nil, err
		}
		if err := p.finishRow(r, p.steps); err != nil {
			return nil, err
		}
	}
	return r.results, ctx.Err()
}

// runSteps reports whether the current row passes some steps.
func runSteps(r *rowRun, steps []rowStep) (bool, error) {
	for _, step := range steps {
		if passes, err := step(r); !passes || err != nil {
			return false, err
		}
	}
	return true, nil
}

// finishRow runs the last steps for the current row, and adds it to the results unless one of them drops it.
func (p *RowPlan) finishRow(r *rowRun, steps []rowStep) error {
	if passes, err := runSteps(r, steps); !passes {
		return err
	}
	out := r.page.newRow(len(p.results))
	for i, slot := range p.results {
		out[i] = r.slots[slot]
	}
	if r.results == nil {
		r.results = make([][]value.Value, 0, len(p.values))
	}
	r.results = append(r.results, out)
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

// recycle releases the memory of a run, and keeps its buffers for the next one.
func (p *RowPlan) recycle(r *rowRun) {
	r.release()
	r.largeBytes = 0
	clear(r.slots)
	clear(r.stack[:cap(r.stack)])
	r.ownInput.Params, r.ownInput.Calls, r.ownInput.Variables = nil, nil, nil
	r.ctx, r.poller, r.source, r.built, r.stack, r.results = nil, interrupt.Poller{}, nil, buildMeter{}, r.stack[:0], nil
	if !r.wide {
		p.idle.Put(r)
	}
}
