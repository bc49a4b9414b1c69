package value

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Cast converts a value to a type, as CAST does. Null stays null.
func Cast(v Value, t Type) (Value, error) {
	switch {
	case v.kind == Null:
		return v, nil
	case t.Kind == Array:
		return convertArray(v, t, Cast)
	case t.Kind == Record:
		return convertRecord(v, t, Cast)
	case t.Kind == Enum && v.kind == Text:
		return t.Definition.Parse(v.s)
	case t.Kind.BitString():
		return castToBits(v, t)
	}
	var err error
	if v.kind != t.Kind {
		if v, err = v.convert(t.Kind); err != nil {
			return v, err
		}
	}
	if !t.hasModifier() {
		return v, nil
	}
	if t.Kind.isString() && t.Size > 0 { // a cast truncates what an assignment refuses
		v.s = firstRunes(v.s, int(t.Size))
	}
	return v.applyModifier(t)
}

// Castable reports whether there is a cast from one kind to another.
func Castable(from, to Kind) bool {
	switch {
	case from == to, from == Null, to.castsThroughText(), from.castsThroughText(), castBetween(from, to).context != 0:
		return true
	case from.Number() && to.Number():
		return true
	case from == Bool && to == Int4, from == Int4 && to == Bool:
		return true
	case from == Time:
		return to == Interval
	case to == Time:
		return from == Interval || from == Timestamp || from == TimestampTZ
	}
	return from.Day() && to.Day()
}

// convert converts v, which must not be null, to the kind k, without length, precision or scale. It returns an error if
// there is no such cast.
func (v Value) convert(k Kind) (Value, error) {
	switch registered := castBetween(v.kind, k); {
	case registered.convert != nil:
		return registered.convert(v, k)
	case v.kind == Char && k.castsThroughText():
		return NewString(k, trimBlanks(v.s)), nil
	case v.kind.castsThroughText():
		return parse(v.s, k)
	case k != Text && k.castsThroughText():
		text, err := v.convert(Text)
		return NewString(k, text.s), err
	case k == Text && v.kind == Bool:
		return NewText(map[bool]string{true: "true", false: "false"}[v.Bool()]), nil
	case k == Text:
		return NewText(v.String()), nil
	case v.kind.Number() && k.Number():
		return v.convertNumber(k)
	case v.kind == Bool && k == Int4:
		return NewInt(Int4, v.n), nil
	case v.kind == Int4 && k == Bool:
		return NewBool(v.n != 0), nil
	case v.kind.Day() && k.Day() && isInfinite(v.n):
		return NewInt(k, v.n), nil
	case v.kind == Time || k == Time:
		return convertTime(v, k)
	case v.kind == Date && k.Day():
		return timestampAt(v.n, 0, k)
	case v.kind.Day() && k == Date:
		day, _ := splitTimestamp(v.n)
		return NewDate(day), nil
	case v.kind.Day() && k.Day():
		return NewInt(k, v.n), nil
	}
	return Value{}, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %v", v.kind, k)
}

// convertNumber converts a number to another kind. To integers it rounds: floats half to even, numerics half away from
// zero. A result out of range is an error.
func (v Value) convertNumber(k Kind) (Value, error) {
	if v.d.Wide() && k.Layout() == LayoutFloats {
		return parse(v.s, k)
	}
	switch k {
	case Float8:
		return NewFloat(v.toFloat()), nil
	case Float4:
		return toReal(v.toFloat())
	case Numeric:
		if v.kind.Layout() == LayoutFloats {
			return parseNumeric(strconv.FormatFloat(v.Float(), 'g', v.kind.Digits(15), 64)) // the digits that a float guarantees
		}
		return NewDecimal(DecimalOf(v.n, 0)), nil
	}
	n, ok := v.n, true
	switch v.kind {
	case Float8, Float4:
		f := math.RoundToEven(v.Float())
		ok = f >= math.MinInt64 && f < math.MaxInt64 // MaxInt64 is rounded up to 2^63, which is out of range
		if ok {
			n = int64(f)
		}
	case Numeric:
		return v.numericToInteger(k)
	}
	if !ok || n != wrapTo(k, n) {
		return Value{}, errIntegerRange(k)
	}
	return NewInt(k, n), nil
}

// toFloat returns a number as a float.
func (v Value) toFloat() float64 {
	switch v.kind.Layout() {
	case LayoutFloats:
		return v.Float()
	case LayoutDecimals:
		return v.d.Float()
	}
	return float64(v.n)
}

// wrapTo truncates an integer to the size of a kind. The result differs from n if n is out of range.
func wrapTo(k Kind, n int64) int64 {
	switch k {
	case Int2:
		return int64(int16(n))
	case Int4:
		return int64(int32(n))
	}
	return n
}

