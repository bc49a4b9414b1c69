package value

import (
	"cmp"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
)

// A Value is a value of some Kind, or null. The zero Value is null.
type Value struct {
	kind Kind
	// n is an integer, a boolean, the bits of a float, days or microseconds since 1970, or the microseconds of an
	// interval.
	n int64
	// d is a numeric, or the months and days of an interval.
	d Decimal
	// s is a text, the bytes of a kind with LayoutTexts, or the text of a wide numeric.
	s string
}

// NewBool returns a boolean.
func NewBool(b bool) Value {
	if b {
		return Value{kind: Bool, n: 1}
	}
	return Value{kind: Bool}
}

// NewInt returns an integer of a kind. n must be in the range of the kind.
func NewInt(k Kind, n int64) Value { return Value{kind: k, n: n} }

// NewFloat returns a double precision.
func NewFloat(f float64) Value { return Value{kind: Float8, n: int64(math.Float64bits(f))} }

// NewDecimal returns a numeric.
func NewDecimal(d Decimal) Value { return Value{kind: Numeric, d: d} }

// NewText returns a text.
func NewText(s string) Value { return Value{kind: Text, s: s} }

// NewBytes returns a bytea.
func NewBytes(b string) Value { return Value{kind: Bytea, s: b} }

// NewUUID returns a uuid from its 16 bytes.
func NewUUID(b string) Value { return Value{kind: UUID, s: b} }

// NewDate returns a date from days since 1970-01-01.
func NewDate(days int64) Value { return Value{kind: Date, n: days} }

// NewTimestamp returns a timestamp from microseconds since 1970-01-01.
func NewTimestamp(us int64) Value { return Value{kind: Timestamp, n: us} }

// NewTimestampTZ returns a timestamp with time zone from microseconds since 1970-01-01 UTC.
func NewTimestampTZ(us int64) Value { return Value{kind: TimestampTZ, n: us} }

// NewTime returns a time of day from microseconds since midnight.
func NewTime(us int64) Value { return Value{kind: Time, n: us} }

// NewInterval returns an interval.
func NewInterval(p Period) Value {
	return Value{kind: Interval, n: p.Micros, d: Decimal{hi: int64(p.Months), lo: uint64(int64(p.Days))}}
}

// Kind returns the kind of the value.
func (v Value) Kind() Kind { return v.kind }

// IsNull reports whether the value is null.
func (v Value) IsNull() bool { return v.kind == Null }

// Bool returns a boolean.
func (v Value) Bool() bool { return v.n != 0 }

// Int returns an integer, the days of a date, or the microseconds of a time or timestamp.
func (v Value) Int() int64 { return v.n }

// Float returns a double precision.
func (v Value) Float() float64 { return math.Float64frombits(uint64(v.n)) }

// Decimal returns a numeric, rounded if it has more digits than a Decimal holds. For NaN, an infinity and a number with more than
// MaxDigits before the point, the result is [Decimal.Wide].
func (v Value) Decimal() Decimal {
	if v.d.Wide() {
		if d, err := v.RoundToDecimal(MaxScale); err == nil {
			return d
		}
	}
	return v.d
}

// InlineDecimal is Decimal without rounding: the result is exact or [Decimal.Wide].
func (v Value) InlineDecimal() Decimal { return v.d }

// Text returns a text, or the bytes of another kind with LayoutTexts, such as a bytea or a uuid.
func (v Value) Text() string { return v.s }

// Period returns an interval.
func (v Value) Period() Period {
	return Period{Months: int32(v.d.hi), Days: int32(int64(v.d.lo)), Micros: v.n}
}

// Compare compares two values of the same kind. Neither may be null.
func Compare(a, b Value) int {
	switch a.kind.Layout() {
	case LayoutFloats:
		return CompareFloats(a.Float(), b.Float())
	case LayoutDecimals:
		if a.d.Wide() || b.d.Wide() {
			return numeric.CompareStrings(a.String(), b.String())
		}
		return a.d.Compare(b.d)
	case LayoutTexts:
		if a.kind.Exact() {
			return strings.Compare(a.s, b.s)
		}
		switch a.kind {
		case Array:
			return compareArrays(a, b)
		case Record:
			return compareRecords(a, b)
		case JSONB:
			return jsonb.Compare(a.Document(), b.Document())
		}
		return strings.Compare(a.SortKey(), b.SortKey())
	case LayoutPeriods:
		return a.Period().Compare(b.Period())
	}
	return cmp.Compare(a.n, b.n)
}

// CompareFloats compares floats as SQL does: NaN is equal to itself and greater than all other numbers.
func CompareFloats(a, b float64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	case a == b:
		return 0
	}
	return cmp.Compare(nanRank(a), nanRank(b))
}

// nanRank returns 1 for NaN, 0 otherwise.
func nanRank(f float64) int {
	if f != f {
		return 1
	}
	return 0
}
