package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// sortKeys compiles keys into new, consecutive slots.
func (c *rowCompiler) sortKeys(keys []plan.Key) ([]rowAssignment, bool) {
	list := make([]*plan.Expr, len(keys))
	for i, k := range keys {
		list[i] = k.Expr
	}
	return c.assignments(list)
}

func (n needs) withKeys(keys []plan.Key) needs {
	for _, k := range keys {
		n = n.with(k.Expr)
	}
	return n
}

// sort compiles a stable sort. It buffers the keys of each row, and after them its needed columns.
func (c *rowCompiler) sort(p *plan.Sort, need needs) *rowOp {
	in := c.rel(p.Input, need.withKeys(p.Keys))
	if in == nil || (in.isSingle && !slices.ContainsFunc(p.Keys, func(k plan.Key) bool { return k.Expr.Op != plan.Column })) {
		return in
	}
	keys := make([]rowExpr, len(p.Keys))
	for i, k := range p.Keys {
		if keys[i] = c.expr(k.Expr); keys[i] == nil {
			return nil
		}
	}
	op, state, slots := &rowOp{isSingle: in.isSingle}, c.addState(), c.neededSlots(p, need)
	in.emit = func(r *rowRun) error {
		s := &r.states[state]
		s.order = append(s.order, int32(len(s.rows)))
		for _, key := range keys {
			v, err := key(r)
			if err != nil {
				return err
			}
			s.rows = append(s.rows, v)
		}
		s.rows = r.save(s.rows, slots)
		return nil
	}
	op.run = func(r *rowRun) error {
		s := &r.states[state]
		s.rows, s.order = s.rows[:0], s.order[:0]
		err := in.run(r)
		if err == nil {
			sortSaved(s.order, s.rows, p.Keys)
		}
		for i := 0; err == nil && i < len(s.order); i++ {
			r.restore(s.rows[int(s.order[i])+len(keys):], slots)
			err = op.emit(r)
		}
		return err
	}
	return op
}

// sortSaved sorts the ascending positions of rows that begin with their keys. Equal rows keep their order.
func sortSaved(order []int32, rows []value.Value, keys []plan.Key) {
	slices.SortFunc(order, func(a, b int32) int {
		if c := compareRowKeys(keys, rows[a:], rows[b:]); c != 0 {
			return c
		}
		return int(a - b)
	})
}

func compareRowKeys(keys []plan.Key, a, b []value.Value) int {
	for i := range keys {
		if order := compareValuesByKey(&keys[i], a[i], b[i]); order != 0 {
			return order
		}
	}
	return 0
}
