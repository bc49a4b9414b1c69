package numeric

import "math/big"

// A quotient, root, power or logarithm has at least SignificantDigits digits, unless that takes a scale above
// maxResultScale.
const (
	SignificantDigits = 16
	maxResultScale    = 1000
)

// groupDigits is the number of decimal digits in one of PostgreSQL's digits, from which it estimates the size of results.
const groupDigits = 4

// Neg returns -n.
func (n Number) Neg() Number {
	if n.class != finite {
		return Inf(-n.Sign())
	}
	return New(new(big.Int).Neg(n.Coefficient()), n.scale)
}

// Abs returns the absolute value.
func (n Number) Abs() Number {
	if n.Sign() < 0 {
		return n.Neg()
	}
	return n
}

// Add returns n+m.
func (n Number) Add(m Number) Number {
	switch {
	case n.IsNaN() || m.IsNaN():
		return NaN()
	case n.IsInf() || m.IsInf():
		return Inf(int(n.class + m.class))
	}
	x, y, scale := aligned(n, m)
	return New(new(big.Int).Add(x, y), scale)
}

// Sub returns n-m.
func (n Number) Sub(m Number) Number { return n.Add(m.Neg()) }

// Mul returns n*m, which is exact: its scale may exceed MaxScale.
func (n Number) Mul(m Number) Number {
	if n.class != finite || m.class != finite {
		return Inf(n.Sign() * m.Sign())
	}
	return New(new(big.Int).Mul(n.Coefficient(), m.Coefficient()), n.scale+m.scale)
}

// specialQuotient returns n/m and true if an operand is not finite or m is 0.
func specialQuotient(n, m Number) (q Number, special bool, err error) {
	switch {
	case n.IsNaN() || m.IsNaN() || n.IsInf() && m.IsInf():
		return NaN(), true, nil
	case m.isZero():
		return q, true, errDivisionByZero()
	case n.IsInf():
		return Inf(n.Sign() * m.Sign()), true, nil
	}
	return Number{}, m.IsInf(), nil
}

// Div returns n/m with at least SignificantDigits digits, and at least the scales of n and m.
func (n Number) Div(m Number) (Number, error) {
	if q, special, err := specialQuotient(n, m); special {
		return q, err
	}
	nWeight, nFirst := n.leadingGroup()
	mWeight, mFirst := m.leadingGroup()
	weight := nWeight - mWeight
	if nFirst <= mFirst {
		weight--
	}
	return n.DivTo(m, resultScale(weight*groupDigits, n, m)), nil
}

// DivTo returns the quotient of finite numbers, rounded to a scale. m must not be 0.
func (n Number) DivTo(m Number, scale int) Number {
	up := scale + m.scale - n.scale
	return New(divRounded(shifted(n.Coefficient(), max(up, 0)), shifted(m.Coefficient(), max(-up, 0))), scale)
}

// resultScale returns the scale of a result with about that many digits before the decimal point.
func resultScale(wholeDigits int, operands ...Number) int {
	scale := max(SignificantDigits-wholeDigits, 0)
	for _, n := range operands {
		scale = max(scale, n.scale)
	}
	return min(scale, maxResultScale)
}

// leadingGroup returns the first group of digits that is not 0, and its weight. Groups are counted from the decimal
// point; that with weight 0 is the last one before it. Both results are 0 for 0.
func (n Number) leadingGroup() (weight int, first int64) {
	if n.Sign() == 0 {
		return 0, 0
	}
	weight = (n.WholeDigits() - 1) >> 2 // divides by groupDigits, and rounds down
	first = n.truncatedAt(-weight * groupDigits).Int64()
	return weight, max(first, -first)
}

// truncatedAt returns the coefficient for a scale, rounded towards zero. The caller must not change it.
func (n Number) truncatedAt(scale int) *big.Int {
	if scale >= n.scale {
		return shifted(n.Coefficient(), scale-n.scale)
	}
	return new(big.Int).Quo(n.Coefficient(), powerOfTen(n.scale-scale))
}

// divRounded returns x/y, rounded half away from zero.
func divRounded(x, y *big.Int) *big.Int {
	q, r := new(big.Int).QuoRem(x, y, new(big.Int))
	if r.Lsh(r, 1).CmpAbs(y) >= 0 {
		q.Add(q, r.SetInt64(int64(x.Sign()*y.Sign())))
	}
	return q
}

// DivTrunc returns n/m, rounded towards zero to an integer.
func (n Number) DivTrunc(m Number) (Number, error) {
	if q, special, err := specialQuotient(n, m); special {
		return q, err
	}
	x, y, _ := aligned(n, m)
	return New(new(big.Int).Quo(x, y), 0), nil
}

// Mod returns the remainder of n/m, with the sign of n.
func (n Number) Mod(m Number) (Number, error) {
	switch {
	case m.isZero() && !n.IsNaN():
		return n, errDivisionByZero()
	case n.class != finite || m.IsNaN():
		return NaN(), nil
	case m.IsInf():
		return n, nil
	}
	x, y, scale := aligned(n, m)
	return New(new(big.Int).Rem(x, y), scale), nil
}

// GCD returns the greatest common divisor with the larger of the scales, and NaN unless both numbers are finite.
func (n Number) GCD(m Number) Number {
	if n.class != finite || m.class != finite {
		return NaN()
	}
	x, y, scale := aligned(n, m)
	return New(new(big.Int).GCD(nil, nil, x, y), scale)
}

// LCM is GCD for the least common multiple.
func (n Number) LCM(m Number) Number {
	divisor := n.GCD(m)
	if divisor.Sign() == 0 {
		return divisor
	}
	x, y, scale := aligned(n, m)
	multiple := new(big.Int).Quo(x, divisor.coefficient)
	return New(multiple.Abs(multiple.Mul(multiple, y)), scale)
}

// clampScale limits the scale to which a number is rounded to those that make a difference.
func clampScale(scale int) int { return min(max(scale, -MaxWholeDigits-1), MaxScale) }

// Round rounds half away from zero to scale digits after the point, or pads with zeros. A negative scale rounds to tens,
// hundreds and so on.
func (n Number) Round(scale int) Number {
	if scale = clampScale(scale); n.class != finite || scale >= n.scale {
		return n.Trunc(scale)
	}
	return New(divRounded(n.Coefficient(), powerOfTen(n.scale-scale)), scale)
}

// Trunc is Round towards zero.
func (n Number) Trunc(scale int) Number {
	if n.class != finite {
		return n
	}
	scale = clampScale(scale)
	return New(n.truncatedAt(scale), scale)
}

// Floor returns the largest integer that is not above n.
func (n Number) Floor() Number {
	if n.class != finite {
		return n
	}
	return New(new(big.Int).Div(n.Coefficient(), powerOfTen(n.scale)), 0)
}

// Ceil returns the smallest integer that is not below n.
func (n Number) Ceil() Number { return n.Neg().Floor().Neg() }

// isInteger reports whether the number has no fraction, which is also true of the infinities.
func (n Number) isInteger() bool { return n.Trunc(0).Compare(n) == 0 }