func errIntegerRange(k Kind) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "%v out of range", k)
}

// Assign converts a value to the type of the column that stores it. It refuses a text that is too long,
// unless only blanks exceed the length.
func Assign(v Value, t Type) (Value, error) {
	switch {
	case v.kind == Null:
		return v, nil
	case t.Kind == Array:
		return convertArray(v, t, Assign)
	case t.Kind == Record:
		return convertRecord(v, t, Assign)
	case t.Kind == Enum && v.kind == Text:
		return t.Definition.Parse(v.s)
	}
	var err error
	if v.kind != t.Kind {
		if v, err = v.convert(t.Kind); err != nil {
			return v, err
		}
	}
	if !t.hasModifier() {
		return v, nil
	}
	return v.applyModifier(t)
}

// The OIDs of name and "char", which are texts of a limited length, and the bytes of a name.
const (
	charOID      = 18
	nameOID      = 19
	maxNameBytes = 63
)

// hasModifier reports whether a type has fewer values than its kind.
func (t Type) hasModifier() bool {
	return t.Size != 0 || t.Fixed || t.OID == nameOID || t.OID == charOID
}

// clipName cuts a text to the bytes of a name, between two characters.
func clipName(s string) string {
	if len(s) <= maxNameBytes {
		return s
	}
	return strings.ToValidUTF8(s[:maxNameBytes], "")
}

// firstByte returns a text as a "char": its first byte, or the one of an octal escape. A byte beyond ASCII stays an escape.
func firstByte(s string) string {
	var c uint64
	if s != "" {
		c = uint64(s[0])
	}
	if len(s) == len(`\000`) && s[0] == '\\' {
		if n, err := strconv.ParseUint(s[1:], 8, 8); err == nil {
			c = n
		}
	}
	switch {
	case c == 0:
		return ""
	case c >= utf8.RuneSelf:
		return `\` + strconv.FormatUint(c, 8)
	}
	return string(rune(c))
}

// applyModifier applies the length, precision and scale of a type to a value of its kind. It returns an error if the value does
// not fit. It removes the trailing blanks of a char(n), adds those of a Char, and cuts a name or a "char" to its size.
func (v Value) applyModifier(t Type) (Value, error) {
	switch t.Kind {
	case Text, Char:
		switch {
		case t.OID == nameOID:
			v.s = clipName(v.s)
		case t.OID == charOID:
			v.s = firstByte(v.s)
		case t.Fixed:
			v.s = trimBlanks(v.s)
		}
		if t.Size == 0 {
			return v, nil
		}
		cut := firstRunes(v.s, int(t.Size))
		if trimBlanks(v.s[len(cut):]) != "" {
			return Value{}, sqlstate.New(sqlstate.StringTooLong, "value too long for type %v", t)
		}
		if t.Kind == Char {
			cut = padBlanks(cut, t.Size)
		}
		return NewString(t.Kind, cut), nil
	case Numeric:
		return v.applyPrecision(t)
	case Timestamp, TimestampTZ:
		return v.roundSeconds(t)
	case Time:
		digits, _ := t.Precision()
		return NewTime(roundFraction(v.n, digits)), nil
	}
	if modify := t.Kind.descriptor().modify; modify != nil && !v.IsNull() {
		return modify(v, t)
	}
	return v, nil
}

// roundSeconds rounds a timestamp to the digits of its type. Halves go away from the beginning of 2000, as in PostgreSQL, which
// counts from there.
func (v Value) roundSeconds(t Type) (Value, error) {
	const year2000 = 10_957 * microsPerDay
	if isInfinite(v.n) {
		return v, nil
	}
	digits, _ := t.Precision()
	return checkedTimestamp(roundFraction(v.n-year2000, digits)+year2000, t.Kind)
}

// roundFraction rounds microseconds to some digits after the decimal point of the seconds, and halves away from zero.
func roundFraction(us int64, digits int32) int64 {
	unit := int64(1)
	for range MaxPrecision - digits {
		unit *= 10
	}
	half := unit / 2
	if us < 0 {
		half = -half
	}
	return (us + half) / unit * unit
}

// firstRunes returns the first n characters of a text.
func firstRunes(s string, n int) string {
	if len(s) <= n {
		return s
	}
	end := 0
	for ; n > 0 && end < len(s); n-- {
		_, size := utf8.DecodeRuneInString(s[end:])
		end += size
	}
	return s[:end]
}

func trimBlanks(s string) string { return strings.TrimRight(s, " ") }

// padBlanks appends blanks to a text that has fewer than n characters.
func padBlanks(s string, n int32) string {
	return s + strings.Repeat(" ", max(int(n)-utf8.RuneCountInString(s), 0))
}
