package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// Constant folding evaluates at plan time what is the same for all rows and all executions. Parameters and now() are not
// constants here, because a cached plan runs with other values. The rewrites keep SQL's three-valued logic: they apply in
// a select list too, where null and false differ.

// maxSame is how many parts of an AND or OR are checked for duplicates.
const maxSame = 32

// maxFactored is the most conditions in the first part of an OR for which it is factored. Each takes a pass over the other parts.
const maxFactored = 128

// fold evaluates an expression whose arguments are constant, and simplifies others. The arguments must be folded
// already. An expression that fails stays as it is, because it may never be evaluated. So does a call that takes long:
// the executor computes it once per run, and can cancel it.
func fold(e *Expr) *Expr {
	switch e.Op {
	case Constant, Column, Param, Now, Exists, Scalar, AnyOf, AllOf:
		return e
	case And, Or:
		return foldLogic(e)
	case Not:
		if n := negate(e.Args[0]); n != nil {
			return n
		}
	case Case:
		return foldCase(e)
	case Coalesce:
		return foldCoalesce(e)
	case Call:
		if at := convertAtUTC(e); at != e {
			return fold(at)
		}
	case Distinct:
		for i, a := range e.Args {
			if IsNullConstant(a) {
				return fold(Negation(&Expr{Op: IsNull, Type: Boolean, Args: []*Expr{e.Args[1-i]}, At: e.At}))
			}
		}
	}
	if e.Op == Compare {
		e = compareUnconverted(e)
	}
	constant := true
	for _, a := range e.Args {
		if IsNullConstant(a) && isStrict(e) {
			return constantFor(e, value.Value{})
		}
		constant = constant && a.Op == Constant
	}
	if constant && !IsVolatile(e) && !ParsesClockWord(e) {
		args := make([]value.Value, len(e.Args))
		for i, a := range e.Args {
			args[i] = a.Value
		}
		if e.Op == Call && e.ExpectedBytes(args) > maxFoldingBytes {
			return e
		}
		if v, err := e.ApplyContext(interrupt.Expired, args); err == nil && (e.Op != Call || len(v.Text()) <= maxFoldedBytes) {
			return constantFor(e, v)
		}
	}
	return e
}

// maxFoldedBytes bounds the result of a call that becomes a constant. Plans are cached, and no limit counts their memory. The
// executor also computes such a call only once, and counts its result.
const maxFoldedBytes = 64 << 10

// maxFoldingBytes bounds the memory for computing such a call, which is not counted either.
const maxFoldingBytes = 4 * maxFoldedBytes

// compareUnconverted removes the cast of a column from a comparison with a constant, if the constant can be
// converted to the column's type exactly. The comparison can then use indexes and skip blocks of the column
// store. It also rewrites the comparison of a date column with a timestamp: see dateAgainstTimestamp.
func compareUnconverted(e *Expr) *Expr {
	for i, a := range e.Args {
		other := e.Args[1-i]
		if a.Op != Cast || !isOrderPreserving(a.Args[0].Kind(), a.Kind()) {
			continue
		}
		if a.Args[0].Kind() == value.Date && a.Args[0].Op == Column && isRowIndependent(other) {
			if n := dateAgainstTimestamp(e, a.Args[0], other, i > 0); n != nil {
				return n
			}
		}
		if other.Op != Constant || other.Value.IsNull() {
			continue
		}
		t := value.Type{Kind: a.Args[0].Kind()}
		v, err := value.Cast(other.Value, t)
		if err != nil {
			continue
		}
		if back, err := value.Cast(v, a.Type); err != nil || value.Compare(back, other.Value) != 0 {
			continue
		}
		c := *e
		c.Args = slices.Clone(e.Args)
		c.Args[i], c.Args[1-i] = a.Args[0], &Expr{Op: Constant, Type: t, Value: v, At: other.At}
		return &c
	}
	return e
}

// isRowIndependent reports whether an expression has no column and no subquery.
func isRowIndependent(e *Expr) bool {
	found := false
	e.Walk(func(e *Expr) bool {
		found = found || e.Op == Column || e.Sub != nil
		return !found
	})
	return !found
}

