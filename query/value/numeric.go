package value

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// wideDecimal is the Decimal of every wide numeric. Its coefficient and its scale are out of range, so code for
// small coefficients or equal scales needs no further check to pass it on to its slow path.
var wideDecimal = Decimal{hi: math.MinInt64, scale: math.MaxUint8}

// Wide reports whether d stands in for a numeric that no Decimal can hold: one with more digits, NaN or an infinity. The
// [Value] then has the number as its Text. A wide Decimal must not be compared, and is NaN to its other methods.
func (d Decimal) Wide() bool { return d.scale > MaxScale }

// NewWide returns the wide numeric with a text, which must be the Text of such a value.
func NewWide(text string) Value { return Value{kind: Numeric, d: wideDecimal, s: text} }

// ParseWide is NewWide for a text from the disk or the network. It returns false if that is not the Text of a wide
// numeric. The result does not share memory with text.
func ParseWide(text string) (Value, bool) {
	v, err := parseNumeric(text)
	return v, err == nil && v.d.Wide() && v.s == text
}

// NewNumber returns a numeric. It rounds to the largest scale of the type, and returns an error if there are too many digits
// before the decimal point.
func NewNumber(n numeric.Number) (Value, error) {
	if d, ok := decimalOfNumber(n); ok {
		return NewDecimal(d), nil
	}
	if n.Scale() > numeric.MaxScale {
		n = n.Round(numeric.MaxScale)
	}
	if n.WholeDigits() > numeric.MaxWholeDigits {
		return Value{}, numeric.ErrOverflow()
	}
	return NewWide(n.String()), nil
}

// Number returns a numeric of any size, or an integer, for calculations with arbitrary precision.
func (v Value) Number() numeric.Number {
	switch {
	case v.kind != Numeric:
		return numeric.FromInt(v.n)
	case v.d.Wide():
		return numeric.FromString(v.s)
	}
	return v.d.number()
}

// Finite reports whether a number is neither NaN nor infinite.
func (v Value) Finite() bool {
	if v.kind.Layout() == LayoutFloats {
		return !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0)
	}
	return v.s != "NaN" && v.s != "Infinity" && v.s != "-Infinity"
}

// number returns d with arbitrary precision.
func (d Decimal) number() numeric.Number {
	if d.Wide() {
		return numeric.NaN()
	}
	return numeric.New(d.Big(), int(d.scale))
}

// decimalOfNumber returns n as a Decimal, or wideDecimal and false if it does not fit.
func decimalOfNumber(n numeric.Number) (Decimal, bool) {
	x := n.Coefficient()
	if !n.IsFinite() || n.Scale() > MaxScale || x.BitLen() > 127 {
		return wideDecimal, false
	}
	var b [16]byte
	x.FillBytes(b[:])
	m := uint128{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:])}
	if !m.less(powersOfTen[MaxDigits]) {
		return wideDecimal, false
	}
	return signedDecimal(x.Sign() < 0, m, n.Scale()), true
}

// Round rounds a numeric half away from zero to scale digits after the point, or pads it with zeros. A negative scale rounds to
// tens, hundreds and so on.
func (v Value) Round(scale int) (Value, error) {
	if d, ok := v.d.tryRound(scale); ok {
		return NewDecimal(d), nil
	}
	return NewNumber(v.Number().Round(scale))
}

// TrimScale returns a numeric without trailing zeros after the decimal point.
func (v Value) TrimScale() Value {
	text := v.String()
	if strings.Contains(text, ".") {
		v, _ = parseNumeric(strings.TrimRight(text, "0")) // which is a number in range
	}
	return v
}

// RoundToDecimal rounds a finite numeric to MaxDigits digits, and to at most maxScale after the decimal point. It returns an
// error if there are too many before the point, or if fewer than 16 significant digits would remain of a longer number.
func (v Value) RoundToDecimal(maxScale int) (Decimal, error) {
	n := v.Number()
	if !n.IsFinite() {
		return Decimal{}, errDecimalOverflow()
	}
	// The loop runs twice if rounding adds a digit.
	for scale := min(n.Scale(), maxScale, MaxScale, MaxDigits-max(n.WholeDigits(), -MaxScale)); scale >= 0; scale-- {
		rounded := n.Round(scale)
		if rounded.Compare(n) != 0 && n.WholeDigits()+scale < numeric.SignificantDigits {
			return Decimal{}, sqlstate.New(sqlstate.NumericOutOfRange, "value underflows numeric format")
		}
		if d, ok := decimalOfNumber(rounded); ok {
			return d, nil
		}
	}
	return Decimal{}, errDecimalOverflow()
}

func errDecimalOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value is not a finite number of at most %d digits", MaxDigits)
}

// tryCalculate applies an operator with 128 bits. It returns false if they do not suffice.
func (d Decimal) tryCalculate(o Op, e Decimal) (Decimal, bool) {
	switch o {
	case Add:
		return d.TryAdd(e)
	case Sub:
		return d.TryAdd(e.Neg())
	case Mul:
		return d.TryMul(e)
	}
	return d, false
}

