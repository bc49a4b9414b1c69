package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A search value is computed before rows are read, and may fail. In "$1 or id = me()" it must not if $1 is true: PostgreSQL plans with the
// values of the parameters, and drops the call. A plan here serves all values, so the call becomes CASE WHEN $1 THEN null ELSE me() END.

// guards are conditions on parameters. If one of them is true, a part of a plan has no influence on the result. Each is evaluated only if
// those before it are not true.
type guards []*Expr

// with returns the guards and further ones. It skips nil.
func (g guards) with(more ...*Expr) guards {
	for _, e := range more {
		if e != nil && !slices.ContainsFunc(g, e.Same) {
			g = append(slices.Clip(g), e)
		}
	}
	return g
}

// dependsOnlyOnParams reports whether an expression can be a guard.
func dependsOnlyOnParams(e *Expr) bool {
	return !ContainsSubquery(e) && IsStatementConstant(e) && !callsSession(e)
}

// decidedAs returns a condition on parameters under which cond is true, or else false, for all rows. It returns nil if there is none.
// With orNull, null counts as false.
func decidedAs(cond *Expr, truth, orNull bool) *Expr {
	switch {
	case dependsOnlyOnParams(cond) && truth:
		return cond
	case dependsOnlyOnParams(cond) && orNull:
		return Negation(&Expr{Op: Coalesce, Type: Boolean, Args: []*Expr{cond, constantFor(cond, value.NewBool(false))}, At: cond.At})
	case dependsOnlyOnParams(cond):
		return Negation(cond)
	case cond.Op == Not:
		return decidedAs(cond.Args[0], !truth, false)
	case cond.Op != And && cond.Op != Or:
		return nil
	}
	oneDecides := truth == (cond.Op == Or)
	var list []*Expr
	for _, a := range cond.Args {
		if decided := decidedAs(a, truth, orNull); decided != nil {
			list = append(list, decided)
		} else if !oneDecides {
			return nil
		}
	}
	if oneDecides && len(list) > 1 {
		return &Expr{Op: Or, Type: Boolean, Args: list, At: cond.At}
	}
	return Conjunction(list)
}

// emptinessGuards returns guards under which an operator has no rows.
func emptinessGuards(r Rel) (g guards) {
	switch r := r.(type) {
	case *Filter:
		return g.with(decidedAs(r.Cond, false, true)).with(emptinessGuards(r.Input)...)
	case *Project:
		return emptinessGuards(r.Input)
	case *Join:
		if r.Kind != Full {
			g = emptinessGuards(r.Left)
		}
		if r.Kind == Inner || r.Kind == Semi {
			g = g.with(emptinessGuards(r.Right)...)
			if r.On != nil {
				g = g.with(decidedAs(r.On, false, true))
			}
		}
	}
	return g
}

// forOperand returns the guards of the i-th operand of an expression whose guards are g.
func (g guards) forOperand(e *Expr, i int) guards {
	switch e.Op {
	case And, Or:
		return g.with(decidedAs(e, e.Op == Or, false))
	case Case:
		for when := 0; when+1 < i; when += 2 {
			g = g.with(decidedAs(e.Args[when], true, false))
		}
		if i%2 == 1 {
			g = g.with(decidedAs(e.Args[i-1], false, true))
		}
	case Coalesce:
		for _, a := range e.Args[:i] {
			if dependsOnlyOnParams(a) {
				g = g.with(Negation(&Expr{Op: IsNull, Type: Boolean, Args: []*Expr{a}, At: a.At}))
			}
		}
	}
	return g
}

// mapOperands returns a copy of e with fn applied to each operand that calls a function of the session, and to its guards.
func (g guards) mapOperands(e *Expr, fn func(guards, *Expr) *Expr) *Expr {
	c := *e
	c.Args = slices.Clone(e.Args)
	for i, a := range e.Args {
		if CallsOf(a) != 0 {
			c.Args[i] = fn(g.forOperand(e, i), a)
		}
	}
	return &c
}

// mapSubqueries returns an expression with fn applied to its subqueries that call a function of the session, and to their guards.
func (g guards) mapSubqueries(e *Expr, fn func(Rel, guards) Rel) *Expr {
	if !ContainsSubquery(e) || CallsOf(e) == 0 {
		return e
	}
	c := g.mapOperands(e, func(g guards, a *Expr) *Expr { return g.mapSubqueries(a, fn) })
	if e.Sub != nil {
		c.Sub = fn(e.Sub, g)
	}
	return c
}

// protectSearchValues returns a condition whose search values are null, and make no call, if one of their guards is true.
func (g guards) protectSearchValues(cond *Expr) *Expr {
	if cond.Op == And || cond.Op == Or || cond.Op == Not {
		return g.mapOperands(cond, guards.protectSearchValues)
	}
	if len(g) == 0 {
		return cond
	}
	return mapSearchValues(cond, func(e *Expr) *Expr {
		var args []*Expr
		for _, guard := range g {
			args = append(args, guard, constantFor(e, value.Value{}))
		}
		return &Expr{Op: Case, Type: e.Type, Args: append(args, e), At: e.At}
	})
}
