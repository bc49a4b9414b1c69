package function

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions by which plans use enums and domains. Their names contain a blank, so no statement can call them by these.
const (
	// EnumRange returns the elements of an array from one enum to another. Either can be null.
	EnumRange = "enum range"
	// CheckDomain returns its first argument unless the second is false. The others are the names of the domain and of its
	// constraint, which is null for NOT NULL.
	CheckDomain = "check domain"
)

var createdTypeFunctions = []Scalar{
	{Name: EnumRange, Args: kind{value.Array, value.Enum, value.Enum}, Result: value.Array, Nulls: true, call: func(a args) (value.Value, error) {
		return value.NewArray(slices.DeleteFunc(a[0].Elements(), func(v value.Value) bool {
			return !a[1].IsNull() && value.Compare(v, a[1]) < 0 || !a[2].IsNull() && value.Compare(v, a[2]) > 0
		})), nil
	}},
	{Name: CheckDomain, Args: kind{value.Null, value.Bool, text, text}, Result: value.Null, Nulls: true, call: func(a args) (value.Value, error) {
		switch {
		case a[1].IsNull() || a[1].Bool():
			return a[0], nil
		case a[3].IsNull():
			return value.Value{}, sqlstate.New(sqlstate.NotNullViolation, "domain %s does not allow null values", a[2].Text())
		}
		return value.Value{}, sqlstate.New(sqlstate.CheckViolation, "value for domain %s violates check constraint %q", a[2].Text(), a[3].Text()).On("", "", a[3].Text())
	}},
}
