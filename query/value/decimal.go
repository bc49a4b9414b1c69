package value

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
	"strconv"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// MaxDigits is the largest number of digits of a numeric, without leading zeros.
const MaxDigits = 38

// MaxScale is the largest number of digits of a numeric after the decimal point. Stored rows have seven bits for it.
const MaxScale = 127

// A Decimal is a decimal number: a coefficient of 128 bits, divided by ten to the power of scale. Columns are
// arrays of it, so it is as small as possible and has no pointers, unlike the types of libraries.
//
// Invariant: the coefficient has at most MaxDigits digits, and 0 <= scale <= MaxScale.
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

// Add returns d+e.
func (d Decimal) Add(e Decimal) (Decimal, error) {
	scale := max(d.scale, e.scale)
	a, fits := d.withScale(scale)
	b, more := e.withScale(scale)
	if fits && more {
		lo, carry := bits.Add64(a.lo, b.lo, 0)
		hi, _ := bits.Add64(uint64(a.hi), uint64(b.hi), carry)
		sum := Decimal{int64(hi), lo, scale}
		// Two magnitudes below 10^38 do not sum up to 2^128, but may to 2^127.
		if a.hi < 0 != (b.hi < 0) || sum.hi < 0 == (a.hi < 0) {
			if _, m := sum.signAndMagnitude(); m.less(powersOfTen[MaxDigits]) {
				return sum, nil
			}
		}
	}
	x, y := d.coefficientAt(scale), e.coefficientAt(scale)
	return decimalOfCoefficient(x.Add(x, y), int(scale))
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

// Sub returns d-e.
func (d Decimal) Sub(e Decimal) (Decimal, error) { return d.Add(e.Neg()) }

// Mul returns d*e.
func (d Decimal) Mul(e Decimal) (Decimal, error) {
	dn, dm := d.signAndMagnitude()
	en, em := e.signAndMagnitude()
	scale := int(d.scale) + int(e.scale)
	if scale <= MaxScale {
		if m, ok := dm.times(em); ok {
			return signedDecimal(dn != en, m, scale), nil
		}
	}
	x := d.Big()
	return decimalOfCoefficient(x.Mul(x, e.Big()), scale)
}

// Div returns d/e with the scale that PostgreSQL gives it: at least 16 significant digits, and at least the
// scales of d and e.
func (d Decimal) Div(e Decimal) (Decimal, error) {
	if e.Sign() == 0 {
		return Decimal{}, errDivisionByZero()
	}
	return d.divTo(e, quotientScale(d, e))
}

// divTo returns d/e with a scale, or with a smaller one if the digits do not fit.
func (d Decimal) divTo(e Decimal, scale int) (Decimal, error) {
	for {
		x, y := d.Big(), e.Big()
		if up := scale + int(e.scale) - int(d.scale); up >= 0 {
			x.Mul(x, powerOfTen(up))
		} else {
			y.Mul(y, powerOfTen(-up))
		}
		q := divRounded(x, y)
		digits := digitsOf(q)
		over := max(digits-MaxDigits, min(scale-MaxScale, digits-significantDigits))
		if over <= 0 || over > scale {
			return decimalOfCoefficient(q, scale)
		}
		scale -= over // divide again, so that the result is rounded only once
	}
}

// quotientScale returns the scale that PostgreSQL gives a quotient.
func quotientScale(d, e Decimal) int {
	dw, df := d.leadingGroup()
	ew, ef := e.leadingGroup()
	return quotientScaleOf(dw, df, ew, ef, int(d.scale), int(e.scale))
}

// quotientScaleOf is quotientScale for numbers with these leading groups, given as weight and value.
// PostgreSQL counts digits in groups of four, and estimates the size of the quotient from the first groups.
func quotientScaleOf(dw, df, ew, ef, dscale, escale int) int {
	const group = 4
	weight := dw - ew
	if df <= ef {
		weight--
	}
	return min(max(significantDigits-weight*group, dscale, escale, 0), 1000)
}

// Quotient returns x/10^scale/y, rounded as Div does. x and y may have more digits than a Decimal.
func Quotient(x *big.Int, scale int, y *big.Int) (Decimal, error) {
	xw, xf := leadingGroupOf(new(big.Int).Abs(x), digitsOf(x), scale)
	yw, yf := leadingGroupOf(new(big.Int).Abs(y), digitsOf(y), 0)
	to := quotientScaleOf(xw, xf, yw, yf, scale, 0)
	x, y = new(big.Int).Set(x), new(big.Int).Set(y)
	if more := to - scale; more > 0 {
		x.Mul(x, powerOfTen(more))
	}
	return decimalOfCoefficient(divRounded(x, y), to)
}

// leadingGroup returns the first nonzero group of four digits and its weight. Groups are counted from the
// decimal point; that with weight 0 is the last one before it.
func (d Decimal) leadingGroup() (weight, first int) {
	_, m := d.signAndMagnitude()
	if m == (uint128{}) {
		return 0, 0
	}
	return leadingGroupOf(d.Abs().Big(), m.digits(), int(d.scale))
}

// leadingGroupOf is leadingGroup for a positive number with that many digits. It may change x.
func leadingGroupOf(x *big.Int, digits, scale int) (weight, first int) {
	before := digits - scale // digits before the point, negative for zeros after it
	weight = floorDiv(before-1, 4)
	// Groups begin at multiples of four digits from the decimal point.
	top := before - weight*4 // 1 to 4 digits are in the first group
	if cut := digits - top; cut >= 0 {
		x.Quo(x, powerOfTen(cut))
	} else {
		x.Mul(x, powerOfTen(-cut))
	}
	return weight, int(x.Int64())
}

func floorDiv(a, b int) int {
	if a < 0 {
		return -((-a + b - 1) / b)
	}
	return a / b
}

// digits returns the number of digits, 1 for zero.
func (a uint128) digits() int {
	n := 1
	for n < len(powersOfTen) && !a.less(powersOfTen[n]) {
		n++
	}
	return n
}

// Mod returns the remainder of d/e, with the sign of d.
func (d Decimal) Mod(e Decimal) (Decimal, error) {
	if e.Sign() == 0 {
		return Decimal{}, errDivisionByZero()
	}
	scale := max(d.scale, e.scale)
	x := d.coefficientAt(scale)
	return decimalOfCoefficient(x.Rem(x, e.coefficientAt(scale)), int(scale))
}

// Round rounds half away from zero to scale digits after the point, or pads with zeros. A negative scale rounds to tens,
// hundreds and so on. It returns an error if the digits do not fit.
func (d Decimal) Round(scale int) (Decimal, error) {
	switch {
	case scale == int(d.scale):
		return d, nil
	case scale > int(d.scale):
		if r, ok := d.withScale(uint8(min(scale, MaxScale))); ok && scale <= MaxScale {
			return r, nil
		}
		return Decimal{}, errNumericOverflow()
	case scale < 0:
		// Round to a multiple of 10^-scale.
		r, err := decimalOfCoefficient(divRounded(d.Big(), powerOfTen(int(d.scale)-scale)), 0)
		if err != nil {
			return r, err
		}
		return decimalOfCoefficient(r.Big().Mul(r.Big(), powerOfTen(-scale)), 0)
	}
	return decimalOfCoefficient(divRounded(d.Big(), powerOfTen(int(d.scale)-scale)), scale)
}

// MaxScale returns the largest scale to which the number can be padded with zeros.
func (d Decimal) MaxScale() int {
	_, m := d.signAndMagnitude()
	if m == (uint128{}) {
		return MaxScale
	}
	return min(int(d.scale)+MaxDigits-m.digits(), MaxScale)
}

// Trunc rounds towards zero to scale digits after the point, and never pads. A negative scale truncates to tens,
// hundreds and so on.
func (d Decimal) Trunc(scale int) Decimal {
	if scale >= int(d.scale) {
		return d
	}
	x := d.Big()
	x.Quo(x, powerOfTen(int(d.scale)-max(scale, 0)))
	if scale < 0 {
		x.Quo(x, powerOfTen(-scale))
		x.Mul(x, powerOfTen(-scale))
	}
	r, _ := decimalOfCoefficient(x, max(scale, 0)) // it has no more digits than before
	return r
}

// Floor returns the largest integer that is not above d.
func (d Decimal) Floor() Decimal { return d.roundTowards(-1) }

// Ceil returns the smallest integer that is not below d.
func (d Decimal) Ceil() Decimal { return d.roundTowards(1) }

// roundTowards rounds to an integer: up if sign is 1, down if it is -1.
func (d Decimal) roundTowards(sign int) Decimal {
	t := d.Trunc(0)
	if d.Sign() != sign || t.Compare(d) == 0 {
		return t
	}
	r, _ := t.Add(DecimalOf(int64(sign), 0)) // d had a fraction, so another digit fits
	return r
}

// Int returns the nearest integer, and false if that has more than 64 bits.
func (d Decimal) Int() (int64, bool) {
	if d.scale != 0 {
		var err error
		if d, err = d.Round(0); err != nil {
			return 0, false
		}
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
	negative, m := d.signAndMagnitude()
	x := new(big.Int).SetUint64(m.hi)
	x.Lsh(x, 64).Or(x, new(big.Int).SetUint64(m.lo))
	if negative {
		x.Neg(x)
	}
	return x
}

// coefficientAt returns the coefficient for a scale of at least the number's own.
func (d Decimal) coefficientAt(scale uint8) *big.Int {
	x := d.Big()
	if scale == d.scale {
		return x
	}
	return x.Mul(x, powerOfTen(int(scale-d.scale)))
}

var ten = big.NewInt(10)

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(ten, big.NewInt(int64(n)), nil) }

// divRounded returns x/y, rounded half away from zero. It changes x and y.
func divRounded(x, y *big.Int) *big.Int {
	negative := x.Sign()*y.Sign() < 0
	x.Abs(x)
	y.Abs(y)
	q, r := x.QuoRem(x, y, new(big.Int))
	if r.Lsh(r, 1).Cmp(y) >= 0 {
		q.Add(q, big.NewInt(1))
	}
	if negative {
		q.Neg(q)
	}
	return q
}

// DecimalOfBig returns x divided by ten to the power of scale. It rounds if the digits do not fit in a Decimal. It returns
// an error if there are too many before the point, or if rounding would leave fewer than 16 significant ones.
func DecimalOfBig(x *big.Int, scale int) (Decimal, error) {
	return decimalOfCoefficient(new(big.Int).Set(x), scale)
}

// decimalOfCoefficient is DecimalOfBig, but may change x.
func decimalOfCoefficient(x *big.Int, scale int) (Decimal, error) {
	m, ok := magnitudeOf(x)
	for !ok || scale > MaxScale { // runs twice if rounding adds a digit
		digits := digitsOf(x)
		over := max(scale-MaxScale, digits-MaxDigits)
		if over > scale {
			return Decimal{}, errNumericOverflow()
		}
		if digits-over < significantDigits && new(big.Int).Rem(x, powerOfTen(over)).Sign() != 0 {
			return Decimal{}, errUnderflow()
		}
		x, scale = divRounded(x, powerOfTen(over)), scale-over
		m, ok = magnitudeOf(x)
	}
	return signedDecimal(x.Sign() < 0, m, scale), nil
}

// Within rounds the number to at most that many digits after the decimal point. It returns an error if fewer
// than 16 significant digits would remain of a longer number.
func (d Decimal) Within(scale int) (Decimal, error) {
	if int(d.scale) <= scale {
		return d, nil
	}
	x, cut := d.Big(), powerOfTen(int(d.scale)-scale)
	if digitsOf(x)-int(d.scale)+scale < significantDigits && new(big.Int).Rem(x, cut).Sign() != 0 {
		return Decimal{}, errUnderflow()
	}
	return d.Round(scale)
}

// digitsOf returns the number of decimal digits of x, without the sign.
func digitsOf(x *big.Int) int { return len(new(big.Int).Abs(x).String()) }

// magnitudeOf returns the absolute value, and false if it has more than MaxDigits digits.
func magnitudeOf(x *big.Int) (uint128, bool) {
	if x.BitLen() > 127 {
		return uint128{}, false
	}
	y := new(big.Int).Abs(x)
	m := uint128{lo: new(big.Int).And(y, new(big.Int).SetUint64(math.MaxUint64)).Uint64()}
	m.hi = y.Rsh(y, 64).Uint64()
	return m, m.less(powersOfTen[MaxDigits])
}

// String returns the number with all digits of its scale.
func (d Decimal) String() string { return string(d.Append(nil)) }

// Append appends what String returns.
func (d Decimal) Append(b []byte) []byte {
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

// DecimalOfFloat converts a double precision to a numeric with 15 significant digits, as PostgreSQL does.
func DecimalOfFloat(f float64) (Decimal, error) { return decimalOfFloat(f, 15) }

// decimalOfFloat converts a float to a decimal with that many significant digits.
func decimalOfFloat(f float64, digits int) (Decimal, error) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return Decimal{}, errFloatNotFinite(f)
	}
	return parseDecimal(strconv.FormatFloat(f, 'g', digits, 64))
}

func errFloatNotFinite(f float64) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot convert %s to numeric", formatFloat(f))
}

func errNumericOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format").With("A numeric has at most 38 digits.", "")
}

// errUnderflow is the error for a result that would be rounded to zero or lose most of its digits.
func errUnderflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value underflows numeric format").
		With("A numeric has at most "+strconv.Itoa(MaxScale)+" digits after the decimal point.", "Cast to double precision if it may be approximate.")
}

func errDivisionByZero() error { return sqlstate.New(sqlstate.DivisionByZero, "division by zero") }
