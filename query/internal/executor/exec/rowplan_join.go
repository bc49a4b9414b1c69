package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// All joins of a RowPlan are nested loops. The right side runs for each left row, and finds its rows by the columns of that row. If it
// cannot, it runs once, and its rows are buffered.

// lookup compiles a lookup join, for batches of one left row.
func (c *rowCompiler) lookup(j *plan.Lookup, need needs) *rowOp {
	if j.Keys == nil {
		for _, p := range plan.ProbesOf(j) {
			need = need.with(p.Cond)
		}
		return c.nestedLoop(&j.Join, need, c.rel)
	}
	s := j.Scan()
	keys := plan.PrefixRange(len(s.Table.Key), j.Keys)
	return c.nestedLoop(&j.Join, need.with(keys.Values...), c.keyedBy(s, keys, false))
}

// probe compiles the read of a lookup join that has no keys.
func (c *rowCompiler) probe(p *plan.Probe, need needs) *rowOp {
	if p.Search != nil {
		return nil
	}
	return c.keyedBy(p.Scan, plan.RangesOfProbe(p), false)(p.Input, need)
}

// keyedBy returns rel for an operator whose scan s reads some ranges, instead of those of its own condition.
func (c *rowCompiler) keyedBy(s *plan.Scan, keys *plan.KeyRanges, replacesScan bool) func(plan.Rel, needs) *rowOp {
	return func(r plan.Rel, need needs) *rowOp {
		defer func(outer rowScope) { c.rowScope = outer }(c.rowScope)
		c.keyed, c.keys, c.replacesScan = s, keys, replacesScan
		return c.rel(r, need)
	}
}

// keyedLoop compiles a join that reads some ranges of s for each left row, instead of all of it.
func (c *rowCompiler) keyedLoop(j *plan.Join, s *plan.Scan, keys *plan.KeyRanges, need needs) *rowOp {
	c.plan.isBounded = false // the statement counts on a bounded plan to lock what it reads
	return c.nestedLoop(j, need.with(keys.Values...), c.keyedBy(s, keys, true))
}

// join compiles a join that the planner has left to a hash table. For a few rows a lookup by its condition is cheaper than the scan of even a
// small table, so it tries that for each side first.
func (c *rowCompiler) join(j *plan.Join, need needs) *rowOp {
	if j.Lateral {
		return c.nestedLoop(j, need.with(&plan.Expr{Op: plan.Exists, Sub: j.Right}), c.rel)
	}
	if s, keys := c.keysOfJoin(j.Right, j); s != nil {
		return c.keyedLoop(j, s, keys, need)
	}
	if s, keys := c.keysOfJoin(j.Left, j); s != nil && j.Kind == plan.Inner {
		return c.keyedLoop(&plan.Join{Left: j.Right, Right: j.Left, On: j.On}, s, keys, need)
	}
	state := -1
	op := c.nestedLoop(j, need, func(right plan.Rel, need needs) *rowOp {
		state = c.addState()
		return c.buffered(right, need, state)
	})
	if op != nil {
		run := op.run
		op.run = func(r *rowRun) error {
			r.states[state].flag = false // the right side may depend on the row of an outer query
			return run(r)
		}
	}
	return op
}

// keysOfJoin returns the scan of a side that reads a whole table, and the ranges of its key that the join's condition selects for a row
// of the other side. The scan is nil if there is none, or the key has no value.
func (c *rowCompiler) keysOfJoin(side plan.Rel, j *plan.Join) (*plan.Scan, *plan.KeyRanges) {
	var own []*plan.Expr
	for {
		switch r := side.(type) {
		case *plan.Gather, *plan.BloomBuild, *plan.BloomProbe:
		case *plan.Filter:
			own = append(own, plan.Conjuncts(r.Cond)...)
		case *plan.Scan:
			if r == c.keyed || r.Given > 0 || len(plan.RangesOf(r, r.Table.Key, own, isKnownBefore(r)).Values) > 0 {
				return nil, nil
			}
			if keys := plan.RangesOf(r, r.Table.Key, conjunctsOf(j.On), isKnownBefore(r)); keys.Fixed > 0 {
				return r, keys
			}
			return nil, nil
		default:
			return nil, nil
		}
		side = side.Inputs()[0]
	}
}

// buffered compiles an operator that computes its rows once, and repeats them while the flag of its state is set.
func (c *rowCompiler) buffered(rel plan.Rel, need needs, state int) *rowOp {
	in := c.rel(rel, need)
	if in == nil {
		return nil
	}
	op, slots := &rowOp{isSingle: in.isSingle}, c.neededSlots(rel, need)
	in.emit = func(r *rowRun) error {
		s := &r.states[state]
		s.rows = r.save(s.rows, slots)
		s.count++
		return nil
	}
	op.run = func(r *rowRun) (err error) {
		s := &r.states[state]
		if !s.flag {
			s.flag, s.rows, s.count = true, s.rows[:0], 0
			if err := in.run(r); err != nil {
				return err
			}
		}
		return r.emitSaved(op, s, slots)
	}
	return op
}

// emitSaved emits the rows that a state has buffered.
func (r *rowRun) emitSaved(op *rowOp, s *rowState, slots []int) error {
	err := r.spend(int(s.count))
	for i := 0; err == nil && i < int(s.count); i++ {
		r.restore(s.rows[i*len(slots):], slots)
		err = op.emit(r)
	}
	return err
}

