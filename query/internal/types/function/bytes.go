package function

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// byteSlice returns the bytes from index from to before index to, from 0. It ignores indexes outside of the text.
func byteSlice(s string, from, to int64) string {
	from, to = max(from, 0), min(to, int64(len(s)))
	if from >= to {
		return ""
	}
	return s[from:to]
}

// substringOfBytes implements substring for bytea: a[2] bytes, or all, from position a[1] on, which counts from 1.
func substringOfBytes(a args) (value.Value, error) {
	from, to := a[1].Int()-1, int64(1)<<40
	if len(a) > 2 {
		if a[2].Int() < 0 {
			return value.Value{}, errNegativeLength()
		}
		to = from + a[2].Int()
	}
	return value.NewBytes(byteSlice(a[0].Text(), from, to)), nil
}

func errNegativeLength() error {
	return sqlstate.New(sqlstate.SubstringError, "negative substring length not allowed")
}

// overlayBytes implements overlay for bytea: a[1] replaces a[3] bytes of a[0], by default its own length, at position a[2].
func overlayBytes(a args) (value.Value, error) {
	s, with, from := a[0].Text(), a[1].Text(), a[2].Int()
	n := optionalInt(a, 3, int64(len(with)))
	if from <= 0 {
		return value.Value{}, errNegativeLength()
	}
	if from+n > math.MaxInt32 {
		return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "integer out of range")
	}
	return value.NewBytes(byteSlice(s, 0, from-1) + with + byteSlice(s, from-1+n, int64(len(s)))), nil
}

// checkedByteaIndex returns the second argument, and an error unless it is an index within the bytea in the first. of
// is the number of indexes per byte: 1 for bytes and 8 for bits.
func checkedByteaIndex(a args, of int64) (i int64, err error) {
	i, n := a[1].Int(), of*int64(len(a[0].Text()))
	if i < 0 || i >= n {
		return 0, sqlstate.New(sqlstate.ArraySubscript, "index %d out of valid range, 0..%d", i, n-1)
	}
	return i, nil
}

// getByte implements get_byte: byte a[1] of the bytea a[0], counted from 0.
func getByte(a args) (value.Value, error) {
	i, err := checkedByteaIndex(a, 1)
	if err != nil {
		return value.Value{}, err
	}
	return value.NewInt(int4, int64(a[0].Text()[i])), nil
}

// setByte implements set_byte: a copy of the bytea a[0] whose byte a[1], counted from 0, is a[2].
func setByte(a args) (value.Value, error) {
	i, err := checkedByteaIndex(a, 1)
	if err != nil {
		return value.Value{}, err
	}
	b := []byte(a[0].Text())
	b[i] = byte(a[2].Int())
	return value.NewBytes(string(b)), nil
}

// getBit implements get_bit: bit a[1] of the bytea a[0]. Bit 0 is the lowest bit of the first byte.
func getBit(a args) (value.Value, error) {
	i, err := checkedByteaIndex(a, 8)
	if err != nil {
		return value.Value{}, err
	}
	return value.NewInt(int4, int64(a[0].Text()[i/8]>>(i%8)&1)), nil
}

// setBit implements set_bit: a copy of the bytea a[0] whose bit a[1] is a[2].
func setBit(a args) (value.Value, error) {
	i, err := checkedByteaIndex(a, 8)
	if err != nil {
		return value.Value{}, err
	}
	if a[2].Int()&^1 != 0 {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "new bit must be 0 or 1")
	}
	b := []byte(a[0].Text())
	b[i/8] = b[i/8]&^(1<<(i%8)) | byte(a[2].Int())<<(i%8)
	return value.NewBytes(string(b)), nil
}

// bitCount implements bit_count: the number of bits that are set in a bytea.
func bitCount(a args) (value.Value, error) {
	n := 0
	for _, c := range []byte(a[0].Text()) {
		n += bits.OnesCount8(c)
	}
	return value.NewInt(value.Int8, int64(n)), nil
}

const bytea = value.Bytea

