package exec

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// Counters and subscripts are most of what a loop computes. Copying a value.Value and an error out of each operator would take longer
// than the arithmetic, so integers pass between operators as machine words.

// An integerExpr computes an integer, or a boolean as 0 or 1. ok is false for null, and after an error, which it leaves in rowRun.failure.
type integerExpr func(r *rowRun) (n int64, ok bool)

// isIntegerOperator reports whether an expression is arithmetic, a comparison or a widening cast of integers.
func isIntegerOperator(x *plan.Expr) bool {
	if len(x.Args) == 0 || slices.ContainsFunc(x.Args, func(a *plan.Expr) bool { return !a.Kind().Integer() }) {
		return false
	}
	return x.Op == plan.Compare || x.Op == plan.Calculate && len(x.Args) == 2 && x.Args[0].Kind() == x.Kind() || plan.WithoutWidening(x) != x
}

func isIntegerOr(x *plan.Expr) bool {
	return x.Op == plan.Or && !slices.ContainsFunc(x.Args, func(a *plan.Expr) bool { return !isIntegerOperator(a) })
}

// integerValue compiles an expression for which isIntegerOperator or isIntegerOr is true.
func (c *rowCompiler) integerValue(x *plan.Expr) rowExpr {
	e, k := c.integer(x), x.Kind()
	if e == nil {
		return nil
	}
	return func(r *rowRun) (value.Value, error) { return e.value(r, k) }
}

// value computes the expression as a value of its kind.
func (e integerExpr) value(r *rowRun, k value.Kind) (value.Value, error) {
	n, ok := e(r)
	switch {
	case !ok:
		return value.Value{}, r.takeFailure()
	case k == value.Bool:
		return value.NewBool(n != 0), nil
	}
	return value.NewInt(k, n), nil
}

// takeFailure returns the error of an integerExpr, nil if its result was null.
func (r *rowRun) takeFailure() (err error) {
	err, r.failure = r.failure, nil
	return err
}

// integer compiles any expression of an integer or boolean type.
func (c *rowCompiler) integer(x *plan.Expr) integerExpr {
	switch {
	case plan.WithoutWidening(x) != x:
		return c.integer(x.Args[0])
	case x.Op == plan.Constant:
		n, ok := x.Value.Int(), !x.Value.IsNull()
		return func(*rowRun) (int64, bool) { return n, ok }
	case x.Op == plan.Param && c.lazy:
		param := x.N
		return func(r *rowRun) (int64, bool) { return r.input.Variables.Integer(param) }
	case x.Op == plan.Param && x.N <= c.params && x.Kind().Integer():
		at := x.N - 1
		return func(r *rowRun) (int64, bool) { return r.input.Params[at].Int(), !r.input.Params[at].IsNull() }
	case x.Op == plan.Column:
		slot, known := c.slotOf[x.ID]
		if !known {
			return nil
		}
		return func(r *rowRun) (int64, bool) { return r.slots[slot].Int(), !r.slots[slot].IsNull() }
	case isIntegerOr(x):
		return c.integerOr(x.Args)
	case isIntegerOperator(x):
		left, right := c.integer(x.Args[0]), c.integer(x.Args[1])
		if left == nil || right == nil {
			return nil
		}
		return integerOperator(x, left, right)
	}
	e := c.expr(x)
	if e == nil {
		return nil
	}
	return func(r *rowRun) (int64, bool) {
		v, err := e(r)
		if err != nil {
			r.failure = err
		}
		return v.Int(), err == nil && !v.IsNull()
	}
}

// integerOr compiles an OR of comparisons, such as an IN list.
func (c *rowCompiler) integerOr(list []*plan.Expr) integerExpr {
	terms := make([]integerExpr, len(list))
	for i, x := range list {
		if terms[i] = c.integer(x); terms[i] == nil {
			return nil
		}
	}
	return func(r *rowRun) (int64, bool) {
		isKnown := true
		for _, term := range terms {
			n, ok := term(r)
			if (ok && n != 0) || r.failure != nil {
				return n, ok
			}
			isKnown = isKnown && ok
		}
		return 0, isKnown
	}
}

var highestInteger = map[value.Kind]int64{value.Int2: math.MaxInt16, value.Int4: math.MaxInt32, value.Int8: math.MaxInt64}

// integerOperator compiles a comparison or an arithmetic operator.
func integerOperator(x *plan.Expr, left, right integerExpr) integerExpr {
	compares, test, op, k := x.Op == plan.Compare, x.Test, value.Op(x.N), x.Kind()
	highest := highestInteger[k]
	return func(r *rowRun) (int64, bool) {
		a, hasLeft := left(r)
		if !hasLeft && r.failure != nil {
			return 0, false
		}
		b, hasRight := right(r)
		switch {
		case !hasLeft || !hasRight:
			return 0, false
		case compares && test.Holds(cmp.Compare(a, b)):
			return 1, true
		case compares:
			return 0, true
		}
		if n, exact := tryCalculate(op, a, b); exact && -highest <= n && n <= highest {
			return n, true
		}
		v, err := value.Calculate(op, value.NewInt(k, a), value.NewInt(k, b))
		r.failure = err
		return v.Int(), err == nil
	}
}

// tryCalculate applies an operator if that evidently cannot fail in 64 bits.
func tryCalculate(op value.Op, a, b int64) (n int64, exact bool) {
	switch {
	case op == value.Add:
		return a + b, (a+b > a) == (b > 0)
	case op == value.Sub:
		return a - b, (a-b < a) == (b > 0)
	case op == value.Mul:
		return a * b, a == int64(int32(a)) && b == int64(int32(b))
	case op == value.Div && b > 0:
		return a / b, true
	case op == value.Mod && b > 0:
		return a % b, true
	}
	return 0, false
}