// nestedLoop compiles a join. compileRight compiles its right side.
func (c *rowCompiler) nestedLoop(j *plan.Join, need needs, compileRight func(plan.Rel, needs) *rowOp) *rowOp {
	if j.Kind == plan.Full || plan.CallsVolatileFunction(j) {
		return nil
	}
	need = need.with(j.On)
	left := c.rel(j.Left, need)
	if left == nil {
		return nil
	}
	firstSlot := c.plan.slots
	right := c.filter(compileRight(j.Right, need), j.On)
	if right == nil {
		return nil
	}
	if !left.isSingle {
		c.plan.isBounded = false
	}
	op := &rowOp{run: left.run, isSingle: left.isSingle && (right.isSingle || j.Kind == plan.Semi || j.Kind == plan.Anti)}
	if j.Kind == plan.Inner {
		left.emit = right.run
		right.emit = func(r *rowRun) error { return op.emit(r) }
		return op
	}
	state := c.addState() // its flag says that the left row has a match
	if j.Kind != plan.Left {
		enough, wantsMatch := new(enoughRows), j.Kind == plan.Semi
		right.emit = func(r *rowRun) error {
			r.states[state].flag = true
			return enough
		}
		left.emit = func(r *rowRun) error {
			r.states[state].flag = false
			if err := enough.consume(r, right); err != nil || r.states[state].flag != wantsMatch {
				return err
			}
			return op.emit(r)
		}
		return op
	}
	right = right.assigning(c.ownSlots(j.Right, need, firstSlot))
	padded := c.neededSlots(j.Right, need)
	right.emit = func(r *rowRun) error {
		r.states[state].flag = true
		return op.emit(r)
	}
	left.emit = func(r *rowRun) error {
		r.states[state].flag = false
		if err := right.run(r); err != nil || r.states[state].flag {
			return err
		}
		for _, slot := range padded {
			r.slots[slot] = value.Value{}
		}
		return op.emit(r)
	}
	return op
}

// ownSlots gives new slots to the needed columns of an operator that share one below first with a column outside of it.
func (c *rowCompiler) ownSlots(r plan.Rel, need needs, first int) (copies []rowAssignment) {
	for _, id := range r.Outputs() {
		if slot, known := c.slotOf[id]; known && need[id] && slot < first {
			c.slotOf[id] = c.addSlots(1)
			copies = append(copies, rowAssignment{c.slotOf[id], slotValue(slot)})
		}
	}
	return copies
}

// A rowChunk is the chunk of a plan.Chunks: one row, or with ties the rows that agree in them.
type rowChunk struct {
	slots []int // of the columns of its input
	state int   // has the rows with ties; -1 without
}

// chunks compiles a plan that runs for each chunk of its input.
func (c *rowCompiler) chunks(p *plan.Chunks, need needs) *rowOp {
	all := needs{}
	for _, id := range p.Input.Outputs() {
		all[id] = true
	}
	in := c.rel(p.Input, all)
	slots, ok := c.slotsOf(p.Input.Outputs())
	if in == nil || !ok {
		return nil
	}
	ties, ok := c.sortKeys(p.Ties)
	chunk := &rowChunk{slots, -1}
	if p.Ties != nil {
		chunk.state = c.addState()
	}
	outer := c.chunk
	c.chunk, c.plan.isBounded = chunk, false
	each := c.rel(p.Small, need)
	c.chunk = outer
	if each == nil || !ok {
		return nil
	}
	op := &rowOp{run: in.run}
	each.emit = func(r *rowRun) error { return op.emit(r) }
	in.emit = each.run
	if p.Ties == nil {
		return op
	}
	// A chunk ends at the first row of the next.
	n := len(ties)
	previous := c.addSlots(n)
	in.emit = func(r *rowRun) error {
		if err := r.assign(ties); err != nil {
			return err
		}
		s, current := &r.states[chunk.state], r.slots[ties[0].slot:][:n]
		if s.count > 0 && compareRowKeys(p.Ties, r.slots[previous:], current) != 0 {
			if err := each.run(r); err != nil {
				return err
			}
			s.rows, s.count = s.rows[:0], 0
		}
		copy(r.slots[previous:], current)
		s.rows = r.save(s.rows, slots)
		s.count++
		return nil
	}
	op.run = func(r *rowRun) error {
		s := &r.states[chunk.state]
		s.rows, s.count = s.rows[:0], 0
		if err := in.run(r); err != nil || s.count == 0 {
			return err
		}
		return each.run(r)
	}
	return op
}

// currentChunk compiles the input of the plan for a chunk.
func (c *rowCompiler) currentChunk(p *plan.Chunk) *rowOp {
	chunk := c.chunk
	if chunk == nil || len(chunk.slots) != len(p.Columns) {
		return nil
	}
	// The slots of the input may have the first row of the next chunk already.
	first, slots := c.addSlots(len(p.Columns)), slices.Clone(chunk.slots)
	for i, id := range p.Columns {
		c.slotOf[id], slots[i] = first+i, first+i
	}
	op := &rowOp{isSingle: chunk.state < 0}
	op.run = func(r *rowRun) error {
		if chunk.state >= 0 {
			return r.emitSaved(op, &r.states[chunk.state], slots)
		}
		for i, slot := range chunk.slots {
			r.slots[first+i] = r.slots[slot]
		}
		return op.emit(r)
	}
	return op
}