// calculateNumbers applies an operator with arbitrary precision, and returns a numeric.
func calculateNumbers(o Op, n, m numeric.Number) (Value, error) {
	var err error
	switch o {
	case Add:
		n = n.Add(m)
	case Sub:
		n = n.Sub(m)
	case Mul:
		n = n.Mul(m)
	case Div:
		n, err = n.Div(m)
	case Mod:
		n, err = n.Mod(m)
	default:
		n, err = n.Pow(m)
	}
	if err != nil {
		return Value{}, err
	}
	return NewNumber(n)
}

// numericToInteger rounds a numeric half away from zero to an integer of kind k.
func (v Value) numericToInteger(k Kind) (Value, error) {
	if !v.Finite() {
		what := "infinity"
		if v.s == "NaN" {
			what = v.s
		}
		return Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "cannot convert %s to %v", what, k)
	}
	v, err := v.Round(0)
	n, ok := v.d.Int()
	if err != nil || !ok || n != wrapTo(k, n) {
		return Value{}, errIntegerRange(k)
	}
	return NewInt(k, n), nil
}

// applyPrecision rounds a numeric to the scale of its type. It returns an error if it then exceeds the precision.
func (v Value) applyPrecision(t Type) (Value, error) {
	whole := int(t.Size - t.Scale)
	v, err := v.Round(int(t.Scale))
	switch {
	case err != nil:
		return v, err
	case v.d.Wide():
		if n := v.Number(); !n.IsInf() && n.WholeDigits() <= whole {
			return v, nil
		}
	case v.d.hasAtMostDigits(whole + v.d.Scale()):
		return v, nil
	}
	rule := fmt.Sprintf("must round to an absolute value less than 10^%d", whole)
	if !v.Finite() {
		rule = "cannot hold an infinite value"
	} else if whole == 0 {
		rule = "must round to an absolute value less than 1"
	}
	return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "numeric field overflow").
		With(fmt.Sprintf("A field with precision %d, scale %d %s.", t.Size, t.Scale, rule), "")
}

// parseNumeric parses a number with an optional fraction and exponent, NaN or an infinity.
func parseNumeric(text string) (Value, error) {
	digits, scale, negative, err := decimalParts(strings.TrimSpace(text))
	switch {
	case err != nil && errors.Is(err, errSyntax):
		return parseNonFinite(text)
	case err != nil:
		return Value{}, err
	case scale < 0:
		digits, scale = digits+strings.Repeat("0", -scale), 0
	}
	if len(digits) > MaxDigits || scale > MaxScale {
		return NewWide(strings.Clone(numeric.Format(negative, digits, scale))), nil
	}
	var m uint128
	for i := range len(digits) {
		hi, lo := bits.Mul64(m.lo, 10)
		lo, carry := bits.Add64(lo, uint64(digits[i]-'0'), 0)
		m = uint128{m.hi*10 + hi + carry, lo}
	}
	return NewDecimal(signedDecimal(negative, m, scale)), nil
}

// parseNonFinite parses NaN or an infinity as a numeric.
func parseNonFinite(text string) (Value, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "nan":
		return NewNumber(numeric.NaN())
	case "inf", "+inf", "infinity", "+infinity":
		return NewNumber(numeric.Inf(1))
	case "-inf", "-infinity":
		return NewNumber(numeric.Inf(-1))
	}
	return Value{}, errInvalidText(text, Numeric)
}

// maxExponent bounds the exponent in the text of a numeric, as in PostgreSQL.
const maxExponent = math.MaxInt32 / 2

// decimalParts returns the digits of a number without leading zeros, but at least one, and its scale. The
// scale is negative if zeros follow the digits. It returns errSyntax if the text is not a number, and an error if the number
// is out of range.
func decimalParts(text string) (digits string, scale int, negative bool, err error) {
	number, exponent, scientific := strings.Cut(text, "e")
	if !scientific {
		number, exponent, scientific = strings.Cut(text, "E")
	}
	shift := 0
	if scientific {
		if shift, err = strconv.Atoi(exponent); err != nil && !errors.Is(err, strconv.ErrRange) {
			return "", 0, false, errSyntax
		}
	}
	negative = strings.HasPrefix(number, "-")
	if negative || strings.HasPrefix(number, "+") {
		number = number[1:]
	}
	whole, fraction, _ := strings.Cut(number, ".")
	digits = whole + fraction
	if digits == "" || !allDigits(digits) {
		return "", 0, false, errSyntax
	}
	scale = len(fraction) - shift
	if digits = strings.TrimLeft(digits, "0"); digits == "" {
		digits, scale = "0", max(scale, 0)
	}
	if shift >= maxExponent || shift <= -maxExponent || scale > numeric.MaxScale || len(digits)-scale > numeric.MaxWholeDigits {
		return "", 0, false, numeric.ErrOverflow()
	}
	return digits, scale, negative, nil
}
