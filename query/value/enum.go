package value

import (
	"iter"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of an enum are a sort key, a blank and the label. So values are compared and written without their type. A label that
// is added between two others gets a key between theirs (fractional indexing), and stored values stay as they are.

// The characters of sort keys. Both are greater than the blank, so a key sorts before its extensions.
const (
	firstKeyDigit = '0'
	lastKeyDigit  = 'z'
)

// An EnumType is the name and the values of an enum type. It is a string, so that a [Type] is comparable, and carries its labels to the
// nodes that run parts of a plan:
//
//	schema | 0 | name | 0 | each value, in order, with a 0 after it
type EnumType string

// NewEnumType returns the type of some values, which must be in order.
func NewEnumType(schema, name string, values []Value) EnumType {
	parts := []string{schema, name}
	for _, v := range values {
		parts = append(parts, v.s)
	}
	return EnumType(strings.Join(parts, "\x00") + "\x00")
}

// split returns the three parts of t, which zero bytes separate. The values remain encoded.
func (t EnumType) split() (schema, name, values string) {
	schema, rest, _ := strings.Cut(string(t), "\x00")
	name, values, _ = strings.Cut(rest, "\x00")
	return schema, name, values
}

// Name returns the name of the type, and that of its schema.
func (t EnumType) Name() (schema, name string) {
	schema, name, _ = t.split()
	return schema, name
}

// Values returns the values of the type, in order.
func (t EnumType) Values() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		_, _, rest := t.split()
		for rest != "" {
			v := Value{kind: Enum}
			if v.s, rest, _ = strings.Cut(rest, "\x00"); !yield(v) {
				return
			}
		}
	}
}

// Parse returns the value with a label.
func (t EnumType) Parse(label string) (Value, error) {
	for v := range t.Values() {
		if v.Label() == label {
			return v, nil
		}
	}
	_, name := t.Name()
	return Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input value for enum %s: %q", name, label)
}

// Label returns the label of an enum.
func (v Value) Label() string {
	_, label, _ := strings.Cut(v.s, " ")
	return label
}

func (v Value) sortKey() string {
	key, _, _ := strings.Cut(v.s, " ")
	return key
}

// WithLabel returns an enum with the same sort key, and another label.
func (v Value) WithLabel(label string) Value { return Value{kind: Enum, s: v.sortKey() + " " + label} }

// NewEnumBetween returns an enum that sorts between two others. Either is null at that end of the order.
func NewEnumBetween(before, after Value, label string) Value {
	low, high := before.sortKey(), after.sortKey()
	var key []byte
	for i := 0; ; i++ {
		from, to := byte(firstKeyDigit), byte(lastKeyDigit+1)
		if i < len(low) {
			from = low[i]
		}
		if i < len(high) {
			to = high[i]
		}
		if from+1 < to { // no key ends with the first digit, so another key always fits before one
			return Value{kind: Enum, s: string(append(key, from+1, ' ')) + label}
		}
		if key = append(key, from); from < to {
			high = ""
		}
	}
}

// Relabel returns an enum, or an array of enums, with the labels that the type now has for their sort keys. A value whose
// sort key the type lacks stays as it is.
func (t EnumType) Relabel(v Value) Value {
	if v.kind == Array {
		items := v.Elements()
		for i := range items {
			items[i] = t.Relabel(items[i])
		}
		return NewArray(items, v.Dimensions()...)
	}
	for now := range t.Values() {
		if v.kind == Enum && now.sortKey() == v.sortKey() {
			return now
		}
	}
	return v
}
