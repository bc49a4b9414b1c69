package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A groupingCall is a call of GROUPING. Expressions refer to it as the column id until its query's GROUP BY is bound.
type groupingCall struct {
	id   plan.ID
	args []*plan.Expr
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
	owner.groups.grouped, owner.groups.calls = true, append(owner.groups.calls, call)
	return &plan.Expr{Op: plan.Column, Type: value.Type{Kind: value.Int4}, ID: call.id, At: at}, nil
}

// groupingResults returns the result of each call of GROUPING by its column: a bit for each argument, 1 if it is not in the
// grouping set.
func (g *groups) groupingResults() (results map[plan.ID]value.Value, _ error) {
	for _, call := range g.calls {
		bits := int64(0)
		for _, a := range call.args {
			switch bits <<= 1; {
			case containsEqual(g.groupBy, a):
			case containsEqual(g.absent, a):
				bits |= 1
			default:
				return nil, sqlstate.New(sqlstate.GroupingError, "arguments to GROUPING must be grouping expressions of the associated query level").At(a.At)
			}
		}
		if results == nil {
			results = map[plan.ID]value.Value{}
		}
		results[call.id] = value.NewInt(value.Int4, bits)
	}
	return results, nil
}

// containsEqual reports whether a list has an expression that computes the same as e.
func containsEqual(list []*plan.Expr, e *plan.Expr) bool {
	return slices.ContainsFunc(list, func(o *plan.Expr) bool { return plan.EqualUpToIDs(e, o) })
}
