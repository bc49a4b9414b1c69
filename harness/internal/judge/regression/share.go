package regression

import (
	"math"
	"strconv"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A Share is a relative difference: 0.05 means 5 % more. An unknown bound is infinite, and null
// in JSON.
type Share float64

// shareOf converts the logarithm of a ratio. -Inf means that there is no lower bound, so it stays
// infinite instead of becoming -100 %.
func shareOf(log float64) Share {
	if math.IsInf(log, 0) {
		return Share(log)
	}
	return Share(math.Expm1(log))
}

// MarshalJSON writes six significant digits, or null if the share is not finite.
func (s Share) MarshalJSON() ([]byte, error) {
	v := float64(s)
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return []byte("null"), nil
	}
	return strconv.AppendFloat(nil, v, 'g', 6, 64), nil
}

// String formats the share by textfmt.Change.
func (s Share) String() string { return textfmt.Change(float64(s)) }
