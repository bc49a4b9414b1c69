package row

import (
	"encoding/binary"
	"math"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// Append encodes the values of a row.
func Append(b []byte, values []value.Value) []byte { return AppendLarge(b, values, nil) }

// appendValue encodes one value, which must not be null, without its kind.
func appendValue(b []byte, v *value.Value) []byte {
	switch v.Kind() {
	case value.UUID:
		return append(b, v.Text()...)
	case value.Float4:
		return binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(v.Float())))
	}
	switch v.Kind().Layout() {
	case value.LayoutFloats:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(v.Float()))
	case value.LayoutDecimals:
		// Most decimals fit in 64 bits. Omit the high half if it is only the sign.
		hi, lo := v.InlineDecimal().Bits()
		scale := byte(v.InlineDecimal().Scale()) << 1
		if hi == int64(lo)>>63 {
			return binary.AppendVarint(append(b, scale), int64(lo))
		}
		if v.InlineDecimal().Wide() {
			scale, hi, lo = 0, wideMark, uint64(len(v.Text()))
		}
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(append(b, scale|1), lo), uint64(hi))
		return append(b, v.Text()...) // which only a wide numeric has
	case value.LayoutTexts:
		return append(binary.AppendUvarint(b, uint64(len(v.Text()))), v.Text()...)
	case value.LayoutPeriods:
		p := v.Period()
		return binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, int64(p.Months)), int64(p.Days)), p.Micros)
	}
	return binary.AppendVarint(b, v.Int())
}

// Decode decodes a row with at most len(kinds) columns into values. Columns that the row does not have are
// null. Texts share memory with b.
func Decode(b string, kinds []value.Kind, values []value.Value) error {
	r := Reader{rest: b}
	if err := r.Begin(len(kinds)); err != nil {
		return err
	}
	for i, k := range kinds {
		values[i] = r.Next(k)
	}
	return r.End()
}

// A Reader decodes the values of a row one by one. It is for one goroutine.
type Reader struct {
	nulls, rest string
	columns     int   // number of columns in the row
	column      int   // index of the next column
	at          int   // index of the current column
	large       []int // indexes of the references: see Large
	bad         bool
}

// Read returns a reader of a row with at most that many columns.
func Read(b string, columns int) (Reader, error) {
	r := Reader{rest: b}
	err := r.Begin(columns)
	return r, err
}

// Begin decodes the row's number of columns and its bitmap of nulls. It returns ErrMalformed if the row has more than
// columns.
func (r *Reader) Begin(columns int) error {
	u := r.uvarint()
	if r.bad || u > uint64(columns) {
		return ErrMalformed
	}
	r.columns = int(u)
	n := (r.columns + 7) / 8
	if len(r.rest) < n {
		return ErrMalformed
	}
	r.nulls, r.rest = r.rest[:n], r.rest[n:]
	return nil
}

// Has reports whether the row has the next column. Rows that are older than a column do not have it.
func (r *Reader) Has() bool { return r.column < r.columns }

// Next returns the value of the next column, which has kind k. It returns null if the row does not have the column, or is
// malformed: End reports the latter. For a large value it returns the encoded reference: see Large.
func (r *Reader) Next(k value.Kind) value.Value {
	i := r.column
	r.column++
	r.at = i
	if i >= r.columns || r.nulls[i/8]>>(i%8)&1 == 1 {
		return value.Value{}
	}
	switch k.Layout() {
	case value.LayoutFloats:
		return value.NewFloatOf(k, r.float(k))
	case value.LayoutDecimals:
		tag := r.readBytes(1)
		if tag == "" {
			return value.Value{}
		}
		var hi int64
		var lo uint64
		if tag[0]&1 == 0 {
			n := r.varint()
			hi, lo = n>>63, uint64(n)
		} else {
			lo = r.fixed64()
			hi = int64(r.fixed64())
		}
		d, ok := value.DecimalOfBits(hi, lo, int(tag[0]>>1))
		if !ok {
			return r.wideNumeric(hi, lo)
		}
		return value.NewDecimal(d)
	case value.LayoutTexts:
		return value.NewString(k, r.bytes(k))
	case value.LayoutPeriods:
		p := value.Period{Months: int32(r.varint())}
		p.Days = int32(r.varint())
		p.Micros = r.varint()
		return value.NewInterval(p)
	}
	return value.NewInt(k, r.varint())
}

