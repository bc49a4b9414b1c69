package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// distinctOn binds the expressions of DISTINCT ON as sort keys. There are none for DISTINCT alone. They can refer to
// the select list (out and exprs), and must match the leading keys of ORDER BY (order).
//
// PostgreSQL requires that because it implements DISTINCT ON by one sort. The rest of ORDER BY picks the row of each
// group.
func (b *binder) distinctOn(s *scope, list []*pgquery.Node, out []namedColumn, exprs []*plan.Expr, order []plan.Key) (on []plan.Key, err error) {
	if len(list) == 0 || list[0].Node == nil {
		return nil, nil
	}
	for _, n := range list {
		e, err := b.outputOrExpr(s, n, out, exprs, "DISTINCT ON", true)
		if err != nil {
			return nil, err
		}
		if err := checkOrder(e); err != nil {
			return nil, err
		}
		on = append(on, plan.Key{Expr: b.unknownAsText(e)})
	}
	other := slices.IndexFunc(order, func(k plan.Key) bool { return !hasKey(on, k.Expr) })
	if other >= 0 && slices.ContainsFunc(on, func(k plan.Key) bool { return !hasKey(order[:other], k.Expr) }) {
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions").At(order[other].Expr.At)
	}
	return on, nil
}

// hasKey reports whether one of the sort keys has the expression e, in either direction.
func hasKey(list []plan.Key, e *plan.Expr) bool {
	return slices.ContainsFunc(list, func(k plan.Key) bool { return plan.EqualUpToIDs(k.Expr, e) })
}

// firstRowPerGroup implements DISTINCT ON. Of each group of rows with equal values of on, it keeps the first in the
// given order. The keys are columns of rel.
//
// The plan is row_number() OVER (PARTITION BY on ORDER BY order) = 1.
func (b *binder) firstRowPerGroup(rel plan.Rel, on, order []plan.Key) plan.Rel {
	w := &plan.Window{Keys: slices.DeleteFunc(slices.Clone(order), func(k plan.Key) bool { return hasKey(on, k.Expr) })}
	for _, k := range on {
		w.By = append(w.By, k.Expr)
	}
	sorted := slices.Concat(on, w.Keys)
	number := value.Type{Kind: value.Int8}
	w.Input, w.Funcs = &plan.Sort{Input: rel, Keys: sorted}, []plan.Windowed{{ID: b.newID(), Type: number, Name: "row_number", Frame: plan.DefaultFrame}}
	one := &plan.Expr{Op: plan.Constant, Type: number, Value: value.NewInt(value.Int8, 1)}
	return &plan.Filter{Input: w, Cond: &plan.Expr{Op: plan.Compare, Test: plan.Equal, Type: plan.Boolean, Args: []*plan.Expr{plan.ColumnRef(w.Funcs[0].ID, number), one}}}
}
