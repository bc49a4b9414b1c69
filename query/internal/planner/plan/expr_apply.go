package plan

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Apply computes an expression from the values of its arguments. It does not support operators that evaluate
// arguments conditionally, such as AND, OR, CASE and COALESCE, nor subqueries.
func (e *Expr) Apply(args []value.Value) (value.Value, error) {
	return e.ApplyContext(context.Background(), args)
}

// ApplyContext is like Apply. A call that takes long stops when ctx ends, and returns its error.
func (e *Expr) ApplyContext(ctx context.Context, args []value.Value) (value.Value, error) {
	switch e.Op {
	case IsNull:
		return value.NewBool(args[0].IsNull()), nil
	case Distinct:
		a, b := args[0], args[1]
		return value.NewBool(a.IsNull() != b.IsNull() || !a.IsNull() && value.Compare(a, b) != 0), nil
	case Call:
		return e.Func.CallContext(ctx, args)
	case Cast:
		return value.Cast(args[0], e.Type)
	case Assign:
		return value.Assign(args[0], e.Type)
	case Greatest, Least:
		best, sign := value.Value{}, 1 // the first of equal values
		if e.Op == Least {
			sign = -1
		}
		for _, v := range args {
			if !v.IsNull() && (best.IsNull() || value.Compare(v, best)*sign > 0) {
				best = v
			}
		}
		return best, nil
	}
	for _, v := range args {
		if v.IsNull() {
			return value.Value{}, nil
		}
	}
	switch e.Op {
	case Compare:
		return value.NewBool(e.Test.Holds(value.Compare(args[0], args[1]))), nil
	case Calculate:
		return value.Calculate(value.Op(e.N), args[0], args[1])
	case Negate:
		return value.Negate(args[0])
	case Not:
		return value.NewBool(!args[0].Bool()), nil
	}
	return value.Value{}, sqlstate.New(sqlstate.InternalError, "cannot evaluate expression %v", e)
}

// ExpectedBytes estimates the memory that Apply needs for its work and its result, so that it can be reserved first.
func (e *Expr) ExpectedBytes(args []value.Value) int64 {
	switch e.Op {
	case Call:
		return e.Func.ExpectedBytes(args)
	case Cast, Assign:
		return function.ExpectedCastBytes(args[0], e.Type.Kind)
	}
	return 0
}
