package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// PostgreSQL calls a stable user-defined function for each row, and the function can tell: it may read a setting or a sequence that the
// statement changes. So does this planner, except for a call without columns in these places:
//
//   - in a scalar subquery without FROM, and in a condition without columns, which PostgreSQL also evaluates once;
//   - in any other condition, unless the statement can change the session. See also distribute_stable.go.

// changesSession reports whether a plan can change what a stable function returns while it runs.
func changesSession(r Rel) bool { return CallsBelow(r)&ChangesSession != 0 }

// changesSessionBy is changesSession for an expression.
func changesSessionBy(e *Expr) bool { return CallsOf(e)&ChangesSession != 0 }

// mapStableCalls returns an expression in which change has modified a copy of each stable user-defined function. It skips subqueries.
func mapStableCalls(e *Expr, change func(call *Expr)) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Op != Call || e.Func.User == nil || !e.Func.User.Stable || e.Func.User.Immutable {
			return e
		}
		call, scalar := *e, *e.Func
		scalar.User = new(function.UserCall)
		*scalar.User, call.Func = *e.Func.User, &scalar
		call.Args = MapExprs(e.Args, func(a *Expr) *Expr { return mapStableCalls(a, change) })
		change(&call)
		return &call
	})
}

// callingOnce returns an expression whose stable calls without columns run once for the statement.
func callingOnce(e *Expr) *Expr {
	return mapStableCalls(e, func(call *Expr) { call.Func.User.Once = IsStatementConstant(call) })
}

// hasCondition reports whether the only expression of an operator is a condition.
func hasCondition(r Rel) bool {
	switch r.(type) {
	case *Filter, *Join:
		return true
	}
	return false
}

// pinRepeatedCalls marks stable calls as volatile in the parts of a plan that run repeatedly, such as correlated subqueries. Rewrites
// and the executor then do not share their results among the runs. It leaves conditions alone unless the plan changes the session.
func pinRepeatedCalls(root Rel) Rel {
	pinsConditions := changesSession(root)
	var pin func(r Rel, repeats bool) Rel
	pin = func(r Rel, repeats bool) Rel {
		var repeated Rel
		if j, ok := r.(*Join); ok && j.Lateral && isCorrelated(j.Right) {
			repeated = j.Right
		} else if recursive, ok := r.(*Recursive); ok {
			repeated = recursive.Next
		}
		return rebuild(r, func(in Rel) Rel { return pin(in, repeats || in == repeated) }, func(e *Expr) *Expr {
			if repeats && (pinsConditions || !hasCondition(r)) {
				e = mapStableCalls(e, func(call *Expr) { call.Func.Volatile = true })
			}
			return mapSubqueries(e, func(sub Rel) Rel { return pin(sub, isCorrelated(sub)) })
		})
	}
	return pin(root, false)
}

// inlineConstantLets copies the values without columns that a Let in a condition computes, so that they can be search values.
func inlineConstantLets(r Rel) Rel {
	var inline func(e *Expr) *Expr
	inline = func(e *Expr) *Expr {
		if e.Op != Let || !IsStatementConstant(e.Args[0]) {
			return e
		}
		return Substitute(e.Args[1].Rewrite(inline), map[ID]*Expr{e.ID: e.Args[0]})
	}
	return rebuild(r, inlineConstantLets, func(e *Expr) *Expr {
		if hasCondition(r) {
			e = e.Rewrite(inline)
		}
		return mapSubqueries(e, inlineConstantLets)
	})
}

// prepareConditionCalls prepares the stable calls in the conditions of an optimized plan: it marks those that run once, and guards the search
// values.
func prepareConditionCalls(root Rel) Rel {
	keepsSession := !changesSession(root)
	var prepare func(r Rel, unneeded guards) Rel
	prepare = func(r Rel, unneeded guards) Rel {
		unneeded = unneeded.with(emptinessGuards(r)...)
		return rebuild(r, func(in Rel) Rel { return prepare(in, unneeded) }, func(e *Expr) *Expr {
			e = unneeded.mapSubqueries(e, prepare)
			if !hasCondition(r) || !callsSession(e) {
				return e
			}
			conds := slices.Clone(Conjuncts(e))
			for i, c := range conds {
				if keepsSession || IsStatementConstant(c) {
					c = callingOnce(c)
				}
				conds[i] = unneeded.protectSearchValues(c)
			}
			return Conjunction(conds)
		})
	}
	return prepare(root, nil)
}
