package value

import (
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Dates and timestamps can be infinite: later or earlier than all others.
const (
	InfiniteFuture = math.MaxInt64
	InfinitePast   = math.MinInt64
)

// Infinite reports whether a date or timestamp is infinity or -infinity.
func (v Value) Infinite() bool { return v.kind.Day() && isInfinite(v.n) }

func isInfinite(n int64) bool { return n == InfiniteFuture || n == InfinitePast }

// parseInfinity returns InfiniteFuture for "infinity" and InfinitePast for "-infinity", in any case. Otherwise found is
// false.
func parseInfinity(text string) (n int64, found bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "infinity", "+infinity":
		return InfiniteFuture, true
	case "-infinity":
		return InfinitePast, true
	}
	return 0, false
}

// appendInfinity appends "-infinity" if n is InfinitePast, and "infinity" otherwise.
func appendInfinity(b []byte, n int64) []byte {
	if n == InfinitePast {
		b = append(b, '-')
	}
	return append(b, "infinity"...)
}

// calculateInfinite returns a + b or a - b if an operand is an infinite date or timestamp. An interval or a number b
// leaves a unchanged. If b is a date or timestamp too, it returns an error.
func calculateInfinite(a, b Value) (Value, error) {
	if b.kind.Day() {
		return Value{}, errInfiniteDifference()
	}
	return a, nil
}

func errInfiniteDifference() error {
	return sqlstate.New(sqlstate.DatetimeOutOfRange, "cannot subtract infinite timestamps")
}
