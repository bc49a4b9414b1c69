package value

import "math"

// A Layout determines how values of a kind are kept in memory, and which method of [Value] returns them. Packages that move,
// compare and store values decide by the layout, so a new kind needs code only for its own behavior.
type Layout uint8

// The layouts.
const (
	// LayoutInts: an integer, which Int returns.
	LayoutInts Layout = iota
	// LayoutFloats: a float, which Float returns.
	LayoutFloats
	// LayoutDecimals: a Decimal.
	LayoutDecimals
	// LayoutTexts: a string of bytes, which Text returns.
	LayoutTexts
	// LayoutPeriods: a Period.
	LayoutPeriods
)

// These copy two facts of the descriptors, for loops that must not check a bound.
var (
	layouts [256]Layout
	inexact [256]bool
)

// Layout returns the layout of the kind's values.
func (k Kind) Layout() Layout { return layouts[k] }

// Bytes reports whether values are strings of bytes, which [Value.Text] returns.
func (k Kind) Bytes() bool { return layouts[k] == LayoutTexts }

// Exact reports whether values compare as their integers or bytes do, so that equal values have the same
// representation. Counterexamples are 0 and -0, 1.0 and 1.00, a month and 30 days, a Char with and without trailing blanks.
func (k Kind) Exact() bool { return !inexact[k] }

// Digits returns the significant digits to print for a float of the kind, given those for a double precision: a real
// has nine fewer.
func (k Kind) Digits(ofDouble int) int {
	if k == Float4 {
		return max(ofDouble-9, 1)
	}
	return ofDouble
}

// NewString returns a value of a kind whose layout is LayoutTexts. s must be valid for the kind.
func NewString(k Kind, s string) Value { return Value{kind: k, s: s} }

// NewFloatOf returns a value of a kind whose layout is LayoutFloats.
func NewFloatOf(k Kind, f float64) Value {
	if k == Float4 {
		f = float64(float32(f))
	}
	return Value{kind: k, n: int64(math.Float64bits(f))}
}
