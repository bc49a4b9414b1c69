package plan

import "github.com/phantomdb/phantomdb/query/value"

// The collations, in the order in which one operand's overrides another's. All sort by bytes. In the default one all letters of
// Unicode have a case and a class, in the others only those of ASCII. An explicit collation comes from a COLLATE clause in the
// same expression, and an implicit one from a column or a variable.
const (
	DefaultCollation value.Collation = iota
	ImplicitC
	ExplicitDefault
	ExplicitC
	ExplicitPOSIX
	ExplicitUCSBasic
	// ConflictingCollations is that of operands with different explicit collations.
	ConflictingCollations
)

// ExplicitCollations has the collations by their names.
var ExplicitCollations = map[string]value.Collation{"default": ExplicitDefault, "C": ExplicitC, "POSIX": ExplicitPOSIX, "ucs_basic": ExplicitUCSBasic}

// MergeCollations returns the collation of an operation whose operands have a and b.
func MergeCollations(a, b value.Collation) value.Collation {
	if a != b && min(a, b) >= ExplicitDefault {
		return ConflictingCollations
	}
	return max(a, b)
}

// Implicit returns the collation of a column or a variable that is defined by an expression with c.
func Implicit(c value.Collation) value.Collation {
	if c == DefaultCollation || c == ExplicitDefault {
		return DefaultCollation
	}
	return ImplicitC
}

// Collated returns t with a collation, if it is a type of strings or may become one.
func Collated(t value.Type, c value.Collation) value.Type {
	if IsString(ScalarType(t)) || t.Kind == value.Null {
		t.Collation = c
	}
	return t
}