// dateAgainstTimestamp rewrites e, a comparison of the column date with the timestamp moment, as one of two dates, so
// that the column is not converted. mirrored is true if date is the right operand. It returns nil for = and <>.
func dateAgainstTimestamp(e, date, moment *Expr, mirrored bool) *Expr {
	c := *e
	if mirrored {
		c.Test = c.Test.Mirror()
	}
	convert := func(x *Expr, t value.Type) *Expr { return fold(&Expr{Op: Cast, Type: t, Args: []*Expr{x}, At: x.At}) }
	bound := convert(moment, date.Type) // which rounds down, as <= and > need
	switch {
	case c.Test == Equal, c.Test == NotEqual, IsVolatile(moment):
		return nil
	// These need the next day unless the moment is a midnight. Subtracting a microsecond instead would fail for infinity and for the least timestamp.
	case c.Test == Less, c.Test == GreaterEqual:
		isLater := fold(&Expr{Op: Compare, Type: Boolean, Test: Greater, Args: []*Expr{moment, convert(bound, moment.Type.Bare())}, At: moment.At})
		days := convert(isLater, value.Type{Kind: value.Int4})
		bound = fold(&Expr{Op: Calculate, Type: date.Type, N: int(value.Add), Args: []*Expr{bound, days}, At: moment.At})
		if bound.Op != Constant || bound.Value.Infinite() {
			break
		}
		// Estimates take a bound as inclusive, which matters for few dates.
		before := fold(&Expr{Op: Calculate, Type: date.Type, N: int(value.Sub), Args: []*Expr{bound, IntegerConstant(1)}, At: moment.At})
		if before.Op == Constant {
			bound, c.Test = before, map[Test]Test{Less: LessEqual, GreaterEqual: Greater}[c.Test]
		}
	}
	c.Args = []*Expr{date, bound}
	return &c
}

// isOrderPreserving reports whether a cast keeps the order of values and maps distinct values to distinct ones.
func isOrderPreserving(from, to value.Kind) bool {
	return from.Integer() && (to.Integer() && from < to || to == value.Numeric) || from.Day() && to.Day() && from < to
}

// constantFor returns a constant that replaces the expression e.
func constantFor(e *Expr, v value.Value) *Expr {
	return &Expr{Op: Constant, Type: e.Type, Value: v, At: e.At}
}

// IsNullConstant reports whether an expression is the constant null.
func IsNullConstant(e *Expr) bool { return e.Op == Constant && e.Value.IsNull() }

// IsBoolConstant reports whether e is a boolean constant whose value equals the argument truth.
func IsBoolConstant(e *Expr, truth bool) bool {
	return e.Op == Constant && !e.Value.IsNull() && e.Value.Bool() == truth
}

// isNeverTrue reports whether a condition is the constant false or null.
func isNeverTrue(e *Expr) bool { return IsNullConstant(e) || IsBoolConstant(e, false) }

// isStrict reports whether an operator returns null if one of its arguments is null.
func isStrict(e *Expr) bool {
	switch e.Op {
	case Compare, Calculate, Negate, Not, Cast, Assign:
		return true
	case Call:
		return !e.Func.Nulls
	}
	return false
}

// foldLogic simplifies an AND or OR. It flattens nested ones, removes neutral constants and duplicates, and factors out
// what all parts of an OR have in common.
//
// A null is neither neutral nor absorbing, and stays.
func foldLogic(e *Expr) *Expr {
	absorbing := e.Op == Or
	list := make([]*Expr, 0, len(e.Args))
	for _, a := range e.Args {
		parts := []*Expr{a}
		if a.Op == e.Op {
			parts = a.Args
		}
		for _, p := range parts {
			if IsBoolConstant(p, absorbing) {
				return p
			}
			if !IsBoolConstant(p, !absorbing) && (len(list) > maxSame || !containsSame(list, p)) {
				list = append(list, p)
			}
		}
	}
	switch {
	case len(list) == 0:
		return constantFor(e, value.NewBool(!absorbing))
	case len(list) == 1:
		return list[0]
	case absorbing:
		return factorOr(e, list)
	case slices.EqualFunc(list, e.Args, func(a, b *Expr) bool { return a == b }):
		return e
	}
	c := *e
	c.Args = list
	return &c
}

