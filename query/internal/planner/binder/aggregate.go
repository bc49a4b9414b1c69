package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// aggregate binds a call of an aggregate function, adds it to its query's aggregates unless an equal one is there, and
// returns its result column. In a subquery the call may belong to an outer query: see aggregateScope.
func (b *binder) aggregate(s *scope, f *pgquery.FuncCall, name string) (*plan.Expr, error) {
	at := b.positionOf(f.Location)
	a, args, typ, err := b.bindAggregation(s, f, name)
	if err != nil {
		return nil, err
	}
	owner, err := s.aggregateScope(&a, at)
	if err != nil {
		return nil, err
	}
	g := owner.groups
	switch {
	case g == nil && owner.place != "":
		return nil, sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed in %s", owner.place).At(at)
	case g == nil:
		return nil, sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed here").At(at)
	case g.windows.place == filter:
		return nil, sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed in %s", filter).At(at)
	case g.inAggregate:
		return nil, errNestedAggregate(at)
	}
	g.grouped = true
	written := a.Args
	if a.Func != nil && a.Func.User != nil { // see packArguments
		written = written[0].Args
	}
	// Equal calls share a column. That also makes ORDER BY sum(x) the same expression as sum(x) in the select list.
	for i := range g.aggs {
		if o := &g.aggs[i]; o.Func == a.Func && o.Distinct == a.Distinct && slices.EqualFunc(o.Args, a.Args, plan.EqualUpToIDs) && o.Filter == nil && a.Filter == nil && o.Order == nil && a.Order == nil && !slices.ContainsFunc(written, plan.IsVolatile) {
			return &plan.Expr{Op: plan.Column, Type: typ, ID: o.ID, At: at}, nil
		}
	}
	a.ID = b.newID()
	if operands := shareOperands(args, a.Order); operands.list != nil {
		if g.operands == nil {
			g.operands = map[plan.ID]volatileOperands{}
		}
		g.operands[a.ID] = operands
	}
	g.aggs = append(g.aggs, a)
	return &plan.Expr{Op: plan.Column, Type: typ, ID: a.ID, At: at}, nil
}

func errNestedAggregate(at int) error {
	return sqlstate.New(sqlstate.GroupingError, "aggregate function calls cannot be nested").At(at)
}

// bindAggregation binds the arguments, FILTER and ORDER BY of an aggregate call, and returns the arguments before their
// conversion and the type of the result.
func (b *binder) bindAggregation(s *scope, f *pgquery.FuncCall, name string) (a plan.Aggregation, args []*plan.Expr, typ value.Type, err error) {
	if g := s.groups; g != nil {
		defer func(outer bool) { g.inAggregate = outer }(g.inAggregate)
		g.inAggregate = true
	}
	whole, err := b.wholeExprs(s, f.Args)
	if err != nil {
		return a, nil, typ, err
	}
	args = asOperands(whole)
	if f.AggWithinGroup {
		return a, nil, typ, b.unsupported(f, "WITHIN GROUP")
	}
	a.Distinct = f.AggDistinct
	for i := 0; a.Distinct && i < len(args); i++ {
		if err := checkComparableFields(args[i]); err != nil {
			return a, nil, typ, err
		}
	}
	if a.Func, a.Args, typ, err = b.resolveAggregate(f, name, whole, b.positionOf(f.Location)); err != nil {
		return a, nil, typ, err
	}
	if f.AggFilter != nil {
		if a.Filter, err = b.condition(s, f.AggFilter, "FILTER"); err != nil {
			return a, nil, typ, err
		}
	}
	if a.Order, err = b.orderBy(s, f.AggOrder, nil, nil); err != nil {
		return a, nil, typ, err
	}
	for _, key := range a.Order {
		if f.AggDistinct && !containsEqual(slices.Concat(args, a.Args), key.Expr) {
			return a, nil, typ, sqlstate.New(sqlstate.InvalidColumnReference, "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list").At(key.Expr.At)
		}
	}
	if a.Distinct && len(a.Order) == 0 && plan.CollectsRows(&a) { // PostgreSQL sorts to remove duplicates, and the result shows that order
		for _, e := range args {
			a.Order = append(a.Order, plan.Key{Expr: b.unknownAsText(e)})
		}
	}
	return a, args, typ, nil
}

