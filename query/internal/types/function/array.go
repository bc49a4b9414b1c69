package function

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The names of the functions that implement ARRAY[...], subscripts and slices. They contain a blank, so no statement can call them.
const (
	// ArrayOf makes an array of its arguments, with one more dimension if they are arrays.
	ArrayOf = "array of"
	// ElementOf returns the element with some subscripts, null if there is none.
	ElementOf = "element of"
	// SliceOf returns a part of an array, by the first and the last subscript of each dimension. MinSubscript and MaxSubscript
	// represent omitted ones.
	SliceOf      = "slice of"
	MinSubscript = math.MinInt32
	MaxSubscript = math.MaxInt32
	// VectorOf converts a vector of the system catalog, such as an int2vector, to an array.
	VectorOf = "array of vector"
)

// AnyTest returns the name of the function that compares a value with the elements of an array: the operator, and whether all of them
// must pass. Nulls are as in a list of comparisons with OR or AND.
func AnyTest(operator string, all bool) string {
	if all {
		return operator + " all"
	}
	return operator + " any"
}

// anyAllComparisons are the functions of AnyTest.
var anyAllComparisons = func() (list []Scalar) {
	for operator, holds := range map[string]func(order int) bool{
		"=": func(c int) bool { return c == 0 }, "<>": func(c int) bool { return c != 0 }, "<": func(c int) bool { return c < 0 },
		"<=": func(c int) bool { return c <= 0 }, ">": func(c int) bool { return c > 0 }, ">=": func(c int) bool { return c >= 0 },
	} {
		for _, all := range []bool{false, true} {
			list = append(list, Scalar{Name: AnyTest(operator, all), Args: kind{value.Null, value.Array}, Result: value.Bool, Nulls: true, call: func(a args) (value.Value, error) {
				return anyOrAll(a[0], a[1], all, func(x, e value.Value) (value.Value, error) { return value.NewBool(holds(value.Compare(x, e))), nil })
			}})
		}
	}
	return list
}()

// AnyOf returns a function that applies an operator to a value and the elements of an array, as AnyTest does.
func AnyOf(all bool, operator func(x, e value.Value) (value.Value, error)) *Scalar {
	return AnyOfContext(all, func(_ context.Context, x, e value.Value) (value.Value, error) { return operator(x, e) })
}

// AnyOfContext is like AnyOf, for an operator that needs the context of Scalar.CallContext.
func AnyOfContext(all bool, operator func(ctx context.Context, x, e value.Value) (value.Value, error)) *Scalar {
	f := Scalar{Name: "any of array", Args: kind{value.Null, value.Array}, Result: value.Bool, Nulls: true}
	return LocalContext(f, func(ctx context.Context, a args) (value.Value, error) {
		const operatorSteps = 256
		p := interrupt.NewPoller(ctx)
		return anyOrAll(a[0], a[1], all, func(x, e value.Value) (value.Value, error) {
			p.Spend(operatorSteps + len(x.Text()))
			return operator(ctx, x, e)
		})
	})
}

// anyOrAll computes x operator ANY (list), or with all x operator ALL (list), in three-valued logic.
func anyOrAll(x, list value.Value, all bool, operator func(x, e value.Value) (value.Value, error)) (value.Value, error) {
	if list.IsNull() {
		return list, nil
	}
	result := value.NewBool(all)
	for r := list.ReadElements(); r.Len() > 0; {
		e, v := r.Next(), value.Value{}
		if !x.IsNull() && !e.IsNull() {
			var err error
			if v, err = operator(x, e); err != nil {
				return v, err
			}
		}
		switch {
		case v.IsNull():
			result = v
		case v.Bool() != all:
			return v, nil
		}
	}
	return result, nil
}

