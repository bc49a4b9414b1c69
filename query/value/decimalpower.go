package value

import (
	"math"
	"math/big"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// floatPrecisionBits is the precision in bits of intermediate results of roots, powers and logarithms. It far exceeds that of a
// numeric, so that rounding errors hardly ever affect the result.
const floatPrecisionBits = 512

// significantDigits is the minimum number of significant digits of such results in PostgreSQL.
const significantDigits = 16

// resultScale returns the scale of a result with that many digits before the decimal point: enough for 16 significant
// digits, at least the scale of each operand, and at most 1000.
func resultScale(before int, of ...Decimal) int {
	scale := max(significantDigits-before, 0)
	for _, d := range of {
		scale = max(scale, int(d.scale))
	}
	return min(scale, 1000)
}

func (d Decimal) bigFloat() *big.Float {
	f := new(big.Float).SetPrec(floatPrecisionBits).SetInt(d.Big())
	return f.Quo(f, new(big.Float).SetPrec(floatPrecisionBits).SetInt(powerOfTen(int(d.scale))))
}

// roundFloat rounds a float to a decimal with a scale, half away from zero.
func roundFloat(f *big.Float, scale int) (Decimal, error) {
	f = new(big.Float).Mul(f, new(big.Float).SetPrec(floatPrecisionBits).SetInt(powerOfTen(scale)))
	half := big.NewFloat(0.5)
	if f.Sign() < 0 {
		half.Neg(half)
	}
	x, _ := f.Add(f, half).Int(nil)
	return decimalOfCoefficient(x, scale)
}

// Sqrt returns the square root.
func (d Decimal) Sqrt() (Decimal, error) {
	if d.Sign() < 0 {
		return d, sqlstate.New(sqlstate.InvalidPower, "cannot take square root of a negative number")
	}
	weight, _ := d.leadingGroup()
	return d.SqrtTo(resultScale(weight*2+1, d))
}

// SqrtTo returns the square root of a non-negative number, rounded to scale digits after the decimal point.
func (d Decimal) SqrtTo(scale int) (Decimal, error) {
	return roundFloat(new(big.Float).SetPrec(floatPrecisionBits).Sqrt(d.bigFloat()), scale)
}

// Exp returns e to the power of d.
func (d Decimal) Exp() (Decimal, error) {
	magnitude := d.Float() * math.Log10E
	switch {
	case magnitude > MaxDigits+1:
		return d, errNumericOverflow()
	case magnitude < -1000:
		return Decimal{scale: MaxScale}, nil
	}
	scale := resultScale(int(magnitude), d)
	guarded, err := roundFloat(exp(d.bigFloat()), scale+8) // rounded twice, as in PostgreSQL
	if err != nil || guarded.Scale() < scale {
		return guarded, err
	}
	return guarded.Round(scale)
}

// Ln returns the natural logarithm.
func (d Decimal) Ln() (Decimal, error) {
	if err := d.checkLogarithm(); err != nil {
		return d, err
	}
	return roundFloat(ln(d.bigFloat()), resultScale(d.lnMagnitude(), d))
}

// Log returns the logarithm to a base.
func (d Decimal) Log(base Decimal) (Decimal, error) {
	for _, x := range []Decimal{base, d} {
		if err := x.checkLogarithm(); err != nil {
			return d, err
		}
	}
	by := ln(base.bigFloat())
	if by.Sign() == 0 {
		return d, errDivisionByZero()
	}
	return roundFloat(new(big.Float).Quo(ln(d.bigFloat()), by), resultScale(d.lnMagnitude()-base.lnMagnitude(), d, base))
}

// checkLogarithm returns an error if the number has no logarithm.
func (d Decimal) checkLogarithm() error {
	switch d.Sign() {
	case 0:
		return sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of zero")
	case -1:
		return sqlstate.New(sqlstate.InvalidLogarithm, "cannot take logarithm of a negative number")
	}
	return nil
}

// lnMagnitude estimates the decimal exponent of the natural logarithm, as PostgreSQL does.
func (d Decimal) lnMagnitude() int {
	if f := d.Float(); f >= 0.9 && f <= 1.1 { // ln(d) is about d-1
		x, err := d.Sub(DecimalOf(1, 0))
		if err != nil || x.Sign() == 0 {
			return 0
		}
		weight, first := x.leadingGroup()
		return weight*4 + int(math.Log10(float64(first)))
	}
	return int(math.Log10(math.Abs(math.Log(d.Float()))))
}

// Pow returns d to the power of e.
func (d Decimal) Pow(e Decimal) (Decimal, error) {
	whole := e.Trunc(0).Compare(e) == 0
	n, small := e.Int()
	switch {
	case d.Sign() == 0 && e.Sign() < 0:
		return d, sqlstate.New(sqlstate.InvalidPower, "zero raised to a negative power is undefined")
	case d.Sign() < 0 && !whole:
		return d, sqlstate.New(sqlstate.InvalidPower, "a negative number raised to a non-integer power yields a complex result")
	case d.Sign() == 0 && !whole:
		return Decimal{scale: significantDigits}, nil
	case d.Sign() == 0 && e.Sign() > 0:
		return Decimal{scale: uint8(min(resultScale(0, d, e), MaxScale))}, nil
	case d.Sign() == 0:
		return DecimalOf(1, 0).Round(min(resultScale(0, d, e), MaxDigits-1))
	}
	// PostgreSQL estimates the size of the result from a logarithm with about 8 digits.
	digits := math.Pow10(max(8-d.Abs().lnMagnitude(), 0))
	magnitude := math.Round(math.Round(math.Log(d.Abs().Float())*digits)*e.Float()) / digits * math.Log10E
	switch {
	case magnitude > MaxDigits+1:
		return d, errNumericOverflow()
	case magnitude < -1000 && whole && small:
		return Decimal{scale: uint8(min(resultScale(0, d, e), MaxScale))}, nil
	case magnitude < -1000:
		return Decimal{scale: MaxScale}, nil
	}
	if whole && small {
		magnitude = 0 // PostgreSQL gives integer powers at least 16 digits after the decimal point
	}
	scale := resultScale(int(magnitude), d, e)
	if whole && small && n >= 0 && n <= 256 { // exact result
		x, more := new(big.Int).Exp(d.Big(), big.NewInt(n), nil), int(n)*int(d.scale)-scale
		if more > 0 {
			return decimalOfCoefficient(divRounded(x, powerOfTen(more)), scale)
		}
		return decimalOfCoefficient(x.Mul(x, powerOfTen(-more)), scale)
	}
	f := ln(d.Abs().bigFloat())
	f = exp(f.Mul(f, e.bigFloat()))
	if d.Sign() < 0 && n%2 != 0 {
		f.Neg(f)
	}
	return roundFloat(f, scale)
}

// exp returns e to the power of x. It evaluates the Taylor series for x/2^64 and squares the result 64 times.
func exp(x *big.Float) *big.Float {
	const halvings = 64
	small := new(big.Float).SetMantExp(x, -halvings)
	sum, term := big.NewFloat(1).SetPrec(floatPrecisionBits), big.NewFloat(1).SetPrec(floatPrecisionBits)
	for n := 1.0; ; n++ {
		term.Mul(term, small).Quo(term, big.NewFloat(n))
		if term.Sign() == 0 || term.MantExp(nil) < -floatPrecisionBits {
			break
		}
		sum.Add(sum, term)
	}
	for range halvings {
		sum.Mul(sum, sum)
	}
	return sum
}

// ln returns the natural logarithm of a positive x by Halley's method. Each step triples the number of
// correct digits.
func ln(x *big.Float) *big.Float {
	mantissa := new(big.Float)
	exponent := x.MantExp(mantissa)
	m, _ := mantissa.Float64()
	y := new(big.Float).SetPrec(floatPrecisionBits).SetFloat64(math.Log(m) + float64(exponent)*math.Ln2)
	for range 4 {
		e := exp(y)
		up, down := new(big.Float).Sub(x, e), new(big.Float).Add(x, e)
		up.Mul(up, big.NewFloat(2)).Quo(up, down)
		y.Add(y, up)
	}
	return y
}
