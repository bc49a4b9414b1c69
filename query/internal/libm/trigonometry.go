package libm

import (
	"math"
	"math/big"
)

// Pi/2 as a sum of four parts. The first three have at most 31 bits, so that their products with integers up to 2^21
// are exact (Cody and Waite, 1980).
const (
	halfPi1 = 0x1.921fb544p0
	halfPi2 = 0x1.0b4611a4p-34
	halfPi3 = 0x1.13198a2cp-65
	halfPi4 = 0x1.01b839a25204ap-96
)

// piBits is the precision of pi for large arguments: the greatest float64 has 1024 bits before the binary point, and
// the remainder needs the bits after them.
const piBits = 1400

var pi, _, _ = big.ParseFloat("3."+
	"14159265358979323846264338327950288419716939937510582097494459230781640628620899862803482534211706798214808651"+
	"32823066470938446095505822317253594081284811174502841027019385211055596446229489549303819644288109756659334461"+
	"28475648233786783165271201909145648566923460348610454326648213393607260249141273724587006606315588174881520920"+
	"96282925409171536436789259036001133053054882046652138414695194151160943305727036575959195309218611738193261179", 10, piBits, big.ToNearestEven)

// reduceAngle returns x - n*pi/2 for the nearest integer n, and n modulo 4.
func reduceAngle(x float64) (r doubleDouble, quarters int) {
	n := math.RoundToEven(x / (math.Pi / 2))
	if math.Abs(n) >= 1<<21 {
		return reduceLargeAngle(x)
	}
	r = twoSum(x, float64(-n*halfPi1)).add(doubleDouble{hi: float64(-n * halfPi2)})
	r = r.add(doubleDouble{hi: float64(-n * halfPi3)}).add(twoProduct(-n, halfPi4))
	return r, int(n) & 3
}

// reduceLargeAngle is reduceAngle for any float, with big.Float.
func reduceLargeAngle(x float64) (r doubleDouble, quarters int) {
	const bits = piBits
	halfPi := new(big.Float).SetPrec(bits).Quo(pi, big.NewFloat(2))
	quotient := new(big.Float).SetPrec(bits).Quo(big.NewFloat(x), halfPi)
	n, _ := new(big.Float).SetPrec(bits).Add(quotient, big.NewFloat(math.Copysign(0.5, x))).Int(nil)
	remainder := quotient.Sub(quotient, new(big.Float).SetPrec(bits).SetInt(n))
	remainder.Mul(remainder, halfPi)
	r.hi, _ = remainder.Float64()
	r.lo, _ = remainder.Sub(remainder, big.NewFloat(r.hi)).Float64()
	return r, int(new(big.Int).And(n, big.NewInt(3)).Int64())
}

// sincos returns the sine and the cosine of x, by their Taylor series at the reduced angle.
func sincos(x float64) (sin, cos doubleDouble) {
	r, quarters := reduceAngle(x)
	square := r.mul(r).neg()
	s, c := inverseFactorials[27], inverseFactorials[26]
	for i := 25; i > 0; i -= 2 {
		s = s.mul(square).add(inverseFactorials[i])
		c = c.mul(square).add(inverseFactorials[i-1])
	}
	s = s.mul(r)
	switch quarters {
	case 1:
		return c, s.neg()
	case 2:
		return s.neg(), c.neg()
	case 3:
		return c.neg(), s
	}
	return s, c
}

// tiny is the magnitude up to which package math is exact: sin(x) and tan(x) round to x, and cos(x) to 1. The error terms
// of double-double products would underflow there.
const tiny = 1e-30

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if !(math.Abs(x) > tiny && math.Abs(x) <= math.MaxFloat64) {
		return math.Sin(x)
	}
	s, _ := sincos(x)
	return s.float()
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	if !(math.Abs(x) > tiny && math.Abs(x) <= math.MaxFloat64) {
		return math.Cos(x)
	}
	_, c := sincos(x)
	return c.float()
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if !(math.Abs(x) > tiny && math.Abs(x) <= math.MaxFloat64) {
		return math.Tan(x)
	}
	s, c := sincos(x)
	return s.div(c).float()
}

// atan2 returns the angle of the point (x, y) to the x axis. Neither coordinate is zero.
func atan2(y, x doubleDouble) float64 {
	guess := math.Atan2(y.hi, x.hi)
	s, c := sincos(guess)
	return guess + y.mul(c).add(x.mul(s).neg()).div(x.mul(c).add(y.mul(s))).hi
}

// Atan2 returns the angle of the point (x, y) to the x axis, from -pi to pi.
func Atan2(y, x float64) float64 {
	_, i := math.Frexp(x)
	_, j := math.Frexp(y)
	if x == 0 || y == 0 || math.IsNaN(x+y) || math.IsInf(x, 0) || math.IsInf(y, 0) || i-j > 90 || j-i > 90 {
		return math.Atan2(y, x)
	}
	return atan2(doubleDouble{hi: math.Ldexp(y, -i)}, doubleDouble{hi: math.Ldexp(x, -i)})
}

// Atan returns the arctangent of x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Asin returns the arcsine of x.
func Asin(x float64) float64 {
	if !(math.Abs(x) > tiny && math.Abs(x) < 1) {
		return math.Asin(x)
	}
	return atan2(doubleDouble{hi: x}, otherLeg(x))
}

// Acos returns the arccosine of x.
func Acos(x float64) float64 {
	if !(math.Abs(x) > tiny && math.Abs(x) < 1) {
		return math.Acos(x)
	}
	return atan2(otherLeg(x), doubleDouble{hi: x})
}

// otherLeg returns sqrt(1 - x*x), the other leg of a right triangle with a hypotenuse of 1.
func otherLeg(x float64) doubleDouble { return twoSum(1, x).mul(twoSum(1, -x)).sqrt() }
