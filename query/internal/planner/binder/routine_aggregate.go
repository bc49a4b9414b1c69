package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// createdAggregates returns the created aggregates that a call can mean.
func (b *binder) createdAggregates(f *pgquery.FuncCall) []*catalog.Function {
	if len(f.Funcname) == 1 && b.isStored(f.Location) {
		return nil
	}
	return slices.DeleteFunc(b.overloads(f), func(o *catalog.Function) bool { return o.Form != routine.Aggregate || newCandidate(o, f) == nil })
}

// aggregateCall binds the call of an aggregate, with or without OVER.
func (b *binder) aggregateCall(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	if f.Over != nil {
		return b.bindWindowFunction(s, f, functionName(f))
	}
	return b.aggregate(s, f, functionName(f))
}

// resolveAggregate resolves an overload of a built-in or a created aggregate. It returns the converted arguments and the type of the result.
func (b *binder) resolveAggregate(f *pgquery.FuncCall, name string, args []*plan.Expr, at int) (*function.Aggregate, []*plan.Expr, value.Type, error) {
	list := b.createdAggregates(f)
	if len(list) == 0 {
		return b.builtInAggregate(f, name, args, at)
	}
	best, err := b.chooseCall(list, f, args)
	if best == nil && err == nil {
		if a, converted, typ, err := b.builtInAggregate(f, name, args, at); sqlstate.Of(err) != sqlstate.UndefinedFunction {
			return a, converted, typ, err
		}
		best, err = b.chooseOverload(list, createdOnly, f, args)
	}
	var c *userCall
	if err == nil {
		c, err = b.newUserCall(&scope{}, f, best, args, false)
	}
	if err != nil {
		return nil, nil, value.Type{}, err
	}
	b.requireOfInlined(c.function, nil)
	if c.function.Extension != "" {
		return b.builtInAggregate(f, name, c.args, at)
	}
	// Equal calls must have equal expressions, for SELECT DISTINCT with ORDER BY.
	sameType := func(x, y *plan.Expr) bool { return x.Type == y.Type }
	for _, known := range b.folds {
		if known.routine == c.function && slices.EqualFunc(known.packed.Args, c.args, sameType) {
			packed := *known.packed
			packed.Args, packed.At = c.args, c.at
			return known.aggregate, []*plan.Expr{&packed}, known.aggregate.User.Result, nil
		}
	}
	steps, err := b.bindFold(c)
	if err != nil {
		return nil, nil, value.Type{}, err
	}
	a, packed := steps.Aggregate(c.function.SchemaName()+"."+name), packArguments(steps, c)
	b.folds = append(b.folds, boundFold{c.function, a, packed})
	return a, []*plan.Expr{packed}, a.User.Result, nil
}

// A boundFold is an earlier call of a created aggregate in the statement.
type boundFold struct {
	routine   *catalog.Function
	aggregate *function.Aggregate
	packed    *plan.Expr
}

// bindFold binds the steps of a created aggregate for the types of a call.
func (b *binder) bindFold(c *userCall) (*plan.Fold, error) {
	f := c.function
	state, err := b.typeInCall(c.elements, f.States[0])
	if err != nil {
		return nil, err
	}
	t := template{args: []*plan.Expr{plan.ColumnRef(0, state.Base())}, keepsCalls: true}
	for i, a := range c.args {
		t.args = append(t.args, plan.ColumnRef(plan.ID(i+1), a.Type.Base()))
	}
	list, err := b.expandTemplate(&scope{place: "aggregates"}, f.Support.Get(routine.Transition)+", "+cmp.Or(f.Support.Get(routine.Final), "$1"), t)
	if err != nil {
		return nil, err
	}
	if !isPlain(list[0]) || !isPlain(list[1]) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the functions of aggregate %s are not supported for these types", f.Name).At(c.at)
	}
	if f.Support.Get(routine.Final) == "" {
		list[1] = withDomain(list[1], state.Domain)
	}
	steps := &plan.Fold{Initial: &plan.Expr{Op: plan.Constant, Type: state.Base()}, Transition: asOperand(list[0]), Final: list[1], Arguments: len(c.args)}
	if user := steps.Transition.Func; user != nil && user.User != nil {
		user.Nulls = !b.schema.Functions[user.User.Key].Strict
	}
	steps.IsStrict = steps.Transition.Op != plan.Call || !steps.Transition.Func.Nulls
	switch text, ok := f.Options.Lookup(routine.Initial); {
	case ok && plan.DependsOnLocale(text, state):
		steps.Initial = &plan.Expr{Op: plan.Cast, Type: state.Base(), Args: []*plan.Expr{plan.TextConstant(text)}}
	case ok:
		steps.Initial.Value, err = value.Parse(text, state)
	}
	return steps, err
}

// packArguments returns the arguments of a call as one record. The expression is local and volatile, which keeps the aggregate on the
// session's node.
func packArguments(f *plan.Fold, c *userCall) *plan.Expr {
	packer := function.Scalar{Name: "row", Args: []value.Kind{value.Null}, More: true, Result: value.Record, Nulls: true, Volatile: true}
	if calls := plan.CallsOf(f.Transition) | plan.CallsOf(f.Final); calls&(plan.CallsWriter|plan.CallsReader) != 0 {
		packer.User = &function.UserCall{Key: c.function.Key(), Stable: calls&plan.CallsWriter == 0}
	}
	call := function.Local(packer, func(a []value.Value) (value.Value, error) { return value.NewRecord(a), nil })
	return &plan.Expr{Op: plan.Call, Type: value.AnyRecord, Func: call, Args: c.args, At: c.at}
}
