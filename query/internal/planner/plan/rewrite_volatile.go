package plan

import "slices"

// A volatile function returns another value at each call, or has an effect. As in PostgreSQL, it is called once for
// each row for which the statement evaluates it, so no phase may fold or merge calls, copy them, or move them to where
// there are more or fewer rows. Conditions without volatile functions may still be tested before.
//
// A subquery that does not depend on the outer row runs once, even if it calls volatile functions. So does a WITH query: see With.

// NeedsSessionNode reports whether the session's node must make a call of an expression for each row.
func NeedsSessionNode(e *Expr) bool {
	return hasCall(e, func(e *Expr) bool {
		return e.Func.Volatile && (e.Func.Session || e.Func.Local) || e.Func.User != nil && !IsStatementConstant(e)
	})
}

// splitSessionConditions splits a filter into the conditions that only the session's node can test, and an operator that tests the
// others.
func (r *Filter) splitSessionConditions() (sessionConds []*Expr, others Rel) {
	if !staysOnSessionNode(r.Cond) {
		return nil, r
	}
	var rest []*Expr
	for _, c := range Conjuncts(r.Cond) {
		if staysOnSessionNode(c) {
			sessionConds = append(sessionConds, c)
		} else {
			rest = append(rest, c)
		}
	}
	return sessionConds, addFilter(r.Input, rest)
}

// Volatile reports whether an operator or one below it calls a volatile function or locks rows. Each run can then return other
// rows.
func Volatile(r Rel) bool { return callsVolatile(r) || slices.ContainsFunc(r.Inputs(), Volatile) }

// CopiedVolatileCall returns a volatile call that occurs more often in an optimized plan than in the bound one, nil if there is none.
func CopiedVolatileCall(bound, optimized Rel) (copied *Expr) {
	type call struct {
		name string
		at   int
	}
	unused := map[call]int{}
	eachVolatileCall(bound, func(e *Expr) { unused[call{e.Func.Name, e.At}]++ })
	eachVolatileCall(optimized, func(e *Expr) {
		key := call{e.Func.Name, e.At}
		n, wasVolatile := unused[key] // the optimizer pins some stable calls
		if wasVolatile && n == 0 {
			copied = e
		} else if wasVolatile {
			unused[key]--
		}
	})
	return copied
}

func eachVolatileCall(r Rel, visit func(*Expr)) {
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Op == Call && e.Func.Volatile {
				visit(e)
			}
			return true
		})
	})
	for _, in := range InputsAndSubqueries(r) {
		eachVolatileCall(in, visit)
	}
}

// hoistVolatileArguments computes the volatile arguments of aggregates in a projection below, once for each row. DISTINCT reads the
// arguments of some rows again if they exceed the memory.
func (o *optimizer) hoistVolatileArguments(r *Aggregate) *Aggregate {
	projection, hoisted := &Project{Input: r.Input}, map[*Expr]*Expr{}
	aggs := mapAggs(r.Aggs, func(e *Expr) *Expr {
		if !IsVolatile(e) {
			return e
		}
		if hoisted[e] == nil {
			projection.Columns = append(projection.Columns, Computed{o.newID(), e})
			hoisted[e] = ColumnRef(o.lastID, e.Type)
		}
		return hoisted[e]
	})
	if len(hoisted) == 0 {
		return r
	}
	for _, id := range r.Input.Outputs() {
		projection.Columns = append(projection.Columns, Computed{id, ColumnRef(id, ColumnType(r.Input, id))})
	}
	return &Aggregate{Input: projection, Group: r.Group, Aggs: aggs, One: r.One}
}

// splitVolatile splits conditions into those that call volatile functions, which stay where they are, and the others.
func splitVolatile(conds []*Expr) (volatile, movable []*Expr) {
	if !slices.ContainsFunc(conds, IsVolatile) { // the usual case needs no copy
		return nil, conds
	}
	for _, c := range conds {
		if IsVolatile(c) {
			volatile = append(volatile, c)
		} else {
			movable = append(movable, c)
		}
	}
	return volatile, movable
}
