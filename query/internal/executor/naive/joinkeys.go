package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// matchCandidates returns a function that finds the rows of the right side that can match a left row: those
// with equal values in the keys that the condition compares, or all rows. The whole condition is
// still evaluated for each, but joining two large tables without this would take too long.
func (e *evaluator) matchCandidates(r *plan.Join, right [][]value.Value) func(left []value.Value) []int {
	all := allCandidates(len(right))
	ls, rs := r.Left.Outputs(), r.Right.Outputs()
	leftKeys, rightKeys := joinKeys(r.On, ls, rs)
	if len(leftKeys) == 0 {
		return all
	}
	with := map[string][]int{}
	for n, values := range right {
		key, ok := e.joinKey(rightKeys, rs, values)
		if !ok {
			return all
		}
		with[key] = append(with[key], n)
	}
	return func(left []value.Value) []int {
		if key, ok := e.joinKey(leftKeys, ls, left); ok {
			return with[key]
		}
		return all(left)
	}
}

// joinKey encodes the keys of a row. It returns false if one fails: the condition then decides whether that is an
// error, as it may not get to the key.
func (e *evaluator) joinKey(keys []*plan.Expr, columns []plan.ID, values []value.Value) (string, bool) {
	e.setFrame(columns, values)
	results := make([]value.Value, len(keys))
	for i, key := range keys {
		var err error
		if results[i], err = e.eval(key); err != nil {
			return "", false
		}
	}
	return string(groupKey(results)), true
}

// joinKeys returns the operands of the equalities in a join's condition that have one operand of each side.
func joinKeys(on *plan.Expr, ls, rs []plan.ID) (left, right []*plan.Expr) {
	if on == nil {
		return nil, nil
	}
	for _, c := range plan.Conjuncts(on) {
		if c.Op != plan.Compare || c.Test != plan.Equal || c.Args[0].Type.Base() != c.Args[1].Type.Base() {
			continue
		}
		switch a, b := c.Args[0], c.Args[1]; {
		case dependsOnlyOn(a, ls) && dependsOnlyOn(b, rs):
			left, right = append(left, a), append(right, b)
		case dependsOnlyOn(b, ls) && dependsOnlyOn(a, rs):
			left, right = append(left, b), append(right, a)
		}
	}
	return left, right
}

// dependsOnlyOn reports whether x is computed from constants, parameters and some columns, without subqueries and effects.
func dependsOnlyOn(x *plan.Expr, columns []plan.ID) bool {
	switch x.Op {
	case plan.Constant, plan.Param:
		return true
	case plan.Column:
		return slices.Contains(columns, x.ID)
	case plan.Cast, plan.Calculate, plan.Call:
		return !plan.IsVolatile(x) && !slices.ContainsFunc(x.Args, func(a *plan.Expr) bool { return !dependsOnlyOn(a, columns) })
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
