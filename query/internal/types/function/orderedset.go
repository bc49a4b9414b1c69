package function

import (
	"math"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// OfSorted begins the name of the function that computes an ordered-set aggregate from the sorted array of its values.
	OfSorted = "sorted "
	// BucketOfThresholds is width_bucket with a sorted array of lower bounds.
	BucketOfThresholds = "bucket of thresholds"
)

var orderedSetFunctions = append([]Scalar{
	{Name: OfSorted + "mode", Args: kind{value.Array}, call: mostFrequent},
	{Name: OfSorted + "percentile_disc", Args: kind{value.Null, value.Array}, call: percentiles(discretePercentile)},
	{Name: OfSorted + "percentile_cont", Args: kind{value.Null, value.Array}, call: percentiles(continuousPercentile)},
	{Name: BucketOfThresholds, Args: kind{value.Null, value.Array}, Result: int4, call: bucketOfThresholds},
}, hypotheticalFunctions...)

// mostFrequent returns the first of the most frequent elements of a sorted array, without its nulls.
func mostFrequent(a args) (best value.Value, _ error) {
	list := slices.DeleteFunc(a[0].Elements(), value.Value.IsNull)
	for start, most, i := 0, 0, 0; i < len(list); i++ {
		if value.Compare(list[i], list[start]) != 0 {
			start = i
		}
		if n := i - start + 1; n > most {
			best, most = list[start], n
		}
	}
	return best, nil
}

// percentiles returns the function of a fraction, or an array of them, and a sorted array. pick gets at least one value, and no nulls.
func percentiles(pick func(sorted []value.Value, fraction float64) (value.Value, error)) func(args) (value.Value, error) {
	return func(a args) (_ value.Value, err error) {
		sorted, list := slices.DeleteFunc(a[1].Elements(), value.Value.IsNull), []value.Value{a[0]}
		if a[0].Kind() == value.Array {
			list = a[0].Elements()
		}
		for i, v := range list {
			switch f := v.Float(); {
			case v.IsNull():
			case !(f >= 0 && f <= 1):
				return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "percentile value %v is not between 0 and 1", v)
			case len(sorted) == 0:
				return value.Value{}, nil
			default:
				if list[i], err = pick(sorted, f); err != nil {
					return value.Value{}, err
				}
			}
		}
		if a[0].Kind() == value.Array {
			return value.NewArray(list, a[0].Dimensions()...), nil
		}
		return list[0], nil
	}
}

// discretePercentile implements percentile_disc: it returns the first value whose position reaches the fraction.
func discretePercentile(sorted []value.Value, fraction float64) (value.Value, error) {
	return sorted[max(int(math.Ceil(fraction*float64(len(sorted))))-1, 0)], nil
}

// continuousPercentile interpolates between the two floats or intervals around a fraction.
func continuousPercentile(sorted []value.Value, fraction float64) (value.Value, error) {
	place, part := math.Modf(float64(fraction * float64(len(sorted)-1)))
	low := sorted[int(place)]
	if part == 0 {
		return low, nil
	}
	step, err := value.Calculate(value.Sub, sorted[int(place)+1], low)
	if err == nil {
		step, err = value.Calculate(value.Mul, step, value.NewFloat(part))
	}
	if err != nil {
		return value.Value{}, err
	}
	return value.Calculate(value.Add, low, step)
}

// bucketOfThresholds implements width_bucket of a sorted array: it returns the number of thresholds up to the operand.
func bucketOfThresholds(a args) (value.Value, error) {
	bounds := a[1].Elements()
	switch {
	case len(a[1].Dimensions()) > 1:
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "thresholds must be one-dimensional array")
	case slices.ContainsFunc(bounds, value.Value.IsNull):
		return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "thresholds array must not contain NULLs")
	}
	return value.NewInt(int4, int64(sort.Search(len(bounds), func(i int) bool { return value.Compare(a[0], bounds[i]) < 0 }))), nil
}