// The binder knows the types of elements, so these functions need not: their arguments have been converted to one type.
var arrayFunctions = []Scalar{
	{Name: ArrayOf, Result: value.Array, call: arrayOf},
	{Name: ArrayOf, Args: kind{value.Null}, More: true, Result: value.Array, Nulls: true, call: arrayOf},
	{Name: ElementOf, Args: kind{value.Array, int4}, More: true, call: elementOf},
	{Name: SliceOf, Args: kind{value.Array, int4}, More: true, Result: value.Array, call: sliceOf},
	{Name: WithElement, Args: kind{value.Array, value.Null, int4}, More: true, Result: value.Array, Nulls: true, call: withElement},
	{Name: WithSlice, Args: kind{value.Array, value.Array, int4}, More: true, Result: value.Array, Nulls: true, call: withSlice},
	{Name: VectorOf, Args: kind{text}, Result: value.Array, call: vectorOf},
	{Name: "array_append", Args: kind{value.Array, value.Null}, Result: value.Array, Nulls: true, call: func(a args) (value.Value, error) { return insertElement(a[0], a[1], false) }},
	{Name: "array_prepend", Args: kind{value.Null, value.Array}, Result: value.Array, Nulls: true, call: func(a args) (value.Value, error) { return insertElement(a[1], a[0], true) }},
	{Name: "array_cat", Args: kind{value.Array, value.Array}, Result: value.Array, Nulls: true, call: arrayCat},
	{Name: "array_remove", Args: kind{value.Array, value.Null}, Result: value.Array, Nulls: true, call: removeElement},
	{Name: "array_replace", Args: kind{value.Array, value.Null, value.Null}, Result: value.Array, Nulls: true, call: replaceElement},
	{Name: "array_position", Args: kind{value.Array, value.Null}, Result: int4, Nulls: true, call: arrayPosition},
	{Name: "array_position", Args: kind{value.Array, value.Null, int4}, Result: int4, Nulls: true, call: arrayPosition},
	{Name: "array_positions", Args: kind{value.Array, value.Null}, Result: value.Array, Nulls: true, call: arrayPositions},
	{Name: "array_length", Args: kind{value.Array, int4}, Result: int4, call: arrayBound(func(d value.Dimension) int { return d.Length })},
	{Name: "array_lower", Args: kind{value.Array, int4}, Result: int4, call: arrayBound(func(d value.Dimension) int { return d.Lower })},
	{Name: "array_upper", Args: kind{value.Array, int4}, Result: int4, call: arrayBound(value.Dimension.Upper)},
	{Name: "array_ndims", Args: kind{value.Array}, Result: int4, call: func(a args) (value.Value, error) {
		if n := len(a[0].Dimensions()); n > 0 {
			return value.NewInt(int4, int64(n)), nil
		}
		return value.Value{}, nil
	}},
	{Name: "array_dims", Args: kind{value.Array}, Result: text, call: arrayDims},
	{Name: "cardinality", Args: kind{value.Array}, Result: int4, call: func(a args) (value.Value, error) { return value.NewInt(int4, int64(a[0].ElementCount())), nil }},
	{Name: "array_fill", Args: kind{value.Null, value.Array}, Result: value.Array, Nulls: true, call: arrayFill},
	{Name: "array_fill", Args: kind{value.Null, value.Array, value.Array}, Result: value.Array, Nulls: true, call: arrayFill},
	{Name: "trim_array", Args: kind{value.Array, int4}, Result: value.Array, call: trimArray},
	{Name: "string_to_array", Args: kind{text, text}, Result: value.Array, Nulls: true, call: stringToArray},
	{Name: "string_to_array", Args: kind{text, text, text}, Result: value.Array, Nulls: true, call: stringToArray},
	{Name: "array_to_string", Args: kind{value.Array, text}, Result: text, call: arrayToString},
	{Name: "array_to_string", Args: kind{value.Array, text, text}, Result: text, Nulls: true, call: arrayToString},
	{Name: "@>", Args: kind{value.Array, value.Array}, Result: value.Bool, slowCall: containsAll},
	{Name: "<@", Args: kind{value.Array, value.Array}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		return containsAll(ctx, args{a[1], a[0]})
	}},
	{Name: "&&", Args: kind{value.Array, value.Array}, Result: value.Bool, slowCall: arraysOverlap},
}

