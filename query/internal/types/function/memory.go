package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// The memory of a part into which a function divides a value, with the spare capacity of the list that has it.
const (
	boxedBytes  = 100 // an element of an array as a value.Value
	memberBytes = 150 // a value within a jsonb that is being built
	wordBytes   = 100 // a word of a document, or a piece of a pattern
)

// minDividedBytes is the length from which the parts of a text are counted. Those of shorter ones take little memory.
const minDividedBytes = 16 << 10

// ExpectedBytes estimates the memory that a call needs for its work and its result, so that it can be reserved first.
func (f *Scalar) ExpectedBytes(a []value.Value) (n int64) {
	if f.memory != nil {
		return f.memory(a)
	}
	if f.Result == value.Null || f.Result.Bytes() {
		n = copiedBytes(a)
	}
	for i := range a {
		if a[i].Kind() == value.Array {
			n += boxedBytes * int64(a[i].ElementCount())
		}
	}
	return n
}

// ExpectedCastBytes is Scalar.ExpectedBytes for the conversion of a value to a kind.
func ExpectedCastBytes(v value.Value, to value.Kind) int64 {
	n := copiedBytes(args{v})
	switch from := v.Kind(); {
	case !to.Bytes() || from == to && to != value.Array:
		return 0
	case to == value.JSONB && (from == text || from == value.JSON):
		return n + memberBytes*countParts(v, ",")
	case to == tsvector:
		return n + wordBytes*countWords(v)
	case to == value.Array || from == value.Array || from == value.Record || from == value.JSONB:
		return 2 * n
	}
	return n
}

// memoryEstimates replaces the estimate of Scalar.ExpectedBytes for all overloads of a name.
var memoryEstimates = func() map[string]func(args) int64 {
	all := map[string]func(args) int64{
		"repeat":          func(a args) int64 { return min(lengthOf(a[0])*max(a[1].Int(), 0), MaxTextBytes) },
		"replace":         replaceBytes,
		"array_fill":      fillBytes,
		"array_to_string": func(a args) int64 { return builtBytes(lengthOf(a[0]) + int64(a[0].ElementCount())*totalBytes(a[1:])) },
		"array_replace":   func(a args) int64 { return builtBytes(lengthOf(a[0]) + int64(a[0].ElementCount())*lengthOf(a[2])) },
		"translate":       func(a args) int64 { return copiedBytes(a[:1]) + 4*totalBytes(a[1:]) },
		"decode":          func(a args) int64 { return copiedBytes(a) + 16*countWords(a[0]) },
		"ts_headline":     func(a args) int64 { return copiedBytes(a) + 2*wordBytes*(countWords(a[0])+countWords(a[1])) },
		"||":              editBytes,
	}
	set := func(estimate func(args) int64, names ...string) {
		for _, name := range names {
			all[name] = estimate
		}
	}
	set(func(a args) int64 { return 2 * min(max(a[1].Int(), 0), MaxTextBytes) }, "lpad", "rpad")
	set(func(a args) int64 { return totalBytes(a[:2]) + wordBytes*countParts(a[1], "%") }, "like", "ilike")
	set(func(a args) int64 { return builtBytes(totalBytes(a)) }, ArrayOf, SliceOf, "array_append", "array_prepend", "array_cat",
		"array_remove", "trim_array", "string_to_array", "regexp_split_to_array", RegexpMatches, "concat", "concat_ws")
	set(editBytes, "jsonb_set", "jsonb_set_lax", "jsonb_insert", "jsonb_strip_nulls", "#-", Without, WithoutKeys, WithMember, JSONKeys, JSONValues)
	set(parseBytes, "to_jsonb", ItemAsJSONB, "jsonb_build_array", "jsonb_build_object", PopulateRecord, PopulateRecords)
	// These read their arguments in place, and return a number or a part.
	set(func(args) int64 { return 0 }, ElementOf, "cardinality", "array_length", "array_lower", "array_upper", "array_ndims", "array_dims",
		"array_position", "substring", "left", "right", "btrim", "ltrim", "rtrim", "split_part", FieldOf, JSONElements)
	for _, f := range anyAllComparisons {
		all[f.Name] = all[ElementOf]
	}
	return all
}()

func lengthOf(v value.Value) int64 { return int64(len(v.Text())) }

func totalBytes(a args) (n int64) {
	for i := range a {
		n += lengthOf(a[i])
	}
	return n
}

// copiedBytes is the memory to write the arguments into a buffer, and to make a string of that.
func copiedBytes(a args) int64 { return 2 * totalBytes(a) }

// builtBytes is copiedBytes for a result of n bytes, whose function stops at MaxTextBytes.
func builtBytes(n int64) int64 { return 2 * min(n, MaxTextBytes) }

// countParts counts a separator in a long text.
func countParts(v value.Value, separator string) int64 {
	if len(v.Text()) < minDividedBytes {
		return 0
	}
	return int64(strings.Count(v.Text(), separator))
}

func countWords(v value.Value) int64 {
	return countParts(v, " ") + countParts(v, "\n") + countParts(v, "\t")
}

func replaceBytes(a args) int64 {
	n := lengthOf(a[0])
	if more := lengthOf(a[2]) - lengthOf(a[1]); more*n > minDividedBytes && a[1].Text() != "" {
		n += more * int64(strings.Count(a[0].Text(), a[1].Text()))
	}
	return min(n, MaxTextBytes)
}

func fillBytes(a args) int64 {
	n := lengthOf(a[0]) + 2
	for _, length := range a[1].AllElements() {
		n = min(n*max(length.Int(), 0), MaxTextBytes)
	}
	return builtBytes(n)
}

// editBytes is the estimate for a function that takes its jsonb arguments apart. For others it is the size of a concatenation.
func editBytes(a args) int64 {
	n := min(totalBytes(a), MaxTextBytes)
	for _, v := range a {
		if v.Kind() == value.JSONB && len(v.Text()) >= minDividedBytes {
			n += lengthOf(v) + memberBytes*int64(v.Document().Len())
		}
	}
	return n
}

// parseBytes is the estimate for a function that parses its json arguments, and converts arrays by way of their text.
func parseBytes(a args) int64 {
	n := builtBytes(totalBytes(a))
	for _, v := range a {
		switch v.Kind() {
		case value.JSON:
			n += memberBytes * countParts(v, ",")
		case value.Array:
			n += (boxedBytes + memberBytes) * int64(v.ElementCount())
		}
	}
	return n
}
