package value

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"strconv"
)

// MaxDigits is the largest number of digits of a Decimal, without leading zeros. A numeric with more is wide.
const MaxDigits = 38

// MaxScale is the largest number of digits of a Decimal after the decimal point. Stored rows have seven bits for it.
const MaxScale = 127

// A Decimal is a decimal number: a coefficient of 128 bits, divided by ten to the power of scale. Columns are
// arrays of it, so it is as small as possible and has no pointers, unlike the types of libraries.
//
// Invariant: the coefficient has at most MaxDigits digits, and 0 <= scale <= MaxScale. The exception is
// [Decimal.Wide].
type Decimal struct {
	hi    int64 // two's complement, together with lo
	lo    uint64
	scale uint8
}

// A uint128 is an unsigned integer of 128 bits.
type uint128 struct{ hi, lo uint64 }

// powersOfTen has the powers of ten up to 10^MaxDigits.
var powersOfTen = func() (p [MaxDigits + 1]uint128) {
	p[0].lo = 1
	for i := 1; i < len(p); i++ {
		hi, lo := bits.Mul64(p[i-1].lo, 10)
		p[i] = uint128{p[i-1].hi*10 + hi, lo}
	}
	return p
}()

func (a uint128) less(b uint128) bool { return a.hi < b.hi || a.hi == b.hi && a.lo < b.lo }

// times returns a*b, and false if that has more than MaxDigits digits.
func (a uint128) times(b uint128) (uint128, bool) {
	if a.hi != 0 && b.hi != 0 {
		return uint128{}, false
	}
	if a.hi != 0 {
		a, b = b, a
	}
	over, mid := bits.Mul64(a.lo, b.hi)
	hi, lo := bits.Mul64(a.lo, b.lo)
	hi, carry := bits.Add64(hi, mid, 0)
	p := uint128{hi, lo}
	return p, over == 0 && carry == 0 && p.less(powersOfTen[MaxDigits])
}

// timesPowerOfTen returns a*10^n, and false if that has more than MaxDigits digits.
func (a uint128) timesPowerOfTen(n int) (uint128, bool) {
	if n > MaxDigits {
		return a, a == uint128{}
	}
	return a.times(powersOfTen[n])
}

// signAndMagnitude returns the sign of the coefficient and its absolute value.
func (d Decimal) signAndMagnitude() (negative bool, m uint128) {
	if d.hi >= 0 {
		return false, uint128{uint64(d.hi), d.lo}
	}
	lo, borrow := bits.Sub64(0, d.lo, 0)
	hi, _ := bits.Sub64(0, uint64(d.hi), borrow)
	return true, uint128{hi, lo}
}

// signedDecimal returns the decimal with a sign and the absolute value of the coefficient, which must be in
// range.
func signedDecimal(negative bool, m uint128, scale int) Decimal {
	if negative {
		lo, borrow := bits.Sub64(0, m.lo, 0)
		hi, _ := bits.Sub64(0, m.hi, borrow)
		m = uint128{hi, lo}
	}
	return Decimal{int64(m.hi), m.lo, uint8(scale)}
}

// DecimalOf returns n divided by ten to the power of scale, which must be from 0 to MaxScale.
func DecimalOf(n int64, scale int) Decimal { return Decimal{n >> 63, uint64(n), uint8(scale)} }

// Scale returns the number of digits after the decimal point.
func (d Decimal) Scale() int { return int(d.scale) }

// Sign returns -1, 0 or 1.
func (d Decimal) Sign() int {
	switch {
	case d.hi < 0:
		return -1
	case d.hi == 0 && d.lo == 0:
		return 0
	}
	return 1
}

// Neg returns -d.
func (d Decimal) Neg() Decimal {
	negative, m := d.signAndMagnitude()
	return signedDecimal(!negative, m, int(d.scale))
}

// Abs returns the absolute value.
func (d Decimal) Abs() Decimal {
	_, m := d.signAndMagnitude()
	return signedDecimal(false, m, int(d.scale))
}

// Compare compares two numbers by value. Their scales may differ.
func (d Decimal) Compare(e Decimal) int {
	if s, t := d.Sign(), e.Sign(); s != t || s == 0 {
		return cmp.Compare(s, t)
	}
	dn, dm := d.signAndMagnitude()
	_, em := e.signAndMagnitude()
	up, low, flip := dm, em, dn
	lift := int(e.scale) - int(d.scale)
	if lift < 0 {
		up, low, lift, flip = em, dm, -lift, !dn
	}
	order := 1 // order of up and low; if up does not fit at the common scale, it is larger
	if up, ok := up.timesPowerOfTen(lift); ok {
		switch {
		case up.less(low):
			order = -1
		case up == low:
			return 0
		}
	}
	if flip {
		return -order
	}
	return order
}

// TryAdd returns d+e, and false if that or an operand is wide.
func (d Decimal) TryAdd(e Decimal) (Decimal, bool) {
	scale := max(d.scale, e.scale)
	a, fits := d.withScale(scale)
	b, more := e.withScale(scale)
	lo, carry := bits.Add64(a.lo, b.lo, 0)
	hi, _ := bits.Add64(uint64(a.hi), uint64(b.hi), carry)
	sum := Decimal{int64(hi), lo, scale}
	// Two magnitudes below 10^38 do not sum up to 2^128, but may to 2^127.
	if !fits || !more || sum.Wide() || a.hi < 0 == (b.hi < 0) && sum.hi < 0 != (a.hi < 0) {
		return sum, false
	}
	_, m := sum.signAndMagnitude()
	return sum, m.less(powersOfTen[MaxDigits])
}