// dimensionFrom1 returns a dimension of length n whose subscripts begin at 1.
func dimensionFrom1(n int) value.Dimension { return value.Dimension{Lower: 1, Length: n} }

// arrayOf implements ARRAY[...]. Arguments that are arrays must have equal dimensions, and the result has one more.
func arrayOf(a args) (value.Value, error) {
	if !slices.ContainsFunc(a, func(v value.Value) bool { return v.Kind() == value.Array }) {
		if totalBytes(a) > MaxTextBytes && len(a) > 1 {
			return value.Value{}, errTooLong()
		}
		return value.NewArray(a), nil
	}
	var items value.ArrayBuilder
	var inner []value.Dimension
	for i, v := range a {
		d := v.Dimensions()
		if i == 0 {
			inner = d
		}
		if !slices.Equal(inner, d) {
			return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "multidimensional arrays must have array expressions with matching dimensions")
		}
		if err := items.AddElements(v); err != nil {
			return value.Value{}, err
		}
	}
	if len(inner) == value.MaxDimensions {
		return value.Value{}, errDimensions(len(inner) + 1)
	}
	return items.Array(append([]value.Dimension{dimensionFrom1(len(a))}, inner...)...), nil
}

func errDimensions(n int) error {
	return sqlstate.New(sqlstate.ProgramLimit, "number of array dimensions (%d) exceeds the maximum allowed (%d)", n, value.MaxDimensions)
}

// elementOf returns the element of the array a[0] at the subscripts a[1:], null if there is none.
func elementOf(a args) (value.Value, error) {
	dimensions := a[0].Dimensions()
	if len(dimensions) != len(a)-1 {
		return value.Value{}, nil
	}
	at := 0
	for i, d := range dimensions {
		n := int(a[1+i].Int()) - d.Lower
		if n < 0 || n >= d.Length {
			return value.Value{}, nil
		}
		at = at*d.Length + n
	}
	r := a[0].ReadElements()
	for range at {
		r.Next()
	}
	return r.Next(), nil
}

// sliceOf returns a slice of the array a[0]. a[1:] has the first and the last subscript of each dimension. Subscripts are
// limited to the array's bounds, and those of the result begin at 1.
func sliceOf(a args) (value.Value, error) {
	dimensions := a[0].Dimensions()
	if len(dimensions) == 0 || len(dimensions) < (len(a)-1)/2 {
		return value.NewArray(nil), nil
	}
	from, cut := make([]int, len(dimensions)), slices.Clone(dimensions)
	for i := range cut {
		cut[i].Lower = 1
		if 2+2*i < len(a) {
			d := dimensions[i]
			low, high := max(int(a[1+2*i].Int()), d.Lower), min(int(a[2+2*i].Int()), d.Upper())
			if low > high {
				return value.NewArray(nil), nil
			}
			from[i], cut[i].Length = low-d.Lower, high-low+1
		}
	}
	var items value.ArrayBuilder
	for at, e := range a[0].AllElements() {
		inside := true
		for i, d := range slices.Backward(dimensions) {
			n := at%d.Length - from[i]
			inside, at = inside && n >= 0 && n < cut[i].Length, at/d.Length
		}
		if !inside {
			continue
		}
		if err := items.Add(e); err != nil {
			return value.Value{}, err
		}
	}
	return items.Array(cut...), nil
}

// vectorOf converts a vector of the system catalog, such as an int2vector, to an array of its numbers. Its subscripts begin at 0.
func vectorOf(a args) (value.Value, error) {
	var items []value.Value
	for f := range strings.FieldsSeq(a[0].Text()) {
		v, err := value.Parse(f, value.Type{Kind: value.Int8})
		if err != nil {
			return v, err
		}
		items = append(items, v)
	}
	return value.NewArray(items, value.Dimension{Length: len(items)}), nil
}

