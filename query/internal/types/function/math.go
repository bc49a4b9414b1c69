package function

import (
	"math"
	"math/big"

	"github.com/phantomdb/phantomdb/query/internal/libm"
	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

type (
	args = []value.Value
	kind = []value.Kind
)

// fallibleFloatFunction converts a function on floats to one on values. An infinite result of a finite argument
// is an overflow error.
func fallibleFloatFunction(f func(x float64) (float64, error)) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		x := a[0].Float()
		y, err := f(x)
		if err == nil && math.IsInf(y, 0) && !math.IsInf(x, 0) {
			err = errOverflow()
		}
		return value.NewFloat(y), err
	}
}

// nonzeroFloatFunction converts a function on floats, such as exp, to one on values. A zero result of a finite
// argument other than 0 is an underflow error.
func nonzeroFloatFunction(f func(float64) float64) func(args) (value.Value, error) {
	return fallibleFloatFunction(func(x float64) (float64, error) {
		y := f(x)
		if y == 0 && x != 0 && !math.IsInf(x, 0) {
			return y, sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: underflow")
		}
		return y, nil
	})
}

func errOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: overflow")
}

// numericFunction converts a function on numerics that cannot fail to one on values.
func numericFunction(f func(numeric.Number) numeric.Number) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return value.NewNumber(f(a[0].Number())) }
}

// fallibleNumericFunction converts a function on numerics to one on values.
func fallibleNumericFunction(f func(numeric.Number) (numeric.Number, error)) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return numericResult(f(a[0].Number())) }
}

// numericResult returns the result of a function on numerics as a value.
func numericResult(n numeric.Number, err error) (value.Value, error) {
	if err != nil {
		return value.Value{}, err
	}
	return value.NewNumber(n)
}

// numericAbs implements abs for numerics.
func numericAbs(a args) (value.Value, error) {
	if d := a[0].InlineDecimal(); !d.Wide() {
		return value.NewDecimal(d.Abs()), nil
	}
	return value.NewNumber(a[0].Number().Abs())
}

// numericSign implements sign for numerics. That of NaN is NaN.
func numericSign(a args) (value.Value, error) {
	sign := a[0].InlineDecimal().Sign()
	if a[0].InlineDecimal().Wide() {
		n := a[0].Number()
		if sign = n.Sign(); n.IsNaN() {
			return a[0], nil
		}
	}
	return value.NewDecimal(value.DecimalOf(int64(sign), 0)), nil
}

// numericLog10 returns the logarithm to the base 10.
func numericLog10(n numeric.Number) (numeric.Number, error) { return n.Log(numeric.FromInt(10)) }

// abs implements abs for integers. The least value of a type is an out-of-range error.
func abs(a args) (value.Value, error) {
	if a[0].Int() < 0 {
		return value.Negate(a[0])
	}
	return a[0], nil
}

// checkLogarithm wraps a logarithm function so that it returns an error for zero and negative arguments.
func checkLogarithm(log func(float64) float64) func(float64) (float64, error) {
	return func(x float64) (float64, error) {
		switch {
		case x == 0:
			return 0, sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of zero")
		case x < 0:
			return 0, sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of a negative number")
		}
		return log(x), nil
	}
}

func squareRoot(x float64) (float64, error) {
	if x < 0 {
		return 0, sqlstate.New(sqlstate.InvalidPower, "cannot take square root of a negative number")
	}
	return math.Sqrt(x), nil
}

// digitsAfterPoint returns the number of digits that round and trunc keep.
func digitsAfterPoint(a args) int {
	if len(a) == 1 {
		return 0
	}
	return int(a[1].Int())
}

// round implements round for numerics: it rounds a[0] half away from zero, to a[1] digits after the point, by default 0.
func round(a args) (value.Value, error) {
	return a[0].Round(digitsAfterPoint(a))
}

// trunc implements trunc for numerics: it cuts a[0] toward zero, to the given number of digits after the point.
func trunc(a args) (value.Value, error) {
	return value.NewNumber(a[0].Number().Trunc(digitsAfterPoint(a)))
}

// arithmetic returns the function that applies an operator to two arguments.
func arithmetic(o value.Op) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return value.Calculate(o, a[0], a[1]) }
}

// floatFunction converts a function on floats that cannot fail to one on values.
func floatFunction(f func(float64) float64) func(args) (value.Value, error) {
	return fallibleFloatFunction(func(x float64) (float64, error) { return f(x), nil })
}

// sign returns -1, 0 or 1 by the sign of x, and 0 for NaN.
func sign(x float64) float64 {
	switch {
	case x > 0:
		return 1
	case x < 0:
		return -1
	}
	return 0 // also for NaN
}

