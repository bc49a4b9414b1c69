package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rowExpr computes an expression for the current row of a RowPlan. Operators and functions are those of a Program: see apply.
// Only the ones that skip arguments have a second implementation here.
type rowExpr func(r *rowRun) (value.Value, error)

// expr compiles an expression.
func (c *rowCompiler) expr(x *plan.Expr) rowExpr {
	k := kindOf(x.Type)
	switch x.Op {
	case plan.Constant:
		v := asKind(x.Value, k)
		return func(*rowRun) (value.Value, error) { return v, nil }
	case plan.Param:
		if own := x.N - 1 - c.params; own >= 0 {
			if own >= len(c.ownParams) {
				return nil
			}
			slot := c.ownParams[own]
			return func(r *rowRun) (value.Value, error) {
				if err := r.failedParams[slot]; err != nil {
					return value.Value{}, err
				}
				return asKind(r.slots[slot], k), nil
			}
		}
		if c.lazy {
			return func(r *rowRun) (value.Value, error) {
				v, err := r.input.Variables.Value(x.N)
				return asKind(v, k), err
			}
		}
		return func(r *rowRun) (value.Value, error) { return asKind(r.input.Params[x.N-1], k), nil }
	case plan.Now:
		return func(r *rowRun) (value.Value, error) { return asKind(r.input.Now, k), nil }
	case plan.Column:
		slot, known := c.slotOf[x.ID]
		if !known {
			return nil
		}
		return slotValue(slot)
	case plan.Exists, plan.Scalar, plan.AnyOf, plan.AllOf:
		return c.subquery(x)
	case plan.Let:
		return c.let(x)
	}
	if isIntegerOperator(x) || isIntegerOr(x) {
		return c.integerValue(x)
	}
	args := make([]rowExpr, len(x.Args))
	for i, a := range x.Args {
		if args[i] = c.expr(a); args[i] == nil {
			return nil
		}
	}
	switch x.Op {
	case plan.And, plan.Or:
		return rowAndOr(args, x.Op == plan.Or)
	case plan.Case:
		return rowCase(args, k)
	case plan.Coalesce:
		return rowCoalesce(args, k)
	}
	if x.Op == plan.Call && x.Func.Session {
		c.plan.calls = true
		if x.Func.Volatile || x.Func.User != nil {
			c.effects++
		}
	}
	return withArrayVariable(x, args, func(r *rowRun) (value.Value, error) { return r.call(x, args, k) })
}

func (c *rowCompiler) let(x *plan.Expr) rowExpr {
	bound := []rowAssignment{{c.addSlots(1), c.expr(x.Args[0])}}
	if c.slotOf == nil { // see CompileExpression
		c.slotOf = map[plan.ID]int{}
	}
	c.slotOf[x.ID] = bound[0].slot
	body := c.expr(x.Args[1])
	if bound[0].expr == nil || body == nil {
		return nil
	}
	return func(r *rowRun) (value.Value, error) {
		if err := r.assign(bound); err != nil {
			return value.Value{}, err
		}
		return body(r)
	}
}

// asKind returns a value as a vector of a kind holds it. Some functions return another kind of the same layout than their
// expression has.
func asKind(v value.Value, k value.Kind) value.Value {
	if v.Kind() == k || v.IsNull() {
		return v
	}
	var vector batch.Vector
	vector.Reset(k, 1)
	vector.Set(0, v)
	return vector.Value(0)
}

// call evaluates the arguments of an operator or a function, and applies it.
func (r *rowRun) call(x *plan.Expr, args []rowExpr, k value.Kind) (v value.Value, err error) {
	base := len(r.stack)
	for _, arg := range args {
		if v, err = arg(r); err != nil {
			return v, err
		}
		r.stack = append(r.stack, v)
	}
	values := r.stack[base:len(r.stack):len(r.stack)]
	if x.Op == plan.Call && x.Func.Session {
		v, err = r.callSession(x, values)
	} else {
		v, err = apply(&r.run, x, values)
	}
	if err == nil && v.Kind().Bytes() {
		err = r.pollValues(v, values...)
	}
	r.stack = r.stack[:base]
	return asKind(v, k), err
}

// callSession calls a function that the session computes. A null argument gives null without a call, unless the function takes
// nulls.
func (r *rowRun) callSession(x *plan.Expr, args []value.Value) (value.Value, error) {
	if !x.Func.Nulls && slices.ContainsFunc(args, value.Value.IsNull) {
		return value.Value{}, nil
	}
	calls := r.input.Calls
	if calls == nil {
		calls = callWithoutSession
	}
	results, err := calls(r.ctx, x.Func, [][]value.Value{slices.Clone(args)})
	if err != nil {
		return value.Value{}, err
	}
	return results[0], r.meter.add(&r.run, results[0])
}

func isTrueValue(v value.Value) bool { return !v.IsNull() && v.Bool() }

// rowAndOr is OR if decides is true, otherwise AND.
func rowAndOr(args []rowExpr, decides bool) rowExpr {
	return func(r *rowRun) (value.Value, error) {
		result := value.NewBool(!decides)
		for _, arg := range args {
			switch v, err := arg(r); {
			case err != nil || !v.IsNull() && v.Bool() == decides:
				return v, err
			case v.IsNull():
				result = v
			}
		}
		return result, nil
	}
}

// rowCase is CASE. args are conditions and results in turn, and the ELSE value.
func rowCase(args []rowExpr, k value.Kind) rowExpr {
	return func(r *rowRun) (value.Value, error) {
		rest := args
		for ; len(rest) > 1; rest = rest[2:] {
			v, err := rest[0](r)
			if err != nil {
				return v, err
			}
			if isTrueValue(v) {
				rest = rest[1:]
				break
			}
		}
		v, err := rest[0](r)
		return asKind(v, k), err
	}
}

func rowCoalesce(args []rowExpr, k value.Kind) rowExpr {
	return func(r *rowRun) (value.Value, error) {
		for _, arg := range args {
			if v, err := arg(r); err != nil || !v.IsNull() {
				return asKind(v, k), err
			}
		}
		return value.Value{}, nil
	}
}
