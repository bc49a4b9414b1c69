package binder

import (
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/nesting"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A candidate is a user-defined function with the way in which it would take the arguments of a call.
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

// acceptsTypes reports whether the arguments fit in what resolveOverload does not compare: user-defined types, the elements of
// arrays and polymorphic types. It sets c.elements.
func (c *candidate) acceptsTypes(args []*plan.Expr) (ok bool) {
	for i, e := range args {
		want := c.wanted[i].Type
		if differentEnums(want, e.Type) && !want.Anonymous() && !e.Type.Anonymous() || want.Kind == value.Array && e.Kind() == value.Array && !e.Type.Element.CastsImplicitly(want.Element) {
			return false
		}
	}
	c.elements, ok = inferElementTypes(c.wanted, args)
	return ok
}

// matchesExactly reports whether all arguments have the types of their parameters.
func (c *candidate) matchesExactly(args []*plan.Expr) bool {
	return slices.EqualFunc(c.wanted, args, func(a catalog.Argument, e *plan.Expr) bool {
		if a.Type.Domain != 0 || e.Type.Domain != 0 {
			return a.Type.Domain == e.Type.Domain && a.Type.Kind == e.Kind()
		}
		return !isUntyped(e) && a.Type == signatureType(e.Type)
	})
}

// chooseOverload picks the function for a call from the overloads of its name. args are the call's arguments in its order.
//
// It follows the PostgreSQL manual, 10.3: it matches arguments to parameters by position, name, default and VARIADIC,
// prefers an exact match, and leaves the rest to resolveOverload.
func chooseOverload(list []*catalog.Function, f *pgquery.FuncCall, args []*plan.Expr, at int) (*candidate, error) {
	var candidates []*candidate
	for _, overload := range list {
		if c := newCandidate(overload, f); c != nil && c.acceptsTypes(args) {
			candidates = append(candidates, c)
		}
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { // a function without VARIADIC hides one that takes the same types
		return c.spread && slices.ContainsFunc(candidates, func(o *candidate) bool {
			return !o.spread && slices.EqualFunc(o.wanted, c.wanted, func(a, b catalog.Argument) bool { return a.Type == b.Type })
		})
	})
	for _, given := range [][]*plan.Expr{args, plan.MapExprs(args, asOperand)} { // a domain counts as its base type if no overload takes it
		if exact := slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { return !c.matchesExactly(given) }); len(exact) > 0 {
			candidates = exact
			break
		}
	}
	candidates = preferTextToCursors(candidates, args)
	signatures := make([]signature, len(candidates))
	for i, c := range candidates {
		signatures[i] = func(i int) value.Kind { return declaredType(c.wanted[i].Type).Kind }
	}
	switch i, unique := resolveOverload(plan.MapExprs(args, plan.AsChar), signatures); {
	case i < 0:
		return nil, errNoOverload(functionName(f), args, at)
	case !unique:
		return nil, errAmbiguousFunction(functionName(f), args, at)
	default:
		return candidates[i], nil
	}
}

// preferTextToCursors keeps the overloads that take a refcursor exactly where the call has one, if there are any. Its kind is that of text.
func preferTextToCursors(all []*candidate, args []*plan.Expr) []*candidate {
	differs := func(c *candidate) bool {
		return !slices.EqualFunc(c.wanted, args, func(a catalog.Argument, e *plan.Expr) bool {
			return (a.Type.OID == cursorOID) == (e.Type.OID == cursorOID)
		})
	}
	if !slices.ContainsFunc(all, func(c *candidate) bool { return !differs(c) }) {
		return all
	}
	return slices.DeleteFunc(all, differs)
}

var cursorOID = mustType("refcursor").OID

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
