package jsonb

import (
	"encoding/binary"
	"sort"
	"strings"
)

// A Doc is an encoded jsonb. Its first byte has the [Type] and, for arrays and objects, the width of the integers that follow:
//
//	scalar  type, text of the string or number
//	array   type, number of elements, end of each element, elements
//	object  type, number of members, end of each key, end of each value, keys, values
//
// Elements and values are a Doc each. Ends count from the first element, key or value. Keys are sorted by length, then by bytes,
// and each occurs once. Numbers are written as PostgreSQL writes a numeric, with all digits of the input.
//
// The encoding is stored in tables. Methods accept any bytes: they read malformed ones as some other document.
type Doc string

// A Type is the type of a JSON value, as the first byte of a [Doc] has it. Types are in PostgreSQL's order of values.
type Type byte

// The types.
const (
	Null Type = iota
	String
	Number
	False
	True
	Array
	Object

	typeBits  = 0x0f
	widthBits = 4 // the bits of a first byte above the type: the binary logarithm of the width of integers
)

// Type returns the type of the document's root.
func (d Doc) Type() Type {
	if d == "" {
		return Null
	}
	return Type(d[0] & typeBits)
}

// IsContainer reports whether the document is an array or an object.
func (d Doc) IsContainer() bool { return d.Type() == Array || d.Type() == Object }

// Text returns the characters of a string, or the digits of a number.
func (d Doc) Text() string {
	if d == "" {
		return ""
	}
	return string(d[1:])
}

// headerInt returns the i-th integer after the first byte, 0 if the document is too short.
func (d Doc) headerInt(i int) int {
	width := 1 << (d[0] >> widthBits & 3)
	at := 1 + i*width
	if at+width > len(d) {
		return 0
	}
	switch width {
	case 1:
		return int(d[at])
	case 2:
		return int(d[at]) | int(d[at+1])<<8
	}
	return int(binary.LittleEndian.Uint32([]byte(d[at : at+4])))
}

// Len returns the number of elements or members, 0 for a scalar.
func (d Doc) Len() int {
	if !d.IsContainer() {
		return 0
	}
	return min(d.headerInt(0), len(d))
}

// slice returns d[from:to], or the empty Doc if that is out of range.
func (d Doc) slice(from, to int) Doc {
	if from < 0 || from > to || to > len(d) {
		return ""
	}
	return d[from:to]
}

// dataOffset returns the offset of the data that follows a header of n integers.
func (d Doc) dataOffset(n int) int { return 1 + n<<(d[0]>>widthBits&3) }

// Value returns the i-th element of an array, or the i-th value of an object. i must be less than Len.
func (d Doc) Value(i int) Doc {
	n, first, base := d.Len(), 1, 0
	if d.Type() == Object {
		first, base = 1+n, d.headerInt(n)
		base += d.dataOffset(1 + 2*n)
	} else {
		base = d.dataOffset(1 + n)
	}
	from := 0
	if i > 0 {
		from = d.headerInt(first + i - 1)
	}
	return d.slice(base+from, base+d.headerInt(first+i))
}

// Key returns the i-th key of an object, in the order of the encoding.
func (d Doc) Key(i int) string {
	base, from := d.dataOffset(1+2*d.Len()), 0
	if i > 0 {
		from = d.headerInt(i)
	}
	return string(d.slice(base+from, base+d.headerInt(1+i)))
}

// Find returns the index of a key in an object, and whether the object has it.
func (d Doc) Find(key string) (int, bool) {
	if d.Type() != Object {
		return 0, false
	}
	n := d.Len()
	i := sort.Search(n, func(i int) bool { return compareKeys(d.Key(i), key) >= 0 })
	return i, i < n && d.Key(i) == key
}

// Member returns the value of a key.
func (d Doc) Member(key string) (Doc, bool) {
	if i, ok := d.Find(key); ok {
		return d.Value(i), true
	}
	return "", false
}

// Element returns an element of an array. A negative index counts from the end.
func (d Doc) Element(i int) (Doc, bool) {
	if d.Type() != Array {
		return "", false
	}
	if i < 0 {
		i += d.Len()
	}
	if i < 0 || i >= d.Len() {
		return "", false
	}
	return d.Value(i), true
}

// compareKeys compares keys in the order of the encoding.
func compareKeys(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}
