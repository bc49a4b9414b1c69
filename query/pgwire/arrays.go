package pgwire

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// appendTyped appends a value in the binary format of its type, which may be one of the system catalog, such as an
// array.
func appendTyped(b []byte, v value.Value, t value.Type) ([]byte, error) {
	of, list := system.ElementOf(t)
	switch {
	case t.Kind == value.Array:
		return appendArray(b, v, of)
	case t.Kind == value.Record:
		return appendRecord(b, v, t)
	case t.OID == 0, t.Definition != "":
		return appendBinary(b, v, t.Kind)
	case list:
		return appendVector(b, v, of)
	case t.OID == oidFloat4:
		return binary.BigEndian.AppendUint32(b, math.Float32bits(float32(v.Float()))), nil
	case t.Kind == value.Int8:
		return binary.BigEndian.AppendUint32(b, uint32(v.Int())), nil
	case system.TypeSize(t) == 4:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "type %s is not supported in binary", system.NameOf(t))
	}
	return append(b, v.Text()...), nil
}

// appendArray appends an array in binary: the number of dimensions, whether it has nulls, the element type, the length
// and lower bound of each dimension, and the elements with their lengths.
func appendArray(b []byte, v value.Value, of value.Type) (_ []byte, err error) {
	dimensions, nullsAt := v.Dimensions(), len(b)+7
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(len(dimensions))), 0)
	b = binary.BigEndian.AppendUint32(b, system.TypeOID(of))
	for _, d := range dimensions {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(d.Length)), uint32(d.Lower))
	}
	for r := v.ReadElements(); r.Len() > 0; {
		e := r.Next()
		b = append(b, 0xff, 0xff, 0xff, 0xff)
		if e.IsNull() {
			b[nullsAt] = 1
			continue
		}
		at := len(b) - 4
		if b, err = appendTyped(b, e, of); err != nil {
			return nil, err
		}
		b = setLength(b, at, 4)
	}
	return b, nil
}

// appendVector appends a vector of the system catalog, such as an int2vector, whose numbers have subscripts from 0.
func appendVector(b []byte, v value.Value, of value.Type) ([]byte, error) {
	var list []value.Value
	for number := range strings.FieldsSeq(v.Text()) {
		e, err := value.Parse(number, value.Type{Kind: of.Kind})
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return appendArray(b, value.NewArray(list, value.Dimension{Length: len(list)}), of)
}

// parseArray decodes an array in PostgreSQL's binary format, which names the element type.
func parseArray(data []byte) (value.Value, error) { return parseArrayWith(data, decodeElement) }

// decodeCreatedArray is parseArray for a domain or the type of an extension, whose OID differs between databases.
func decodeCreatedArray(data []byte, k value.Kind) (value.Value, error) {
	return parseArrayWith(data, func(data []byte, _ uint32) (value.Value, error) {
		return decodeParameter(data, k.Info().OID, k, formatBinary)
	})
}

// decodeElement decodes an element of a binary array by the OID of its type. It returns an enum as a text.
func decodeElement(data []byte, of uint32) (value.Value, error) {
	t, err := declaredType(of)
	switch {
	case err != nil:
		return value.Value{}, err
	case system.IsCreatedOID(of), t.Kind == value.Char: // the type of the array decides whether trailing blanks count
		t.Kind = value.Text
	}
	return decodeParameter(data, of, t.Kind, formatBinary)
}

// parseArrayWith is parseArray with a function that decodes the elements.
func parseArrayWith(data []byte, decode func(data []byte, of uint32) (value.Value, error)) (value.Value, error) {
	bad := func() (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: an array of %d bytes", len(data))
	}
	if len(data) < 12 {
		return bad()
	}
	number := func(at int) uint32 { return binary.BigEndian.Uint32(data[at:]) }
	n, of := int(number(0)), number(8)
	if n == 0 {
		return value.NewArray(nil), nil
	}
	if n < 0 || n > value.MaxDimensions || len(data) < 12+8*n || system.IsArrayOID(of) {
		return bad()
	}
	dimensions, all := make([]value.Dimension, n), uint64(1)
	for i := range dimensions {
		dimensions[i] = value.Dimension{Length: int(number(12 + 8*i)), Lower: int(int32(number(16 + 8*i)))}
		if all *= uint64(dimensions[i].Length); all > uint64(len(data)-12-8*n)/4 {
			return bad()
		}
	}
	list, rest := value.ArrayBuilder{SourceBytes: len(data)}, data[12+8*n:]
	for range all {
		if len(rest) < 4 {
			return bad()
		}
		var e value.Value
		var err error
		size := int32(binary.BigEndian.Uint32(rest))
		if rest = rest[4:]; size < -1 || int(size) > len(rest) {
			return bad()
		}
		if size >= 0 {
			e, err = decode(rest[:size], of)
			rest = rest[size:]
		}
		if err == nil {
			err = list.Add(e)
		}
		if err != nil {
			return value.Value{}, err
		}
	}
	if len(rest) > 0 {
		return bad()
	}
	return list.Array(dimensions...), nil
}

// hasCreatedElements reports whether the header of an array in binary has a domain or the type of an extension, so that only t tells
// the kind of its elements.
func hasCreatedElements(data []byte, t value.Type) bool {
	return t.Kind == value.Array && t.Element != value.Enum && len(data) >= 12 && system.IsCreatedOID(binary.BigEndian.Uint32(data[8:]))
}
