package row

import (
	"github.com/phantomdb/phantomdb/query/value"
)

// appendArray encodes an array as a text that has the keys of its elements, a zero, the number of dimensions with the length and the
// lower bound of each, and the kind of the elements. No key begins with a zero, so an array sorts before longer ones with the
// same first elements.
func appendArray(b []byte, v value.Value) []byte {
	var inside []byte
	for _, e := range v.AllElements() {
		inside = appendNested(inside, e)
	}
	inside = append(inside, 0)
	dimensions := v.Dimensions()
	inside = appendInt(inside, int64(len(dimensions)))
	for _, d := range dimensions {
		inside = appendInt(inside, int64(d.Length))
	}
	for _, d := range dimensions {
		inside = appendInt(inside, int64(d.Lower))
	}
	return appendEscaped(append(b, present), string(append(inside, byte(v.ElementKind()))))
}

// decodeArray decodes an array key that appendArray wrote, and returns the bytes after it. It fails for an array of
// intervals, whose keys do not determine their values.
func decodeArray(b string) (value.Value, string, error) {
	all, after, err := decodeEscaped(b, value.Bytea)
	inside := all.Text()
	if err != nil || len(inside) < 2 {
		return value.Value{}, "", ErrMalformed
	}
	of := value.Kind(inside[len(inside)-1])
	if !of.Known() {
		return value.Value{}, "", ErrMalformed
	}
	inside = inside[:len(inside)-1]
	var items []value.Value
	for inside != "" && inside[0] != 0 {
		if of == value.Interval {
			return value.Value{}, "", ErrMalformed // which a key does not record
		}
		var v value.Value
		if v, inside, err = DecodeKey(inside, of); err != nil {
			return v, "", err
		}
		items = append(items, v)
	}
	var numbers []int
	for inside = inside[min(1, len(inside)):]; inside != ""; {
		var n int64
		if n, inside, err = decodeInt(inside); err != nil {
			return value.Value{}, "", err
		}
		numbers = append(numbers, int(n))
	}
	if len(numbers) == 0 || numbers[0] < 0 || numbers[0] > value.MaxDimensions || len(numbers) != 1+2*numbers[0] {
		return value.Value{}, "", ErrMalformed
	}
	dimensions := make([]value.Dimension, numbers[0])
	for i := range dimensions {
		dimensions[i] = value.Dimension{Length: numbers[1+i], Lower: numbers[1+len(dimensions)+i]}
	}
	if !hasElementCount(dimensions, len(items)) {
		return value.Value{}, "", ErrMalformed
	}
	return value.NewArray(items, dimensions...), after, nil
}

// hasElementCount reports whether an array with some dimensions has count elements. It divides, because a product could overflow.
func hasElementCount(dimensions []value.Dimension, count int) bool {
	if len(dimensions) == 0 {
		return count == 0
	}
	for _, d := range dimensions {
		if d.Length <= 0 || count%d.Length != 0 {
			return false
		}
		count /= d.Length
	}
	return count == 1
}

// recordKey returns the key of a record: the keys of its fields, and a zero. It serves to sort and hash, and cannot be decoded.
func recordKey(v value.Value) []byte {
	b := []byte{present}
	for _, f := range v.Fields() {
		b = appendNested(b, f)
	}
	return append(b, 0)
}
