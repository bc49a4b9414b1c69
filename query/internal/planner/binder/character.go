package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// The string types convert to each other implicitly, so their order decides the type of a result, and PostgreSQL's preference for
// text that of a comparison. plan.Convert adds and removes the trailing blanks of a bpchar.

// trimmedChar is a bpchar without its trailing blanks. A char(n) compares with it as it is stored, and so can be found by its key.
var trimmedChar = value.Type{Kind: value.Text, Fixed: true}

// charParameter is the type of a parameter that is assigned to a char(n) or compared with one. Clients see a bpchar, but its value
// is a text, which the nodes of all formats can receive.
var charParameter = value.Type{Kind: value.Text, OID: 1042}

// charOperators have an overload whose first operand is a bpchar, and so see its trailing blanks.
var charOperators = []string{"like", "ilike", "~", "~*", "!~", "!~*", "octet_length"}

// commonStringType returns the type of a result that is one of several strings: that of the first, with its length if all have it.
func commonStringType(list []*plan.Expr) (t value.Type) {
	same := true
	for _, e := range list {
		switch {
		case isUntyped(e):
			same = same && plan.IsNullConstant(e)
		case t.Kind == value.Null:
			t = e.Type
		case e.Type.OID != t.OID && !plan.IsChar(t):
			return value.Type{Kind: value.Text}
		default:
			same = same && e.Type == t
		}
	}
	switch {
	case t.Kind == value.Null:
		return value.Type{Kind: value.Text}
	case same:
		return t
	}
	return withoutModifiers(t)
}

// comparedAsChar returns the type in which two strings are compared as bpchar. It reports false if they are compared as text: if
// none is a bpchar, or one is a text.
func comparedAsChar(x, y *plan.Expr) (value.Type, bool) {
	converts := func(e *plan.Expr) bool { return isUntyped(e) || plan.IsChar(e.Type) || e.Type.Varying() }
	switch {
	case !converts(x) || !converts(y):
	case x.Type.Fixed || y.Type.Fixed:
		return trimmedChar, true
	case x.Kind() == value.Char || y.Kind() == value.Char:
		return plan.Bpchar, true
	}
	return value.Type{}, false
}

// convertString converts a string, or an array of strings, to the representation of t. It does not apply the length of t to an
// expression that has a type.
func (b *binder) convertString(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	switch {
	case isUntyped(e):
		return b.setType(e, t)
	case e.Kind() == t.Kind && e.Type.Element == t.Element && e.Type.Fixed == t.Fixed:
		return e, nil
	}
	return plan.Convert(e, t), nil
}

// storedChar returns a type with the representation of a char(n) in place of the kind Char. All releases describe the parameters of
// functions and the columns of views so.
func storedChar(t value.Type) value.Type {
	if plan.ScalarType(t).Kind == value.Char {
		t = plan.WithScalarKind(t, value.Text)
		t.Fixed = true
	}
	return t
}

// storedType returns the type of a new column or index expression for values of type t.
func storedType(t value.Type) value.Type {
	if t.Size > 0 {
		return storedChar(t)
	}
	return t
}

// asField returns the value that an array or a record of char(n) holds for an expression of its element or field type.
func asField(e *plan.Expr) *plan.Expr {
	if e.Type.Fixed {
		return plan.WithBlanks(e)
	}
	return e
}

// withCharFields converts the char(n) fields of a record, or of an array of records, to the kind Char, so that they compare with
// those of another length.
func withCharFields(e *plan.Expr) *plan.Expr {
	var convert func(t value.Type) value.Type
	convert = func(t value.Type) value.Type {
		fields, known := t.Fields()
		if !t.OfRecords() || !known {
			return withoutModifiers(t)
		}
		fields = slices.Clone(fields)
		for i := range fields {
			fields[i].Type = convert(fields[i].Type)
		}
		named := value.RecordType(comparedRecordOID, "", "record", fields) // a cast to an anonymous record changes nothing
		t.OID, t.Definition = named.OID, named.Definition
		return t
	}
	return plan.Convert(e, convert(e.Type))
}

// comparedRecordOID identifies the record types of withCharFields. No type of PostgreSQL has it.
const comparedRecordOID = 1
