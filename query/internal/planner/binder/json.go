package binder

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// isDocument reports whether an expression is a json or a jsonb.
func isDocument(e *plan.Expr) bool { return e.Kind() == value.JSON || e.Kind() == value.JSONB }

// documentOperator binds an operator with an operand of type json or jsonb, other than a comparison and ||.
func (b *binder) documentOperator(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	var err error
	written, args := name, []*plan.Expr{left, right}
	switch name {
	case "@>", "<@":
		for i := range args {
			if err == nil {
				args[i], err = b.coerce(args[i], value.Type{Kind: value.JSONB}, "operand")
			}
		}
	default:
		var ok bool
		if ok, err = b.documentArguments(name, args); err == nil && !ok {
			return nil, errNoOperator(name, left, right, at)
		}
	}
	if err != nil && sqlstate.Of(err) != sqlstate.DatatypeMismatch {
		return nil, err
	}
	if err != nil || !isDocument(args[0]) {
		return nil, errNoOperator(name, left, right, at)
	}
	if name == "-" {
		if name = function.Without; isArray(right) {
			name = function.WithoutKeys
		}
		if isArray(right) && right.Type.Element != value.Text {
			return nil, errNoOperator(written, left, right, at)
		}
	}
	e, err := b.callFunction(name, args, at)
	if code := sqlstate.Of(err); code == sqlstate.UndefinedFunction || code == sqlstate.AmbiguousFunction {
		return nil, errNoOperator(written, left, right, at)
	}
	return e, err
}

// documentLists maps JSON functions and operators to the positions of their text[] arguments. documentPaths are those
// whose second argument is a jsonpath, which is stored as text but has no implicit cast from text.
var (
	documentLists = map[string][]int{
		"jsonb_set": {1}, "jsonb_set_lax": {1}, "jsonb_insert": {1}, "jsonb_exists_any": {1}, "jsonb_exists_all": {1}, "jsonb_delete_path": {1},
		"json_object": {0, 1}, "jsonb_object": {0, 1}, "#>": {1}, "#>>": {1}, "#-": {1}, "?|": {1}, "?&": {1},
	}
	documentPaths = []string{"jsonb_path_exists", "jsonb_path_match", "jsonb_path_query_first", "jsonb_path_query_array", function.JSONPathValues, "@?", "@@"}
)

// jsonPathType is the type jsonpath.
var jsonPathType = mustType("jsonpath")

// castToPath binds a cast of text to jsonpath, which checks and normalizes it.
func (b *binder) castToPath(e *plan.Expr, at int) (*plan.Expr, error) {
	e, err := b.coerce(e, jsonPathType, "argument")
	if err != nil {
		return nil, err
	}
	return b.callTyped(function.NormalPath, []*plan.Expr{e}, jsonPathType, at)
}

// documentArguments gives literals the type that a function of documentLists or documentPaths wants. It reports false if an argument
// has another type.
func (b *binder) documentArguments(name string, args []*plan.Expr) (bool, error) {
	want, _ := system.ListOf(value.Type{Kind: value.Text})
	positions := documentLists[name]
	if slices.Contains(documentPaths, strings.TrimSuffix(name, function.WithZone)) {
		want, positions = jsonPathType, []int{1}
	}
	for _, i := range positions {
		if i >= len(args) {
			break
		}
		if !isUntyped(args[i]) && args[i].Type != want {
			return false, nil
		}
		var err error
		if args[i], err = b.coerce(args[i], want, "argument"); err != nil {
			return false, err
		}
	}
	return true, nil
}

func isUnordered(t value.Type) bool { return plan.ScalarType(t).Kind.Info().Unordered }

// checkEquality returns an error if values of the expression's type cannot be compared.
//
// As in PostgreSQL, json has no equality, because it keeps the input's spelling; jsonb has.
func checkEquality(e *plan.Expr) error {
	if isUnordered(e.Type) {
		return sqlstate.New(sqlstate.UndefinedFunction, "could not identify an equality operator for type %s", typeText(e.Type)).At(e.At)
	}
	return checkComparableFields(e)
}

// checkOrder returns an error if values of the expression's type have no order.
func checkOrder(e *plan.Expr) error {
	if isUnordered(e.Type) {
		return sqlstate.New(sqlstate.UndefinedFunction, "could not identify an ordering operator for type %s", typeText(e.Type)).
			With("", "Use an explicit ordering operator or modify the query.").At(e.At)
	}
	return checkComparableFields(e)
}

// checkKeyType returns an error if a key or an index cannot have values of the type.
func checkKeyType(t value.Type, at int) error {
	k := t.Kind
	if k == value.Array {
		k = t.Element
	}
	switch {
	case k.Info().Unordered:
		return errNoDefaultClass(plan.ScalarType(t), opclass.BTree).At(at)
	case k == value.TSQuery, k == value.Record, t.Kind == value.Array && (k == value.Interval || k == value.JSONB):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a key of type %v is not supported", k).At(at)
	}
	return nil
}