// withScale pads d with zeros to scale, which must be at least d's. It returns false if the digits do not fit.
func (d Decimal) withScale(scale uint8) (Decimal, bool) {
	if scale == d.scale {
		return d, true
	}
	negative, m := d.signAndMagnitude()
	m, ok := m.timesPowerOfTen(int(scale - d.scale))
	return signedDecimal(negative, m, int(scale)), ok
}

// TrySub returns d-e, and false if that or an operand is wide.
func (d Decimal) TrySub(e Decimal) (Decimal, bool) { return d.TryAdd(e.Neg()) }

// TryMul returns d*e, and false if that or an operand is wide.
func (d Decimal) TryMul(e Decimal) (Decimal, bool) {
	dn, dm := d.signAndMagnitude()
	en, em := e.signAndMagnitude()
	scale := int(d.scale) + int(e.scale)
	m, ok := dm.times(em)
	return signedDecimal(dn != en, m, scale), ok && scale <= MaxScale
}

// tryRound rounds half away from zero to a scale, or pads with zeros. It returns false if the result does not fit, and
// in the cases that take more than a division by 64 bits.
func (d Decimal) tryRound(scale int) (Decimal, bool) {
	const maxCut = 19 // 10^19 has 64 bits
	cut := int(d.scale) - scale
	switch {
	case d.Wide() || scale < 0 || scale > MaxScale || cut > maxCut:
		return d, false
	case cut <= 0:
		return d.withScale(uint8(scale))
	}
	negative, m := d.signAndMagnitude()
	unit := powersOfTen[cut].lo
	lo, carry := bits.Add64(m.lo, unit/2, 0)
	hi := m.hi + carry
	lo, _ = bits.Div64(hi%unit, lo, unit)
	return signedDecimal(negative, uint128{hi / unit, lo}, scale), true
}

// hasAtMostDigits reports whether the coefficient has at most that many digits.
func (d Decimal) hasAtMostDigits(digits int) bool {
	_, m := d.signAndMagnitude()
	return m.less(powersOfTen[min(max(digits, 0), MaxDigits)])
}

// Int returns the nearest integer, and false if that has more than 64 bits.
func (d Decimal) Int() (int64, bool) {
	if d.scale != 0 {
		d, _ = decimalOfNumber(d.number().Round(0))
	}
	return int64(d.lo), d.hi == int64(d.lo)>>63
}

// Float returns the nearest double precision.
func (d Decimal) Float() float64 {
	if n := int64(d.lo); d.hi == n>>63 && n > -1<<53 && n < 1<<53 && d.scale <= 22 {
		return float64(n) / floatPowersOfTen[d.scale] // both are exact, so this is rounded once
	}
	f, _ := strconv.ParseFloat(d.String(), 64) // always in range
	return f
}

var floatPowersOfTen = func() (p [23]float64) {
	for i := range p {
		p[i] = math.Pow10(i)
	}
	return p
}()

// Bits returns the coefficient in two's complement.
func (d Decimal) Bits() (hi int64, lo uint64) { return d.hi, d.lo }

// DecimalOfBits returns the decimal with these Bits and Scale, and false if they are out of range.
func DecimalOfBits(hi int64, lo uint64, scale int) (Decimal, bool) {
	d := Decimal{hi, lo, uint8(scale)}
	_, m := d.signAndMagnitude()
	return d, scale >= 0 && scale <= MaxScale && m.less(powersOfTen[MaxDigits])
}

// Big returns the coefficient: the number times ten to the power of Scale.
func (d Decimal) Big() *big.Int {
	if d.hi == int64(d.lo)>>63 {
		return big.NewInt(int64(d.lo))
	}
	negative, m := d.signAndMagnitude()
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], m.hi)
	binary.BigEndian.PutUint64(b[8:], m.lo)
	x := new(big.Int).SetBytes(b[:])
	if negative {
		x.Neg(x)
	}
	return x
}

// String returns the number with all digits of its scale.
func (d Decimal) String() string { return string(d.Append(nil)) }

// Append appends what String returns.
func (d Decimal) Append(b []byte) []byte {
	if d.Wide() {
		return append(b, "NaN"...)
	}
	negative, m := d.signAndMagnitude()
	if negative {
		b = append(b, '-')
	}
	var digits [MaxScale + 1]byte
	i := len(digits)
	for m.hi != 0 || m.lo != 0 || len(digits)-i <= int(d.scale) {
		var r uint64
		if m.hi == 0 {
			m.lo, r = m.lo/10, m.lo%10
		} else {
			var rest uint64
			m.hi, rest = m.hi/10, m.hi%10
			m.lo, r = bits.Div64(rest, m.lo, 10)
		}
		i--
		digits[i] = '0' + byte(r)
	}
	point := len(digits) - int(d.scale)
	b = append(b, digits[i:point]...)
	if d.scale > 0 {
		b = append(append(b, '.'), digits[point:]...)
	}
	return b
}
