package plan

import "slices"

// unnestLeftJoin joins the subqueries of a left join's condition to its left side, if they need no column of the right side. Conditions on
// the right side alone have been pushed there. The subqueries then also run for left rows without a match, so they must not be able to fail.
func (o *optimizer) unnestLeftJoin(r *Join) Rel {
	c, right := *r, OutputSet(r.Right)
	c.On = Conjunction(MapExprs(Conjuncts(r.On), func(cond *Expr) *Expr {
		if ExprColumns(cond).Intersects(right) || slices.ContainsFunc(subqueries(cond), RowsCanFail) {
			return cond
		}
		return o.joinSubqueries(&c.Left, cond)
	}))
	return &c
}
