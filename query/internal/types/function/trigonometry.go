package function

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/libm"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// withDomain converts a function on floats to one on values that returns an error for arguments outside [low, high].
func withDomain(low, high float64, f func(float64) float64) func(args) (value.Value, error) {
	return fallibleFloatFunction(func(x float64) (float64, error) {
		if x < low || x > high {
			return 0, errInputOutOfRange()
		}
		return f(x), nil
	})
}

// finiteOnly converts a function on floats to one on values that returns an error for infinite arguments.
func finiteOnly(f func(float64) float64) func(args) (value.Value, error) {
	return withDomain(-math.MaxFloat64, math.MaxFloat64, f)
}

func errInputOutOfRange() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "input is out of range")
}

// FloatRoot is the operator |/, which unlike sqrt has no form for numeric.
const FloatRoot = "root of float"

// moreMathFunctions are the trigonometric functions in radians, and div, gcd, lcm, factorial, scale and cbrt.
var moreMathFunctions = []Scalar{
	{Name: FloatRoot, Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(squareRoot)},
	{Name: "log10", Args: kind{value.Float8}, Result: value.Float8, call: fallibleFloatFunction(checkLogarithm(libm.Log10))},
	{Name: "log10", Args: kind{value.Numeric}, Result: value.Numeric, call: fallibleNumericFunction(numericLog10)},
	{Name: "min_scale", Args: kind{value.Numeric}, Result: int4, call: func(a args) (value.Value, error) { return scaleOf(a[0].TrimScale()), nil }},
	{Name: "trim_scale", Args: kind{value.Numeric}, Result: value.Numeric, call: func(a args) (value.Value, error) { return a[0].TrimScale(), nil }},
	{Name: "gcd", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: decimalGCD},
	{Name: "lcm", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: decimalLCM},
	{Name: "div", Args: kind{value.Numeric, value.Numeric}, Result: value.Numeric, call: integerQuotient},
	{Name: "gcd", Args: kind{value.Int4, value.Int4}, Result: value.Int4, call: gcdOrLCM(false)},
	{Name: "gcd", Args: kind{value.Int8, value.Int8}, Result: value.Int8, call: gcdOrLCM(false)},
	{Name: "lcm", Args: kind{value.Int4, value.Int4}, Result: value.Int4, call: gcdOrLCM(true)},
	{Name: "lcm", Args: kind{value.Int8, value.Int8}, Result: value.Int8, call: gcdOrLCM(true)},
	{Name: "factorial", Args: kind{value.Int8}, Result: value.Numeric, call: factorial},
	{Name: "scale", Args: kind{value.Numeric}, Result: value.Int4, call: func(a args) (value.Value, error) { return scaleOf(a[0]), nil }},
	{Name: "pi", Result: value.Float8, call: func(args) (value.Value, error) { return value.NewFloat(math.Pi), nil }},
	{Name: "cbrt", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(libm.Cbrt)},
	{Name: "degrees", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(func(x float64) float64 { return x / (math.Pi / 180) })},
	{Name: "radians", Args: kind{value.Float8}, Result: value.Float8, call: nonzeroFloatFunction(func(x float64) float64 { return x * (math.Pi / 180) })},
	{Name: "sin", Args: kind{value.Float8}, Result: value.Float8, call: finiteOnly(libm.Sin)},
	{Name: "cos", Args: kind{value.Float8}, Result: value.Float8, call: finiteOnly(libm.Cos)},
	{Name: "tan", Args: kind{value.Float8}, Result: value.Float8, call: finiteOnly(libm.Tan)},
	{Name: "asin", Args: kind{value.Float8}, Result: value.Float8, call: withDomain(-1, 1, libm.Asin)},
	{Name: "acos", Args: kind{value.Float8}, Result: value.Float8, call: withDomain(-1, 1, libm.Acos)},
	{Name: "atan", Args: kind{value.Float8}, Result: value.Float8, call: floatFunction(libm.Atan)},
	{Name: "atan2", Args: kind{value.Float8, value.Float8}, Result: value.Float8, call: func(a args) (value.Value, error) { return value.NewFloat(libm.Atan2(a[0].Float(), a[1].Float())), nil }},
}
