package value

import "strings"

// A Definition has the name of an enum or a record type, and its labels or fields. It is a string, so that a [Type] is comparable, and
// carries them to the nodes that run parts of a plan:
//
//	schema | 0 | name | 0 | body
//
// NewEnumType and RecordType write the body.
type Definition string

// split returns the three parts of d. The body remains encoded.
func (d Definition) split() (schema, name, body string) {
	schema, rest, _ := strings.Cut(string(d), "\x00")
	name, body, _ = strings.Cut(rest, "\x00")
	return schema, name, body
}

// Name returns the name of the type, and that of its schema.
func (d Definition) Name() (schema, name string) {
	schema, name, _ = d.split()
	return schema, name
}
