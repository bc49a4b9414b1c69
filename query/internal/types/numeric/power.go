package numeric

import (
	"cmp"
	"math"
	"math/big"

	"github.com/phantomdb/phantomdb/query/internal/libm"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// guardDigits is the number of digits that intermediate results have beyond those of the result, so that rounding errors
// hardly ever affect it.
const guardDigits = 40

// maxExponent bounds the x of e^x, as in PostgreSQL: above it the result overflows, and below its negative it is 0.
const maxExponent = 6000

var one = FromInt(1)

// precisionFor returns the bits of a float from which a result with that many significant digits is rounded.
func precisionFor(digits int) uint { return uint(max(digits, 0)+guardDigits) * 10 / 3 }

func newFloat(precision uint) *big.Float { return new(big.Float).SetPrec(precision) }

// bigFloat returns a finite number as a float with that many bits.
func (n Number) bigFloat(precision uint) *big.Float {
	return newFloat(precision).Quo(new(big.Float).SetInt(n.Coefficient()), new(big.Float).SetInt(powerOfTen(n.scale)))
}

// roundFloat rounds a float to a scale, half away from zero.
func roundFloat(f *big.Float, scale int) Number {
	f = newFloat(f.Prec()).Mul(f, new(big.Float).SetInt(powerOfTen(scale)))
	x, _ := f.Add(f, big.NewFloat(0.5*float64(f.Sign()))).Int(nil)
	return New(x, scale)
}

// Sqrt returns the square root.
func (n Number) Sqrt() (Number, error) {
	if n.Sign() < 0 {
		return n, sqlstate.New(sqlstate.InvalidPower, "cannot take square root of a negative number")
	}
	weight, _ := n.leadingGroup()
	return n.SqrtTo(resultScale(weight*2+1, n)), nil
}

// SqrtTo returns the square root of a number that is not negative, rounded to a scale.
func (n Number) SqrtTo(scale int) Number {
	if n.class != finite {
		return n
	}
	return New(new(big.Int).Sqrt(n.truncatedAt(2*(scale+1))), scale+1).Round(scale)
}

// Exp returns e to the power of n.
func (n Number) Exp() (Number, error) {
	x := n.float()
	switch {
	case n.class == negativeInfinity:
		return Number{}, nil
	case n.class != finite:
		return n, nil
	case x >= maxExponent:
		return n, ErrOverflow()
	case x <= -maxExponent:
		return Number{scale: maxResultScale}, nil
	}
	wholeDigits := int(x * math.Log10E)
	scale := resultScale(wholeDigits, n)
	return roundFloat(exp(n.bigFloat(precisionFor(wholeDigits+scale))), scale+8).Round(scale), nil // twice, as in PostgreSQL
}

// Ln returns the natural logarithm.
func (n Number) Ln() (Number, error) {
	if err := n.checkLogarithm(); err != nil || n.class != finite {
		return n, err
	}
	scale := resultScale(n.lnMagnitude(), n)
	return roundFloat(ln(n.bigFloat(precisionFor(scale))), scale), nil
}

// Log returns the logarithm to a base.
func (n Number) Log(base Number) (Number, error) {
	if n.IsNaN() || base.IsNaN() {
		return NaN(), nil
	}
	switch err := cmp.Or(base.checkLogarithm(), n.checkLogarithm()); {
	case err != nil:
		return n, err
	case n.IsInf() && base.IsInf():
		return NaN(), nil
	case n.IsInf():
		return n, nil
	case base.IsInf():
		return Number{}, nil
	case base.Compare(one) == 0:
		return n, errDivisionByZero()
	}
	above, below := n.lnMagnitude(), base.lnMagnitude()
	scale := resultScale(above-below, n, base)
	precision := precisionFor(max(above-below+scale, 0) - min(above, below, 0))
	f := ln(n.bigFloat(precision))
	return roundFloat(f.Quo(f, ln(base.bigFloat(precision))), scale), nil
}

// checkLogarithm returns an error if the number has no logarithm.
func (n Number) checkLogarithm() error {
	switch {
	case n.isZero():
		return sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of zero")
	case n.Sign() < 0:
		return sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of a negative number")
	}
	return nil
}

// lnMagnitude estimates the decimal exponent of the natural logarithm of a positive number, as PostgreSQL does.
func (n Number) lnMagnitude() int {
	if f := n.float(); f < 0.9 || f > 1.1 {
		return int(libm.RoughLog(math.Abs(estimateLn(n.bigFloat(64)))) * math.Log10E)
	}
	weight, first := n.Sub(one).leadingGroup() // ln(n) is about n-1
	return weight*groupDigits + max(digitsOf(big.NewInt(first))-1, 0)
}

// Pow returns n to the power of e.
func (n Number) Pow(e Number) (Number, error) {
	switch {
	case n.IsNaN() && e.isZero(), e.IsNaN() && n.Compare(one) == 0:
		return one, nil
	case n.IsNaN() || e.IsNaN():
		return NaN(), nil
	case n.isZero() && e.Sign() < 0:
		return n, sqlstate.New(sqlstate.InvalidPower, "zero raised to a negative power is undefined")
	case n.Sign() < 0 && !e.isInteger():
		return n, sqlstate.New(sqlstate.InvalidPower, "a negative number raised to a non-integer power yields a complex result")
	}
	var power Number
	var err error
	switch whole := e.truncatedAt(0); {
	case n.IsInf() || e.IsInf():
		power = n.Abs().infinitePower(e)
	case e.isInteger() && whole.IsInt64() && whole.Int64() == int64(int32(whole.Int64())):
		power, err = n.Abs().integerPower(whole.Int64())
	case n.isZero():
		power.scale = SignificantDigits
	default:
		power, err = n.Abs().realPower(e)
	}
	if n.Sign() < 0 && e.truncatedAt(0).Bit(0) == 1 {
		power = power.Neg()
	}
	return power, err
}

// infinitePower returns n^e if one of them is infinite. n must not be negative.
func (n Number) infinitePower(e Number) Number {
	switch n.Compare(one) * e.Sign() {
	case 0:
		return one
	case 1:
		return Inf(1)
	}
	return Number{}
}

// maxExactPowerBits is the size up to which integerPower computes all digits before it rounds.
const maxExactPowerBits = 1 << 16

// integerPower returns n^e. n must not be negative, nor 0 if e is.
func (n Number) integerPower(e int64) (Number, error) {
	scale, count := resultScale(0, n), max(e, -e)
	if count*int64(n.Coefficient().BitLen()+4*n.scale) <= maxExactPowerBits {
		exact := New(new(big.Int).Exp(n.Coefficient(), big.NewInt(count), nil), int(count)*n.scale)
		if e < 0 {
			return one.DivTo(exact, scale), nil
		}
		return exact.Round(scale), nil
	}
	wholeDigits := float64(e) * estimateLn(n.bigFloat(64)) * math.Log10E
	switch {
	case wholeDigits > MaxWholeDigits+1:
		return n, ErrOverflow()
	case wholeDigits < -maxResultScale-2:
		return Number{scale: scale}, nil
	}
	precision := precisionFor(int(wholeDigits) + scale)
	square, power := n.bigFloat(precision), newFloat(precision).SetInt64(1)
	for ; count > 0; count >>= 1 {
		if count&1 == 1 {
			power.Mul(power, square)
		}
		square.Mul(square, square)
	}
	if e < 0 {
		power.Quo(big.NewFloat(1), power)
	}
	return roundFloat(power, scale), nil
}

// realPower returns n^e for a positive n.
func (n Number) realPower(e Number) (Number, error) {
	// PostgreSQL estimates the size of the result from a logarithm with about 8 digits.
	magnitude := n.lnMagnitude()
	rough := min(max(8-magnitude, 0), MaxScale)
	x := roundFloat(ln(n.bigFloat(precisionFor(rough))), rough).Mul(e).Round(rough).float()
	switch {
	case x >= maxExponent:
		return n, ErrOverflow()
	case x <= -maxExponent:
		return Number{scale: maxResultScale}, nil
	}
	wholeDigits := int(x * math.Log10E)
	scale := resultScale(wholeDigits, n, e)
	precision := precisionFor(max(wholeDigits+scale, 0) - min(magnitude, 0))
	f := ln(n.bigFloat(precision))
	return roundFloat(exp(f.Mul(f, e.bigFloat(precision))), scale), nil
}

// exp returns e to the power of x, with the precision of x. It evaluates the Taylor series for x/2^k and squares the result k
// times.
func exp(x *big.Float) *big.Float {
	halvings := max(x.MantExp(nil), 0) + int(math.Sqrt(float64(x.Prec())))
	precision := x.Prec() + uint(halvings)
	small := new(big.Float).SetMantExp(x, -halvings)
	sum, term := newFloat(precision).SetInt64(1), newFloat(precision).SetInt64(1)
	for n := 1.0; ; n++ {
		term.Mul(term, small).Quo(term, big.NewFloat(n))
		if term.Sign() == 0 || term.MantExp(nil) < -int(precision) {
			break
		}
		sum.Add(sum, term)
	}
	for range halvings {
		sum.Mul(sum, sum)
	}
	return sum
}

// estimateLn returns the natural logarithm of a positive x, which may be beyond the range of a float64.
func estimateLn(x *big.Float) float64 {
	if f, _ := x.Float64(); f > 0.5 && f < 2 {
		return libm.RoughLog(f)
	}
	mantissa := new(big.Float)
	exponent := x.MantExp(mantissa)
	m, _ := mantissa.Float64()
	return libm.RoughLog(m) + float64(float64(exponent)*math.Ln2)
}

// ln returns the natural logarithm of a positive x by Halley's method, with as many bits after the point as x has
// precision. Each step triples the number of correct bits.
func ln(x *big.Float) *big.Float {
	y := newFloat(x.Prec()).SetFloat64(estimateLn(x))
	for correct := uint(30); correct < x.Prec(); correct *= 3 {
		e := exp(y)
		up, down := new(big.Float).Sub(x, e), new(big.Float).Add(x, e)
		up.Mul(up, big.NewFloat(2)).Quo(up, down)
		y.Add(y, up)
	}
	return y
}
