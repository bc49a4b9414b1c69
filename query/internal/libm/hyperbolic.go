package libm

import "math"

// Beside 1, the square of a number below negligible is lost. So is 1 beside the square of one above dominant.
const negligible, dominant = 0x1p-28, 0x1p28

// Sinh returns the hyperbolic sine of x.
func Sinh(x float64) float64 {
	switch size, z := math.Abs(x), x*x; {
	case size < 1e-8:
		return x
	case size <= 0.5: // the exponentials would cancel; the rational function is Hart and Cheney's
		return x * horner(z, -26.30563213397497062819, -2894.211355989563807285, -89912.72022039509355398, -630767.3640497716991185) /
			horner(z, 1, -173.6789535582336995335, 15215.17378790019070696, -630767.3640497716991212)
	}
	half := roughExp(math.Abs(x), -1)
	return math.Copysign(half-0.25/half, x)
}

// Cosh returns the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	half := roughExp(math.Abs(x), -1)
	return half + 0.25/half
}

// Tanh returns the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	size, z := math.Abs(x), x*x
	if size < 0.625 { // the rational function is that of Cephes
		above := horner(z, -0.964399179425052238628, -99.2877231001918586564, -1614.68768441708447952)
		below := horner(z, 1, 112.811678491632931402, 2235.48839060100448583, 4844.06305325125486048)
		return math.Copysign(size+size*z*above/below, x)
	}
	return math.Copysign(1-2/(roughExp(2*size, 0)+1), x)
}

// Asinh returns ln(x + sqrt(x^2+1)), the inverse of Sinh.
func Asinh(x float64) float64 {
	y, square := math.Abs(x), float64(x*x)
	switch root := math.Sqrt(square + 1); {
	case y > dominant:
		y = RoughLog(y) + math.Ln2
	case y > 2:
		y = RoughLog(y + y + 1/(root+y))
	case y >= negligible:
		y = roughLog1p(y + square/(root+1))
	}
	return math.Copysign(y, x)
}

// Acosh returns ln(x + sqrt(x^2-1)), the inverse of Cosh.
func Acosh(x float64) float64 {
	switch excess := x - 1; {
	case x >= dominant:
		return RoughLog(x) + math.Ln2
	case x > 2:
		return RoughLog(x + x - 1/(x+math.Sqrt(float64(x*x)-1)))
	case x >= 1:
		return roughLog1p(excess + math.Sqrt(excess+excess+float64(excess*excess)))
	}
	return math.NaN()
}

// Atanh returns ln((1+x)/(1-x)) / 2, the inverse of Tanh.
func Atanh(x float64) float64 {
	y := math.Abs(x)
	switch twice := y + y; {
	case y >= 1:
		return math.Atanh(x)
	case y >= 0.5:
		y = roughLog1p(twice/(1-y)) / 2
	case y >= negligible:
		y = roughLog1p(twice+twice*y/(1-y)) / 2
	}
	return math.Copysign(y, x)
}
