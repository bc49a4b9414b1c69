package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// assignedField returns the field of type t that the path of r begins with, and its position.
func (b *binder) assignedField(t value.Type, r *pgquery.ResTarget) (f value.Field, i int, err error) {
	at, name := b.positionOf(r.Location), r.Indirection[0].GetString_().GetSval()
	fields, _ := t.Fields()
	i = slices.IndexFunc(fields, func(f value.Field) bool { return f.Name == name })
	switch {
	case r.Indirection[0].GetAStar() != nil:
		return f, i, sqlstate.New(sqlstate.FeatureNotSupported, `row expansion via "*" is not supported here`).At(at)
	case t.Kind != value.Record:
		return f, i, sqlstate.New(sqlstate.DatatypeMismatch, "cannot assign to field %q of column %q because its type %s is not a composite type", name, r.Name, typeText(t)).At(at)
	case i < 0:
		return f, i, sqlstate.New(sqlstate.UndefinedColumn, "cannot assign to field %q of column %q because there is no such column in data type %s", name, r.Name, typeText(t)).At(at)
	}
	return fields[i], i, nil
}

// pathAfter returns the target r without the first n fields or subscripts of its path.
func pathAfter(r *pgquery.ResTarget, n int) *pgquery.ResTarget {
	return &pgquery.ResTarget{Name: r.Name, Indirection: r.Indirection[n:], Location: r.Location}
}

// assignInRecord is assignPart for a path that begins with a field, as in SET column.field[subscript] = part.
//
// Values are immutable, so the result is a new record of the old fields with one replaced.
func (b *binder) assignInRecord(s *scope, old *plan.Expr, r *pgquery.ResTarget, part *plan.Expr) (*plan.Expr, error) {
	f, i, err := b.assignedField(old.Type, r)
	if err != nil {
		return nil, err
	}
	parts, err := b.allFields(old)
	switch {
	case err != nil:
	case len(r.Indirection) > 1:
		parts[i], err = b.assignPart(s, parts[i], pathAfter(r, 1), part)
	case !isUntyped(part) && !IsAssignable(part.Type, f.Type):
		err = sqlstate.New(sqlstate.DatatypeMismatch, "subfield %q is of type %s but expression is of type %s", f.Name, typeText(f.Type), typeText(part.Type)).
			With("", "You will need to rewrite or cast the expression.").At(b.positionOf(r.Location))
	default:
		parts[i], err = b.assignField(part, f.Type)
	}
	if err != nil {
		return nil, err
	}
	return b.recordOf(parts, old.Type, b.positionOf(r.Location)), nil
}

// assignInElement is assignPart for a path in which a field follows the first n subscripts.
func (b *binder) assignInElement(s *scope, array *plan.Expr, r *pgquery.ResTarget, n int, part *plan.Expr) (*plan.Expr, error) {
	element, err := b.bindSubscripts(s, array, &pgquery.A_Indirection{Indirection: r.Indirection[:n]})
	if err == nil {
		element, err = b.assignInRecord(s, element, pathAfter(r, n), part)
	}
	if err != nil {
		return nil, err
	}
	return b.assignPart(s, array, &pgquery.ResTarget{Name: r.Name, Indirection: r.Indirection[:n], Location: r.Location}, element)
}

// assignedPathType is assignedPartType for a path whose first field follows n subscripts.
func (b *binder) assignedPathType(t value.Type, r *pgquery.ResTarget, n int) (_ value.Type, err error) {
	if n > 0 {
		if t, err = b.assignedPartType(t, &pgquery.ResTarget{Name: r.Name, Indirection: r.Indirection[:n], Location: r.Location}); err != nil {
			return t, err
		}
	}
	f, _, err := b.assignedField(t, pathAfter(r, n))
	if err != nil || n+1 == len(r.Indirection) {
		return f.Type, err
	}
	return b.assignedPartType(f.Type, pathAfter(r, n+1))
}