// aggregateScope returns the scope of the query that an aggregate belongs to. It is the innermost query with a
// column in the arguments, FILTER or ORDER BY. An aggregate without columns belongs to the query that contains it.
//
// This is the SQL standard's rule (PostgreSQL's check_agg_arguments). In SELECT (SELECT max(t.a)) FROM t the aggregate
// belongs to the outer query, which returns one row; the subquery sees its result as an outer column.
func (s *scope) aggregateScope(a *plan.Aggregation, at int) (*scope, error) {
	call := &plan.Aggregate{Input: &plan.Values{}, Aggs: []plan.Aggregation{*a}}
	referenced := plan.OuterColumns(call)
	for level := s; level != nil; level = level.outer {
		belongs, nested := false, false
		referenced.Each(func(id plan.ID) {
			isAggregate := level.groups != nil && level.groups.isAggregate(id)
			belongs, nested = belongs || isAggregate || isOwnColumn(level, id), nested || isAggregate
		})
		if nested {
			return nil, errNestedAggregate(at)
		}
		if belongs {
			return level, nil
		}
	}
	return s, nil
}

// builtInAggregate is resolveAggregate without created aggregates.
func (b *binder) builtInAggregate(f *pgquery.FuncCall, name string, args []*plan.Expr, at int) (overload *function.Aggregate, converted []*plan.Expr, typ value.Type, err error) {
	if len(args) == 0 && !f.AggStar && name == "count" {
		return nil, nil, typ, sqlstate.New(sqlstate.WrongObjectType, "%s(*) must be used to call a parameterless aggregate function", name).At(at)
	}
	if name == "array_agg" && len(args) == 1 {
		singleton, typ, err := b.arrayOfOne(asOperand(args[0]), at)
		typ.Domain = b.arrayDomain(args[0].Type)
		return function.Aggregates(name)[0], []*plan.Expr{singleton}, typ, err
	}
	if args, name, err = b.documentItems(name, asOperands(args), at); err != nil {
		return nil, nil, typ, err
	}
	list := slices.DeleteFunc(slices.Clone(function.Aggregates(name)), func(a *function.Aggregate) bool { return len(a.Args) != len(args) })
	signatures := make([]signature, len(list))
	for i, a := range list {
		signatures[i] = func(i int) parameter { return parameterOfKind(a.Args[i]) }
	}
	i, unique := resolveOverload(args, signatures)
	switch {
	case i < 0:
		return nil, nil, typ, errNoFunction(name, args, at)
	case !unique:
		return nil, nil, typ, errAmbiguousFunction(name, args, at)
	}
	overload = list[i]
	if converted, err = b.convertArguments(args, func(i int) value.Kind { return overload.Args[i] }); err != nil {
		return nil, nil, typ, err
	}
	typ = (&plan.Aggregation{Func: overload, Args: converted}).Type()
	switch name {
	case "min", "max":
		if typ.Varying() || typ == nameType { // which have no overload of their own
			typ = value.Type{Kind: value.Text}
		}
	case "string_agg":
		if !(converted[1].Op == plan.Constant && !converted[1].Value.IsNull()) { // a null separator is an empty one
			empty := &plan.Expr{Op: plan.Constant, Type: converted[1].Type, Value: value.NewString(converted[1].Kind(), "")}
			converted[1] = &plan.Expr{Op: plan.Coalesce, Type: converted[1].Type, Args: []*plan.Expr{converted[1], empty}, At: converted[1].At}
		}
	}
	return overload, converted, typ, err
}