// insertElement appends an element to an array of at most one dimension, or with first prepends it.
func insertElement(list, e value.Value, first bool) (value.Value, error) {
	if list.IsNull() {
		return value.NewArray(args{e}), nil
	}
	dimensions := list.Dimensions()
	switch {
	case len(dimensions) > 1:
		return value.Value{}, sqlstate.New(sqlstate.DataException, "argument must be empty or one-dimensional array")
	case len(dimensions) == 0:
		return value.NewArray(args{e}), nil
	}
	x, y := list, value.NewArray(args{e})
	if dimensions[0].Length++; first {
		x, y = y, x
	}
	return joinElements(x, y, dimensions)
}

// joinElements returns an array with the elements of x, followed by those of y.
func joinElements(x, y value.Value, dimensions []value.Dimension) (value.Value, error) {
	var items value.ArrayBuilder
	if err := cmp.Or(items.AddElements(x), items.AddElements(y)); err != nil {
		return value.Value{}, err
	}
	return items.Array(dimensions...), nil
}

// arrayCat implements array_cat: an array and one of as many dimensions, or of one less, which is then an element of it. A
// null or empty array leaves the other unchanged.
func arrayCat(a args) (value.Value, error) {
	x, y := a[0], a[1]
	switch {
	case x.IsNull() || !y.IsNull() && len(x.Dimensions()) == 0:
		return y, nil
	case y.IsNull() || len(y.Dimensions()) == 0:
		return x, nil
	}
	p, q := x.Dimensions(), y.Dimensions()
	bad := func() (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "cannot concatenate incompatible arrays").
			With("Arrays with differing dimensions are not compatible for concatenation.", "")
	}
	var all []value.Dimension
	switch len(p) - len(q) {
	case 0:
		all = slices.Clone(p)
		all[0].Length += q[0].Length
	case 1:
		all, q = slices.Clone(p), append([]value.Dimension{dimensionFrom1(1)}, q...)
		all[0].Length++
	case -1:
		all, p = slices.Clone(q), append([]value.Dimension{dimensionFrom1(1)}, p...)
		all[0].Length++
	default:
		return bad()
	}
	if !slices.Equal(p[1:], q[1:]) {
		return bad()
	}
	return joinElements(x, y, all)
}

// notDistinct reports whether two elements are equal. A null is equal to another one.
func notDistinct(x, y value.Value) bool {
	return x.IsNull() && y.IsNull() || !x.IsNull() && !y.IsNull() && value.Compare(x, y) == 0
}

// removeElement implements array_remove: it removes all elements equal to a[1].
func removeElement(a args) (value.Value, error) {
	if a[0].IsNull() {
		return a[0], nil
	}
	dimensions := a[0].Dimensions()
	if len(dimensions) > 1 {
		return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "removing elements from multidimensional arrays is not supported")
	}
	var items value.ArrayBuilder
	for _, e := range a[0].AllElements() {
		if notDistinct(e, a[1]) {
			continue
		}
		if err := items.Add(e); err != nil {
			return value.Value{}, err
		}
	}
	if items.Len() == 0 {
		return value.NewArray(nil), nil
	}
	return items.Array(value.Dimension{Lower: dimensions[0].Lower, Length: items.Len()}), nil
}

// replaceElement implements array_replace: it replaces all elements equal to a[1] by a[2].
func replaceElement(a args) (value.Value, error) {
	if a[0].IsNull() {
		return a[0], nil
	}
	var items value.ArrayBuilder
	for _, e := range a[0].AllElements() {
		if notDistinct(e, a[1]) {
			e = a[2]
		}
		if err := items.Add(e); err != nil {
			return value.Value{}, err
		}
	}
	return items.Array(a[0].Dimensions()...), nil
}

func errMultidimensionalSearch() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "searching for elements in multidimensional arrays is not supported")
}

