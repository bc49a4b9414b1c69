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

// NewEnumType returns the definition of an enum with some values, which must be in order. Its body has each, with a 0 after it.
func NewEnumType(schema, name string, values []Value) Definition {
	parts := []string{schema, name}
	for _, v := range values {
		parts = append(parts, v.s)
	}
	return Definition(strings.Join(parts, "\x00") + "\x00")
}

// Values returns the values of an enum, in order.
func (d Definition) Values() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		_, _, rest := d.split()
		for rest != "" {
			v := Value{kind: Enum}
			if v.s, rest, _ = strings.Cut(rest, "\x00"); !yield(v) {
				return
			}
		}
	}
}

// Parse returns the value with a label.
func (d Definition) Parse(label string) (Value, error) {
	for v := range d.Values() {
		if v.Label() == label {
			return v, nil
		}
	}
	_, name := d.Name()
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
func (d Definition) Relabel(v Value) Value {
	if v.kind == Array {
		items := v.Elements()
		for i := range items {
			items[i] = d.Relabel(items[i])
		}
		return NewArray(items, v.Dimensions()...)
	}
	for now := range d.Values() {
		if v.kind == Enum && now.sortKey() == v.sortKey() {
			return now
		}
	}
	return v
}
