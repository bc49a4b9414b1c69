package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// matchCandidates returns a function that finds the rows of the right side that can match a left row: those
// with equal values in one pair of keys that the condition compares, or all rows. The whole condition is
// still evaluated for each, but joining two large tables without this would take too long.
func (e *evaluator) matchCandidates(r *plan.Join, right [][]value.Value) func(left []value.Value) []int {
	all := allCandidates(len(right))
	ls, rs := r.Left.Outputs(), r.Right.Outputs()
	leftKey, rightKey := joinKeys(r.On, ls, rs)
	if leftKey == nil {
		return all
	}
	// If a key fails, the condition decides whether that is an error: it may not get to the key.
	with := map[string][]int{}
	for n, values := range right {
		e.setFrame(rs, values)
		v, err := e.eval(rightKey)
		if err != nil {
			return all
		}
		key := string(groupKey([]value.Value{v}))
		with[key] = append(with[key], n)
	}
	return func(left []value.Value) []int {
		e.setFrame(ls, left)
		v, err := e.eval(leftKey)
		if err != nil {
			return all(left)
		}
		return with[string(groupKey([]value.Value{v}))]
	}
}

// joinKeys returns the operands of an equality in a join's condition, one for each side. It returns nil if there is none.
func joinKeys(on *plan.Expr, ls, rs []plan.ID) (left, right *plan.Expr) {
	if on == nil {
		return nil, nil
	}
	for _, c := range plan.Conjuncts(on) {
		if c.Op != plan.Compare || c.Test != plan.Equal || c.Args[0].Type != c.Args[1].Type {
			continue
		}
		switch a, b := c.Args[0], c.Args[1]; {
		case isKeyOf(a, ls) && isKeyOf(b, rs):
			return a, b
		case isKeyOf(b, ls) && isKeyOf(a, rs):
			return b, a
		}
	}
	return nil, nil
}

// isKeyOf reports whether x is one of some columns, possibly with casts and arithmetic.
func isKeyOf(x *plan.Expr, columns []plan.ID) bool {
	switch x.Op {
	case plan.Column:
		return slices.Contains(columns, x.ID)
	case plan.Cast:
		return isKeyOf(x.Args[0], columns)
	case plan.Calculate:
		return isKeyOf(x.Args[0], columns) && (x.Args[1].Op == plan.Constant || isKeyOf(x.Args[1], columns))
	}
	return false
}

// allCandidates returns all rows of the right side for each left row.
func allCandidates(n int) func([]value.Value) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return func([]value.Value) []int { return list }
}
