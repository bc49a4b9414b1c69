package binder

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCreateRoutine binds CREATE OPERATOR, CREATE AGGREGATE and CREATE CAST.
func BindCreateRoutine(schema *catalog.Schema, sql string, n *pgquery.Node) (_ *catalog.Function, err error) {
	b := &routineBinder{binder: newDDLBinder(schema, sql), clauses: map[string]*pgquery.DefElem{}}
	b.f = &catalog.Function{Language: "internal", Volatility: "immutable", WholeTypes: true}
	s := n.GetDefineStmt()
	if s == nil {
		return b.f, b.cast(n.GetCreateCastStmt())
	}
	if b.f.Namespace, b.f.Name, err = newFunctionName(schema, s.Defnames); err != nil {
		return nil, err
	}
	for _, n := range s.Definition {
		name := n.GetDefElem().Defname
		b.clauses[cmp.Or(formerClauses[name], name)] = n.GetDefElem()
	}
	if s.Kind == pgquery.ObjectType_OBJECT_OPERATOR {
		err = b.operator()
	} else {
		err = b.aggregate(s)
	}
	if err == nil && len(b.clauses) > 0 {
		name := slices.Min(slices.Collect(maps.Keys(b.clauses)))
		err = b.binder.unsupported(b.clauses[name], b.f.Kind()+" attribute "+strconv.Quote(name))
	}
	return b.f, err
}

var formerClauses = map[string]string{"procedure": routine.Function, "sfunc1": routine.Transition, "stype1": "stype", "initcond1": routine.Initial}

type routineBinder struct {
	binder  *ddlBinder
	f       *catalog.Function
	clauses map[string]*pgquery.DefElem // those that are not bound yet
}

// nameIn removes a clause, and returns the type, the function or the operator that it names. It is nil without the clause.
func (b *routineBinder) nameIn(clause string) *pgquery.TypeName {
	arg := b.clauses[clause].GetArg()
	delete(b.clauses, clause)
	switch {
	case arg.GetString_() != nil:
		return &pgquery.TypeName{Names: []*pgquery.Node{arg}}
	case arg.GetList() != nil:
		return &pgquery.TypeName{Names: arg.GetList().Items}
	}
	return arg.GetTypeName()
}

// keepOption moves a clause to the routine's options. Unless allowed is empty, it must have one of these values.
func (b *routineBinder) keepOption(clause string, allowed ...string) error {
	d := b.clauses[clause]
	if d == nil {
		return nil
	}
	text := "true"
	if name := b.nameIn(clause); name != nil {
		_, text = parse.QualifiedName(name.Names)
	} else if d.Arg != nil {
		text = cmp.Or(d.Arg.GetFloat().GetFval(), strconv.Itoa(int(d.Arg.GetInteger().GetIval())))
	}
	if len(allowed) > 0 && !slices.Contains(allowed, text) {
		return sqlstate.New(sqlstate.SyntaxError, "parameter %q must be one of %s", clause, strings.Join(allowed, ", "))
	}
	b.f.Options = append(b.f.Options, routine.Clause{Name: clause, Text: text})
	return nil
}

// appendType appends the type in a clause, if there is one.
func (b *routineBinder) appendType(list *[]catalog.Argument, clause string) error {
	n := b.nameIn(clause)
	switch {
	case n == nil:
		return nil
	case n.Setof:
		return errInvalidFunction("SETOF type not allowed for %s", clause)
	}
	a, err := b.binder.parameterType(n)
	*list = append(*list, a)
	return err
}

// standInType takes the place of polymorphic types while a function is looked up. Only polymorphic parameters accept it.
var standInType = value.Type{Kind: value.Enum, OID: 1, Definition: value.NewEnumType("", "anyelement", nil)}

