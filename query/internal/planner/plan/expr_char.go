package plan

import (
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/value"
)

// PostgreSQL's bpchar has two representations. A value of kind Char has its trailing blanks, and compares without them. A char(n)
// is a text without them, as rows and keys store it, and its type restores them. A value does not show that it is a char(n), so the
// conversions from one need a step that is planned here.

// Bpchar is the type of a char without a length.
var Bpchar = value.Type{Kind: value.Char}

// ScalarType returns the type of the elements of an array type, and other types unchanged.
func ScalarType(t value.Type) value.Type {
	if t.Kind == value.Array {
		return t.ElementType()
	}
	return t
}

// IsString reports whether a type is one of PostgreSQL's string category.
func IsString(t value.Type) bool { return t.Kind == value.Text || t.Kind == value.Char }

// isOtherString reports whether a type is a string of an extension. Its casts go through text, for which the rewrites for DateStyle and
// time zones look.
func isOtherString(t value.Type) bool {
	return !IsString(t) && t.Kind.Info().Category == typeinfo.String
}

// IsChar reports whether a type is a bpchar in either representation.
func IsChar(t value.Type) bool { return t.Kind == value.Char || t.Kind == value.Text && t.Fixed }

// WithScalarKind returns t with another kind for its values or, if it is an array type, for its elements.
func WithScalarKind(t value.Type, k value.Kind) value.Type {
	if t.Kind == value.Array {
		t.Element = k
	} else {
		t.Kind = k
	}
	return t
}

// AsChar converts a char(n), or an array of them, to the kind Char. It returns other expressions unchanged.
func AsChar(e *Expr) *Expr {
	if !e.Type.Fixed {
		return e
	}
	t := WithScalarKind(e.Type, value.Char)
	t.Fixed = false
	return cast(e, t)
}

// WithBlanks returns a bpchar as a text with its trailing blanks, which a cast would remove. It returns other expressions unchanged.
func WithBlanks(e *Expr) *Expr {
	switch {
	case e.Kind() == value.Char:
		return NewCall(ScalarFunction("text with blanks", value.Char), e)
	case IsChar(e.Type) && e.Type.Size > 0:
		padded := NewCall(ScalarFunction("rpad", value.Text, value.Int4), e, IntegerConstant(int(e.Type.Size)))
		padded.At = e.At
		return padded
	}
	return e
}

// castOperand returns e in the form in which value.Cast and value.Assign convert it to t as PostgreSQL does.
func castOperand(e *Expr, t value.Type) *Expr {
	from, to := ScalarType(e.Type), ScalarType(t)
	switch {
	case from.Kind != to.Kind && from.Kind != value.Null && isOtherString(to) && (from.Kind != value.Text || from.Fixed),
		isOtherString(t) && e.Kind() == value.Array:
		return Convert(e, WithScalarKind(value.Type{Kind: t.Kind}, value.Text))
	case isOtherString(e.Type) && t.Kind != e.Kind() && t.Kind != value.Text:
		return cast(e, value.Type{Kind: value.Text})
	case e.Kind() == value.Array && t.Kind == value.Array && IsChar(from) && !IsString(to):
		return cast(AsChar(e), value.ArrayOf(value.Type{Kind: value.Text})) // the rewrites for DateStyle and time zones look for texts
	case e.Kind() == value.Array && t.Kind == value.Array && from.Fixed && !to.Fixed, IsChar(e.Type) && t.Kind == value.Char:
		return AsChar(e)
	case IsChar(e.Type) && !IsString(t):
		return WithBlanks(e)
	case to.Kind == value.Char && e.Kind() != value.Null && !IsString(e.Type) && !(IsString(from) && t.Kind == value.Array):
		return cast(e, WithScalarKind(t.Bare(), value.Text)) // for the same rewrites
	}
	return e
}
