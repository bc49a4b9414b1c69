package plan

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// hypotheticalAggregate binds rank, dense_rank, percent_rank or cume_dist WITHIN GROUP: the result that the window function
// would have for one more row. It collects each sort key in an array, and calls a function of those.
func (b *binder) hypotheticalAggregate(s *scope, f *pgquery.FuncCall, name string) (*Expr, error) {
	at := b.positionOf(f.Location)
	direct, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	if len(direct) != len(f.AggOrder) {
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "%s WITHIN GROUP needs as many arguments as sort keys", name).At(at)
	}
	var args []*Expr
	for i, n := range f.AggOrder {
		collect := &pgquery.FuncCall{Args: []*pgquery.Node{n.GetSortBy().Node}, AggOrder: f.AggOrder, AggFilter: f.AggFilter, Location: f.Location}
		sorted, err := b.aggregate(s, collect, "array_agg")
		if err != nil {
			return nil, err
		}
		pair := []*Expr{{Op: Constant, Type: sorted.Type.ElementType(), At: at}, direct[i]}
		t, err := b.unify(pair, "WITHIN GROUP")
		if err != nil {
			return nil, err
		}
		if isChar(sorted.Type.ElementType()) { // in an array, it has its trailing blanks
			return nil, b.unsupported(f, name+" of type character")
		}
		if t.Kind != sorted.Type.Element {
			sorted = convert(sorted, value.ArrayOf(t))
		}
		key, err := b.sortKey(n, pair[1])
		if err != nil {
			return nil, err
		}
		flag := func(on bool) *Expr { return &Expr{Op: Constant, Type: boolean, Value: value.NewBool(on)} }
		args = append(args, pair[1], sorted, flag(key.Desc), flag(key.First))
	}
	return b.callFunction(function.Hypothetical+name, args, at)
}
