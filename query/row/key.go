package row

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/value"
)

// ErrMalformed reports bytes that this package has not encoded.
var ErrMalformed = errors.New("row: malformed")

const (
	null    = 0xff
	present = 1
	middle  = 0x80 // of integers and numerics: zero
)

// IsKeyKind reports whether values of a kind can be decoded from a key. It is false for Null, and for intervals, arrays, records,
// bpchar and jsonb, where different values can have the same key, such as one month and 30 days.
func IsKeyKind(k value.Kind) bool {
	return k != value.Null && k != value.Interval && (k.Exact() || !k.Bytes())
}

// AppendKey appends a value to a key. The encoding preserves the order of values.
func AppendKey(b []byte, v value.Value) []byte {
	if k := v.Kind(); k == value.Array || k == value.Record {
		return append(b, appendNested(nil, v)...) // passing b to a recursive function would move the buffers of all callers to the heap
	}
	return appendScalar(b, v)
}

// appendNested is AppendKey for the elements and fields of arrays and records.
func appendNested(b []byte, v value.Value) []byte {
	switch v.Kind() {
	case value.Array:
		return appendArray(b, v)
	case value.Record:
		return append(b, recordKey(v)...)
	}
	return appendScalar(b, v)
}

// appendScalar is AppendKey for a value that is neither an array nor a record.
func appendScalar(b []byte, v value.Value) []byte {
	switch v.Kind() {
	case value.Null:
		return append(b, null)
	case value.UUID:
		return append(append(b, present), v.Text()...)
	case value.JSONB: // recursive too
		return append(append(b, present), v.Document().AppendKey(nil)...)
	}
	switch v.Kind().Layout() {
	case value.LayoutFloats:
		return appendFloat(append(b, present), v.Float())
	case value.LayoutDecimals:
		if d := v.InlineDecimal(); !d.Wide() {
			var buffer [32]byte // the longest string that stays on the stack
			return appendNumeric(b, string(d.Append(buffer[:0])))
		}
		return appendNumeric(b, v.Text())
	case value.LayoutTexts:
		return appendEscaped(append(b, present), v.SortKey())
	case value.LayoutPeriods:
		days, micros := v.Period().Span()
		return appendInt(appendInt(b, days), micros)
	}
	return appendInt(b, v.Int())
}

// DecodeKey decodes a value that AppendKey has encoded, and returns the bytes after it. Unless the kind is exact, the result
// is only equal to that value.
func DecodeKey(b string, k value.Kind) (v value.Value, rest string, err error) {
	if b == "" {
		return v, "", ErrMalformed
	}
	if b[0] == null {
		return v, b[1:], nil
	}
	if k == value.UUID {
		if len(b) <= value.UUIDBytes || b[0] != present {
			return v, "", ErrMalformed
		}
		return value.NewUUID(b[1 : 1+value.UUIDBytes]), b[1+value.UUIDBytes:], nil
	}
	if k == value.Array {
		return decodeArray(b)
	}
	if k == value.JSONB {
		d, rest, ok := jsonb.DecodeKey(b[1:])
		if !ok || b[0] != present {
			return v, "", ErrMalformed
		}
		return value.NewJSONB(d), rest, nil
	}
	switch k.Layout() {
	case value.LayoutPeriods:
		return decodePeriod(b)
	case value.LayoutFloats:
		return decodeFloat(b, k)
	case value.LayoutDecimals:
		return decodeNumeric(b)
	case value.LayoutTexts:
		if k.Subtype() != value.Null {
			return decodeRange(b, k)
		}
		return decodeEscaped(b, k)
	}
	n, rest, err := decodeInt(b)
	return value.NewInt(k, n), rest, err
}

// DecodeKeyTo is DecodeKey with the result in v, like Reader.NextTo.
func DecodeKeyTo(v *value.Value, b string, k value.Kind) (rest string, err error) {
	if b == "" || b[0] == null || k.Layout() != value.LayoutInts {
		*v, rest, err = DecodeKey(b, k)
		return rest, err
	}
	n, rest, err := decodeInt(b)
	*v = value.NewInt(k, n)
	return rest, err
}

// decodeRange decodes the range or multirange of kind k at the start of the key b, and returns the rest. The functions of a range trust
// its bytes, and would panic.
func decodeRange(b string, k value.Kind) (value.Value, string, error) {
	v, rest, err := decodeEscaped(b, k)
	if err != nil || !value.IsRangeKey(k, v.Text()) {
		return value.Value{}, "", ErrMalformed
	}
	return v, rest, nil
}