// arrayPosition implements array_position: the first subscript of a[1] in the array a[0], from a[2] on if given, or NULL.
func arrayPosition(a args) (value.Value, error) {
	if a[0].IsNull() {
		return a[0], nil
	}
	dimensions := a[0].Dimensions()
	switch {
	case len(dimensions) > 1:
		return value.Value{}, errMultidimensionalSearch()
	case len(a) > 2 && a[2].IsNull():
		return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "initial position must not be null")
	}
	for i, e := range a[0].AllElements() {
		at := int64(dimensions[0].Lower + i)
		if notDistinct(e, a[1]) && (len(a) < 3 || at >= a[2].Int()) {
			return value.NewInt(int4, at), nil
		}
	}
	return value.Value{}, nil
}

// arrayPositions implements array_positions: all subscripts of a[1] in the one-dimensional array a[0].
func arrayPositions(a args) (value.Value, error) {
	if a[0].IsNull() {
		return a[0], nil
	}
	dimensions := a[0].Dimensions()
	if len(dimensions) > 1 {
		return value.Value{}, errMultidimensionalSearch()
	}
	var found []value.Value
	for i, e := range a[0].Elements() {
		if notDistinct(e, a[1]) {
			found = append(found, value.NewInt(int4, int64(dimensions[0].Lower+i)))
		}
	}
	return value.NewArray(found), nil
}

// arrayBound returns a SQL function such as array_length(array, n), which applies f to dimension n of the array. Its
// result is null if there is no such dimension.
func arrayBound(f func(value.Dimension) int) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		dimensions, n := a[0].Dimensions(), a[1].Int()
		if n < 1 || n > int64(len(dimensions)) {
			return value.Value{}, nil
		}
		return value.NewInt(int4, int64(f(dimensions[n-1]))), nil
	}
}

// arrayDims implements array_dims: the bounds of an array as text, such as [1:2][1:3], or NULL if it is empty.
func arrayDims(a args) (value.Value, error) {
	dimensions := a[0].Dimensions()
	if len(dimensions) == 0 {
		return value.Value{}, nil
	}
	var b strings.Builder
	for _, d := range dimensions {
		b.WriteString("[" + strconv.Itoa(d.Lower) + ":" + strconv.Itoa(d.Upper()) + "]")
	}
	return value.NewText(b.String()), nil
}

// arrayFill implements array_fill: an array of copies of a[0], with the lengths a[1] and the optional lower bounds a[2].
func arrayFill(a args) (value.Value, error) {
	if a[1].IsNull() || len(a) > 2 && a[2].IsNull() {
		return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "dimension array or low bound array cannot be null")
	}
	lengths := a[1].Elements()
	lowers := slices.Repeat(args{value.NewInt(int4, 1)}, len(lengths))
	if len(a) > 2 {
		lowers = a[2].Elements()
	}
	switch {
	case len(a[1].Dimensions()) > 1 || len(lowers) != len(lengths):
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	case len(lengths) > value.MaxDimensions:
		return value.Value{}, errDimensions(len(lengths))
	case len(lengths) == 0:
		return value.NewArray(nil), nil
	}
	dimensions, n := make([]value.Dimension, len(lengths)), 1
	for i := range dimensions {
		if lengths[i].IsNull() || lowers[i].IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "dimension values cannot be null")
		}
		dimensions[i] = value.Dimension{Lower: int(lowers[i].Int()), Length: int(lengths[i].Int())}
		if n *= dimensions[i].Length; n < 0 || n > value.MaxElements {
			return value.Value{}, sqlstate.New(sqlstate.ProgramLimit, "array size exceeds the maximum allowed (%d)", value.MaxElements)
		}
	}
	var items value.ArrayBuilder
	for range n {
		if err := items.Add(a[0]); err != nil {
			return value.Value{}, err
		}
	}
	return items.Array(dimensions...), nil
}

