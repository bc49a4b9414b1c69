package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// SET a[1] = x and SET r.f = x assign the whole column: the new value is a function of the old value and the part. Several
// assignments to parts of one column nest, in their written order.

// assignSubscripts binds SET column[subscripts] = val, and returns the column's new value. old is its value before.
func (b *binder) assignSubscripts(s *scope, old *plan.Expr, r *pgquery.ResTarget, val *pgquery.Node) (*plan.Expr, error) {
	if val.GetSetToDefault() != nil {
		return nil, errDefaultOfPart(b.positionOf(r.Location))
	}
	part, err := b.expr(s, val)
	if err != nil {
		return nil, err
	}
	return b.assignPart(s, old, r, part)
}

// assignInVariable is assignSubscripts for a variable of PL/pgSQL, which converts through the text form where there is no assignment cast.
func (b *binder) assignInVariable(s *scope, old *plan.Expr, r *pgquery.ResTarget, val *pgquery.Node) (*plan.Expr, error) {
	part, err := b.expr(s, val)
	if err != nil {
		return nil, err
	}
	t, err := b.assignedPartType(old.Type, r)
	if err == nil && !isUntyped(part) && !IsAssignable(part.Type, t) {
		part, err = b.computeOnce(part, func(part *plan.Expr) (*plan.Expr, error) {
			text, err := b.callFunction("concat", []*plan.Expr{part}, part.At)
			if err != nil {
				return nil, err
			}
			isNull := &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{part}}
			return b.castTo(&plan.Expr{Op: plan.Case, Type: text.Type, Args: []*plan.Expr{isNull, {Op: plan.Constant, Type: text.Type}, text}}, t, part.At)
		})
	}
	if err != nil {
		return nil, err
	}
	return b.assignPart(s, old, r, part)
}

func errDefaultOfPart(at int) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot set an array element to DEFAULT").At(at)
}

// assignedPartType returns the type of the part that the subscripts and fields of r name in a column of type t.
func (b *binder) assignedPartType(t value.Type, r *pgquery.ResTarget) (value.Type, error) {
	switch n := leadingSubscripts(r.Indirection); {
	case n < len(r.Indirection):
		return b.assignedPathType(t, r, n)
	case t.Kind == value.JSONB:
		return t, nil
	case subscriptFunction(t) != nil:
		return value.Type{Kind: subscriptFunction(t).Result}, nil
	case !isArray(&plan.Expr{Type: t}):
		return t, sqlstate.New(sqlstate.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", typeText(t)).At(b.positionOf(r.Location))
	case hasSlice(r.Indirection):
		return t, nil
	}
	return t.ElementType(), nil
}

// assignPart returns the value old with part in the place that the subscripts and fields of r name.
func (b *binder) assignPart(s *scope, old *plan.Expr, r *pgquery.ResTarget, part *plan.Expr) (*plan.Expr, error) {
	if n := leadingSubscripts(r.Indirection); n == 0 {
		return b.assignInRecord(s, old, r, part)
	} else if n < len(r.Indirection) {
		return b.assignInElement(s, old, r, n, part)
	}
	at := b.positionOf(r.Location)
	partType, err := b.assignedPartType(old.Type, r)
	if err != nil {
		return nil, err
	}
	name, bind := function.WithElement, b.assignedArraySubscripts
	if old.Kind() == value.JSONB {
		name, bind = function.WithMember, b.assignedDocumentSubscripts
	} else if subscriptFunction(old.Type) != nil {
		name, bind = old.Kind().Info().Name+".with_subscript", b.soleSubscript
	} else if hasSlice(r.Indirection) {
		name = function.WithSlice
	}
	args, err := bind(s, old, r.Indirection)
	if err != nil {
		return nil, atPosition(err, at)
	}
	if !isUntyped(part) && part.Type != partType && !IsAssignable(part.Type, partType) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "subscripted assignment to %q requires type %s but expression is of type %s", r.Name, typeText(partType), typeText(part.Type)).
			With("", "You will need to rewrite or cast the expression.").At(at)
	}
	if part, err = b.assign(part, &catalog.Column{Name: r.Name, Type: partType}); err != nil {
		return nil, err
	}
	return b.callTyped(name, slices.Insert(args, 1, asField(part)), old.Type, at)
}

// hasSlice reports whether one of the subscripts is a range.
func hasSlice(subscripts []*pgquery.Node) bool {
	return slices.ContainsFunc(subscripts, func(n *pgquery.Node) bool { return n.GetAIndices().GetIsSlice() })
}

// assignedArraySubscripts binds the subscripts of an assignment to an array, and returns them after the array.
func (b *binder) assignedArraySubscripts(s *scope, array *plan.Expr, subscripts []*pgquery.Node) (args []*plan.Expr, err error) {
	if len(subscripts) > value.MaxDimensions {
		return nil, sqlstate.New(sqlstate.ProgramLimit, "number of array dimensions (%d) exceeds the maximum allowed (%d)", len(subscripts), value.MaxDimensions)
	}
	args = []*plan.Expr{array}
	for _, n := range subscripts {
		if args, err = b.appendSubscripts(s, args, n.GetAIndices(), hasSlice(subscripts)); err != nil {
			return nil, err
		}
	}
	return args, nil
}

// assignedDocumentSubscripts binds the subscripts of an assignment to a jsonb as text, and returns them after the
// document. A null document becomes an empty array if the first subscript is an integer, and otherwise an empty object.
func (b *binder) assignedDocumentSubscripts(s *scope, document *plan.Expr, subscripts []*pgquery.Node) ([]*plan.Expr, error) {
	if hasSlice(subscripts) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "jsonb subscript does not support slices")
	}
	args, empty := make([]*plan.Expr, 1, 1+len(subscripts)), "{}"
	for i, n := range subscripts {
		e, err := b.expr(s, n.GetAIndices().Uidx)
		if err != nil {
			return nil, err
		}
		if e = b.unknownAsText(e); !plan.IsString(e.Type) && !e.Kind().CastsImplicitly(value.Int4) {
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "subscript type %s is not supported", typeText(e.Type)).
				With("", "jsonb subscript must be coercible to either integer or text.").At(e.At)
		}
		if i == 0 && e.Kind() != value.Text {
			empty = "[]"
		}
		args = append(args, plan.Convert(e, value.Type{Kind: value.Text}))
	}
	v, err := value.Parse(empty, document.Type)
	args[0] = &plan.Expr{Op: plan.Coalesce, Type: document.Type, Args: []*plan.Expr{document, {Op: plan.Constant, Type: document.Type, Value: v}}}
	return args, err
}
