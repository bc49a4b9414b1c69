package value

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Value takes up to fifty times the bytes of an encoded element. The types of this file read and write arrays one element at a
// time, so that a long array needs little more memory than its encoding.

// An ElementReader returns the elements of an array, those of several dimensions in row-major order.
type ElementReader struct {
	arrayReader
	of          Kind
	nulls       string // a bitmap, empty if there are none
	next, count int
}

// ReadElements returns a reader at the first element of an array. A null has no elements.
func (v Value) ReadElements() ElementReader {
	r := ElementReader{arrayReader: arrayReader{v.s}}
	h := r.readBytes(2)
	if h == "" || h[1]/2 == 0 {
		return r
	}
	n := 1
	for range min(h[1]/2, MaxDimensions) {
		n *= int(r.uvarint())
		r.varint()
	}
	if r.of = Kind(h[0]); n < 0 || n > 8*len(v.s) && r.of != Null { // corrupt: the bytes cannot hold that many
		return r
	}
	if r.count = n; h[1]&1 == 1 {
		r.nulls = r.readBytes((n + 7) / 8)
	}
	return r
}

// Len returns the number of elements that have not been read.
func (r *ElementReader) Len() int { return r.count - r.next }

// Next returns the next element. Len must be positive.
func (r *ElementReader) Next() Value {
	i := r.next
	if r.next++; i/8 < len(r.nulls) && r.nulls[i/8]>>(i%8)&1 == 1 {
		return Value{}
	}
	return r.element(r.of)
}

// ElementCount returns the number of elements of an array.
func (v Value) ElementCount() int { return v.ReadElements().count }

// AllElements iterates over the elements of an array with their indexes in Elements.
func (v Value) AllElements() iter.Seq2[int, Value] {
	return func(yield func(int, Value) bool) {
		r := v.ReadElements()
		for i := 0; r.Len() > 0 && yield(i, r.Next()); {
			i++
		}
	}
}

// maxArrayBytes bounds an array that is built, with at least one byte for each element.
const maxArrayBytes = 64 << 20

// An ArrayBuilder makes an array of elements, which must be null or of one kind. The zero ArrayBuilder is empty.
type ArrayBuilder struct {
	// SourceBytes is the size of the value that is being converted, if any. The array may be four times as large.
	SourceBytes int

	of          Kind
	data, nulls []byte // nulls is a bitmap up to the last null
	count       int
}

// Add appends an element. It fails if the array exceeds 64 MiB, and what SourceBytes allows.
func (b *ArrayBuilder) Add(v Value) error {
	if limit := max(maxArrayBytes, 4*b.SourceBytes); max(len(b.data)+len(v.s), b.count) > limit {
		return sqlstate.New(sqlstate.ProgramLimit, "array size exceeds the maximum allowed (%d)", limit)
	}
	if v.kind == Null {
		b.nulls = append(b.nulls, make([]byte, b.count/8+1-len(b.nulls))...)
		b.nulls[b.count/8] |= 1 << (b.count % 8)
	} else {
		b.of, b.data = v.kind, appendElement(b.data, v)
	}
	b.count++
	return nil
}

// AddElements appends the elements of an array.
func (b *ArrayBuilder) AddElements(array Value) error {
	for r := array.ReadElements(); r.Len() > 0; {
		if err := b.Add(r.Next()); err != nil {
			return err
		}
	}
	return nil
}

// Len returns the number of elements.
func (b *ArrayBuilder) Len() int { return b.count }

// Array returns the array of the elements so far, as NewArray does.
func (b *ArrayBuilder) Array(dimensions ...Dimension) Value {
	if b.count == 0 {
		return NewArray(nil)
	}
	if len(dimensions) == 0 {
		dimensions = []Dimension{{1, b.count}}
	}
	header := appendArrayHeader(make([]byte, 0, 64), b.of, dimensions, b.nulls != nil)
	if b.nulls != nil {
		header = append(append(header, b.nulls...), make([]byte, (b.count+7)/8-len(b.nulls))...)
	}
	var s strings.Builder
	s.Grow(len(header) + len(b.data))
	s.Write(header)
	s.Write(b.data)
	return Value{kind: Array, s: s.String()}
}

// appendArrayHeader encodes what precedes the bitmap of nulls.
func appendArrayHeader(b []byte, of Kind, dimensions []Dimension, nulls bool) []byte {
	if b = append(b, byte(of), byte(2*len(dimensions))); nulls {
		b[len(b)-1]++
	}
	for _, d := range dimensions {
		b = binary.AppendVarint(binary.AppendUvarint(b, uint64(d.Length)), int64(d.Lower))
	}
	return b
}
