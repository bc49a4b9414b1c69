package binder

import (
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A candidate is an overload with the way in which it would take the arguments of a call.
type candidate struct {
	function *catalog.Function
	// listed are the parameters that a call lists: those for input, and all of a procedure.
	listed []catalog.Parameter
	// positions has the index in listed for each argument, and wanted the parameter that it must match. If spread is set, the last
	// arguments are the elements of the VARIADIC parameter.
	positions []int
	wanted    []catalog.Argument
	spread    bool
	elements  elementTypes
}

// newCandidate matches the arguments of a call to the parameters of a function by their number and names. It returns nil if
// they do not fit.
func newCandidate(callee *catalog.Function, f *pgquery.FuncCall) *candidate {
	c := &candidate{function: callee, listed: slices.DeleteFunc(callee.Parameters(), func(p catalog.Parameter) bool { return !p.Mode.IsInput() && !callee.Procedure })}
	last := len(c.listed) - 1
	for i, n := range f.Args {
		position := i
		if named := n.GetNamedArgExpr(); named != nil {
			position = slices.IndexFunc(c.listed, func(p catalog.Parameter) bool { return p.Name == named.Name })
			if slices.Contains(c.positions, position) || callee.IsVariadic() && !f.FuncVariadic {
				return nil
			}
		} else if callee.IsVariadic() && !f.FuncVariadic && i >= last {
			position, c.spread = last, true
		}
		if position < 0 || position > last {
			return nil
		}
		want := c.listed[position].Argument
		if c.spread && want.IsPolymorphic() {
			want.SQL = map[string]string{"anyarray": "anyelement", "anycompatiblearray": "anycompatible"}[want.SQL]
		} else if c.spread {
			want.Type = want.Type.ElementType()
		}
		c.positions, c.wanted = append(c.positions, position), append(c.wanted, want)
	}
	for position, p := range c.listed {
		if p.Default == "" && !slices.Contains(c.positions, position) {
			return nil
		}
	}
	return c
}

// signature implements the type of that name for the arguments of the call.
func (c *candidate) signature(i int) parameter { return parameterOfType(&c.wanted[i].Type) }

// accepts reports whether all arguments convert implicitly. Beyond their kinds it compares user-defined types, the elements of arrays and
// polymorphic types. It sets c.elements.
func (c *candidate) accepts(args []*plan.Expr) (ok bool) {
	for i, e := range args {
		want := c.wanted[i].Type
		switch {
		case differentEnums(want, e.Type) && !want.Anonymous() && !e.Type.Anonymous(),
			want.Kind == value.Array && e.Kind() == value.Array && !e.Type.Element.CastsImplicitly(want.Element),
			isBuiltInOverload(c.function) && isStoredAsText(want) && !isUntyped(e) && e.Type.OID != want.OID:
			return false
		}
	}
	c.elements, ok = inferElementTypes(c.wanted, args)
	return ok && accepts(args, c.signature)
}

// matchesExactly reports whether all arguments have the types of their parameters.
func (c *candidate) matchesExactly(args []*plan.Expr) bool {
	return slices.EqualFunc(c.wanted, args, func(a catalog.Argument, e *plan.Expr) bool {
		return !isUntyped(e) && isSameSignatureType(a.Type, e.Type)
	})
}

// candidatesAmong returns the overloads that accept the arguments of a call.
func candidatesAmong(list []*catalog.Function, f *pgquery.FuncCall, args []*plan.Expr) (candidates []*candidate) {
	for _, overload := range list {
		if c := newCandidate(overload, f); c != nil && c.accepts(args) {
			candidates = append(candidates, c)
		}
	}
	return candidates
}

// hides reports whether c takes the same types as another candidate, and comes first: by the search path, or within a schema because only
// the other one is variadic.
func (b *binder) hides(c, other *candidate) bool {
	isSame := func(x, y catalog.Argument) bool { return x.Type == y.Type && (!x.IsPolymorphic() || x.SQL == y.SQL) }
	if c == other || !slices.EqualFunc(c.wanted, other.wanted, isSame) {
		return false
	}
	for _, namespace := range b.schema.SearchPath() {
		if has, otherHas := c.function.SchemaName() == namespace, other.function.SchemaName() == namespace; has != otherHas {
			return has
		}
	}
	return other.spread && !c.spread
}

// A rivalry says whether the built-in overloads of a name compete with the created ones.
type rivalry byte

const (
	createdOnly rivalry = iota
	withBuiltIns
)

// chooseOverload resolves the call of a function, an aggregate or an operator by the PostgreSQL manual, 10.2 and 10.3. created are the
// created overloads of its name, and args its arguments in its order. With built-in overloads the result is nil, without an error, unless a
// created one can win. The caller then binds the call as that of a built-in routine.
func (b *binder) chooseOverload(created []*catalog.Function, rivals rivalry, f *pgquery.FuncCall, args []*plan.Expr) (*candidate, error) {
	name, at := functionName(f), b.positionOf(f.Location)
	// 1. Match the arguments to parameters by position, name, default and VARIADIC.
	candidates := candidatesAmong(created, f, args)
	switch {
	case len(candidates) == 0 && rivals == createdOnly:
		return nil, errNoOverload(name, args, at)
	case len(candidates) == 0:
		return nil, nil
	case rivals == withBuiltIns:
		builtIns := builtInOverloads(name)
		if builtIns == nil && !storedsql.IsOfExtension(name) && b.scalarFunctions(name) != nil { // a function of PhantomDB alone
			return nil, nil
		}
		candidates = append(candidates, candidatesAmong(builtIns, f, args)...)
	}
	// 2. Of those that take the same types, keep the first.
	all := candidates
	candidates = slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool {
		return slices.ContainsFunc(all, func(o *candidate) bool { return b.hides(o, c) })
	})
	// 3. Prefer an exact match. For that, an operand of unknown type has the type of the other, and then a domain counts as its base type.
	assumed := args
	if i := slices.IndexFunc(args, isUntyped); i >= 0 && len(args) == 2 && created[0].Form == routine.Operator {
		assumed = []*plan.Expr{args[1-i], args[1-i]}
	}
	for _, given := range [][]*plan.Expr{assumed, plan.MapExprs(assumed, asOperand)} {
		if exact := slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { return !c.matchesExactly(given) }); len(exact) > 0 {
			candidates = exact
			break
		}
	}
	// 4. Rank the conversions. The created overloads come first, so a built-in one is only returned if none of them is left.
	signatures := make([]signature, len(candidates))
	for i, c := range candidates {
		signatures[i] = c.signature
	}
	switch i, unique := resolveOverload(plan.MapExprs(args, plan.AsChar), signatures); {
	case i < 0:
		return nil, errNoOverload(name, args, at)
	case isBuiltInOverload(candidates[i].function):
		return nil, nil
	case !unique:
		return nil, errAmbiguousFunction(name, args, at)
	default:
		return candidates[i], nil
	}
}