var byteFunctions = []Scalar{
	{Name: "substring", Args: kind{bytea, int4}, Result: bytea, call: substringOfBytes},
	{Name: "substring", Args: kind{bytea, int4, int4}, Result: bytea, call: substringOfBytes},
	{Name: "overlay", Args: kind{bytea, bytea, int4}, Result: bytea, call: overlayBytes},
	{Name: "overlay", Args: kind{bytea, bytea, int4, int4}, Result: bytea, call: overlayBytes},
	{Name: "position", Args: kind{bytea, bytea}, Result: int4, call: func(a args) (value.Value, error) {
		return value.NewInt(int4, int64(strings.Index(a[0].Text(), a[1].Text())+1)), nil
	}},
	{Name: "btrim", Args: kind{bytea, bytea}, Result: bytea, call: trimBytes(true, true)},
	{Name: "ltrim", Args: kind{bytea, bytea}, Result: bytea, call: trimBytes(true, false)},
	{Name: "rtrim", Args: kind{bytea, bytea}, Result: bytea, call: trimBytes(false, true)},
	{Name: "get_byte", Args: kind{bytea, int4}, Result: int4, call: getByte},
	{Name: "set_byte", Args: kind{bytea, int4, int4}, Result: bytea, call: setByte},
	{Name: "get_bit", Args: kind{bytea, value.Int8}, Result: int4, call: getBit},
	{Name: "set_bit", Args: kind{bytea, value.Int8, int4}, Result: bytea, call: setBit},
	{Name: "bit_count", Args: kind{bytea}, Result: value.Int8, call: bitCount},
	{Name: "convert_from", Args: kind{bytea, text}, Result: text, call: convertFrom},
	{Name: "convert_to", Args: kind{text, text}, Result: bytea, call: func(a args) (value.Value, error) {
		return value.NewBytes(a[0].Text()), checkEncodingName(a[1].Text())
	}},
}

// trimBytes returns a function that removes the bytes of a set from the chosen sides of a bytea.
func trimBytes(left, right bool) func(a args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		s, set := a[0].Text(), [256]bool{}
		for _, c := range []byte(a[1].Text()) {
			set[c] = true
		}
		for left && s != "" && set[s[0]] {
			s = s[1:]
		}
		for right && s != "" && set[s[len(s)-1]] {
			s = s[:len(s)-1]
		}
		return value.NewBytes(s), nil
	}
}

// convertFrom implements convert_from: it checks the encoding's name a[1], and returns the bytea a[0] as text if it is
// valid.
func convertFrom(a args) (value.Value, error) {
	if err := checkEncodingName(a[1].Text()); err != nil {
		return value.Value{}, err
	}
	v := value.NewText(a[0].Text())
	return v, value.Check(v)
}

// checkEncodingName returns an error unless name is a name of UTF-8.
func checkEncodingName(name string) error {
	if plain := strings.ToUpper(strings.NewReplacer("-", "", "_", "").Replace(name)); plain != "UTF8" && plain != "UNICODE" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "the encoding %q is not supported: strings are encoded in UTF8", name)
	}
	return nil
}

// sendFunctions return numbers in the binary format of the protocol.
var sendFunctions = []Scalar{
	{Name: "int2send", Args: kind{value.Int2}, Result: bytea, call: func(a args) (value.Value, error) { return bigEndian(uint64(a[0].Int()), 2), nil }},
	{Name: "int4send", Args: kind{int4}, Result: bytea, call: func(a args) (value.Value, error) { return bigEndian(uint64(a[0].Int()), 4), nil }},
	{Name: "int8send", Args: kind{value.Int8}, Result: bytea, call: func(a args) (value.Value, error) { return bigEndian(uint64(a[0].Int()), 8), nil }},
	{Name: "float4send", Args: kind{value.Float4}, Result: bytea, call: func(a args) (value.Value, error) {
		return bigEndian(uint64(math.Float32bits(float32(a[0].Float()))), 4), nil
	}},
	{Name: "float8send", Args: kind{float8}, Result: bytea, call: func(a args) (value.Value, error) {
		if math.IsNaN(a[0].Float()) { // Go's has a payload
			return bigEndian(0x7ff8<<48, 8), nil
		}
		return bigEndian(math.Float64bits(a[0].Float()), 8), nil
	}},
}

// bigEndian returns the lowest bytes of a number as a bytea.
func bigEndian(n uint64, bytes int) value.Value {
	return value.NewBytes(string(binary.BigEndian.AppendUint64(nil, n)[8-bytes:]))
}
