package value

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of a record have the kind of each field and, unless it is null, its value, encoded like an element of an array. So records
// compare and print without their type. A char(n) has its trailing blanks, as in an array.

// NewRecord returns a record of some fields.
func NewRecord(fields []Value) Value {
	b := make([]byte, 0, 64)
	for _, v := range fields {
		if b = append(b, byte(v.kind)); v.kind != Null {
			b = appendElement(b, v)
		}
	}
	return Value{kind: Record, s: string(b)}
}

// field decodes the next field of a record. There must be one.
func (r *arrayReader) field() Value {
	if k := Kind(r.readBytes(1)[0]); k != Null {
		return r.element(k)
	}
	return Value{}
}

// Fields returns the fields of a record.
func (v Value) Fields() (fields []Value) {
	for r := (arrayReader{v.s}); r.rest != ""; {
		fields = append(fields, r.field())
	}
	return fields
}

// Field returns field i of a record, counted from 0. It is null if there are fewer.
func (v Value) Field(i int) Value {
	for r := (arrayReader{v.s}); r.rest != ""; i-- {
		if f := r.field(); i == 0 {
			return f
		}
	}
	return Value{}
}

// compareRecords compares records field by field. Null is equal to null, and greater than other values.
func compareRecords(a, b Value) int {
	p, q := arrayReader{a.s}, arrayReader{b.s}
	for p.rest != "" && q.rest != "" {
		switch x, y := p.field(), q.field(); {
		case x.kind != y.kind:
			return cmp.Compare(x.kind-1, y.kind-1) // Null wraps around to the greatest
		case x.kind != Null:
			if c := Compare(x, y); c != 0 {
				return c
			}
		}
	}
	return cmp.Compare(len(p.rest), len(q.rest))
}

// AppendRecord appends a record in text format, such as (1,"a b",). field appends a field that is not null.
func (v Value) AppendRecord(b []byte, field func([]byte, Value) []byte) []byte {
	b = append(b, '(')
	for r := (arrayReader{v.s}); r.rest != ""; {
		if f, at := r.field(), len(b); !f.IsNull() {
			b = quoteField(field(b, f), at)
		}
		if r.rest != "" {
			b = append(b, ',')
		}
	}
	return append(b, ')')
}

// quoteField quotes a field's text, which begins at an index of b, if it could be read as something else.
func quoteField(b []byte, at int) []byte {
	if len(b) > at && !bytes.ContainsAny(b[at:], "\"\\(), \t\n\v\f\r") {
		return b
	}
	text := string(b[at:])
	b = append(b[:at], '"')
	for _, c := range []byte(text) {
		if c == '"' || c == '\\' {
			b = append(b, c)
		}
		b = append(b, c)
	}
	return append(b, '"')
}

// parseRecord parses a record of type t in text format.
func parseRecord(text string, t Type, in Locale) (_ Value, err error) {
	if t.Anonymous() {
		return Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "input of anonymous composite types is not implemented")
	}
	malformed := func(detail string) (Value, error) {
		return Value{}, sqlstate.New(sqlstate.InvalidText, "malformed record literal: %q", text).With(detail, "")
	}
	rest, ok := strings.CutPrefix(strings.Trim(text, " \t\n\v\f\r"), "(")
	if !ok {
		return malformed("Missing left parenthesis.")
	}
	fields, _ := t.Fields()
	values := make([]Value, len(fields))
	for i, f := range fields {
		if i > 0 {
			if rest, ok = strings.CutPrefix(rest, ","); !ok {
				return malformed("Too few columns.")
			}
		}
		field, after := cutField(rest, ",)")
		if after == "" {
			return malformed("Unexpected end of input.")
		}
		if len(after) < len(rest) { // otherwise the field is null
			if values[i], err = ParsePart(field, f.Type, in); err != nil {
				return Value{}, err
			}
		}
		rest = after
	}
	switch {
	case !strings.HasPrefix(rest, ")"):
		return malformed("Too many columns.")
	case rest != ")":
		return malformed("Junk after right parenthesis.")
	}
	return NewRecord(values), nil
}

// cutField returns the first field of a record's text without its quotes and escapes. rest begins with the one of ends
// after it, and is empty if there is none.
func cutField(text, ends string) (field, rest string) {
	var b []byte
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case !quoted && strings.IndexByte(ends, c) >= 0:
			return string(b), text[i:]
		case i+1 < len(text) && (c == '\\' || quoted && c == '"' && text[i+1] == '"'):
			i++
			b = append(b, text[i])
		case c == '"':
			quoted = !quoted
		default:
			b = append(b, c)
		}
	}
	return "", ""
}

// ParsePart is ParseIn for an element of an array or a field of a record, in which a char(n) has its trailing blanks.
func ParsePart(text string, t Type, in Locale) (Value, error) {
	v, err := ParseIn(text, t, in)
	return padElement(v, t), err
}

// convertRecord converts a record, or the text of one, to a record type. convert converts a field.
func convertRecord(v Value, t Type, convert func(Value, Type) (Value, error)) (_ Value, err error) {
	switch {
	case v.kind == Text:
		return parseRecord(v.s, t, Locale{})
	case v.kind == Record && t.Anonymous():
		return v, nil
	}
	fields, _ := t.Fields()
	if v.kind != Record || len(v.Fields()) != len(fields) {
		return Value{}, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %v", v.kind, t)
	}
	values := v.Fields()
	for i, f := range fields {
		if values[i], err = convert(values[i], f.Type); err != nil {
			return Value{}, err
		}
		values[i] = padElement(values[i], f.Type)
	}
	return NewRecord(values), nil
}