// chooseCall is chooseOverload for the call of a function or an aggregate. In stored SQL a name without a schema means a built-in one.
func (b *binder) chooseCall(created []*catalog.Function, f *pgquery.FuncCall, args []*plan.Expr) (*candidate, error) {
	switch {
	case !mayBeBuiltIn(f):
		return b.chooseOverload(created, createdOnly, f, args)
	case len(f.Funcname) == 1 && b.isStored(f.Location):
		return nil, nil
	}
	return b.chooseOverload(created, withBuiltIns, f, args)
}

// userArguments binds the arguments of a call, in its order and without their names.
func (b *binder) userArguments(s *scope, f *pgquery.FuncCall) (args []*plan.Expr, err error) {
	var names []string
	for _, n := range f.Args {
		switch named := n.GetNamedArgExpr(); {
		case named == nil && names != nil:
			return nil, sqlstate.New(sqlstate.SyntaxError, "positional argument cannot follow named argument").At(b.positionOf(f.Location))
		case named != nil && slices.Contains(names, named.Name):
			return nil, sqlstate.New(sqlstate.SyntaxError, "argument name %q used more than once", named.Name).At(b.positionOf(named.Location))
		case named != nil:
			names, n = append(names, named.Name), named.Arg
		}
		e, err := b.wholeExpr(s, n)
		if err != nil {
			return nil, err
		}
		args = append(args, e)
	}
	return args, nil
}

// inputArguments returns an expression for each input parameter of the chosen function: the converted argument, the array of
// the variadic ones, or the default.
func (b *binder) inputArguments(c *candidate, args []*plan.Expr, at int) (inputs []*plan.Expr, err error) {
	byParameter := make([][]*plan.Expr, len(c.listed))
	for i, e := range args {
		t, err := b.typeInCall(c.elements, c.wanted[i])
		if t.Domain == 0 {
			e = asOperand(e)
		}
		switch {
		case err != nil:
		case t.Domain != 0:
			e, err = b.assign(e, &catalog.Column{Type: t})
		case isUntyped(e):
			e, err = b.setType(e, t)
		case isRecord(e) && c.function.Extension != "": // which needs its fields
		case isRecord(e):
			e, err = b.coerce(e, t, "argument")
		case e.Type != t:
			e = plan.Convert(e, t)
		}
		if err != nil {
			return nil, err
		}
		byParameter[c.positions[i]] = append(byParameter[c.positions[i]], e)
	}
	for position, p := range c.listed {
		var e *plan.Expr
		switch {
		case !p.Mode.IsInput():
			continue
		case byParameter[position] == nil:
			e, err = b.omittedArgument(c.function, position, p)
		case c.spread && p.Mode == catalog.Variadic:
			e, err = b.arrayOf(byParameter[position], at)
		default:
			e = byParameter[position][0]
		}
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, e)
	}
	return inputs, nil
}

// omittedArgument binds the default of a parameter, at the given position. It fails if the default needs itself, as it can
// after CREATE OR REPLACE.
func (b *binder) omittedArgument(callee *catalog.Function, position int, p catalog.Parameter) (*plan.Expr, error) {
	key, outer := callee.Key()+"\x00"+strconv.Itoa(position), b.inlined
	if slices.Contains(outer, key) {
		return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").With("A default of "+callee.Kind()+" "+callee.Name+" depends on itself.", "")
	}
	if err := nesting.Calls.Check(len(outer) + 1); err != nil {
		return nil, err
	}
	b.inlined = append(slices.Clip(outer), key)
	defer func() { b.inlined = outer }()
	e, err := b.defaultOrNull(&catalog.Column{Name: p.Name, Type: declaredType(p.Type), Default: p.Default})
	if err != nil {
		return nil, err
	}
	return e, b.countCopies(e, 1) // a default can call functions with defaults
}
