package pgwire

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// parseBinary parses a row of the binary format and calls row with its fields, or consumes the header or the
// trailer. It returns the bytes consumed, 0 if it needs more data.
func (l *copyParser) parseBinary(data []byte, row func([][]byte) error) (int, error) {
	if !l.headerRead {
		return l.parseBinaryHeader(data)
	}
	if len(data) < 2 {
		return 0, nil
	}
	n, at := int(int16(binary.BigEndian.Uint16(data))), 2
	if l.ended = n == -1; l.ended {
		return at, nil
	}
	l.fields = l.fields[:0]
	for range n {
		if len(data) < at+4 {
			return 0, nil
		}
		size := int(int32(binary.BigEndian.Uint32(data[at:])))
		if at += 4; size == -1 {
			l.fields = append(l.fields, nil)
			continue
		}
		if size < 0 || size > l.maxRowBytes {
			return 0, errBadCopy("invalid field size")
		}
		if len(data) < at+size {
			return 0, nil
		}
		l.fields = append(l.fields, data[at:at+size:at+size])
		at += size
	}
	l.line++
	return at, row(l.fields)
}

// parseBinaryHeader consumes the header of the binary format. It returns its length, 0 if it needs more data.
func (l *copyParser) parseBinaryHeader(data []byte) (int, error) {
	const fixedBytes = len(copySignature) + 8
	if len(data) < fixedBytes {
		return 0, nil
	}
	flags, extension := binary.BigEndian.Uint32(data[fixedBytes-8:]), binary.BigEndian.Uint32(data[fixedBytes-4:])
	switch {
	case string(data[:len(copySignature)]) != copySignature:
		return 0, errBadCopy("COPY file signature not recognized")
	case flags>>16 != 0: // they change the layout of rows
		return 0, errBadCopy("unrecognized critical flags in COPY file header")
	case int64(extension) > int64(l.maxRowBytes):
		return 0, errBadCopy("invalid COPY file header (wrong length)")
	case len(data) < fixedBytes+int(extension):
		return 0, nil
	}
	l.headerRead = true
	return fixedBytes + int(extension), nil
}

// decodeColumn decodes a binary field to a value of exactly the type t. Unlike a parameter, it is stored without a conversion.
func decodeColumn(data []byte, t value.Type) (v value.Value, err error) {
	switch {
	case t.OfRecords():
		return decodeRecords(data, t)
	case t.Element.Info().Extension != "":
		return decodeCreatedArray(data, t.Element)
	case t.Kind == value.Array && t.Element != value.Enum: // labels are parsed below
		v, err = parseArrayWith(data, func(data []byte, of uint32) (value.Value, error) {
			if declared, _ := declaredType(of); declared.Kind != t.Element && !(plan.IsString(declared) && plan.IsString(t.ElementType())) {
				return value.Value{}, sqlstate.New(sqlstate.DatatypeMismatch, "binary data has array element type %d instead of expected %d (%s)",
					of, system.TypeOID(t.ElementType()), system.NameOf(t.ElementType()))
			}
			return decodeElement(data, of)
		})
	default:
		v, err = decodeParameter(data, system.TypeOID(t), t.Kind, formatBinary)
	}
	if err == nil && (t.Size > 0 || t.Fixed || t.Element == value.Char || t.Definition != "") {
		return value.Parse(v.String(), t)
	}
	return v, err
}
