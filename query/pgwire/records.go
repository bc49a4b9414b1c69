package pgwire

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// appendRecord appends a record in binary: the number of fields, and the type, the length and the value of each.
func appendRecord(b []byte, v value.Value, t value.Type) (_ []byte, err error) {
	values := v.Fields()
	fields, _ := t.Fields()
	b = binary.BigEndian.AppendUint32(b, uint32(len(values)))
	for i, f := range values {
		of := typeOfValue(f)
		if i < len(fields) {
			of = fields[i].Type
		}
		b = append(binary.BigEndian.AppendUint32(b, system.TypeOID(of)), 0xff, 0xff, 0xff, 0xff)
		if f.IsNull() {
			continue
		}
		at := len(b) - 4
		if b, err = appendTyped(b, f, of); err != nil {
			return nil, err
		}
		b = setLength(b, at, 4)
	}
	return b, nil
}

// typeOfValue returns the type as which a field of a value.AnyRecord is sent. An enum is sent as a text.
func typeOfValue(v value.Value) value.Type {
	of := func(k value.Kind) value.Type {
		switch k {
		case value.Record:
			return value.AnyRecord
		case value.Null, value.Enum:
			k = value.Text
		}
		return value.Type{Kind: k}
	}
	if v.Kind() == value.Array {
		return value.ArrayOf(of(v.ElementKind()))
	}
	return of(v.Kind())
}

// decodeRecords decodes a record, or an array of records, in binary. The result has exactly the type t.
func decodeRecords(data []byte, t value.Type) (value.Value, error) {
	switch {
	case t.Anonymous():
		return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "input of anonymous composite types is not implemented")
	case t.Kind == value.Array:
		return parseArrayWith(data, func(data []byte, _ uint32) (value.Value, error) { return decodeRecords(data, t.ElementType()) })
	}
	bad := func() (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: a record of %d bytes", len(data))
	}
	if len(data) < 4 {
		return bad()
	}
	fields, _ := t.Fields()
	if n := int32(binary.BigEndian.Uint32(data)); int(n) != len(fields) {
		return value.Value{}, sqlstate.New(sqlstate.DatatypeMismatch, "wrong number of columns: %d, expected %d", n, len(fields))
	}
	values, rest := make([]value.Value, len(fields)), data[4:]
	for i, f := range fields {
		if len(rest) < 8 {
			return bad()
		}
		oid, size := binary.BigEndian.Uint32(rest), int32(binary.BigEndian.Uint32(rest[4:]))
		if rest = rest[8:]; size == -1 {
			continue
		}
		if size < 0 || int(size) > len(rest) {
			return bad()
		}
		var err error
		if values[i], err = decodeField(rest[:size], oid, f.Type); err != nil {
			return value.Value{}, err
		}
		rest = rest[size:]
	}
	if len(rest) > 0 {
		return bad()
	}
	record, err := value.NewLimitedRecord(values)
	if err != nil {
		return value.Value{}, err
	}
	return value.Assign(record, t)
}

// decodeField decodes a field of type t that a client has sent with an OID. Like PostgreSQL, it compares only built-in OIDs: the others
// differ between databases.
func decodeField(data []byte, oid uint32, t value.Type) (value.Value, error) {
	want := system.TypeOID(t)
	switch {
	case oid != want && !system.IsCreatedOID(oid) && !system.IsCreatedOID(want):
		return value.Value{}, sqlstate.New(sqlstate.DatatypeMismatch, "binary data has type %d instead of expected %d (%s) in a record", oid, want, system.NameOf(t))
	case t.OfRecords():
		return decodeRecords(data, t)
	case hasCreatedElements(data, t):
		return decodeCreatedArray(data, t.Element)
	}
	return decodeParameter(data, want, t.Kind, formatBinary)
}
