package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// Each node binds the query of a view itself. So a view must wait for the format in which all nodes can bind it.

// Values of resolvedNames.feature.
const (
	seriesInClause     = "a set-returning function in GROUP BY, ORDER BY or DISTINCT ON"
	repeatedExpression = "a key that repeats a subquery or the call of a function that is not IMMUTABLE"
)

// NeedsWholeTypes names a part of a view's query that needs meta.FormatWholeTypes. It returns "" if there is none.
func NeedsWholeTypes(schema *catalog.Schema, view *catalog.Table) string {
	q, _ := bindStored(schema, QueryOf(view), nil) // it has just been bound
	return q.statements[0].binder.names.feature
}

// noteFeature records a part for NeedsWholeTypes, if the query is that of a view.
func (b *binder) noteFeature(what string) {
	if b.names != nil {
		b.names.feature = what
	}
}

// isNewRepetition reports whether two expressions are equal, but not for the nodes of format 3. They recognize no subquery that is
// written twice, and no such call of a function that is not IMMUTABLE.
func isNewRepetition(x, y *plan.Expr) bool {
	if x == y || !plan.EqualUpToIDs(x, y) {
		return false
	}
	found := !x.Same(y)
	x.Walk(func(e *plan.Expr) bool {
		found = found || e.Op == plan.Call && e.Func.User != nil && !e.Func.User.Immutable
		return !found
	})
	return found
}

// noteRepetitions calls noteFeature if DISTINCT, DISTINCT ON or GROUP BY relies on isNewRepetition.
func (b *binder) noteRepetitions(c *selectClauses, distinct bool) {
	if b.names == nil { // the query is not that of a view
		return
	}
	var keys []*plan.Expr
	for _, k := range c.keys {
		keys = append(keys, k.Expr)
	}
	note := func(e *plan.Expr, in []*plan.Expr) {
		if slices.ContainsFunc(in, func(o *plan.Expr) bool { return isNewRepetition(e, o) }) {
			b.noteFeature(repeatedExpression)
		}
	}
	for _, k := range keys {
		if c.distinctOn > 0 {
			note(k, keys)
		} else if distinct && !slices.Contains(c.exprs, k) {
			note(k, c.exprs)
		}
	}
	for _, e := range slices.Concat(c.exprs, keys, []*plan.Expr{c.having}) {
		if e == nil || len(c.groups.groupBy) == 0 {
			continue
		}
		e.Walk(func(e *plan.Expr) bool {
			if columns := plan.ExprColumns(e); columns.Intersects(columns) && !plan.ContainsSubquery(e) { // GROUP BY has always recognized subqueries
				note(e, c.groups.groupBy)
			}
			return !slices.Contains(c.groups.groupBy, e)
		})
	}
}
