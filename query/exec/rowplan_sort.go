package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rowSort divides the steps of a RowPlan into stages. It keeps the slots of the rows that have passed one, and restores them in order
// for the next.
type rowSort struct {
	keys  []plan.Key
	steps int // before it
	slots int // in use before it; the last ones have the keys
}

// sortKeys adds a step that computes keys into new slots, and returns the first.
func (c *rowCompiler) sortKeys(keys []plan.Key) (first int, ok bool) {
	list := make([]rowAssignment, len(keys))
	for i, k := range keys {
		if list[i].expr = c.expr(k.Expr); list[i].expr == nil {
			return 0, false
		}
	}
	first = c.addSlots(len(keys))
	for i := range list {
		list[i].slot = first + i
	}
	c.addStep(func(r *rowRun) (bool, error) { return true, r.assign(list) })
	return first, true
}

// sort compiles a sort above a whole range.
func (c *rowCompiler) sort(keys []plan.Key) bool {
	_, ok := c.sortKeys(keys)
	c.plan.page.sorts = append(c.plan.page.sorts, rowSort{keys, len(c.plan.steps), c.plan.slots})
	return ok
}

// checkOrder compiles a sort of rows that should be in order already.
func (c *rowCompiler) checkOrder(keys []plan.Key) bool {
	current, ok := c.sortKeys(keys)
	started, previous := c.addSlots(1), c.addSlots(len(keys))
	c.addStep(func(r *rowRun) (bool, error) {
		if !r.slots[started].IsNull() && compareRowKeys(keys, r.slots[previous:], r.slots[current:]) > 0 {
			return false, ErrNeedsProgram
		}
		copy(r.slots[previous:], r.slots[current:][:len(keys)])
		r.slots[started] = value.NewBool(true)
		return true, nil
	})
	return ok
}

func compareRowKeys(keys []plan.Key, a, b []value.Value) int {
	for i := range keys {
		if order := compareValuesByKey(&keys[i], a[i], b[i]); order != 0 {
			return order
		}
	}
	return 0
}

// runStages takes n rows through all steps and sorts. load puts a row into the slots.
func (p *RowPlan) runStages(r *rowRun, n int, load func(i int) error) error {
	var buffer [maxRangeRows]int
	run, steps, done := r.page, p.steps, 0
	order, width := []int(nil), 0 // of the last sort: where its rows are in run.sorted, and their slots
	next := func(i int) error {
		if width == 0 {
			return load(i)
		}
		copy(r.slots, run.sorted[order[i]:][:width])
		return nil
	}
	for _, s := range p.page.sorts {
		first := len(run.sorted)
		for i := 0; i < n && !run.isDone; i++ {
			if err := next(i); err != nil {
				return err
			}
			if passes, err := runSteps(r, steps[done:s.steps]); err != nil {
				return err
			} else if passes {
				run.sorted = append(run.sorted, r.slots[:s.slots]...)
			}
		}
		order, width, done, run.isDone = buffer[:0], s.slots, s.steps, false
		for at := first; at < len(run.sorted); at += width {
			order = append(order, at)
		}
		keys := run.sorted[min(width-len(s.keys), len(run.sorted)):]
		slices.SortStableFunc(order, func(a, b int) int { return compareRowKeys(s.keys, keys[a:], keys[b:]) })
		n = len(order)
	}
	for i := 0; i < n && !run.isDone; i++ {
		run.left = n - i
		if err := next(i); err != nil {
			return err
		}
		if err := p.finishRow(r, steps[done:]); err != nil {
			return err
		}
	}
	return nil
}
