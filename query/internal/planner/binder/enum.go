package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// differentEnums reports whether two types are different enums or record types, or arrays of such. Their kinds do not tell them apart.
// Only convertRecord converts one to another.
func differentEnums(a, b value.Type) bool {
	return a.Definition != "" && b.Definition != "" && a.OID != b.OID && !isOfExtension(a) && !isOfExtension(b)
}

func isOfExtension(t value.Type) bool {
	return plan.ScalarType(t).Kind.Info().Extension != ""
}

// currentType returns a type with the labels that it has now. That of a prepared statement's parameter can be older.
func (b *binder) currentType(t value.Type) value.Type {
	if enum := b.schema.EnumOf(t); enum != nil {
		t.Definition = enum.ValueType().Definition
	}
	return t
}

// enumFunction binds enum_first, enum_last and enum_range, which depend on the type of their arguments. It returns nil for other
// functions.
func (b *binder) enumFunction(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	i := slices.IndexFunc(args, func(e *plan.Expr) bool { return e.Kind() == value.Enum })
	if i < 0 || !(name == "enum_range" && len(args) <= 2 || (name == "enum_first" || name == "enum_last") && len(args) == 1) {
		return nil, nil
	}
	t := args[i].Type
	b.readsSystemTables = true // the plan contains the labels
	values := slices.Collect(t.Definition.Values())
	all := &plan.Expr{Op: plan.Constant, Type: value.ArrayOf(t), Value: value.NewArray(values), At: at}
	switch {
	case len(args) == 2:
		if differentEnums(args[0].Type, args[1].Type) {
			return nil, errNoFunction(name, args, at)
		}
		if _, err := b.unify(args, name); err != nil {
			return nil, err
		}
		return b.callTyped(function.EnumRange, []*plan.Expr{all, args[0], args[1]}, all.Type, at)
	case name == "enum_range":
		return all, nil
	case len(values) == 0:
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "enum %v contains no values", t)
	case name == "enum_last":
		values = values[len(values)-1:]
	}
	return &plan.Expr{Op: plan.Constant, Type: t, Value: values[0], At: at}, nil
}
