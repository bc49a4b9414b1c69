package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// A key of ORDER BY or DISTINCT ON that repeats an item of the select list, or an earlier key, is that item. Bound expressions usually show
// that. But each call of a window function, and of an aggregate that is volatile or has clauses, gets a column of its own.

// shareCalls returns the earlier item that is written like a key with such calls, and forgets the calls of the key. If there is none, it
// returns bound, which is the key's own expression. The columns of that follow the column last.
func (g *groups) shareCalls(key *pgquery.Node, bound *plan.Expr, last plan.ID) *plan.Expr {
	isOwnAggregate := func(a plan.Aggregation) bool { return a.ID > last }
	isOwnFunction := func(f plan.Windowed) bool { return f.ID > last }
	callsOwnFunction := func(w *windowSpec) bool { return slices.ContainsFunc(w.funcs, isOwnFunction) }
	if !slices.ContainsFunc(g.aggs, isOwnAggregate) && !slices.ContainsFunc(g.windows.all, callsOwnFunction) {
		return bound
	}
	i := slices.IndexFunc(g.targets, func(t target) bool { return t.node != nil && syntaxtree.Equivalent(t.node, key) })
	if i < 0 {
		g.targets = append(slices.Clip(g.targets), target{expr: bound, node: key})
		return bound
	}
	g.repeats++
	g.aggs = slices.DeleteFunc(g.aggs, isOwnAggregate)
	for _, w := range g.windows.all {
		w.funcs = slices.DeleteFunc(w.funcs, isOwnFunction)
	}
	g.windows.all = slices.DeleteFunc(g.windows.all, func(w *windowSpec) bool { return len(w.funcs) == 0 })
	return g.targets[i].expr
}
