package value

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// RecordOID is the OID of all anonymous record types.
const RecordOID = 2249

// AnyRecord is the type of records whose fields are not known before the statement runs, such as those of a UNION of
// different rows.
var AnyRecord = Type{Kind: Record, OID: RecordOID, Definition: "\x00record\x00"}

// A Field is a part of a record type.
type Field struct {
	Name string
	// Type has the kind Null if the field is always null, as in ROW(NULL).
	Type Type
	// Domain is the qualified name of the field's domain, empty if it has none. Type is then the base type.
	Domain string `json:",omitempty"`
}

// fieldsMark begins the body of a record's Definition. Six numbers and three texts follow for each field. A number ends with
// a colon, and a text has its length before it.
const fieldsMark = "("

// A field has the default collation or asciiCollation. For the latter its first number has a sign, which earlier releases read and ignore.
const (
	asciiCollation Collation = 1
	asciiMark                = "+"
)

// RecordType returns a composite type, or the type of a table's rows.
func RecordType(oid uint32, schema, name string, fields []Field) Type {
	b := []byte(schema + "\x00" + name + "\x00" + fieldsMark)
	for _, f := range fields {
		t, fixed := f.Type, int64(0)
		if t.Fixed {
			fixed = 1
		}
		if t.Collation == asciiCollation {
			b = append(b, asciiMark...)
		}
		for _, n := range [...]int64{int64(t.Kind), int64(t.Element), int64(t.Size), int64(t.Scale), fixed, int64(t.OID)} {
			b = append(strconv.AppendInt(b, n, 10), ':')
		}
		for _, s := range [...]string{f.Name, f.Domain, string(t.Definition)} {
			b = append(append(strconv.AppendInt(b, int64(len(s)), 10), ':'), s...)
		}
	}
	return Type{Kind: Record, OID: oid, Definition: Definition(b)}
}

// AnonymousRecord returns the type of a ROW expression, or of the rows of a subquery.
func AnonymousRecord(fields []Field) Type { return RecordType(RecordOID, "", "record", fields) }

// OfRecords reports whether the type is a record, or an array of records.
func (t Type) OfRecords() bool { return t.Kind == Record || t.Element == Record }

// Anonymous reports whether the type is a record without a name, or an array of such.
func (t Type) Anonymous() bool { return t.OfRecords() && t.OID == RecordOID }

// Fields returns the fields of a record type, or of the elements of an array type. It reports false for AnyRecord, and for types
// of other kinds.
func (t Type) Fields() (fields []Field, known bool) {
	if !t.OfRecords() {
		return nil, false
	}
	_, _, rest := t.Definition.split()
	rest, known = strings.CutPrefix(rest, fieldsMark)
	number := func() int {
		var digits string
		digits, rest, _ = strings.Cut(rest, ":")
		n, _ := strconv.Atoi(digits) // which RecordType has written
		return n
	}
	text := func() (s string) {
		n := number()
		n = min(max(n, 0), len(rest))
		s, rest = rest[:n], rest[n:]
		return s
	}
	for rest != "" {
		isASCII := strings.HasPrefix(rest, asciiMark)
		f := Field{Type: Type{Kind: Kind(number()), Element: Kind(number()), Size: int32(number()), Scale: int32(number()), Fixed: number() == 1, OID: uint32(number())}}
		f.Name, f.Domain, f.Type.Definition = text(), text(), Definition(text())
		if isASCII {
			f.Type.Collation = asciiCollation
		}
		fields = append(fields, f)
	}
	return fields, known
}

// WithFields returns a record type, or an array of one, with the same name and other fields.
func (t Type) WithFields(fields []Field) Type {
	schema, name := t.Definition.Name()
	t.Definition = RecordType(t.OID, schema, name, fields).Definition
	return t
}

// HasField reports whether a field of a record type passes a test, at any depth of records and arrays.
func (t Type) HasField(test func(Field) bool) bool {
	fields, _ := t.Fields()
	return slices.ContainsFunc(fields, func(f Field) bool { return test(f) || f.Type.HasField(test) })
}

// Contains reports whether the kind of the type, of its elements, its bounds or a field passes a test, at any depth.
func (t Type) Contains(test func(Kind) bool) bool {
	has := func(t Type) bool {
		subtype := cmp.Or(t.Element, t.Kind).Subtype()
		return test(t.Kind) || (t.Kind == Array && test(t.Element)) || (subtype != Null && test(subtype))
	}
	return has(t) || (t.OfRecords() && t.HasField(func(f Field) bool { return has(f.Type) }))
}
