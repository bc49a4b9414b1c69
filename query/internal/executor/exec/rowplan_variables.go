package exec

import (
	"context"
	"math"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// Variables are the variables of a procedure, by the numbers of the parameters that stand for them.
type Variables interface {
	// Value returns a variable.
	Value(param int) (value.Value, error)
	// Integer is Value for an integer or a boolean. ok is false for null.
	Integer(param int) (n int64, ok bool)
	// Elements returns the elements of a one-dimensional array, and the subscript of the first. It returns nil if the variable has
	// another value, or if decoding it would not pay.
	Elements(param int) (elements []value.Value, lower int)
}

// withArrayVariable compiles a subscript or a bound of an array in a variable, so that it takes constant time. general computes the
// same from the encoded array. For other expressions it returns general.
func withArrayVariable(x *plan.Expr, args []rowExpr, general rowExpr) rowExpr {
	if x.Op != plan.Call || len(args) == 0 || len(args) > 2 || x.Args[0].Op != plan.Param || x.Args[0].Kind() != value.Array {
		return general
	}
	of, k := arrayAccessors[x.Func.Name], kindOf(x.Type)
	if of == nil {
		return general
	}
	return func(r *rowRun) (value.Value, error) {
		if r.input.Variables == nil {
			return general(r)
		}
		elements, lower := r.input.Variables.Elements(x.Args[0].N)
		if elements == nil {
			return general(r)
		}
		n := 1
		if len(args) > 1 {
			v, err := args[1](r)
			if v.IsNull() || err != nil {
				return value.Value{}, err
			}
			n = int(v.Int())
		}
		return asKind(of(elements, lower, n), k), nil
	}
}

// arrayAccessors implement functions for the elements of a one-dimensional array. n is a subscript or the number of a dimension.
var arrayAccessors = map[string]func(elements []value.Value, lower, n int) value.Value{
	function.ElementOf: func(elements []value.Value, lower, n int) value.Value {
		if n < lower || n-lower >= len(elements) {
			return value.Value{}
		}
		return elements[n-lower]
	},
	"cardinality":  func(elements []value.Value, _, n int) value.Value { return ofFirstDimension(n, len(elements)) },
	"array_length": func(elements []value.Value, _, n int) value.Value { return ofFirstDimension(n, len(elements)) },
	"array_lower":  func(_ []value.Value, lower, n int) value.Value { return ofFirstDimension(n, lower) },
	"array_upper": func(elements []value.Value, lower, n int) value.Value {
		return ofFirstDimension(n, lower+len(elements)-1)
	},
}

// ofFirstDimension returns a bound of an array as an integer, or null if it is asked of another dimension than the only one.
func ofFirstDimension(dimension, bound int) value.Value {
	if dimension != 1 {
		return value.Value{}
	}
	return value.NewInt(value.Int4, int64(bound))
}

// An Expression is a compiled expression of a procedure, which runs without a plan. It is safe for concurrent use.
type Expression struct {
	eval    rowExpr // nil if there is integer
	integer integerExpr
	kind    value.Kind
	slots   int
}

// CompileExpression compiles an expression without columns. It returns nil if that has a subquery.
func CompileExpression(x *plan.Expr) *Expression {
	c := rowCompiler{lazy: true, params: math.MaxInt32}
	e := &Expression{kind: x.Kind()}
	if isLeaf := x.Op == plan.Constant || x.Op == plan.Param; isIntegerOperator(x) || isLeaf && (e.kind.Integer() || e.kind == value.Bool) {
		e.integer = c.integer(x)
	} else {
		e.eval = c.expr(x)
	}
	if e.eval == nil && e.integer == nil {
		return nil
	}
	e.slots = c.plan.slots
	return e
}

// IsInteger reports whether Evaluator.EvalInteger can compute the expression.
func (x *Expression) IsInteger() bool { return x.integer != nil }

// An Evaluator evaluates one Expression at a time, and keeps its buffers for the next.
type Evaluator struct{ r rowRun }

// NewEvaluator returns an evaluator. Of in it uses Now, Memory, Calls and Variables.
func NewEvaluator(in *Input) *Evaluator {
	e := new(Evaluator)
	e.r.input, e.r.meter = in, &e.r.built
	return e
}

// Eval returns the value of an expression.
func (e *Evaluator) Eval(ctx context.Context, x *Expression) (v value.Value, err error) {
	e.begin(ctx, x)
	if x.integer != nil {
		v, err = x.integer.value(&e.r, x.kind)
	} else {
		v, err = x.eval(&e.r)
	}
	e.end()
	return v, err
}

// EvalInteger is Eval for an integer, or a boolean as 0 or 1. ok is false for null.
func (e *Evaluator) EvalInteger(ctx context.Context, x *Expression) (n int64, ok bool, err error) {
	e.begin(ctx, x)
	if n, ok = x.integer(&e.r); !ok {
		err = e.r.takeFailure()
	}
	e.end()
	return n, ok, err
}

func (e *Evaluator) begin(ctx context.Context, x *Expression) {
	r := &e.r
	if r.ctx != ctx {
		r.ctx, r.poller = ctx, interrupt.NewPoller(ctx)
	}
	if len(r.slots) < x.slots {
		r.slots = make([]value.Value, x.slots)
	}
	r.stack = r.stack[:0]
}

// end releases the memory of the values that the expression has built.
func (e *Evaluator) end() {
	if r := &e.r; r.built.built != 0 || r.held != 0 {
		r.release()
		clear(r.stack[:cap(r.stack)])
		r.built = buildMeter{}
	}
}
