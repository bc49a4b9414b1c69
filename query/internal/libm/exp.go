package libm

import "math"

var (
	ln2      = doubleDouble{math.Ln2, 2.3190468138462996e-17}
	ln10     = doubleDouble{math.Ln10, -2.1707562233822494e-16}
	sqrtHalf = math.Sqrt2 / 2
)

// squarings is how often exp halves its argument, so that the Taylor series needs few terms, and then squares the result.
const squarings = 8

// exp returns e^x as y * 2^k.
func exp(x doubleDouble) (y doubleDouble, k int) {
	n := math.RoundToEven(x.hi / math.Ln2)
	// Three parts of ln 2. The first has 31 bits, so that its product with n is exact.
	const ln2High, ln2Middle, ln2Low = 0x1.62e42fecp-1, 0x1.d1cf79abc9e3bp-32, 0x1.cc01f97b57a08p-87
	r := twoSum(x.hi, float64(-n*ln2High)).add(doubleDouble{hi: x.lo})
	r = r.add(twoProduct(n, ln2Middle).neg()).add(doubleDouble{hi: float64(-n * ln2Low)})
	r = r.scale(1.0 / (1 << squarings))
	s := inverseFactorials[10]
	for i := 9; i > 0; i-- {
		s = s.mul(r).add(inverseFactorials[i])
	}
	s = s.mul(r) // e^r - 1: adding the 1 here would lose digits
	for range squarings {
		s = s.scale(2).add(s.mul(s))
	}
	return s.add(doubleDouble{hi: 1}), int(n)
}

// Exp returns e^x.
func Exp(x float64) float64 {
	if !(math.Abs(x) < 750) || x == 0 {
		return math.Exp(x)
	}
	y, k := exp(doubleDouble{hi: x})
	return math.Ldexp(y.float(), k)
}

// nearOne returns x as m * 2^k, with m from sqrt(1/2) to sqrt(2).
func nearOne(x float64) (m, k float64) {
	m, exponent := math.Frexp(x)
	if m < sqrtHalf {
		return m + m, float64(exponent - 1)
	}
	return m, float64(exponent)
}

// log returns the natural logarithm of x, which must be positive and finite.
func log(x float64) doubleDouble {
	m, k := nearOne(x)
	var y doubleDouble
	if d := m - 1; math.Abs(d) < 1.0/1024 {
		// ln m = 2 artanh((m-1)/(m+1)). Newton's method would lose digits, because the result is close to 0.
		z := doubleDouble{hi: d}.div(twoSum(m, 1))
		square := z.mul(z)
		y = doubleDouble{hi: 1.0 / 15}
		for i := 13.0; i > 0; i -= 2 {
			y = y.mul(square).add(doubleDouble{hi: 1}.div(doubleDouble{hi: i}))
		}
		y = y.mul(z).scale(2)
	} else {
		guess := RoughLog(m)
		e, _ := exp(doubleDouble{hi: -guess}) // the exponent is 0, because |guess| <= ln(2)/2
		rest := e.mul(doubleDouble{hi: m}).add(doubleDouble{hi: -1})
		y = doubleDouble{hi: guess}.add(rest).add(doubleDouble{hi: float64(-rest.hi * rest.hi / 2)})
	}
	return ln2.mul(doubleDouble{hi: k}).add(y)
}

func isPositiveFinite(x float64) bool { return x > 0 && x <= math.MaxFloat64 }

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	if !isPositiveFinite(x) {
		return math.Log(x)
	}
	return log(x).float()
}

// Log10 returns the logarithm of x to the base 10.
func Log10(x float64) float64 {
	if !isPositiveFinite(x) {
		return math.Log10(x)
	}
	return log(x).div(ln10).float()
}

// Pow returns x^y.
func Pow(x, y float64) float64 {
	size := math.Abs(x)
	approximate := math.Pow(x, y)
	if !isPositiveFinite(size) || size == 1 || y == 0 || y == 1 || approximate != approximate || math.IsInf(y, 0) {
		return approximate
	}
	power := log(size).mul(doubleDouble{hi: y})
	if !(math.Abs(power.hi) < 750) {
		return approximate // overflow or underflow
	}
	z, k := exp(power)
	return math.Copysign(math.Ldexp(z.float(), k), approximate)
}

// Cbrt returns the cube root of x.
func Cbrt(x float64) float64 {
	if !isPositiveFinite(math.Abs(x)) {
		return x
	}
	_, k := math.Frexp(x)
	x = math.Ldexp(x, -k/3*3) // or the error term of the cube could overflow or underflow
	c := math.Cbrt(x)
	cube := twoProduct(c, c).mul(doubleDouble{hi: c})
	rest := cube.add(doubleDouble{hi: -x})
	return math.Ldexp(c-rest.hi/(3*c*c), k/3)
}