// trimArray implements trim_array: the array a[0] without the last a[1] elements of its first dimension.
func trimArray(a args) (value.Value, error) {
	dimensions, n := a[0].Dimensions(), a[1].Int()
	length := 0
	if len(dimensions) > 0 {
		length = dimensions[0].Length
	}
	if n < 0 || n > int64(length) {
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscriptError, "number of elements to trim must be between 0 and %d", length)
	}
	if length == 0 {
		return a[0], nil
	}
	last := int64(dimensions[0].Upper()) - n
	return sliceOf(args{a[0], value.NewInt(int4, MinSubscript), value.NewInt(int4, last)})
}

// stringToArray implements string_to_array. With a null delimiter the elements are the characters. Elements equal to the
// optional a[2] become null.
func stringToArray(a args) (value.Value, error) {
	if a[0].IsNull() {
		return a[0], nil
	}
	s := a[0].Text()
	parts := strings.SplitSeq(s, a[1].Text())
	if s == "" {
		return value.NewArray(nil), nil
	} else if !a[1].IsNull() && a[1].Text() == "" {
		parts = slices.Values([]string{s})
	}
	var items value.ArrayBuilder
	for p := range parts {
		var e value.Value
		if len(a) < 3 || a[2].IsNull() || a[2].Text() != p {
			e = value.NewText(p)
		}
		if err := items.Add(e); err != nil {
			return value.Value{}, err
		}
	}
	return items.Array(), nil
}

// arrayToString implements array_to_string. It skips null elements, unless a[2] is a text to write for them.
func arrayToString(a args) (value.Value, error) {
	if a[0].IsNull() || a[1].IsNull() {
		return value.Value{}, nil
	}
	var b []byte
	separator := ""
	for _, e := range a[0].AllElements() {
		if e.IsNull() && len(a) > 2 {
			e = a[2]
		}
		if e.IsNull() {
			continue
		}
		if b, separator = e.Append(append(b, separator...)), a[1].Text(); len(b) > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
	}
	return value.NewText(string(b)), nil
}

// containsAll implements @>: whether the array a[0] has all elements of a[1]. Null is equal to nothing.
func containsAll(ctx context.Context, a args) (value.Value, error) {
	all, p := a[0].Elements(), interrupt.NewPoller(ctx)
	return value.NewBool(!slices.ContainsFunc(a[1].Elements(), func(e value.Value) bool { return !contains(&p, all, e) })), nil
}

// contains reports whether all has an element equal to e. It is false if e is null.
func contains(p *interrupt.Poller, all []value.Value, e value.Value) bool {
	p.Spend(len(all) * (1 + len(e.Text())))
	return !e.IsNull() && slices.ContainsFunc(all, func(o value.Value) bool { return notDistinct(o, e) })
}

// arraysOverlap implements &&: whether two arrays have a common element that is not null.
func arraysOverlap(ctx context.Context, a args) (value.Value, error) {
	all, p := a[0].Elements(), interrupt.NewPoller(ctx)
	return value.NewBool(slices.ContainsFunc(a[1].Elements(), func(e value.Value) bool { return contains(&p, all, e) })), nil
}

// An arrayAgg is array_agg. Its argument is an array of the row's value alone, so that nulls count too. The result is null without
// rows.
type arrayAgg struct {
	items      value.ArrayBuilder
	dimensions []value.Dimension
}

// Add appends the array a[0] along the first dimension. It must not be empty, and its other dimensions must match.
func (g *arrayAgg) Add(a []value.Value) error {
	dimensions := a[0].Dimensions()
	switch {
	case len(dimensions) == 0:
		return sqlstate.New(sqlstate.ArraySubscriptError, "cannot accumulate empty arrays or null arrays")
	case g.dimensions == nil:
		g.dimensions = dimensions
	case !slices.Equal(dimensions[1:], g.dimensions[1:]):
		return sqlstate.New(sqlstate.ArraySubscriptError, "cannot accumulate arrays of different dimensionality")
	default:
		g.dimensions[0].Length++
	}
	return g.items.AddElements(a[0])
}

func (g *arrayAgg) Result() (value.Value, error) {
	if g.items.Len() == 0 {
		return value.Value{}, nil
	}
	return g.items.Array(g.dimensions...), nil
}
