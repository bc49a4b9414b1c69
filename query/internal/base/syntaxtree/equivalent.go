package syntaxtree

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Equivalent reports whether parsed, a result of the parser, says the same as tree. They may differ in locations, in the
// spelling of built-in types and of calls, and in how a chain of AND or of OR is nested. tree may have nodes that a program has built,
// which leave enums unset.
func Equivalent(tree, parsed *pgquery.Node) bool {
	return equivalent(tree.ProtoReflect(), parsed.ProtoReflect())
}

func equivalent(tree, parsed protoreflect.Message) bool {
	switch a := tree.Interface().(type) {
	case *pgquery.Node:
		kinds := tree.Descriptor().Oneofs().Get(0)
		kind := tree.WhichOneof(kinds)
		return kind == parsed.WhichOneof(kinds) && (kind == nil || equivalent(tree.Get(kind).Message(), parsed.Get(kind).Message()))
	case *pgquery.BoolExpr:
		b, _ := parsed.Interface().(*pgquery.BoolExpr)
		return a.Boolop == b.Boolop && slices.EqualFunc(appendTerms(nil, a), appendTerms(nil, b), Equivalent)
	case *pgquery.TypeName:
		b, _ := parsed.Interface().(*pgquery.TypeName)
		sameForm := a.Setof == b.Setof && a.PctType == b.PctType && (len(a.ArrayBounds) > 0) == (len(b.ArrayBounds) > 0)
		return sameForm && slices.EqualFunc(WithoutCatalog(a.Names), WithoutCatalog(b.Names), Equivalent) && slices.EqualFunc(a.Typmods, b.Typmods, Equivalent)
	}
	fields := tree.Descriptor().Fields()
	for i := range fields.Len() {
		if !equivalentField(fields.Get(i), tree, parsed) {
			return false
		}
	}
	return true
}

func equivalentField(field protoreflect.FieldDescriptor, tree, parsed protoreflect.Message) bool {
	switch field.Name() {
	case "location", "name_location", "funcformat", "row_format":
		return true
	}
	if !tree.Has(field) {
		return !parsed.Has(field) || field.Kind() == protoreflect.EnumKind
	}
	a, b := tree.Get(field), parsed.Get(field)
	switch {
	case !parsed.Has(field):
		return false
	case field.Kind() != protoreflect.MessageKind:
		return a.Equal(b)
	case !field.IsList():
		return equivalent(a.Message(), b.Message())
	}
	same := a.List().Len() == b.List().Len()
	for i := 0; same && i < a.List().Len(); i++ {
		same = equivalent(a.List().Get(i).Message(), b.List().Get(i).Message())
	}
	return same
}

// appendTerms appends the operands of e. A nested AND in an AND, or OR in an OR, contributes its own operands.
func appendTerms(list []*pgquery.Node, e *pgquery.BoolExpr) []*pgquery.Node {
	for _, n := range e.Args {
		if inner := n.GetBoolExpr(); inner.GetBoolop() == e.Boolop && e.Boolop != pgquery.BoolExprType_NOT_EXPR {
			list = appendTerms(list, inner)
		} else {
			list = append(list, n)
		}
	}
	return list
}

// WithoutCatalog returns the parts of a qualified name without a leading pg_catalog.
func WithoutCatalog(names []*pgquery.Node) []*pgquery.Node {
	if len(names) == 2 && names[0].GetString_().GetSval() == "pg_catalog" {
		return names[1:]
	}
	return names
}
