package function

import (
	"math"
	"math/big"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/libm"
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

// decimalFunction converts a function on decimals to one on values.
func decimalFunction(f func(d value.Decimal) (value.Decimal, error)) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		d, err := f(a[0].Decimal())
		return value.NewDecimal(d), err
	}
}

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

// digitsAfterPoint returns the number of digits that round and trunc keep. It leaves out trailing zeros that
// exceed the maximum precision.
func digitsAfterPoint(a args) int {
	if len(a) == 1 {
		return 0
	}
	n, d := int(min(max(a[1].Int(), -value.MaxDigits-1), value.MaxScale)), a[0].Decimal()
	return min(n, max(d.MaxScale(), d.Scale()))
}

// round implements round for numerics: it rounds a[0] half away from zero, to a[1] digits after the point, by default 0.
func round(a args) (value.Value, error) {
	d, err := a[0].Decimal().Round(digitsAfterPoint(a))
	return value.NewDecimal(d), err
}

// trunc implements trunc for numerics: it cuts a[0] toward zero, to the given number of digits after the point.
func trunc(a args) (value.Value, error) {
	n, d := digitsAfterPoint(a), a[0].Decimal()
	if n > d.Scale() {
		return round(a) // adds trailing zeros
	}
	return value.NewDecimal(d.Trunc(n)), nil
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
	{Name: "abs", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(func(d value.Decimal) (value.Decimal, error) { return d.Abs(), nil })},
	{Name: "abs", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Abs)},
	{Name: "abs", Args: kind{value.Float4}, Result: value.Float4, call: func(a args) (value.Value, error) { return value.NewFloatOf(value.Float4, math.Abs(a[0].Float())), nil }},
	{Name: "sign", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(sign)},
	{Name: "sign", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(func(d value.Decimal) (value.Decimal, error) { return value.DecimalOf(int64(d.Sign()), 0), nil })},
	{Name: "ceil", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Ceil)},
	{Name: "ceil", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(func(d value.Decimal) (value.Decimal, error) { return d.Ceil(), nil })},
	{Name: "floor", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Floor)},
	{Name: "floor", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(func(d value.Decimal) (value.Decimal, error) { return d.Floor(), nil })},
	{Name: "round", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.RoundToEven)},
	{Name: "round", Args: kind{value.Numeric}, Result: value.Numeric, call: round},
	{Name: "round", Args: kind{value.Numeric, value.Int4}, Result: value.Numeric, call: round},
	{Name: "trunc", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(math.Trunc)},
	{Name: "trunc", Args: kind{value.Numeric}, Result: value.Numeric, call: trunc},
	{Name: "trunc", Args: kind{value.Numeric, value.Int4}, Result: value.Numeric, call: trunc},
	{Name: "sqrt", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(squareRoot)},
	{Name: "sqrt", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(value.Decimal.Sqrt)},
	{Name: "ln", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(value.Decimal.Ln)},
	{Name: "log", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(func(d value.Decimal) (value.Decimal, error) { return d.Log(value.DecimalOf(10, 0)) })},
	{Name: "log", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: func(a args) (value.Value, error) {
		d, err := a[1].Decimal().Log(a[0].Decimal())
		return value.NewDecimal(d), err
	}},
	{Name: "exp", Args: kind{value.Float8}, Result: value.Float8, call: nonzeroFloatFunction(libm.Exp)},
	{Name: "ln", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(checkLogarithm(libm.Log))},
	{Name: "log", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(checkLogarithm(libm.Log10))},
	{Name: "power", Args: kind{value.Float8, value.Float8}, Result: value.Float8, call: arithmetic(value.Pow)},
	{Name: "exp", Args: kind{value.Numeric}, Result: value.Numeric, call: decimalFunction(value.Decimal.Exp)},
	{Name: "power", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: arithmetic(value.Pow)},
	{Name: "mod", Args: kind{value.Int4, value.Int4}, Result: value.Int4, call: arithmetic(value.Mod)},
	{Name: "mod", Args: kind{value.Int8, value.Int8}, Result: value.Int8, call: arithmetic(value.Mod)},
	{Name: "mod", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: arithmetic(value.Mod)},
}

// integerQuotient implements div: the quotient of two numerics, truncated toward zero.
func integerQuotient(a args) (value.Value, error) {
	x, y := a[0].Decimal(), a[1].Decimal()
	rest, err := x.Mod(y)
	if err == nil {
		if x, err = x.Sub(rest); err == nil {
			x, err = x.Div(y)
		}
	}
	return value.NewDecimal(x.Trunc(0)), err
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
	if n > value.MaxDigits {
		return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format")
	}
	d, err := value.DecimalOfBig(new(big.Int).MulRange(1, n), 0)
	return value.NewDecimal(d), err
}

// decimalGCD returns the greatest common divisor of two numerics, with the larger of their scales.
func decimalGCD(a args) (value.Value, error) {
	x, y := a[0].Decimal().Abs(), a[1].Decimal().Abs()
	scale := max(x.Scale(), y.Scale())
	for y.Sign() != 0 {
		rest, err := x.Mod(y)
		if err != nil {
			return value.Value{}, err
		}
		x, y = y, rest
	}
	return round(args{value.NewDecimal(x), value.NewInt(int4, int64(scale))})
}

// decimalLCM returns the least common multiple of two numerics, with the larger of their scales.
func decimalLCM(a args) (value.Value, error) {
	v, err := decimalGCD(a)
	if err != nil || v.Decimal().Sign() == 0 {
		return v, err
	}
	times, err := integerQuotient(args{a[0], v})
	if err != nil {
		return times, err
	}
	d, err := times.Decimal().Mul(a[1].Decimal())
	if err != nil {
		return value.Value{}, err
	}
	return round(args{value.NewDecimal(d.Abs()), value.NewInt(int4, int64(v.Decimal().Scale()))})
}

// minScale returns the scale of a number without its trailing zeros.
func minScale(d value.Decimal) int {
	_, fraction, _ := strings.Cut(d.String(), ".")
	return len(strings.TrimRight(fraction, "0"))
}
