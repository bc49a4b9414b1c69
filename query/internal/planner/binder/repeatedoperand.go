package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// A sort key of an aggregate that repeats an argument, or an earlier key, is that operand. This shows if the operand is volatile. It is then
// computed in a projection below the aggregate, because the argument may wrap it in conversions.

// volatileOperands are the volatile arguments and sort keys of an aggregate call, before their conversion.
type volatileOperands struct {
	list       []*plan.Expr
	isRepeated bool // a sort key is one of the earlier operands
}

// shareOperands replaces each volatile key that equals one of args, or an earlier key, by that expression.
func shareOperands(args []*plan.Expr, keys []plan.Key) (v volatileOperands) {
	for _, e := range args {
		if plan.IsVolatile(e) {
			v.list = append(v.list, e)
		}
	}
	for i, k := range keys {
		if !plan.IsVolatile(k.Expr) {
			continue
		}
		at := slices.Index(v.list, k.Expr)
		if at < 0 {
			at = slices.IndexFunc(v.list, func(e *plan.Expr) bool { return e.Type == k.Expr.Type && plan.EqualUpToIDs(e, k.Expr) })
		}
		if at < 0 {
			v.list = append(v.list, k.Expr)
			continue
		}
		keys[i].Expr, v.isRepeated = v.list[at], true
	}
	v.list = volatileFields(v.list)
	return v
}

// volatileFields returns the volatile expressions of a list, with the fields of each row constructor in its place. A conversion to JSON
// takes the constructor apart.
func volatileFields(list []*plan.Expr) (fields []*plan.Expr) {
	for _, e := range list {
		if isRowConstructor(e) {
			fields = append(fields, volatileFields(e.Args)...)
		} else if plan.IsVolatile(e) {
			fields = append(fields, e)
		}
	}
	return fields
}

// computeRepeatedOperands returns in with columns for the volatile operands and filters, and makes the aggregates refer to these. It does
// nothing unless an operand is repeated. Then it moves those of all aggregates, so that the calls for a row keep their order.
func (g *groups) computeRepeatedOperands(in plan.Rel) plan.Rel {
	if !slices.ContainsFunc(g.aggs, func(a plan.Aggregation) bool { return g.operands[a.ID].isRepeated }) {
		return in
	}
	p := passingAll(in)
	for i := range g.aggs {
		a := &g.aggs[i]
		operands := g.operands[a.ID].list
		if a.Filter != nil && (operands != nil || plan.IsVolatile(a.Filter)) {
			a.Filter = g.addColumn(p, a.Filter)
			p = passingAll(p)
		}
		columns := map[*plan.Expr]*plan.Expr{}
		compute := func(e *plan.Expr) *plan.Expr {
			if !slices.Contains(operands, e) {
				return e
			}
			if columns[e] == nil {
				guarded := e
				if a.Filter != nil {
					guarded = plan.Conditional(a.Filter, e)
				}
				columns[e] = g.addColumn(p, guarded)
			}
			return columns[e]
		}
		a.Args = plan.MapExprs(a.Args, func(e *plan.Expr) *plan.Expr { return e.Rewrite(compute) })
		for j := range a.Order {
			a.Order[j].Expr = a.Order[j].Expr.Rewrite(compute)
		}
	}
	return p
}
