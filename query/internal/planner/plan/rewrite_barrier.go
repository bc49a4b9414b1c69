package plan

import (
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// Policies and views with security_barrier must hide rows also from the functions and errors of the statement that reads them. The rows pass
// through a barrier: a Limit that no input reaches. Like any limit, it keeps joins and conditions above it, except that leakproof
// conditions can pass. When all conditions have found their places, liftBarriers keeps barriers only below what could leak. So joins on keys
// are ordered and looked up as without them.

// Barrier returns rel behind a barrier.
func Barrier(rel Rel) Rel {
	return &Limit{Input: rel, Count: &Expr{Op: Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, math.MaxInt64)}}
}

// BehindBarrier returns the rows of the view v, behind a barrier if it has security_barrier.
func BehindBarrier(rel Rel, v *catalog.Table) Rel {
	if !v.View.Barrier {
		return rel
	}
	return Barrier(rel)
}

// isBarrier reports whether a limit returns all rows of its input, as that of BehindBarrier does.
func (r *Limit) isBarrier() bool {
	return r.Offset == nil && r.Count != nil && r.Count.Op == Constant && !r.Count.Value.IsNull() && r.Count.Value.Int() == math.MaxInt64
}

// push leaves conditions above a limit, except the leakproof ones above a barrier. Those on outer columns stay too: decorrelation
// would remove the barrier to reach them.
func (r *Limit) push(ctx context.Context, conds []*Expr) Rel {
	var below, above []*Expr
	for _, c := range conds {
		if r.isBarrier() && IsLeakproof(c) && ExprColumns(c).isSubsetOf(OutputSet(r.Input)) {
			below = append(below, c)
		} else {
			above = append(above, c)
		}
	}
	return addFilter(&Limit{push(ctx, r.Input, below, nil), r.Count, r.Offset}, above)
}

// IsLeakproof reports whether an expression tells nothing about a row but its result: it has no effect, and no value makes it fail.
func IsLeakproof(e *Expr) bool {
	var isSafe bool
	switch e.Op {
	case Column, Compare, Distinct, And, Or, Not, IsNull:
		isSafe = true
	case Cast:
		isSafe = isRelabel(e) || WithoutWidening(e) != e
	case Call:
		isSafe = e.Func.Name == anyEqual
	}
	return (isSafe && !slices.ContainsFunc(e.Args, func(a *Expr) bool { return !IsLeakproof(a) })) || IsStatementConstant(e)
}

// An unsealed is a plan from which barriers were removed, with the conditions that must wait for a new one.
type unsealed struct {
	rel     Rel
	waiting []*Expr
	exposed bool // an expression that later passes move into rel could meet hidden rows
}

// seal puts the barrier back, below the waiting conditions.
func (u unsealed) seal() unsealed {
	if !u.exposed {
		return u
	}
	return unsealed{rel: addFilter(Barrier(u.rel), u.waiting)}
}

// complete is seal if a condition waits.
func (u unsealed) complete() unsealed {
	if u.waiting == nil {
		return u
	}
	return u.seal()
}

// A liftContext says what uses the rows of an operator.
type liftContext byte

const (
	forResult   liftContext = iota
	forOperator             // a sort or an aggregation, which can move below a join
	forJoin                 // its keys become filters of scans
)

// liftBarriers removes the barriers of a plan that no expression needs, and lifts others above joins.
func (o *optimizer) liftBarriers(r Rel, above liftContext) unsealed {
	inSubqueries := func(e *Expr) *Expr {
		return mapSubqueries(e, func(sub Rel) Rel { return o.liftBarriers(sub, forJoin).complete().rel })
	}
	below := max(above, forOperator)
	switch r := r.(type) {
	case *Limit:
		if r.isBarrier() {
			return unsealed{rel: o.liftBarriers(r.Input, above).complete().rel, exposed: true}
		}
	case *Filter:
		u := o.liftBarriers(r.Input, above)
		var safe []*Expr
		for _, c := range Conjuncts(inSubqueries(r.Cond)) {
			if u.exposed && !IsLeakproof(c) {
				u.waiting = append(u.waiting, c)
			} else {
				safe = append(safe, c)
			}
		}
		u.rel = addFilter(u.rel, safe)
		return u
	case *Join:
		return o.liftAboveJoin(r, inSubqueries)
	case *Project:
		below = above
	}
	var leaks, exposed bool
	EachExpr(r, func(e *Expr) { leaks = leaks || !IsLeakproof(e) })
	r = rebuild(r, func(in Rel) Rel {
		u := o.liftBarriers(in, below).complete()
		if leaks && (below == forJoin || (below == forOperator && containsJoin(u.rel))) {
			u = u.seal()
		}
		exposed = exposed || u.exposed
		return u.rel
	}, inSubqueries)
	return unsealed{rel: r, exposed: exposed}
}

func containsJoin(r Rel) bool {
	_, is := r.(*Join)
	return is || slices.ContainsFunc(r.Inputs(), containsJoin)
}

// liftAboveJoin is liftBarriers for a join. The conditions of a side wait for the join if the other side has fewer rows, and so is likely
// to look up its matches.
func (o *optimizer) liftAboveJoin(r *Join, inSubqueries func(*Expr) *Expr) unsealed {
	sides := [2]unsealed{o.liftBarriers(r.Left, forJoin), o.liftBarriers(r.Right, forJoin)}
	canWait := [2]bool{r.Kind == Inner || r.Kind == Semi, r.Kind == Inner}
	for i, in := range r.Inputs() {
		switch {
		case (r.On != nil && !IsLeakproof(r.On)) || (r.Lateral && i == 0):
			sides[i] = sides[i].seal()
		case sides[i].waiting == nil:
		case !canWait[i] || slices.ContainsFunc(sides[i].waiting, IsVolatile) || o.estimator.Rows(in) <= o.estimator.Rows(r.Inputs()[1-i]):
			sides[i] = sides[i].seal()
		}
	}
	c := *r
	c.Left, c.Right = sides[0].rel, sides[1].rel
	if c.On != nil {
		c.On = inSubqueries(c.On)
	}
	return unsealed{&c, append(sides[0].waiting, sides[1].waiting...), sides[0].exposed || sides[1].exposed}
}
