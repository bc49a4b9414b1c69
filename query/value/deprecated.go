package value

import (
	"math/big"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
)

// narrowed rounds a result to a Decimal. It returns an error if an operand is wide.
func narrowed(n numeric.Number, err error) (Decimal, error) {
	switch {
	case err != nil:
		return Decimal{}, err
	case !n.IsFinite():
		return Decimal{}, errDecimalOverflow()
	}
	return DecimalOfBig(n.Coefficient(), n.Scale())
}

// DecimalOfBig returns x divided by ten to the power of scale. It rounds if the digits do not fit in a Decimal. It returns
// an error if there are too many before the point, or if rounding would leave fewer than 16 significant ones.
//
// Deprecated: use [Parse], which keeps all digits.
func DecimalOfBig(x *big.Int, scale int) (Decimal, error) {
	v, err := NewNumber(numeric.New(x, scale))
	if err != nil {
		return Decimal{}, err
	}
	return v.RoundToDecimal(MaxScale)
}

// DecimalOfFloat converts a double precision to a numeric with 15 significant digits, as PostgreSQL does.
//
// Deprecated: use [Cast].
func DecimalOfFloat(f float64) (Decimal, error) {
	v, err := NewFloat(f).convertNumber(Numeric)
	return narrowed(v.Number(), err)
}

// Quotient returns x/10^scale/y, rounded as Div does. x and y may have more digits than a Decimal.
//
// Deprecated: use [Calculate].
func Quotient(x *big.Int, scale int, y *big.Int) (Decimal, error) {
	return narrowed(numeric.New(x, scale).Div(numeric.New(y, 0)))
}

// Add returns d+e.
//
// Deprecated: use [Calculate], which keeps all digits.
func (d Decimal) Add(e Decimal) (Decimal, error) {
	if sum, ok := d.TryAdd(e); ok {
		return sum, nil
	}
	return narrowed(d.number().Add(e.number()), nil)
}

// Sub returns d-e.
//
// Deprecated: use [Calculate], which keeps all digits.
func (d Decimal) Sub(e Decimal) (Decimal, error) { return d.Add(e.Neg()) }

// Mul returns d*e.
//
// Deprecated: use [Calculate], which keeps all digits.
func (d Decimal) Mul(e Decimal) (Decimal, error) {
	if product, ok := d.TryMul(e); ok {
		return product, nil
	}
	return narrowed(d.number().Mul(e.number()), nil)
}

// Div returns d/e with the scale that PostgreSQL gives it.
//
// Deprecated: use [Calculate], which keeps all digits.
func (d Decimal) Div(e Decimal) (Decimal, error) {
	q, err := narrowed(d.number().Div(e.number()))
	if err != nil {
		return q, err
	}
	return narrowed(d.number().DivTo(e.number(), q.Scale()), nil) // again, so that the result is rounded only once
}

// Mod returns the remainder of d/e, with the sign of d.
//
// Deprecated: use [Calculate].
func (d Decimal) Mod(e Decimal) (Decimal, error) { return narrowed(d.number().Mod(e.number())) }

// Pow returns d to the power of e.
//
// Deprecated: use [Calculate], which keeps all digits.
func (d Decimal) Pow(e Decimal) (Decimal, error) { return narrowed(d.number().Pow(e.number())) }

// Round rounds half away from zero to scale digits after the point, or pads with zeros. A negative scale rounds to tens,
// hundreds and so on. It returns an error if the digits do not fit.
//
// Deprecated: use [Value.Round], which keeps all digits.
func (d Decimal) Round(scale int) (Decimal, error) {
	if r, ok := decimalOfNumber(d.number().Round(scale)); ok {
		return r, nil
	}
	return Decimal{}, errDecimalOverflow()
}

// Trunc rounds towards zero to scale digits after the point, and never pads. A negative scale truncates to tens,
// hundreds and so on.
//
// Deprecated: use [Value.Number].
func (d Decimal) Trunc(scale int) Decimal {
	r, _ := decimalOfNumber(d.number().Trunc(min(scale, d.Scale())))
	return r
}

// Floor returns the largest integer that is not above d.
//
// Deprecated: use [Value.Number].
func (d Decimal) Floor() Decimal {
	r, _ := decimalOfNumber(d.number().Floor())
	return r
}

// Ceil returns the smallest integer that is not below d.
//
// Deprecated: use [Value.Number].
func (d Decimal) Ceil() Decimal { return d.Neg().Floor().Neg() }

// Sqrt returns the square root.
//
// Deprecated: use [Value.Number], which keeps all digits.
func (d Decimal) Sqrt() (Decimal, error) { return narrowed(d.number().Sqrt()) }

// SqrtTo returns the square root of a non-negative number, rounded to scale digits after the decimal point.
//
// Deprecated: use [Value.Number], which keeps all digits.
func (d Decimal) SqrtTo(scale int) (Decimal, error) { return narrowed(d.number().SqrtTo(scale), nil) }

// Exp returns e to the power of d.
//
// Deprecated: use [Value.Number], which keeps all digits.
func (d Decimal) Exp() (Decimal, error) { return narrowed(d.number().Exp()) }

// Ln returns the natural logarithm.
//
// Deprecated: use [Value.Number], which keeps all digits.
func (d Decimal) Ln() (Decimal, error) { return narrowed(d.number().Ln()) }

// Log returns the logarithm to a base.
//
// Deprecated: use [Value.Number], which keeps all digits.
func (d Decimal) Log(base Decimal) (Decimal, error) { return narrowed(d.number().Log(base.number())) }