// NextTo is Next with the result in v. That is faster: the processor stalls on copying a result whose fields it has just stored.
func (r *Reader) NextTo(v *value.Value, k value.Kind) {
	i, layout := r.column, k.Layout()
	switch {
	case i >= r.columns || r.nulls[i/8]>>(i%8)&1 == 1 || (layout != value.LayoutInts && layout != value.LayoutTexts):
		*v = r.Next(k)
	case layout == value.LayoutInts:
		r.column, r.at = i+1, i
		*v = value.NewInt(k, r.varint())
	default:
		r.column, r.at = i+1, i
		*v = value.NewString(k, r.bytes(k))
	}
}

// wideMark replaces the high half of the coefficient of a wide numeric. No Decimal has it.
const wideMark = math.MinInt64

// wideNumeric decodes the text of a wide numeric, given the two halves that replace its coefficient. If there is no such
// numeric, it marks the row as malformed and returns 0.
func (r *Reader) wideNumeric(mark int64, length uint64) value.Value {
	v, ok := value.ParseWide(r.readBytes(int(length)))
	if !ok || mark != wideMark {
		r.bad = true
		return value.NewDecimal(value.Decimal{})
	}
	return v
}

// End returns ErrMalformed if the row was malformed or has further bytes.
func (r *Reader) End() error {
	if r.bad || r.rest != "" {
		return ErrMalformed
	}
	return nil
}

// readBytes returns the next n bytes. If there are fewer, or n is negative, it marks the row as malformed and returns
// none.
func (r *Reader) readBytes(n int) string {
	if n < 0 || n > len(r.rest) {
		r.bad, r.rest = true, ""
		return ""
	}
	s := r.rest[:n]
	r.rest = r.rest[n:]
	return s
}

// fixed64 decodes eight bytes, little-endian. If there are fewer, it marks the row as malformed and returns 0.
func (r *Reader) fixed64() uint64 {
	s := r.readBytes(8)
	if s == "" {
		return 0
	}
	return binary.LittleEndian.Uint64([]byte(s))
}

// uvarint reads an unsigned varint. If there is none, it marks the row as malformed and returns 0.
func (r *Reader) uvarint() (u uint64) {
	for i := range min(len(r.rest), binary.MaxVarintLen64) {
		c := r.rest[i]
		u |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			r.rest = r.rest[i+1:]
			return u
		}
	}
	r.readBytes(-1)
	return 0
}

func (r *Reader) varint() int64 {
	u := r.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// float decodes a value of a kind with LayoutFloats.
func (r *Reader) float(k value.Kind) float64 {
	if k != value.Float4 {
		return math.Float64frombits(r.fixed64())
	}
	s := r.readBytes(4)
	if s == "" {
		return 0
	}
	return float64(math.Float32frombits(binary.LittleEndian.Uint32([]byte(s))))
}

// bytes decodes a value of a kind with LayoutTexts. For a large value it returns the encoded reference: see largeReference.
func (r *Reader) bytes(k value.Kind) string {
	if k == value.UUID {
		return r.readBytes(value.UUIDBytes)
	}
	n := r.uvarint()
	if n > uint64(len(r.rest)) {
		return r.largeReference(n)
	}
	return r.readBytes(int(n))
}

// largeReference decodes a text whose length n exceeds the row. If n is largeMark, it returns the reference to a large
// value and records the column in r.large. Otherwise it marks the row as malformed.
func (r *Reader) largeReference(n uint64) string {
	if n != largeMark {
		return r.readBytes(-1)
	}
	r.large = append(r.large, r.at)
	return r.readBytes(largeBytes)
}

// NextInto is Next with the result in a vector of that kind at index i, which must not be null yet. A nil
// vector skips the value.
func (r *Reader) NextInto(v *batch.Vector, i int, k value.Kind) {
	at := r.column
	r.at = at
	null := at >= r.columns || r.nulls[at/8]>>(at%8)&1 == 1
	switch {
	case null && v != nil:
		v.SetNull(i)
		fallthrough
	case null:
		r.column++
		return
	}
	switch k.Layout() {
	case value.LayoutDecimals, value.LayoutPeriods:
		if x := r.Next(k); v != nil {
			v.Set(i, x)
		}
		return
	case value.LayoutFloats:
		if f := r.float(k); v != nil {
			v.Floats[i] = f
		}
	case value.LayoutTexts:
		if s := r.bytes(k); v != nil {
			v.Texts[i] = s
		}
	default:
		if n := r.varint(); v != nil {
			v.Ints[i] = n
		}
	}
	r.column++
}
