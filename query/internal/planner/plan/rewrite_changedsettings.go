package plan

import "slices"

// MapAfterSettingChanges returns a bound plan with fn applied to the expressions that may run after the statement has changed a setting, and r
// itself if there are none. fn must not descend into subqueries.
//
// These are the expressions of the operators at, above and beside a call of set_config. Any volatile user-defined function can change a setting
// too, but few do. So for them it leaves out conditions and subqueries, which keep their keys and indexes. PostgreSQL too computes a search
// value once.
func MapAfterSettingChanges(r Rel, fn func(*Expr) *Expr) Rel {
	calls := CallsBelow(r)
	if calls&(CallsSetConfig|CallsWriter) == 0 {
		return r
	}
	var everywhere func(e *Expr) *Expr
	everywhere = func(e *Expr) *Expr {
		return mapSubqueries(fn(e), func(sub Rel) Rel { return Map(sub, everywhere) })
	}
	descend := func(in Rel) Rel {
		// The conditions of a table's policies are in its own input.
		if slices.ContainsFunc(r.Inputs(), func(other Rel) bool { return other != in && CallsBelow(other)&CallsSetConfig != 0 }) {
			return Map(in, everywhere)
		}
		return MapAfterSettingChanges(in, fn)
	}
	return rebuild(r, descend, func(e *Expr) *Expr {
		switch {
		case calls&CallsSetConfig != 0:
			return everywhere(e)
		case !hasCondition(r):
			e = fn(e)
		}
		return mapSubqueries(e, descend)
	})
}
