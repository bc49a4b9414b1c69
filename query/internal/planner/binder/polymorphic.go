package binder

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A polymorphicType is a pseudo-type that stands for the type of a call's arguments. The parameters of a family share an element
// type: that of anyelement must be the same in all arguments, and that of anycompatible is their common type.
//
// See the PostgreSQL manual, "Polymorphic Types".
type polymorphicType struct {
	compatible bool // the family
	array      bool
	nonArray   bool
	enum       bool
}

var polymorphicTypes = map[string]polymorphicType{
	"anyelement": {}, "anyarray": {array: true}, "anynonarray": {nonArray: true}, "anyenum": {nonArray: true, enum: true},
	"anycompatible": {compatible: true}, "anycompatiblearray": {compatible: true, array: true}, "anycompatiblenonarray": {compatible: true, nonArray: true},
}

// checkPolymorphicResult returns an error if no argument of f determines the type of a polymorphic result.
func checkPolymorphicResult(f *catalog.Function) error {
	for _, result := range append(slices.Clip(f.Outputs), catalog.Argument{SQL: f.Returns}) {
		p, polymorphic := polymorphicTypes[result.SQL]
		if polymorphic && !slices.ContainsFunc(f.Args, func(a catalog.Argument) bool {
			return a.IsPolymorphic() && polymorphicTypes[a.SQL].compatible == p.compatible
		}) {
			return sqlstate.New(sqlstate.InvalidFunction, "cannot determine result data type").
				With("A result of type "+result.SQL+" requires at least one input of a polymorphic type of its family.", "")
		}
	}
	return nil
}

// elementTypes are the element types of the two families in a call. A type is zero if only untyped arguments have its family.
type elementTypes struct{ same, compatible value.Type }

// inferElementTypes determines the element types from the arguments of a call and their parameters. It reports false if the
// arguments do not fit.
func inferElementTypes(params []catalog.Argument, args []*plan.Expr) (elements elementTypes, ok bool) {
	var compatible []*plan.Expr
	for i, a := range params {
		if !a.IsPolymorphic() || isUntyped(args[i]) {
			continue
		}
		t := withoutModifiers(args[i].Type)
		p, ok := polymorphicTypes[a.SQL]
		if !ok { // only a built-in overload has "any", and the pseudo-types of ranges
			if strings.HasSuffix(a.SQL, "range") && (t.Kind.Subtype() == value.Null || t.Kind.IsMultirange() != strings.HasSuffix(a.SQL, "multirange")) {
				return elements, false
			}
			continue
		}
		if p.array && t.Kind != value.Array || p.nonArray && t.Kind == value.Array || p.enum && t.Kind != value.Enum {
			return elements, false
		}
		if p.array {
			t = t.ElementType()
		}
		switch {
		case p.compatible:
			compatible = append(compatible, &plan.Expr{Op: plan.Column, Type: t})
		case elements.same.Kind != value.Null && system.TypeOID(elements.same) != system.TypeOID(t):
			return elements, false
		default:
			elements.same = t
		}
	}
	k, err := commonKind(compatible, "argument")
	if err == nil {
		elements.compatible = withoutModifiers(commonType(compatible, k))
	}
	return elements, err == nil
}

// typeOf returns the type that a parameter or a result has in the call.
func (elements elementTypes) typeOf(a catalog.Argument) (value.Type, error) {
	if !a.IsPolymorphic() {
		return declaredType(a.Type), nil
	}
	p, t := polymorphicTypes[a.SQL], elements.same
	if p.compatible {
		t = elements.compatible
	}
	switch {
	case t.Kind == value.Null:
		return t, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown")
	case p.array && t.Kind == value.Array:
		return t, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", typeText(t))
	case p.nonArray && t.Kind == value.Array, p.enum && t.Kind != value.Enum:
		return t, sqlstate.New(sqlstate.DatatypeMismatch, "type %s does not match %s", typeText(t), a.SQL)
	case p.array:
		return value.ArrayOf(t), nil
	}
	return t, nil
}
