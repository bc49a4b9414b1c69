package settings

import (
	"strconv"

	"github.com/phantomdb/phantomdb/query/value"
)

// An Output is the output function of all types in a session. Results, COPY, casts to text and JSON all use it.
type Output struct {
	value.Locale
	// Digits is the result of FloatDigits.
	Digits int
}

// FloatDigits returns the number of significant digits of floats for a value of extra_float_digits. 0 means as many as a float needs to
// be read back exactly.
func FloatDigits(setting string) int {
	if setting == "" { // the usual case, which must be fast: it precedes the plan cache
		return 0
	}
	if extra, err := strconv.Atoi(setting); err == nil && extra <= 0 {
		return max(15+extra, 1)
	}
	return 0
}

// AppendText appends the text form of a value.
func (o Output) AppendText(b []byte, v value.Value) []byte {
	switch k := v.Kind(); {
	case o.Digits > 0 && k.Layout() == value.LayoutFloats && v.Finite():
		return strconv.AppendFloat(b, v.Float(), 'g', k.Digits(o.Digits), 64)
	case o.Digits > 0 && k == value.Point:
		x, y := v.Point()
		b = o.AppendText(append(b, '('), value.NewFloat(x))
		return append(o.AppendText(append(b, ','), value.NewFloat(y)), ')')
	case k == value.Interval && o.Intervals != "":
		return append(b, v.Period().Format(o.Intervals)...)
	case k == value.Array:
		return v.AppendArray(b, o.AppendText)
	case k == value.Record:
		return v.AppendRecord(b, o.AppendText)
	case k.Subtype().Day():
		return v.AppendRange(b, o.AppendDateTime)
	case k.Day():
		return o.AppendDateTime(b, v)
	}
	return v.Append(b)
}

// text returns the text form of a value as a text.
func (o Output) text(v value.Value) value.Value { return value.NewText(string(o.AppendText(nil, v))) }
