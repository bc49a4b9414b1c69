package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// functionCall binds a function call. A user-defined function is called if its schema is named, or if no built-in one
// takes the arguments.
func (b *binder) functionCall(s *scope, f *pgquery.FuncCall) (*Expr, error) {
	namespace, name := "", f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
	if len(f.Funcname) > 1 {
		namespace = f.Funcname[len(f.Funcname)-2].GetString_().GetSval()
	}
	list := b.schema.VisibleFunctions(namespace, name)
	if len(list) > 0 && namespace != "" {
		return b.bindUserFunctionCall(s, f, list)
	}
	e, err := b.builtInCall(s, f)
	if len(list) > 0 && sqlstate.Of(err) == sqlstate.UndefinedFunction {
		return b.bindUserFunctionCall(s, f, list)
	}
	return e, err
}

// bindUserFunctionCall binds the call of a user-defined function. list has its overloads.
func (b *binder) bindUserFunctionCall(s *scope, f *pgquery.FuncCall, list []*catalog.Function) (*Expr, error) {
	at, name := b.positionOf(f.Location), list[0].Name
	if f.Over != nil || f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0 || f.AggStar {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not an aggregate function", name).At(at)
	}
	args := make([]*Expr, len(f.Args))
	for i, n := range f.Args {
		if n.GetNamedArgExpr() != nil {
			return nil, b.unsupported(n, "an argument by its name")
		}
		var err error
		if args[i], err = b.expr(s, n); err != nil {
			return nil, err
		}
	}
	var fit []*catalog.Function
	var signatures []signature
	for _, of := range list {
		if slices.EqualFunc(of.Args, args, func(a catalog.Argument, e *Expr) bool { return !differentEnums(a.Type, e.Type) }) {
			fit, signatures = append(fit, of), append(signatures, func(i int) value.Kind { return of.Args[i].Type.Kind })
		}
	}
	i, unique := resolveOverload(args, signatures)
	switch {
	case i < 0:
		return nil, errNoFunction(name, args, at)
	case !unique:
		return nil, errAmbiguousFunction(name, args, at)
	case fit[i].Returns == catalog.ReturnsTrigger:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "trigger functions can only be called as triggers").At(at)
	}
	b.names.addFunction(f, fit[i])
	if b.called == nil {
		b.called = map[string]*catalog.Function{}
	}
	if len(f.Funcname) == 1 {
		b.called[name] = fit[i]
	}
	return b.callUserFunction(s, fit[i], args, at)
}

// storedPlaces are the parts of a table's definition, which nodes evaluate without a session.
var storedPlaces = []string{constraintPlace, indexExpressionPlace, indexConditionPlace, generatedPlace}

// callUserFunction converts the arguments of a user-defined function, and returns its inlined body or its call.
func (b *binder) callUserFunction(s *scope, of *catalog.Function, args []*Expr, at int) (_ *Expr, err error) {
	kinds := make([]value.Kind, len(args))
	for i, a := range of.Args {
		if isUntyped(args[i]) {
			if args[i], err = b.setType(args[i], a.Type); err != nil {
				return nil, err
			}
		}
		if kinds[i] = a.Type.Kind; args[i].Type != a.Type {
			args[i] = convert(args[i], a.Type)
		}
	}
	stored := slices.Contains(storedPlaces, s.place)
	if e := b.inline(of, args, stored); e != nil {
		return e, nil
	}
	if stored && (s.place == constraintPlace || of.Volatility == "immutable") { // the others are refused as not immutable
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "function %s in a constraint, an index or a generated column is not supported", of.Name).
			With("", "These can call built-in functions, and IMMUTABLE functions in SQL that select one immutable expression.").At(at)
	}
	b.procedures = true
	return &Expr{Op: Call, Type: of.Result, Func: function.Created(of.Key(), kinds, of.Result, of.Strict), Args: args, At: at}, nil
}