// decodePeriod decodes the interval at the start of the key b, and returns the rest. It has months only if the days would overflow.
func decodePeriod(b string) (value.Value, string, error) {
	days, rest, err := decodeInt(b)
	if err != nil || rest == "" {
		return value.Value{}, "", ErrMalformed
	}
	micros, rest, err := decodeInt(rest)
	p := value.Period{Days: int32(days), Micros: micros}
	if int64(p.Days) != days {
		months := min(max(days/30, math.MinInt32), math.MaxInt32)
		p.Months, p.Days = int32(months), int32(days-30*months)
	}
	return value.NewInterval(p), rest, err
}

// appendInt appends the order-preserving encoding of an integer: see the package comment.
func appendInt(b []byte, n int64) []byte {
	u, tag, size := uint64(n), byte(middle), 0
	if n >= 0 {
		size = (bits.Len64(u) + 7) / 8
		tag += byte(size)
	} else {
		size = (bits.Len64(^u) + 7) / 8
		tag -= 1 + byte(size)
	}
	b = append(b, tag)
	for i := size - 1; i >= 0; i-- {
		b = append(b, byte(u>>(8*i)))
	}
	return b
}

// decodeInt decodes the integer at the start of the key b, whose first byte has its sign and length, and returns the rest.
func decodeInt(b string) (n int64, rest string, err error) {
	size := int(b[0]) - middle
	u := uint64(0)
	if size < 0 {
		size, u = -size-1, math.MaxUint64
	}
	if size > 8 || len(b) < 1+size {
		return 0, "", ErrMalformed
	}
	for i := 1; i <= size; i++ {
		u = u<<8 | uint64(b[i])
	}
	if u>>63 == 1 != (b[0] < middle) {
		return 0, "", ErrMalformed
	}
	return int64(u), b[1+size:], nil
}

// appendFloat appends the order-preserving encoding of a float in eight bytes. -0 equals 0, and NaN sorts last.
func appendFloat(b []byte, f float64) []byte {
	u := math.Float64bits(f)
	switch {
	case f == 0:
		u = 0 // also for -0
	case f != f:
		u = math.Float64bits(math.NaN())
	}
	if u>>63 == 1 {
		u = ^u
	} else {
		u |= 1 << 63
	}
	return binary.BigEndian.AppendUint64(b, u)
}

// decodeFloat decodes the float of kind k at the start of the key b, and returns the rest.
func decodeFloat(b string, k value.Kind) (value.Value, string, error) {
	if len(b) < 9 || b[0] != present {
		return value.Value{}, "", ErrMalformed
	}
	u := binary.BigEndian.Uint64([]byte(b[1:9]))
	if u>>63 == 1 {
		u &^= 1 << 63
	} else {
		u = ^u
	}
	return value.NewFloatOf(k, math.Float64frombits(u)), b[9:], nil
}

// appendEscaped appends a text with its zero bytes escaped, and a terminator.
func appendEscaped(b []byte, s string) []byte {
	for {
		i := strings.IndexByte(s, 0)
		if i < 0 {
			return append(append(b, s...), 0, 1)
		}
		b = append(append(b, s[:i]...), 0, 0xff)
		s = s[i+1:]
	}
}

// decodeEscaped decodes the string of kind k at the start of the key b, and returns the rest. The bytes 0x00 0xff stand for
// a zero byte, and 0x00 0x01 end the string.
func decodeEscaped(b string, k value.Kind) (value.Value, string, error) {
	if b[0] != present {
		return value.Value{}, "", ErrMalformed
	}
	b = b[1:]
	var s []byte // the unescaped text, nil while there was no escape sequence
	for {
		i := strings.IndexByte(b, 0)
		if i < 0 || i+1 >= len(b) {
			return value.Value{}, "", ErrMalformed
		}
		switch {
		case b[i+1] == 1 && s == nil:
			return value.NewString(k, b[:i]), b[i+2:], nil
		case b[i+1] == 1:
			return value.NewString(k, string(append(s, b[:i]...))), b[i+2:], nil
		case b[i+1] != 0xff:
			return value.Value{}, "", ErrMalformed
		}
		s = append(append(s, b[:i]...), 0)
		b = b[i+2:]
	}
}
