package plan

import "slices"

// unnestLeftJoin joins the subqueries of a left join's condition to its left side, if they need no column of the right side. Conditions on
// the right side alone have been pushed there.
func (o *optimizer) unnestLeftJoin(r *Join) Rel {
	c, right, conds := *r, OutputSet(r.Right), slices.Clone(Conjuncts(r.On))
	for i, cond := range conds {
		switch {
		case ExprColumns(cond).Intersects(right):
		case slices.ContainsFunc(subqueries(cond), RowsCanFail):
			conds[i] = o.joinForMatchedRows(&c.Left, addFilter(r.Right, conds[:i]), cond)
		default:
			conds[i] = o.joinSubqueries(&c.Left, cond)
		}
	}
	c.On = Conjunction(conds)
	return &c
}

// joinForMatchedRows is joinSubqueries for a condition that must meet only the rows of *left that have matches. It reads these a second
// time, for a guard.
func (o *optimizer) joinForMatchedRows(left *Rel, matches Rel, cond *Expr) *Expr {
	if !hasRowSubquery(cond) || !returnsSameRows(matches) || !o.chargeCopyBudget(matches) {
		return cond
	}
	hasMatch := &Expr{Op: Exists, Type: Boolean, At: cond.At}
	hasMatch.Sub, _ = o.copyWithNewIDs(o.pushDown(matches))
	joined := *left
	guarded := o.joinSubqueries(&joined, Conditional(hasMatch, cond))
	if slices.ContainsFunc(subqueries(guarded), isCorrelated) {
		return cond
	}
	*left = joined
	return guarded
}