// addSupport finds a function that takes some types without conversion, and stores its call as a clause.
func (b *routineBinder) addSupport(clause string, names []*pgquery.Node, parameters []catalog.Argument) (result catalog.Argument, isStrict bool, err error) {
	inner := b.binder.exprBinder()
	inner.template = &template{keepsCalls: true}
	var list []string
	element, array := "anyelement", "anyarray"
	for i, p := range parameters {
		t, err := elementTypes{standInType, standInType}.typeOf(p)
		if err != nil {
			return result, false, err
		}
		if polymorphicTypes[p.SQL].compatible {
			element, array = "anycompatible", "anycompatiblearray"
		}
		inner.template.args = append(inner.template.args, plan.ColumnRef(inner.newID(), t))
		list = append(list, "$"+strconv.Itoa(i+1))
	}
	var r storedsql.Reference
	r.Namespace, r.Name = parse.QualifiedName(names)
	operands := strings.Join(list, ", ") + ")"
	n, err := parseExpr(r.SQL() + operands)
	if err != nil {
		return result, false, err
	}
	e, err := inner.expr(&scope{place: "this definition"}, n)
	if err != nil {
		return result, false, err
	}
	isConverted := func(a *plan.Expr) bool {
		return a.Op == plan.Cast && a.Kind() != a.Args[0].Kind() && !plan.IsString(a.Type)
	}
	if slices.ContainsFunc(e.Args, isConverted) {
		return result, false, errNoOverload(r.Name, inner.template.args, 0)
	}
	r.Namespace, isStrict = "", e.Op != plan.Call || !e.Func.Nulls
	if c, ok := inner.calls[n.GetFuncCall()]; ok {
		r.Pin, r.Namespace, isStrict = c.function.Number, c.function.SchemaName(), c.function.Strict
	}
	b.f.Support = append(b.f.Support, routine.Clause{Name: clause, Text: r.SQL() + operands})
	switch {
	case e.Type.OID != standInType.OID:
		result.Type = signatureType(e.Type)
	case isArray(e):
		result.SQL = array
	default:
		result.SQL = element
	}
	return result, isStrict, nil
}

func (b *routineBinder) setResultType(a catalog.Argument) error {
	b.f.Result = a.Type
	if a.IsPolymorphic() {
		b.f.Returns, b.f.Result.Kind = a.SQL, value.Text
	}
	return checkPolymorphicResult(b.f)
}

// isSameType reports whether the values of one parameter are valid for another.
func isSameType(a, b catalog.Argument) bool {
	if a.IsPolymorphic() || b.IsPolymorphic() {
		return a.IsPolymorphic() == b.IsPolymorphic() && polymorphicTypes[a.SQL].array == polymorphicTypes[b.SQL].array
	}
	return a.Type.Bare() == b.Type.Bare()
}

func (b *routineBinder) operator() error {
	b.f.Form = routine.Operator
	callee := b.nameIn(routine.Function)
	switch {
	case callee == nil:
		return errInvalidFunction("operator function must be specified")
	case b.clauses["rightarg"].GetArg() == nil:
		return errInvalidFunction("operator right argument type must be specified")
	}
	err := cmp.Or(b.appendType(&b.f.Args, "leftarg"), b.appendType(&b.f.Args, "rightarg"),
		b.keepOption("commutator"), b.keepOption("negator"), b.keepOption("hashes", "true", "false"), b.keepOption("merges", "true", "false"),
		b.keepOption("restrict", routine.Estimators...), b.keepOption("join", routine.Estimators...))
	if err != nil {
		return err
	}
	result, _, err := b.addSupport(routine.Function, callee.Names, b.f.Args)
	if err != nil {
		return err
	}
	return b.setResultType(result)
}

func (b *routineBinder) aggregate(s *pgquery.DefineStmt) error {
	f := b.f
	f.Form = routine.Aggregate
	if err := b.aggregateParameters(s); err != nil {
		return err
	}
	result, err := b.aggregateSteps("")
	if err == nil && b.clauses["mstype"] != nil { // which must give the same results
		_, err = b.aggregateSteps("m")
	}
	if n := b.nameIn("combinefunc"); err == nil && n != nil {
		_, _, err = b.addSupport("combinefunc", n.Names, []catalog.Argument{f.States[0], f.States[0]})
	}
	if err != nil {
		return err
	}
	return cmp.Or(b.keepOption("sortop"), b.keepOption("parallel", "safe", "restricted", "unsafe"), b.setResultType(result))
}

func (b *routineBinder) aggregateParameters(s *pgquery.DefineStmt) error {
	if s.Oldstyle {
		n := b.nameIn("basetype")
		if n == nil {
			return errInvalidFunction("aggregate input type must be specified")
		}
		if _, name := parse.QualifiedName(n.Names); strings.EqualFold(name, "any") {
			return nil
		}
		a, err := b.binder.parameterType(n)
		b.f.Args = []catalog.Argument{a}
		return err
	}
	if s.Args[1].GetInteger().GetIval() >= 0 {
		return b.binder.unsupported(s, "an ordered-set aggregate")
	}
	for _, n := range s.Args[0].GetList().GetItems() {
		if err := b.binder.addParameter(b.f, n.GetFunctionParameter()); err != nil {
			return err
		}
	}
	if b.f.IsVariadic() {
		return b.binder.unsupported(s, "a variadic aggregate")
	}
	b.f.Modes = ""
	return nil
}

