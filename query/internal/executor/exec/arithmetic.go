package exec

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// calculate compiles an arithmetic operator on two numbers of the same kind as a loop over vectors. It
// returns nil if there is no such loop. A row that the loop cannot compute, or that may be an error,
// goes to value.Calculate, which also makes the errors.
func (c *compiler) calculate(o value.Op, args []expr, k value.Kind) eval {
	if args[0].kind != k || args[1].kind != k {
		return nil
	}
	var loop func(out, x, y *batch.Vector, rows []int32) (failed int32)
	switch k {
	case value.Int4, value.Int8:
		loop = integerLoop(o, k)
	case value.Float8:
		loop = floatLoop(o)
	case value.Numeric:
		loop = decimalLoop(o)
	}
	if loop == nil {
		return nil
	}
	to := c.addVector()
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		x, err := args[0].eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		y, err := args[1].eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(k, b.Rows)
		rows = propagateNulls(out, rows, x, y)
		for {
			failed := loop(out, x, y, rows)
			if failed < 0 {
				return out, nil
			}
			i := rows[failed]
			left, right := x.Value(int(i)), y.Value(int(i))
			v, err := value.Calculate(o, left, right)
			if err == nil {
				err = r.pollValues(v, left, right)
			}
			if err != nil {
				return nil, err
			}
			out.Set(int(i), v)
			rows = rows[failed+1:]
		}
	}
}

// integerLoop returns a loop for an operator on integers, nil if there is none. The loop computes rows until one needs
// value.Calculate. It returns the index of that row in rows, or -1 at the end.
func integerLoop(o value.Op, k value.Kind) func(out, x, y *batch.Vector, rows []int32) int32 {
	low, high := int64(math.MinInt32), int64(math.MaxInt32)
	if k == value.Int8 {
		low, high = -1<<62, 1<<62
	}
	// A sum of operands within half the range cannot overflow, nor a product of operands with half the
	// bits.
	half := int64(1) << 31
	switch o {
	case value.Add, value.Sub, value.Mul:
	case value.Div, value.Mod:
		return divisionLoop(o == value.Mod)
	default:
		return nil
	}
	return func(out, x, y *batch.Vector, rows []int32) int32 {
		for n, i := range rows {
			a, b := x.Ints[i], y.Ints[i]
			var c int64
			switch o {
			case value.Add:
				c = a + b
			case value.Sub:
				c = a - b
			default:
				if a < -half || a > half || b < -half || b > half {
					return int32(n)
				}
				c = a * b
			}
			if c < low || c > high || a < -1<<61 || a > 1<<61 || b < -1<<61 || b > 1<<61 {
				return int32(n)
			}
			out.Ints[i] = c
		}
		return -1
	}
}

// floatLoop returns a loop for an operator on float8, nil if there is none. The loop stops at a result that is zero or
// not finite, and returns the index of that row in rows, or -1 at the end.
func floatLoop(o value.Op) func(out, x, y *batch.Vector, rows []int32) int32 {
	switch o {
	case value.Add, value.Sub, value.Mul, value.Div:
	default:
		return nil
	}
	return func(out, x, y *batch.Vector, rows []int32) int32 {
		for n, i := range rows {
			a, b := x.Floats[i], y.Floats[i]
			var c float64
			switch o {
			case value.Add:
				c = a + b
			case value.Sub:
				c = a - b
			case value.Mul:
				c = a * b
			default:
				c = a / b
			}
			// 0 may be an underflow, infinity an overflow: value.Calculate decides.
			if c == 0 || c-c != 0 {
				return int32(n)
			}
			out.Floats[i] = c
		}
		return -1
	}
}

// decimalLoop returns a loop for an operator on numerics, nil if there is none. The loop stops at a wide operand or
// result, and returns the index of that row in rows, or -1 at the end.
func decimalLoop(o value.Op) func(out, x, y *batch.Vector, rows []int32) int32 {
	var f func(a, b value.Decimal) (value.Decimal, bool)
	switch o {
	case value.Add:
		f = value.Decimal.TryAdd
	case value.Sub:
		f = value.Decimal.TrySub
	case value.Mul:
		f = value.Decimal.TryMul
	default:
		return nil
	}
	return func(out, x, y *batch.Vector, rows []int32) int32 {
		for n, i := range rows {
			d, ok := f(x.Decimals[i], y.Decimals[i])
			if !ok {
				return int32(n)
			}
			out.Decimals[i] = d
		}
		return -1
	}
}

// isWidening reports whether a cast is from an integer kind to a number type that is at least as wide and has no
// declared precision.
func isWidening(of value.Kind, t value.Type) bool {
	return of.Integer() && t.Size == 0 && t.Kind >= of && t.Kind.Number()
}

// widen compiles a cast from an integer to a wider integer (without a copy), a float or a numeric. It returns nil for
// other casts.
func (c *compiler) widen(a expr, t value.Type) eval {
	if !isWidening(a.kind, t) {
		return nil
	}
	to := c.addVector()
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		v, err := a.eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		if t.Kind.Integer() {
			*out = batch.Vector{Kind: t.Kind, Nulls: v.Nulls, Ints: v.Ints} // shares the memory; results are never written to
			return out, nil
		}
		out.Reset(t.Kind, b.Rows)
		for _, i := range propagateNulls(out, rows, v) {
			switch t.Kind {
			case value.Float8:
				out.Floats[i] = float64(v.Ints[i])
			case value.Float4:
				out.Floats[i] = float64(float32(v.Ints[i]))
			default:
				out.Decimals[i] = value.DecimalOf(v.Ints[i], 0)
			}
		}
		return out, nil
	}
}