// containsSame reports whether a list has the same expression as e. It is false for a volatile e, whose calls differ.
func containsSame(list []*Expr, e *Expr) bool {
	return slices.ContainsFunc(list, func(o *Expr) bool { return o.Same(e) && !IsVolatile(e) })
}

// factorOr moves what all parts of an OR have in common out of it: (a and b) or (a and c) becomes a
// and (b or c), which shows that tables are joined by a. A condition that can fail must stay behind those that precede it.
func factorOr(e *Expr, list []*Expr) *Expr {
	var common, last []*Expr
	first := Conjuncts(list[0])
	if len(first) > maxFactored {
		first = nil
	}
	for _, c := range first {
		if slices.ContainsFunc(list[1:], func(o *Expr) bool { return !containsSame(Conjuncts(o), c) }) {
			continue
		}
		isGuarded := func(part *Expr) bool {
			conds := Conjuncts(part)
			return slices.ContainsFunc(conds[:slices.IndexFunc(conds, c.Same)], func(o *Expr) bool { return !containsSame(common, o) })
		}
		isGuard := func(part *Expr) bool {
			return slices.ContainsFunc(Conjuncts(part), func(o *Expr) bool { return !o.Same(c) && canFailByRow(o) })
		}
		switch {
		case !canFailByRow(c) || !slices.ContainsFunc(list, isGuarded):
			common = append(common, c)
		case !slices.ContainsFunc(list, isGuard):
			last = append(last, c)
		}
	}
	or := *e
	or.Args = list
	factored := slices.Concat(common, last)
	if len(factored) == 0 {
		return &or
	}
	or.Args = make([]*Expr, len(list))
	for i, o := range list {
		rest := slices.DeleteFunc(slices.Clone(Conjuncts(o)), func(c *Expr) bool { return containsSame(factored, c) })
		if len(rest) == 0 { // (a) or (a and b) is a
			return Conjunction(factored)
		}
		or.Args[i] = Conjunction(rest)
	}
	return Conjunction(slices.Concat(common, Conjuncts(fold(&or)), last))
}

// negate returns NOT e in a form without a NOT at the top, by inverting a comparison or by De Morgan's laws. It
// returns nil if e has no such form.
//
// Both hold in SQL's three-valued logic, because each side is null in the same cases.
func negate(e *Expr) *Expr {
	c := *e
	switch e.Op {
	case Not:
		return e.Args[0]
	case Compare:
		c.Test = e.Test.Not()
		return &c
	case AnyOf, AllOf:
		c.Test, c.Op = e.Test.Not(), AnyOf+AllOf-e.Op
		return &c
	case And, Or:
		c.Op = And + Or - e.Op
		c.Args = make([]*Expr, len(e.Args))
		for i, a := range e.Args {
			c.Args[i] = fold(Negation(a))
		}
		return fold(&c)
	}
	return nil
}

// foldCase removes the branches of a CASE that are never chosen.
func foldCase(e *Expr) *Expr {
	last := len(e.Args) - 1
	list := make([]*Expr, 0, len(e.Args))
	rest := e.Args[last]
	for i := 0; i < last; i += 2 {
		if IsBoolConstant(e.Args[i], true) {
			rest = e.Args[i+1]
			break
		}
		if !isNeverTrue(e.Args[i]) {
			list = append(list, e.Args[i], e.Args[i+1])
		}
	}
	if len(list) == 0 {
		return rest
	}
	if len(list) == last {
		return e
	}
	c := *e
	c.Args = append(list, rest)
	return &c
}

// foldCoalesce removes nulls, and the arguments after the first constant.
func foldCoalesce(e *Expr) *Expr {
	list := make([]*Expr, 0, len(e.Args))
	for _, a := range e.Args {
		if IsNullConstant(a) {
			continue
		}
		if list = append(list, a); a.Op == Constant {
			break
		}
	}
	switch len(list) {
	case 0:
		return constantFor(e, value.Value{})
	case 1:
		return list[0]
	case len(e.Args):
		return e
	}
	c := *e
	c.Args = list
	return &c
}
