package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A groupingCall is a call of GROUPING. Expressions refer to it as the column id, which is a label of plan.Expand.
type groupingCall struct {
	id   plan.ID
	args []*plan.Expr
	keys []int // the positions of args in groups.groupBy
}

// maxGroupingArguments is the number of bits in the result of GROUPING.
const maxGroupingArguments = 31

// groupingCall binds GROUPING(a, b). Like an aggregate, it belongs to the innermost query with a column in its arguments.
func (b *binder) groupingCall(s *scope, f *pgquery.GroupingFunc) (*plan.Expr, error) {
	at := b.positionOf(f.Location)
	if len(f.Args) > maxGroupingArguments {
		return nil, sqlstate.New("54023", "GROUPING must have fewer than %d arguments", maxGroupingArguments+1).At(at)
	}
	call := groupingCall{id: b.newID()}
	for _, n := range f.Args {
		e, err := b.expr(s, n)
		if err != nil {
			return nil, err
		}
		call.args = append(call.args, b.unknownAsText(e))
	}
	owner, err := s.aggregateScope(&plan.Aggregation{Args: call.args}, at)
	switch {
	case err != nil:
		return nil, err
	case owner.groups == nil || owner.groups.windows.place == filter:
		return nil, sqlstate.New(sqlstate.GroupingError, "grouping operations are not allowed here").At(at)
	case owner.groups.inAggregate:
		return nil, errNestedAggregate(at)
	}
	g := owner.groups
	g.grouped = true
	// Equal calls share a column, as equal aggregates do.
	if i := slices.IndexFunc(g.calls, func(o groupingCall) bool { return slices.EqualFunc(o.args, call.args, plan.EqualUpToIDs) }); i >= 0 {
		call = g.calls[i]
	} else {
		g.calls = append(g.calls, call)
	}
	return &plan.Expr{Op: plan.Column, Type: plan.LabelType, ID: call.id, At: at}, nil
}

// isGroupingCall reports whether a column is the result of GROUPING.
func (g *groups) isGroupingCall(id plan.ID) bool {
	return slices.ContainsFunc(g.calls, func(c groupingCall) bool { return c.id == id })
}

// resolveGroupingCalls finds the arguments of each call of GROUPING among the expressions of GROUP BY.
func (g *groups) resolveGroupingCalls() error {
	for i := range g.calls {
		call := &g.calls[i]
		for _, a := range call.args {
			key := indexOfExpr(g.groupBy, a)
			if key < 0 {
				return sqlstate.New(sqlstate.GroupingError, "arguments to GROUPING must be grouping expressions of the associated query level").At(a.At)
			}
			call.keys = append(call.keys, key)
		}
	}
	return nil
}

// resultIn returns the result of the call in a grouping set: a bit for each argument, 1 if the set lacks it.
func (c *groupingCall) resultIn(set groupingSet) (bits int32) {
	for _, key := range c.keys {
		bits <<= 1
		if !set.has(key) {
			bits |= 1
		}
	}
	return bits
}

// containsEqual reports whether a list has an expression that computes the same as e.
func containsEqual(list []*plan.Expr, e *plan.Expr) bool {
	return slices.ContainsFunc(list, func(o *plan.Expr) bool { return plan.EqualUpToIDs(e, o) })
}