var mathFunctions = []Scalar{
	{Name: "abs", Args: kind{value.Int2}, Result: value.Int2, call: abs},
	{Name: "abs", Args: kind{value.Int4}, Result: value.Int4, call: abs},
	{Name: "abs", Args: kind{value.Int8}, Result: value.Int8, call: abs},
	{Name: "abs", Args: kind{value.Numeric}, Result: value.Numeric, call: numericAbs},
	{Name: "abs", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Abs)},
	{Name: "abs", Args: kind{value.Float4}, Result: value.Float4, call: func(a args) (value.Value, error) { return value.NewFloatOf(value.Float4, math.Abs(a[0].Float())), nil }},
	{Name: "sign", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(sign)},
	{Name: "sign", Args: kind{value.Numeric}, Result: value.Numeric, call: numericSign},
	{Name: "ceil", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Ceil)},
	{Name: "ceil", Args: kind{value.Numeric}, Result: value.Numeric, call: numericFunction(numeric.Number.Ceil)},
	{Name: "floor", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Floor)},
	{Name: "floor", Args: kind{value.Numeric}, Result: value.Numeric, call: numericFunction(numeric.Number.Floor)},
	{Name: "round", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.RoundToEven)},
	{Name: "round", Args: kind{value.Numeric}, Result: value.Numeric, call: round},
	{Name: "round", Args: kind{value.Numeric, value.Int4}, Result: value.Numeric, call: round},
	{Name: "trunc", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Trunc)},
	{Name: "trunc", Args: kind{value.Numeric}, Result: value.Numeric, call: trunc},
	{Name: "trunc", Args: kind{value.Numeric, value.Int4}, Result: value.Numeric, call: trunc},
	{Name: "sqrt", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(squareRoot)},
	{Name: "sqrt", Args: kind{value.Numeric}, Result: value.Numeric, call: fallibleNumericFunction(numeric.Number.Sqrt)},
	{Name: "ln", Args: kind{value.Numeric}, Result: value.Numeric, call: fallibleNumericFunction(numeric.Number.Ln)},
	{Name: "log", Args: kind{value.Numeric}, Result: value.Numeric, call: fallibleNumericFunction(numericLog10)},
	{Name: "log", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: func(a args) (value.Value, error) {
		return numericResult(a[1].Number().Log(a[0].Number()))
	}},
	{Name: "exp", Args: kind{value.Float8}, Result: value.Float8, call: nonzeroFloatFunction(libm.Exp)},
	{Name: "ln", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(checkLogarithm(libm.Log))},
	{Name: "log", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(checkLogarithm(libm.Log10))},
	{Name: "power", Args: kind{value.Float8, value.Float8}, Result: value.Float8, call: arithmetic(value.Pow)},
	{Name: "exp", Args: kind{value.Numeric}, Result: value.Numeric, call: fallibleNumericFunction(numeric.Number.Exp)},
	{Name: "power", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: arithmetic(value.Pow)},
	{Name: "mod", Args: kind{value.Int4, value.Int4}, Result: value.Int4, call: arithmetic(value.Mod)},
	{Name: "mod", Args: kind{value.Int8, value.Int8}, Result: value.Int8, call: arithmetic(value.Mod)},
	{Name: "mod", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: arithmetic(value.Mod)},
}

// integerQuotient implements div: the quotient of two numerics, truncated toward zero.
func integerQuotient(a args) (value.Value, error) {
	return numericResult(a[0].Number().DivTrunc(a[1].Number()))
}

// gcdOrLCM implements gcd, or lcm if multiple is set.
func gcdOrLCM(multiple bool) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		x, y := big.NewInt(a[0].Int()), big.NewInt(a[1].Int())
		x.Abs(x)
		y.Abs(y)
		d := new(big.Int).GCD(nil, nil, x, y)
		if multiple && d.Sign() > 0 {
			d.Mul(x, y).Quo(d, new(big.Int).GCD(nil, nil, x, y))
		}
		if !d.IsInt64() || a[0].Kind() == value.Int4 && int64(int32(d.Int64())) != d.Int64() {
			return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "%v out of range", a[0].Kind())
		}
		return value.NewInt(a[0].Kind(), d.Int64()), nil
	}
}

func factorial(a args) (value.Value, error) {
	n := a[0].Int()
	if n < 0 {
		return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "factorial of a negative number is undefined")
	}
	const maxFactorial = 32_177 // the next has more digits than a numeric
	if n > maxFactorial {
		return value.Value{}, numeric.ErrOverflow()
	}
	return value.NewNumber(numeric.New(new(big.Int).MulRange(1, n), 0))
}

func decimalGCD(a args) (value.Value, error) {
	return value.NewNumber(a[0].Number().GCD(a[1].Number()))
}

func decimalLCM(a args) (value.Value, error) {
	return value.NewNumber(a[0].Number().LCM(a[1].Number()))
}

// scaleOf returns the scale of a numeric, and null if it is not finite.
func scaleOf(v value.Value) value.Value {
	if !v.Finite() {
		return value.Value{}
	}
	return value.NewInt(int4, int64(v.Number().Scale()))
}

// CheckSeries returns an error if the start, the stop or the step of generate_series is a numeric that is not finite.
func CheckSeries(a []value.Value) error {
	for i, v := range a {
		if v.Kind() != value.Numeric || v.Finite() {
			continue
		}
		what := "infinity"
		if isNaN(v) {
			what = "NaN"
		}
		return sqlstate.New(sqlstate.InvalidParameterValue, "%s cannot be %s", [...]string{"start value", "stop value", "step size"}[i], what)
	}
	return nil
}
