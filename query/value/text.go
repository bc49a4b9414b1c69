package value

import (
	"encoding/hex"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// String returns the value in PostgreSQL's text format, and "NULL" for null.
func (v Value) String() string {
	switch v.kind {
	case Null:
		return "NULL"
	case Text, Char:
		return v.s
	case Numeric:
		if v.d.Wide() {
			return v.s
		}
	}
	return string(v.Append(nil))
}

// Append appends the value in PostgreSQL's text format, and nothing for null.
func (v Value) Append(b []byte) []byte {
	switch v.kind {
	case Bool:
		if v.n != 0 {
			return append(b, 't')
		}
		return append(b, 'f')
	case Int2, Int4, Int8:
		return strconv.AppendInt(b, v.n, 10)
	case Float8:
		return append(b, formatFloat(v.Float())...)
	case Float4:
		return append(b, formatReal(v.Float())...)
	case Time:
		return appendClock(b, uint64(v.n))
	case Numeric:
		if v.d.Wide() {
			return append(b, v.s...)
		}
		return v.d.Append(b)
	case Text, Char:
		return append(b, v.s...)
	case Enum:
		return append(b, v.Label()...)
	case Bytea:
		return hex.AppendEncode(append(b, `\x`...), []byte(v.s))
	case UUID:
		return appendUUID(b, v.s)
	case Date, Timestamp, TimestampTZ:
		return Locale{}.AppendDateTime(b, v)
	case Interval:
		return append(b, v.Period().String()...)
	case Array:
		return v.AppendArray(b, func(b []byte, e Value) []byte { return e.Append(b) })
	case Record:
		return v.AppendRecord(b, func(b []byte, f Value) []byte { return f.Append(b) })
	}
	if d := v.kind.descriptor(); d.append != nil {
		return d.append(b, v)
	}
	return append(b, v.s...)
}

// formatFloat returns the shortest text that parses to the same float, with an exponent where PostgreSQL
// writes one.
func formatFloat(f float64) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	text := strconv.FormatFloat(f, 'e', -1, 64)
	if a := math.Abs(f); a >= 1<<54 && a < 1e41 { // outside of this range no shortest text is ambiguous
		for digits := 0; isAmbiguous(text, f); digits++ {
			text = strconv.FormatFloat(f, 'e', digits, 64)
		}
	}
	_, exponent, _ := strings.Cut(text, "e")
	if e, _ := strconv.Atoi(exponent); e < -4 || e >= 15 {
		return text
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// formatReal returns the shortest text that parses to the same float32, with an exponent where PostgreSQL writes
// one.
func formatReal(f float64) string {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return formatFloat(f)
	}
	text := strconv.FormatFloat(f, 'e', -1, 32)
	_, exponent, _ := strings.Cut(text, "e")
	if e, _ := strconv.Atoi(exponent); e < -4 || e >= 6 {
		return text
	}
	return strconv.FormatFloat(f, 'f', -1, 32)
}

// isAmbiguous reports whether a text parses to another float, or lies exactly halfway between f and a
// neighbour. PostgreSQL does not write such texts, because the result would depend on the parser's rounding
// mode.
func isAmbiguous(text string, f float64) bool {
	if g, err := strconv.ParseFloat(text, 64); err != nil || g != f {
		return true
	}
	const exact = 200 // bits, enough to represent these integers exactly
	d, _, err := big.ParseFloat(text, 10, exact, big.ToNearestEven)
	if err != nil {
		return false
	}
	other := math.Nextafter(f, math.Inf(d.Cmp(big.NewFloat(f))))
	sum := new(big.Float).SetPrec(exact).Add(big.NewFloat(f), big.NewFloat(other))
	return other != f && sum.Cmp(d.Add(d, d)) == 0
}

// Parse parses a value of a type.
func Parse(text string, t Type) (Value, error) {
	switch t.Kind {
	case Array:
		return parseArray(text, t, Locale{})
	case Record:
		return parseRecord(text, t, Locale{})
	case Enum:
		return t.Definition.Parse(text)
	case Interval:
		return parseIntervalOf(text, t, Locale{})
	}
	v, err := parse(text, t.Kind)
	if err != nil || !t.hasModifier() {
		return v, err
	}
	return v.applyModifier(t)
}

// Check returns an error if a value cannot be written as a literal: a text with invalid UTF-8 or a zero byte,
// or a date or timestamp out of range.
func Check(v Value) (err error) {
	switch v.kind {
	case Text, Char:
		_, err = checkedText(v.Text())
	case Date:
		_, err = checkedDate(v.Int())
	case Timestamp, TimestampTZ:
		_, err = checkedTimestamp(v.Int(), v.kind)
	}
	return err
}

// parse parses a value of a kind, without length, precision or scale.
func parse(text string, k Kind) (Value, error) {
	switch k {
	case Null, Text:
		return checkedText(text)
	case Char:
		v, err := checkedText(text)
		return NewString(Char, v.s), err
	case Bool:
		return parseBool(text)
	case Int2, Int4, Int8:
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		if err != nil && errors.Is(err, strconv.ErrRange) {
			return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type %v", text, k)
		} else if err != nil {
			return Value{}, errInvalidText(text, k)
		}
		if n != wrapTo(k, n) {
			return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type %v", text, k)
		}
		return NewInt(k, n), nil
	case Float8:
		return parseFloat(text)
	case Float4:
		return parseReal(text)
	case Time:
		return parseTimeOfDay(text, Locale{})
	case Numeric:
		return parseNumeric(text)
	case Bytea:
		return parseBytes(text)
	case UUID:
		return parseUUID(text)
	case Date:
		return parseDate(text, Locale{})
	case Timestamp, TimestampTZ:
		return parseTimestamp(text, k, Locale{})
	case Interval:
		return parseIntervalOf(text, Type{}, Locale{})
	}
	return parseRegistered(text, k, Locale{})
}

// parseRegistered parses a value by the descriptor of its kind.
func parseRegistered(text string, k Kind, in Locale) (Value, error) {
	if _, err := checkedText(text); err != nil {
		return Value{}, err
	}
	if d := k.descriptor(); d.parse != nil {
		return d.parse(text, k, in)
	}
	return Value{}, errInvalidText(text, k)
}

func errInvalidText(text string, k Kind) error {
	return sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type %v: %q", k, text)
}

// checkedText returns a text, or an error if it has invalid UTF-8 or a zero byte.
func checkedText(text string) (Value, error) {
	if !utf8.ValidString(text) || strings.IndexByte(text, 0) >= 0 {
		return Value{}, sqlstate.New(sqlstate.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"")
	}
	return NewText(text), nil
}

// parseBool parses true, yes, on or 1, their opposites, or an unambiguous prefix, in any case.
func parseBool(text string) (Value, error) {
	word := strings.ToLower(strings.TrimSpace(text))
	for _, full := range []string{"true", "yes", "on", "1"} {
		if word != "" && strings.HasPrefix(full, word) && word != "o" {
			return NewBool(true), nil
		}
	}
	for _, full := range []string{"false", "no", "off", "0"} {
		if word != "" && strings.HasPrefix(full, word) && word != "o" {
			return NewBool(false), nil
		}
	}
	return Value{}, errInvalidText(text, Bool)
}

// parseFloat parses a double precision number in PostgreSQL's syntax. Overflow and underflow to 0 are errors.
func parseFloat(text string) (Value, error) {
	word := strings.ToLower(strings.TrimSpace(text))
	switch word {
	case "nan", "inf", "+inf", "-inf", "infinity", "+infinity", "-infinity":
	default:
		if strings.Trim(word, "0123456789+-.e") != "" {
			return Value{}, errInvalidText(text, Float8) // strconv accepts more formats than PostgreSQL
		}
	}
	f, err := strconv.ParseFloat(word, 64)
	switch {
	case err != nil && errors.Is(err, strconv.ErrRange), err == nil && f == 0 && strings.Trim(strings.SplitN(word, "e", 2)[0], "+-.0") != "":
		return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "%q is out of range for type double precision", text)
	case err != nil:
		return Value{}, errInvalidText(text, Float8)
	}
	return NewFloat(f), nil
}

