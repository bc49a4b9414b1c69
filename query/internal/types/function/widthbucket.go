package function

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// widthBucket implements width_bucket: the number of a value's bucket, among n equal ones between two bounds in either
// order. It is 0 or n+1 outside the bounds.
func widthBucket(a args) (value.Value, error) {
	x, low, high, n := a[0], a[1], a[2], a[3].Int()
	bad := func(reason string) (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidWidthBucket, "%s", reason)
	}
	if n <= 0 {
		return bad("count must be greater than zero")
	}
	switch {
	case isNaN(x) || isNaN(low) || isNaN(high):
		return bad("operand, lower bound, and upper bound cannot be NaN")
	case !low.Finite() || !high.Finite():
		return bad("lower and upper bounds must be finite")
	}
	down := value.Compare(low, high)
	if down == 0 {
		return bad("lower bound cannot equal upper bound")
	}
	bucket := int64(0)
	switch {
	case value.Compare(x, low)*down > 0:
	case value.Compare(x, high)*down <= 0:
		bucket = n + 1
	default:
		at, err := bucketAt(x, low, high, n)
		if err != nil {
			return value.Value{}, err
		}
		bucket = at + 1
	}
	if bucket > math.MaxInt32 {
		return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "integer out of range")
	}
	return value.NewInt(int4, bucket), nil
}

// bucketAt returns (x - low) * n / (high - low), rounded down.
func bucketAt(x, low, high value.Value, n int64) (int64, error) {
	if x.Kind() == value.Float8 {
		part, whole := x.Float()-low.Float(), high.Float()-low.Float()
		if math.IsInf(whole, 0) { // the halves do not overflow
			half := func(v value.Value) float64 { return float64(v.Float() / 2) }
			part, whole = half(x)-half(low), half(high)-half(low)
		}
		return min(int64(part/whole*float64(n)), n-1), nil // the quotient can be rounded up to 1
	}
	part, whole := x.Number().Sub(low.Number()), high.Number().Sub(low.Number())
	quotient, err := part.Mul(numeric.FromInt(n)).DivTrunc(whole)
	return quotient.Coefficient().Int64(), err
}

// isNaN reports whether a float or a numeric is NaN.
func isNaN(v value.Value) bool { return !v.Finite() && v.String() == "NaN" }
