package libm

import "math"

// Indexes hold results that releases up to 0.4.0 have computed with package math. So these approximations, and those of hyperbolic.go,
// use its methods and coefficients, and round where it does on amd64.

// horner evaluates a polynomial, whose highest coefficient comes first.
func horner(x float64, coefficients ...float64) (y float64) {
	for _, c := range coefficients {
		y = float64(y*x) + c
	}
	return y
}

// logSeries is fdlibm's minimax polynomial P with ln((1+s)/(1-s)) = 2s + s^3 P(s^2).
var logSeries = [...]float64{
	0x1.2f112df3e5244p-3, 0x1.39a09d078c69fp-3, 0x1.7466496cb03dep-3, 0x1.c71c51d8e78afp-3, 0x1.2492494229359p-2, 0x1.999999997fa04p-2, 0x1.5555555555593p-1,
}

// sumLog returns ln(x) + correction, for a positive and finite x = (1+f) * 2^k. series evaluates z P(z).
func sumLog(f, k, correction float64, series func(z float64) float64) float64 {
	const ln2High, ln2Low = 0x1.62e42feep-1, 0x1.a39ef35793c76p-33
	s, halfSquare := f/(2+f), float64(f/2*f)
	small := float64(s*(halfSquare+series(s*s))) + (float64(k*ln2Low) + correction)
	return float64(k*ln2High) - (halfSquare - small - f)
}

// RoughLog is a faster Log for a positive x, which may be off by one unit in the last place.
func RoughLog(x float64) float64 {
	if !isPositiveFinite(x) {
		return math.Log(x)
	}
	m, k := nearOne(x)
	return sumLog(m-1, k, 0, func(z float64) float64 {
		p, square := &logSeries, z*z
		return float64(z*horner(square, p[0], p[2], p[4], p[6])) + float64(square*horner(square, p[1], p[3], p[5]))
	})
}

// roughLog1p returns ln(1+x) for a finite x that is not negative.
func roughLog1p(x float64) float64 {
	series := func(z float64) float64 { return float64(z * horner(z, logSeries[:]...)) }
	if x < math.Sqrt2-1 {
		return sumLog(x, 0, 0, series)
	}
	sum := twoSum(1, x)
	m, k := nearOne(sum.hi)
	return sumLog(m-1, k, sum.lo/sum.hi, series)
}

// roughExp returns e^x * 2^scale for an x that is not negative. Like exp it sums a Taylor series for a fraction of the argument, and
// squares the result.
func roughExp(x float64, scale int) float64 {
	if !(x < 750) {
		return x * math.Inf(1)
	}
	const ln2High = 0x1.62e42fefa3p-1
	n := math.RoundToEven(x * math.Log2E)
	r := math.FMA(-n, math.Ln2-ln2High, math.FMA(-n, ln2High, x)) / 16
	s := 0.0
	for i := 8; i > 0; i-- {
		s = math.FMA(s, r, inverseFactorials[i].hi)
	}
	s = float64(s * r)
	for range 3 {
		s = float64(s * (s + 2))
	}
	return math.Ldexp(math.FMA(s, s+2, 1), int(n)+scale)
}
