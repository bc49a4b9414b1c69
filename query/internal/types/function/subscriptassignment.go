package function

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The names of the functions that implement assignment to subscripts. Their arguments are the old value, the new part, and the
// subscripts, those of arrays as for ElementOf and SliceOf. They return the new value.
const (
	WithElement = "with element"
	WithSlice   = "with slice"
	WithMember  = "with member" // of a jsonb
)

// withElement implements a[i] = x.
func withElement(a args) (value.Value, error) {
	bounds := make(args, 0, 2*len(a))
	for _, subscript := range a[2:] {
		bounds = append(bounds, subscript, subscript)
	}
	part, err := assignedPart(a[0], bounds, false)
	if err != nil {
		return value.Value{}, err
	}
	return replacePart(a[0], part, a[1:2])
}

// withSlice implements a[i:j] = x. A null x changes nothing, except that a null array becomes empty.
func withSlice(a args) (value.Value, error) {
	if a[1].IsNull() && !slices.ContainsFunc(a[2:], value.Value.IsNull) {
		return value.NewArray(a[0].Elements(), a[0].Dimensions()...), nil
	}
	part, err := assignedPart(a[0], a[2:], true)
	if err != nil {
		return value.Value{}, err
	}
	return replacePart(a[0], part, a[1].Elements())
}

// assignedPart returns the subscripts that an assignment sets in an array, which may be null. bounds has the first and the last
// subscript of each dimension. A slice can omit bounds, and the last dimensions.
func assignedPart(array value.Value, bounds args, isSlice bool) ([]value.Dimension, error) {
	dimensions, n := array.Dimensions(), len(bounds)/2
	switch {
	case slices.ContainsFunc(bounds, value.Value.IsNull):
		return nil, sqlstate.New(sqlstate.NullNotAllowed, "array subscript in assignment must not be null")
	case len(dimensions) > 0 && (n > len(dimensions) || n < len(dimensions) && !isSlice):
		return nil, sqlstate.New(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	}
	part := make([]value.Dimension, max(n, len(dimensions)))
	copy(part, dimensions)
	for i := range n {
		low, high := int(bounds[2*i].Int()), int(bounds[2*i+1].Int())
		if isSlice && len(dimensions) == 0 && (low == MinSubscript || high == MaxSubscript) {
			return nil, sqlstate.New(sqlstate.ArraySubscriptError, "array slice subscript must provide both boundaries").
				With("When assigning to a slice of an empty array value, slice boundaries must be fully specified.", "")
		}
		if isSlice && low == MinSubscript {
			low = dimensions[i].Lower
		}
		if isSlice && high == MaxSubscript {
			high = dimensions[i].Upper()
		}
		switch {
		case low > high:
			return nil, sqlstate.New(sqlstate.ArraySubscriptError, "upper bound cannot be less than lower bound")
		case len(dimensions) > 1 && (low < dimensions[i].Lower || high > dimensions[i].Upper()):
			return nil, sqlstate.New(sqlstate.ArraySubscriptError, "array subscript out of range")
		case high == math.MaxInt32:
			return nil, sqlstate.New(sqlstate.ProgramLimit, "array upper bound is too large: %d", high)
		}
		part[i] = value.Dimension{Lower: low, Length: high - low + 1}
	}
	return part, nil
}

// replacePart returns an array whose elements in part are the first ones of source. An array of one dimension grows to include the
// part, with nulls in the gap.
func replacePart(array value.Value, part []value.Dimension, source []value.Value) (value.Value, error) {
	count := 1
	for _, d := range part {
		if count *= d.Length; count > len(source) {
			return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "source array too small")
		}
	}
	dimensions, items := array.Dimensions(), array.Elements()
	switch len(dimensions) {
	case 0:
		return value.NewArray(source[:count], part...), nil
	case 1:
		low, high := min(dimensions[0].Lower, part[0].Lower), max(dimensions[0].Upper(), part[0].Upper())
		if err := jsonb.CheckGap(high - low + 1 - len(items) - count); err != nil {
			return value.Value{}, err
		}
		grown := make([]value.Value, high-low+1)
		copy(grown[dimensions[0].Lower-low:], items)
		items, dimensions[0] = grown, value.Dimension{Lower: low, Length: len(grown)}
	}
	for n, v := range source[:count] {
		at, stride := 0, 1
		for i, d := range slices.Backward(dimensions) {
			at += stride * (part[i].Lower - d.Lower + n%part[i].Length)
			n, stride = n/part[i].Length, stride*d.Length
		}
		items[at] = v
	}
	return value.NewArray(items, dimensions...), nil
}

// withMember implements doc[key] = x. The document must not be null. A null x is the null of JSON.
func withMember(a args) (value.Value, error) {
	path := make([]string, len(a)-2)
	for i, step := range a[2:] {
		if step.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "jsonb subscript in assignment must not be null")
		}
		path[i] = step.Text()
	}
	v := jsonb.Scalar(jsonb.Null)
	if !a[1].IsNull() {
		v = a[1].Document().Node()
	}
	return jsonbOrError(a[0].Document().Assign(path, v))
}
