package function

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/libm"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions of degrees are exact for multiples of 30 and 45. Like PostgreSQL's, they reduce the angle to the first
// quadrant, and scale the result by that of such an angle. This file also has cot, the hyperbolic functions and width_bucket.

// perDegree is a variable so that products with it are rounded, as PostgreSQL's are.
var perDegree = math.Pi / 180

var (
	sin30         = libm.Sin(30 * perDegree)
	oneMinusCos60 = 1 - libm.Cos(60*perDegree)
	asinHalf      = libm.Asin(0.5)
	acosHalf      = libm.Acos(0.5)
	atanOne       = libm.Atan(1)
)

// sineTo30, cosineTo60, sineTo90 and cosineTo90 return the sine or cosine of an angle from 0 up to that many degrees.
func sineTo30(x float64) float64   { return libm.Sin(x*perDegree) / sin30 / 2 }
func cosineTo60(x float64) float64 { return 1 - float64((1-libm.Cos(x*perDegree))/oneMinusCos60/2) }

func sineTo90(x float64) float64 {
	if x <= 30 {
		return sineTo30(x)
	}
	return cosineTo60(90 - x)
}

func cosineTo90(x float64) float64 {
	if x <= 60 {
		return cosineTo60(x)
	}
	return sineTo30(90 - x)
}

// firstQuadrant reduces an angle in degrees to the first quadrant. sine and cosine are the signs (1 or -1) of these
// functions at x.
func firstQuadrant(x float64) (angle, sine, cosine float64) {
	angle, sine, cosine = math.Mod(x, 360), 1, 1
	if angle < 0 {
		angle, sine = -angle, -1
	}
	if angle > 180 {
		angle, sine = 360-angle, -sine
	}
	if angle > 90 {
		angle, cosine = 180-angle, -1
	}
	return angle, sine, cosine
}

// sind returns the sine of x degrees.
func sind(x float64) float64 {
	angle, sign, _ := firstQuadrant(x)
	return sign * sineTo90(angle)
}

// cosd returns the cosine of x degrees.
func cosd(x float64) float64 {
	angle, _, sign := firstQuadrant(x)
	return sign * cosineTo90(angle)
}

// tand returns the tangent function of degrees, or the cotangent if inverse is set.
func tand(inverse bool) func(x float64) float64 {
	ratio := func(x float64) float64 {
		if inverse {
			return cosineTo90(x) / sineTo90(x)
		}
		return sineTo90(x) / cosineTo90(x)
	}
	return func(x float64) float64 {
		angle, sine, cosine := firstQuadrant(x)
		return float64(sine*cosine*(ratio(angle)/ratio(45))) + 0 // never -0
	}
}

// asind returns the arcsine of x in degrees.
func asind(x float64) float64 {
	switch {
	case x < 0:
		return -asind(-x)
	case x <= 0.5:
		return float64(libm.Asin(x) / asinHalf * 30)
	}
	return 90 - float64(libm.Acos(x)/acosHalf*60)
}

// acosd returns the arccosine of x in degrees.
func acosd(x float64) float64 {
	switch {
	case x < 0:
		return 90 + asind(-x)
	case x <= 0.5:
		return 90 - float64(libm.Asin(x)/asinHalf*30)
	}
	return libm.Acos(x) / acosHalf * 60
}

// mayBeInfinite converts a function on floats to one on values. An infinite result is not an error.
func mayBeInfinite(f func(float64) float64) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return value.NewFloat(f(a[0].Float())), nil }
}

// rejectInfiniteArg is like mayBeInfinite, but returns an error for an infinite argument.
func rejectInfiniteArg(f func(float64) float64) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		if math.IsInf(a[0].Float(), 0) {
			return value.Value{}, errInputOutOfRange()
		}
		return mayBeInfinite(f)(a)
	}
}

// atanh returns the inverse hyperbolic tangent, or an error outside of -1 to 1. It is infinite at both ends, which withDomain
// would report as an overflow.
func atanh(a args) (value.Value, error) {
	if math.Abs(a[0].Float()) > 1 {
		return value.Value{}, errInputOutOfRange()
	}
	return value.NewFloat(libm.Atanh(a[0].Float())), nil
}

func cotangent(x float64) float64 { return 1 / libm.Tan(x) }

const float8 = value.Float8

var degreeFunctions = []Scalar{
	{Name: "sind", Args: kind{float8}, Result: float8, call: finiteOnly(sind)},
	{Name: "cosd", Args: kind{float8}, Result: float8, call: finiteOnly(cosd)},
	{Name: "tand", Args: kind{float8}, Result: float8, call: rejectInfiniteArg(tand(false))},
	{Name: "cotd", Args: kind{float8}, Result: float8, call: rejectInfiniteArg(tand(true))},
	{Name: "cot", Args: kind{float8}, Result: float8, call: rejectInfiniteArg(cotangent)},
	{Name: "asind", Args: kind{float8}, Result: float8, call: withDomain(-1, 1, asind)},
	{Name: "acosd", Args: kind{float8}, Result: float8, call: withDomain(-1, 1, acosd)},
	{Name: "atand", Args: kind{float8}, Result: float8, call: floatFunction(func(x float64) float64 { return libm.Atan(x) / atanOne * 45 })},
	{Name: "atan2d", Args: kind{float8, float8}, Result: float8, call: func(a args) (value.Value, error) {
		return value.NewFloat(libm.Atan2(a[0].Float(), a[1].Float()) / atanOne * 45), nil
	}},
	{Name: "sinh", Args: kind{float8}, Result: float8, call: mayBeInfinite(libm.Sinh)},
	{Name: "cosh", Args: kind{float8}, Result: float8, call: mayBeInfinite(libm.Cosh)},
	{Name: "tanh", Args: kind{float8}, Result: float8, call: floatFunction(libm.Tanh)},
	{Name: "asinh", Args: kind{float8}, Result: float8, call: floatFunction(libm.Asinh)},
	{Name: "acosh", Args: kind{float8}, Result: float8, call: withDomain(1, math.Inf(1), libm.Acosh)},
	{Name: "atanh", Args: kind{float8}, Result: float8, call: atanh},
	{Name: "width_bucket", Args: kind{value.Numeric, value.Numeric, value.Numeric, int4}, Result: int4, call: widthBucket},
	{Name: "width_bucket", Args: kind{float8, float8, float8, int4}, Result: int4, call: widthBucket},
}
