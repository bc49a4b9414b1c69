package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// hypotheticalAggregate binds rank, dense_rank, percent_rank or cume_dist WITHIN GROUP: the result that the window function
// would have for one more row. It collects each sort key in an array, and calls a function of those.
func (b *binder) hypotheticalAggregate(s *scope, f *pgquery.FuncCall, name string) (*plan.Expr, error) {
	at := b.positionOf(f.Location)
	direct, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	if len(direct) != len(f.AggOrder) {
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "%s WITHIN GROUP needs as many arguments as sort keys", name).At(at)
	}
	var args []*plan.Expr
	for i, n := range f.AggOrder {
		sorted, err := b.sortedValues(s, f, n, direct)
		if err != nil {
			return nil, err
		}
		pair := []*plan.Expr{{Op: plan.Constant, Type: sorted.Type.ElementType(), At: at}, direct[i]}
		t, err := b.unify(pair, "WITHIN GROUP")
		if err != nil {
			return nil, err
		}
		if t.Kind != sorted.Type.Element {
			sorted = plan.Convert(sorted, value.ArrayOf(t))
		}
		key, err := b.sortKey(n, pair[1])
		if err != nil {
			return nil, err
		}
		flag := func(on bool) *plan.Expr {
			return &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(on)}
		}
		args = append(args, pair[1], sorted, flag(key.Desc), flag(key.First))
	}
	return b.callFunction(function.Hypothetical+name, args, at)
}

// sortedValues binds the array of one sort key of a call WITHIN GROUP, in the order of all keys. direct are the call's arguments,
// which cannot have aggregates of the same query, or columns of a query within it.
func (b *binder) sortedValues(s *scope, f *pgquery.FuncCall, key *pgquery.Node, direct []*plan.Expr) (*plan.Expr, error) {
	collect := &pgquery.FuncCall{Args: []*pgquery.Node{key.GetSortBy().Node}, AggOrder: f.AggOrder, AggFilter: f.AggFilter, Location: f.Location}
	sorted, err := b.aggregate(s, collect, "array_agg")
	for level, reached := s, err != nil; !reached; level = level.outer {
		reached = level.groups != nil && level.groups.isAggregate(sorted.ID)
		for _, e := range direct {
			lower := false
			plan.ExprColumns(e).Each(func(id plan.ID) { lower = lower || !reached && isOwnColumn(level, id) })
			switch {
			case lower:
				return nil, sqlstate.New(sqlstate.GroupingError, "outer-level aggregate cannot contain a lower-level variable in its direct arguments").At(e.At)
			case reached && level.groups.containsAggregate(e):
				return nil, errNestedAggregate(e.At)
			}
		}
	}
	return sorted, err
}