// aggregateSteps binds the clauses with a prefix, and returns the type of the result.
func (b *routineBinder) aggregateSteps(prefix string) (state catalog.Argument, err error) {
	f, states := b.f, len(b.f.States)
	err = cmp.Or(b.appendType(&f.States, prefix+"stype"), b.keepOption(prefix+routine.Initial), b.keepOption(prefix+"sspace"),
		b.keepOption(prefix+"finalfunc_extra", "true", "false"), b.keepOption(prefix+"finalfunc_modify", "read_only", "shareable", "read_write"))
	transition := b.nameIn(prefix + routine.Transition)
	if err != nil || transition == nil || len(f.States) == states {
		return state, cmp.Or(err, errInvalidFunction("aggregate %[1]sstype and %[1]ssfunc must be specified", prefix))
	}
	state = f.States[states]
	if err := checkPolymorphicResult(&catalog.Function{Args: f.Args, Returns: state.SQL}); err != nil {
		return state, err
	}
	parameters := append([]catalog.Argument{state}, f.Args...)
	next, isStrict, err := b.addSupport(prefix+routine.Transition, transition.Names, parameters)
	initial, hasInitial := f.Options.Lookup(prefix + routine.Initial)
	switch {
	case err != nil:
	case !isSameType(next, state):
		err = sqlstate.New(sqlstate.DatatypeMismatch, "return type of transition function is not %s", state.SQL)
	case isStrict && !hasInitial && (len(f.Args) == 0 || !isSameType(f.Args[0], state)):
		err = errInvalidFunction("must not omit initial value when transition function is strict and transition type is not compatible with input type")
	case hasInitial && !state.IsPolymorphic():
		_, err = value.Parse(initial, state.Type)
	}
	if n := b.nameIn(prefix + "invfunc"); err == nil && n != nil {
		_, _, err = b.addSupport(prefix+"invfunc", n.Names, parameters)
	}
	if n := b.nameIn(prefix + routine.Final); err == nil && n != nil {
		if f.Options.Get(prefix+"finalfunc_extra") != "true" {
			parameters = parameters[:1]
		}
		state, _, err = b.addSupport(prefix+routine.Final, n.Names, parameters)
	}
	return state, err
}

var castContexts = map[pgquery.CoercionContext]string{pgquery.CoercionContext_COERCION_IMPLICIT: routine.Implicit, pgquery.CoercionContext_COERCION_ASSIGNMENT: routine.Assignment}

func (b *routineBinder) cast(s *pgquery.CreateCastStmt) error {
	source, errSource := b.binder.parameterType(s.Sourcetype)
	target, errTarget := b.binder.parameterType(s.Targettype)
	from, to := source.Type, target.Type
	switch {
	case errSource != nil || errTarget != nil:
		return cmp.Or(errSource, errTarget)
	case source.IsPolymorphic() || target.IsPolymorphic() || from.Anonymous() || to.Anonymous():
		return sqlstate.New(sqlstate.WrongObjectType, "source or target data type is a pseudo-type")
	case source.SQL == target.SQL:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "source data type and target data type are the same")
	case from.Domain+to.Domain == 0 && hasBuiltInCast(from, to):
		return sqlstate.New(sqlstate.DuplicateObject, "cast from type %s to type %s already exists", typeText(from), typeText(to))
	case s.Func == nil && !s.Inout:
		return b.binder.unsupported(s, "a cast WITHOUT FUNCTION")
	}
	b.f.Form, b.f.Namespace, b.f.Name = routine.Cast, system.Catalog, routine.CastName
	b.f.Args, b.f.Result = []catalog.Argument{source, target}, to
	b.f.Options = routine.Clauses{{Name: routine.Context, Text: cmp.Or(castContexts[s.Context], routine.Explicit)}}
	if s.Inout {
		return nil
	}
	if len(s.Func.Objargs) > 1 {
		return b.binder.unsupported(s, "a cast whose function takes a type modifier")
	}
	result, _, err := b.addSupport(routine.Function, s.Func.Objname, b.f.Args[:1])
	if err == nil && !isSameType(result, target) {
		err = sqlstate.New(sqlstate.InvalidObjectDefinition, "return data type of cast function must match or be binary-coercible to target data type")
	}
	return err
}

// hasBuiltInCast reports whether pg_cast has a row for two types. It has none for conversions through text, and of arrays.
func hasBuiltInCast(from, to value.Type) bool {
	if categoryOf(from.Kind) == typeinfo.String || categoryOf(to.Kind) == typeinfo.String {
		return categoryOf(from.Kind) == categoryOf(to.Kind)
	}
	return from.Kind != to.Kind && value.Castable(from.Kind, to.Kind)
}