// parseReal is parseFloat for the type real, which has 32 bits.
func parseReal(text string) (Value, error) {
	outOfRange := func() (Value, error) {
		return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "%q is out of range for type real", text)
	}
	v, err := parseFloat(text)
	if e := (*sqlstate.Error)(nil); errors.As(err, &e) && e.Code == sqlstate.NumericOutOfRange {
		return outOfRange()
	} else if err != nil {
		return Value{}, errInvalidText(text, Float4)
	}
	f, err := strconv.ParseFloat(strings.TrimSpace(text), 32) // rounding the double precision would round twice
	if err != nil || f == 0 && v.Float() != 0 {
		return outOfRange()
	}
	return NewFloatOf(Float4, f), nil
}

// toReal rounds a float to a real. It returns an error if a finite one becomes infinite or zero.
func toReal(f float64) (Value, error) {
	switch v := NewFloatOf(Float4, f); {
	case math.IsInf(v.Float(), 0) && !math.IsInf(f, 0):
		return Value{}, errFloatRange("overflow")
	case v.Float() == 0 && f != 0:
		return Value{}, errFloatRange("underflow")
	default:
		return v, nil
	}
}

// parseBytes parses a bytea in the hex or escape format.
func parseBytes(text string) (Value, error) {
	if digits, ok := strings.CutPrefix(text, `\x`); ok {
		b, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
		if err != nil {
			return Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid hexadecimal data in %q", text)
		}
		return NewBytes(string(b)), nil
	}
	// The escape format: three octal digits after a backslash.
	b := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			b = append(b, text[i])
			continue
		}
		if strings.HasPrefix(text[i+1:], `\`) {
			b, i = append(b, '\\'), i+1
			continue
		}
		if i+4 > len(text) {
			return Value{}, errInvalidText(text, Bytea)
		}
		n, err := strconv.ParseUint(text[i+1:i+4], 8, 8)
		if err != nil {
			return Value{}, errInvalidText(text, Bytea)
		}
		b, i = append(b, byte(n)), i+3
	}
	return NewBytes(string(b)), nil
}
