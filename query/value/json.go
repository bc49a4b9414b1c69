package value

import (
	"github.com/phantomdb/phantomdb/query/internal/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// NewJSON returns a json from its text, which must be valid.
func NewJSON(text string) Value { return NewString(JSON, text) }

// NewJSONB returns a jsonb.
func NewJSONB(d jsonb.Doc) Value { return NewString(JSONB, string(d)) }

// Document returns the document of a jsonb.
func (v Value) Document() jsonb.Doc { return jsonb.Doc(v.s) }

// parseDocument parses a json or a jsonb.
func parseDocument(text string, k Kind) (Value, error) {
	if _, err := checkedText(text); err != nil {
		return Value{}, err
	}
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
