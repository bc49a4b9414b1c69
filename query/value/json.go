package value

import (
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func init() {
	register(JSON, descriptor{info: info{Name: "json", OID: 114, Unordered: true}, layout: LayoutTexts, parse: parseDocument, send: sendBytes, receive: receiveText})
	casts := []cast{{JSON, JSONB, assignment, func(v Value, to Kind) (Value, error) { return parse(v.s, to) }}, {JSONB, JSON, assignment, textAs}}
	for _, k := range []Kind{Bool, Int2, Int4, Int8, Numeric, Float4, Float8} {
		casts = append(casts, cast{JSONB, k, explicit, Value.convertDocument})
	}
	register(JSONB, descriptor{
		info: info{Name: "jsonb", OID: 3802}, layout: LayoutTexts, isInexact: true, parse: parseDocument, send: sendVersionedText, receive: receiveVersionedText, casts: casts,
		append: func(b []byte, v Value) []byte { return v.Document().Append(b) },
	})
}

func textAs(v Value, to Kind) (Value, error) { return NewString(to, v.String()), nil }

// NewJSON returns a json from its text, which must be valid.
func NewJSON(text string) Value { return NewString(JSON, text) }

// NewJSONB returns a jsonb.
func NewJSONB(d jsonb.Doc) Value { return NewString(JSONB, string(d)) }

// Document returns the document of a jsonb.
func (v Value) Document() jsonb.Doc { return jsonb.Doc(v.s) }

// parseDocument parses a json or a jsonb.
func parseDocument(text string, k Kind, _ Locale) (Value, error) {
	if k == JSON {
		return NewJSON(text), jsonb.Check(text)
	}
	d, err := jsonb.Parse(text)
	return NewJSONB(d), err
}

// convertDocument converts a jsonb to a boolean or a number.
func (v Value) convertDocument(k Kind) (Value, error) {
	names := [...]string{jsonb.Null: "null", jsonb.String: "string", jsonb.Number: "numeric", jsonb.False: "boolean", jsonb.True: "boolean", jsonb.Array: "array", jsonb.Object: "object"}
	switch t := v.Document().Type(); {
	case k == Bool && (t == jsonb.False || t == jsonb.True):
		return NewBool(t == jsonb.True), nil
	case k != Bool && t == jsonb.Number:
		n, err := parse(v.Document().Text(), Numeric)
		if err != nil || k == Numeric {
			return n, err
		}
		return n.convertNumber(k)
	case int(t) < len(names):
		return Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot cast jsonb %s to type %v", names[t], k)
	}
	return Value{}, sqlstate.New(sqlstate.DataCorrupted, "malformed jsonb")
}
