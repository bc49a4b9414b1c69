package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rowAggregate is a compiled aggregate function.
type rowAggregate struct {
	*plan.Aggregation
	filter rowExpr         // may be nil
	inputs []rowAssignment // the keys of its ORDER BY and then its arguments, in consecutive slots from first on
	first  int
	result int // a slot
}

// A rowAccumulator is the state of an aggregate for one group.
type rowAccumulator struct {
	state function.State
	// rows has the inputs so far, if the aggregate has DISTINCT or ORDER BY.
	rows []value.Value
}

// final compiles an aggregation in two phases as one.
func (c *rowCompiler) final(f *plan.Final) *rowOp {
	g, ok := f.Input.(*plan.Gather)
	if !ok {
		return nil
	}
	p, ok := g.Input.(*plan.Partial)
	if !ok || len(p.Aggs) != len(f.Aggs) || !slices.Equal(p.Group, f.Group) {
		return nil
	}
	return c.inGather(g, func() *rowOp {
		return c.aggregate(&plan.Aggregate{Input: p.Input, Group: p.Group, Aggs: p.Aggs, One: f.One})
	})
}

// aggregate compiles a grouping. It finds a row's group by a linear search from the latest one on, which the budget bounds.
func (c *rowCompiler) aggregate(p *plan.Aggregate) *rowOp {
	below := needs{}
	for _, id := range p.Group {
		below[id] = true
	}
	for i := range p.Aggs {
		a := &p.Aggs[i]
		below = below.with(a.Args...).with(a.Filter).withKeys(a.Order)
	}
	in := c.rel(p.Input, below)
	group, ok := c.slotsOf(p.Group)
	if in == nil || !ok {
		return nil
	}
	aggs := make([]rowAggregate, len(p.Aggs))
	for i := range aggs {
		if aggs[i], ok = c.rowAggregate(&p.Aggs[i]); !ok {
			return nil
		}
	}
	op, state := &rowOp{isSingle: p.One || in.isSingle}, c.addState()
	addGroup := func(r *rowRun, s *rowState) {
		s.rows = r.save(s.rows, group)
		s.count++
		for i := range aggs {
			s.groups = append(s.groups, rowAccumulator{state: aggs[i].Func.Begin()})
		}
	}
	in.emit = func(r *rowRun) error {
		s := &r.states[state]
		n := int(s.count) - 1
		for n >= 0 && !r.isInGroup(s.rows[n*len(group):], group) {
			n--
		}
		err := r.spend(int(s.count) - n)
		if n < 0 {
			n = int(s.count)
			addGroup(r, s)
		}
		for i := 0; err == nil && i < len(aggs); i++ {
			err = aggs[i].add(r, &s.groups[n*len(aggs)+i])
		}
		return err
	}
	op.run = func(r *rowRun) error {
		s := &r.states[state]
		s.rows, s.groups, s.count = s.rows[:0], s.groups[:0], 0
		if p.One {
			addGroup(r, s)
		}
		err := in.run(r)
		for n := 0; err == nil && n < int(s.count); n++ {
			r.restore(s.rows[n*len(group):], group)
			for i := 0; err == nil && i < len(aggs); i++ {
				err = aggs[i].finish(r, &s.groups[n*len(aggs)+i])
			}
			if err == nil {
				err = op.emit(r)
			}
		}
		return err
	}
	return op
}

func (c *rowCompiler) rowAggregate(a *plan.Aggregation) (out rowAggregate, ok bool) {
	if a.Func.User != nil {
		return out, false
	}
	out = rowAggregate{Aggregation: a, result: c.addSlots(1)}
	var inputs []*plan.Expr
	for _, k := range a.Order {
		inputs = append(inputs, k.Expr)
	}
	out.first = c.plan.slots
	out.inputs, ok = c.assignments(append(inputs, a.Args...))
	if a.Filter != nil {
		out.filter = c.expr(a.Filter)
		ok = ok && out.filter != nil
	}
	c.slotOf[a.ID] = out.result
	return out, ok
}

// isInGroup reports whether some slots have the values at the start of key.
func (r *rowRun) isInGroup(key []value.Value, slots []int) bool {
	for i, slot := range slots {
		if !areNotDistinct(key[i], r.slots[slot]) {
			return false
		}
	}
	return true
}

func areNotDistinct(a, b value.Value) bool {
	if a.IsNull() || b.IsNull() {
		return a.IsNull() == b.IsNull()
	}
	return value.Compare(a, b) == 0
}

// add adds the current row, unless FILTER, a null argument or DISTINCT excludes it.
func (a *rowAggregate) add(r *rowRun, to *rowAccumulator) error {
	if a.filter != nil {
		if v, err := a.filter(r); err != nil || !isTrueValue(v) {
			return err
		}
	}
	if err := r.assign(a.inputs); err != nil {
		return err
	}
	inputs := r.slots[a.first:][:len(a.inputs)]
	args := inputs[len(a.Order):]
	if slices.ContainsFunc(args, value.Value.IsNull) && !plan.IsAnyValue(a.Aggregation) {
		return nil
	}
	for _, v := range args { // an aggregate of texts keeps them
		r.bytesLeft -= len(v.Text())
	}
	if !a.Distinct && len(a.Order) == 0 {
		return to.state.Add(args)
	}
	for at := 0; a.Distinct && at < len(to.rows); at += len(inputs) {
		if err := r.spend(1); err != nil || slices.EqualFunc(to.rows[at+len(a.Order):][:len(args)], args, areNotDistinct) {
			return err
		}
	}
	to.rows = append(to.rows, inputs...)
	return nil
}

// finish puts the result for a group into its slot.
func (a *rowAggregate) finish(r *rowRun, from *rowAccumulator) error {
	var few [16]int32
	order := few[:0]
	for at := 0; at < len(from.rows); at += len(a.inputs) {
		order = append(order, int32(at))
	}
	sortSaved(order, from.rows, a.Order)
	for _, at := range order {
		if err := from.state.Add(from.rows[at:][len(a.Order):len(a.inputs)]); err != nil {
			return err
		}
	}
	v, err := from.state.Result()
	r.slots[a.result] = asKind(v, kindOf(a.Type()))
	return err
}
