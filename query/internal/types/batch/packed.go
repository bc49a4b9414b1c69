package batch

import (
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Zone is the zone map of a column: its minimum and maximum, and the number of nulls.
type Zone struct {
	// Low and High are the minimum and maximum, or null if all values are null.
	Low, High value.Value
	// Nulls is the number of nulls.
	Nulls int
}

// A Packed is an immutable vector in compressed form. It is safe for concurrent use.
type Packed struct {
	kind  value.Kind
	rows  int
	zone  Zone
	nulls []bool
	// Integers are encoded as differences to base, in the narrowest of the three slices that fits, or in none of
	// them if all are equal (frame of reference). Texts with few distinct values are encoded as indexes into words
	// (dictionary), in offsets8.
	base      int64
	offsets8  []uint8
	offsets16 []uint16
	offsets32 []uint32
	words     []string
	encoded   *dictionary.Encoded // replaces offsets8 and words, if the dictionary is that of the whole column
	plain     *Vector             // the uncompressed values, if compression does not save memory
}

// Pack compresses a vector. The result keeps no reference to it.
func Pack(v *Vector) *Packed { return PackWith(v, nil) }

// PackWith is like Pack, but encodes texts with the dictionary of their column if that suits them. Unpack then sets [Vector.Codes]. d may
// be nil.
func PackWith(v *Vector, d *dictionary.Dictionary) *Packed {
	p := &Packed{kind: v.Kind, rows: v.Len()}
	for i := range p.rows {
		if v.Null(i) {
			p.zone.Nulls++
		}
	}
	if p.zone.Nulls > 0 {
		p.nulls = append([]bool(nil), v.Nulls...)
	}
	switch v.Kind.Layout() {
	case value.LayoutFloats, value.LayoutDecimals, value.LayoutPeriods:
		p.plain = new(Vector)
		p.plain.Append(v, All(p.rows))
	case value.LayoutTexts:
		if d != nil {
			p.encoded = d.Encode(v.Texts, p.nulls)
		}
		if p.encoded != nil {
			v = p.Unpack(new(Vector)) // for a zone that shares no memory with v
		} else {
			v = p.packTexts(v)
		}
	default:
		p.packInts(v)
		return p
	}
	low, high := -1, -1
	for i := range p.rows {
		if v.Null(i) {
			continue
		}
		if low < 0 || Compare(v, i, v, low) < 0 {
			low = i
		}
		if high < 0 || Compare(v, i, v, high) > 0 {
			high = i
		}
	}
	if low >= 0 {
		p.zone.Low, p.zone.High = v.Value(low), v.Value(high)
	}
	return p
}

// packInts stores integers as offsets from the lowest one, in as few bytes as they need (frame of reference), and records
// the zone of the values. If they need more than four bytes, it copies them to p.plain instead.
func (p *Packed) packInts(v *Vector) {
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for i, x := range v.Ints {
		if !v.Null(i) {
			low, high = min(low, x), max(high, x)
		}
	}
	if low > high { // all are null
		return
	}
	p.base, p.zone.Low, p.zone.High = low, value.NewInt(v.Kind, low), value.NewInt(v.Kind, high)
	switch width := uint64(high) - uint64(low); {
	case width == 0:
	case width <= math.MaxUint8:
		p.offsets8 = packOffsets[uint8](v, low)
	case width <= math.MaxUint16:
		p.offsets16 = packOffsets[uint16](v, low)
	case width <= math.MaxUint32:
		p.offsets32 = packOffsets[uint32](v, low)
	default:
		p.plain = new(Vector)
		p.plain.Append(v, All(p.rows))
	}
}

// packOffsets returns the differences to base as a smaller integer type (frame of reference encoding).
func packOffsets[T uint8 | uint16 | uint32](v *Vector, base int64) []T {
	out := make([]T, len(v.Ints))
	for i, x := range v.Ints {
		if !v.Null(i) {
			out[i] = T(x - base)
		}
	}
	return out
}

// packTexts compresses texts with a dictionary if there are at most 256 distinct ones, and otherwise copies them. It
// returns the texts as a vector that shares no memory with v.
func (p *Packed) packTexts(v *Vector) *Vector {
	own := &Vector{Kind: v.Kind, Nulls: p.nulls, Texts: make([]string, p.rows)}
	places, codes := map[string]uint8{}, make([]uint8, p.rows)
	for i, s := range v.Texts {
		if v.Null(i) {
			continue
		}
		at, there := places[s]
		if !there {
			if len(p.words) > math.MaxUint8 {
				p.words = nil
				break
			}
			at = uint8(len(p.words))
			places[strings.Clone(s)] = at
			p.words = append(p.words, "")
		}
		codes[i] = at
	}
	if len(p.words) > 0 || p.zone.Nulls == p.rows {
		for s, at := range places {
			p.words[at] = s
		}
		for i, at := range codes {
			if !v.Null(i) {
				own.Texts[i] = p.words[at]
			}
		}
		p.offsets8 = codes
		return own
	}
	size := 0
	for i, s := range v.Texts {
		if !v.Null(i) {
			size += len(s)
		}
	}
	var all strings.Builder
	all.Grow(size) // Bytes would not count spare capacity
	for i, s := range v.Texts {
		if !v.Null(i) {
			all.WriteString(s)
		}
	}
	rest := all.String()
	for i, s := range v.Texts {
		if !v.Null(i) {
			own.Texts[i], rest = rest[:len(s)], rest[len(s):]
		}
	}
	p.plain = own
	return own
}

// Zone returns the zone map of the vector.
func (p *Packed) Zone() *Zone { return &p.zone }

// Unpack returns the vector, which the caller must not change. It can use buffer, and is then valid until the next use of
// that.
func (p *Packed) Unpack(buffer *Vector) *Vector {
	if p.plain != nil {
		return p.plain
	}
	buffer.Reset(p.kind, p.rows)
	buffer.Nulls = append(buffer.Nulls, p.nulls...)
	switch {
	case p.encoded != nil:
		texts, words := buffer.Texts[:len(p.encoded.Rows)], p.encoded.Words
		for i, code := range p.encoded.Rows {
			texts[i] = words[code]
		}
		buffer.Codes = &p.encoded.Codes
	case p.kind.Bytes():
		if len(p.words) > 0 {
			for i, at := range p.offsets8 {
				buffer.Texts[i] = p.words[at]
			}
		}
	case p.offsets8 != nil:
		unpackOffsets(buffer.Ints, p.offsets8, p.base)
	case p.offsets16 != nil:
		unpackOffsets(buffer.Ints, p.offsets16, p.base)
	case p.offsets32 != nil:
		unpackOffsets(buffer.Ints, p.offsets32, p.base)
	default:
		for i := range buffer.Ints {
			buffer.Ints[i] = p.base
		}
	}
	return buffer
}

// unpackOffsets is the reverse of packOffsets.
func unpackOffsets[T uint8 | uint16 | uint32](out []int64, of []T, base int64) {
	// It is unrolled, because the loop costs more than its body. With a rest that is never empty, slicing is only an addition.
	for len(of) > 8 && len(out) > 8 {
		out[0], out[1], out[2], out[3] = base+int64(of[0]), base+int64(of[1]), base+int64(of[2]), base+int64(of[3])
		out[4], out[5], out[6], out[7] = base+int64(of[4]), base+int64(of[5]), base+int64(of[6]), base+int64(of[7])
		out, of = out[8:], of[8:]
	}
	for i, x := range of {
		out[i] = base + int64(x)
	}
}

// Bytes returns the approximate memory in bytes.
func (p *Packed) Bytes() int64 {
	n := 256 + len(p.nulls) + len(p.offsets8) + 2*len(p.offsets16) + 4*len(p.offsets32)
	for _, s := range p.words {
		n += 16 + len(s)
	}
	if p.encoded != nil {
		return int64(n) + p.encoded.Bytes
	}
	if p.plain != nil {
		return int64(n) + p.plain.Bytes()
	}
	return int64(n)
}
