package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// As in PostgreSQL, the number of dimensions and the bounds are properties of a value and not of its type: integer[] and
// integer[3][3] are the same type. So the binder knows only the element type, and dimensions are checked at run time. The
// vector types of the system catalog, such as int2vector, are converted to arrays where an array is needed.

// isArray reports whether an expression is an array.
func isArray(e *plan.Expr) bool { return e.Kind() == value.Array }

// isArrayOrVector reports whether an expression is an array or a vector such as int2vector.
func isArrayOrVector(e *plan.Expr) bool {
	_, ok := system.ElementOf(e.Type)
	return ok
}

// asArray returns the operand of an array operation, whose elements compare as those of its type do. It converts a vector such as
// int2vector and an array of char(n), and returns other expressions unchanged.
func (b *binder) asArray(e *plan.Expr) *plan.Expr {
	if isArray(e) {
		return plan.AsChar(e)
	}
	elementType, ok := system.ElementOf(e.Type)
	if !ok {
		return e
	}
	list, err := b.callFunction(function.VectorOf, []*plan.Expr{{Op: plan.Cast, Type: value.Type{Kind: value.Text}, Args: []*plan.Expr{e}, At: e.At}}, e.At)
	if err != nil {
		return e
	}
	if list.Type = value.ArrayOf(elementType); elementType.Kind != value.Int8 {
		long := *list
		long.Type = value.ArrayOf(value.Type{Kind: value.Int8})
		list = plan.Convert(&long, list.Type)
	}
	return list
}

// arrayType returns the array type of an element type.
func (b *resolver) arrayType(elementType value.Type, at int) (value.Type, error) {
	if elementType.Kind == value.Null {
		elementType.Kind = value.Text
	}
	elementType.Domain = 0 // see arrayDomain
	if t, ok := system.ListOf(elementType); ok {
		return t, nil
	}
	return value.Type{}, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", system.NameOf(elementType)).At(at)
}

// arrayExpr binds ARRAY[...]. Arrays in it are one more dimension.
func (b *binder) arrayExpr(s *scope, x *pgquery.A_ArrayExpr) (*plan.Expr, error) {
	items, err := b.wholeExprs(s, x.Elements)
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, sqlstate.New(sqlstate.IndeterminateDatatype, "cannot determine type of empty array").
			With("", "Explicitly cast to the desired type, for example ARRAY[]::integer[].").At(b.positionOf(x.Location))
	}
	e, err := b.arrayOf(asOperands(items), b.positionOf(x.Location))
	if err != nil {
		return nil, err
	}
	return withDomain(e, b.arrayDomain(wholeCommonType(value.Type{}, items))), nil
}

// castArrayItems binds ARRAY[...] with a cast to an array type, which is a cast of each item.
//
// As in PostgreSQL, the items need no common type of their own, and the list may be empty.
func (b *binder) castArrayItems(s *scope, x *pgquery.A_ArrayExpr, t value.Type) (*plan.Expr, error) {
	items, elementType := make([]*plan.Expr, len(x.Elements)), t.ElementType()
	for i, n := range x.Elements {
		var err error
		if inner := n.GetAArrayExpr(); inner != nil {
			items[i], err = b.castArrayItems(s, inner, t)
		} else if items[i], err = b.expr(s, n); err == nil && isArray(items[i]) {
			items[i], err = b.castTo(items[i], t, items[i].At)
		} else if err == nil {
			if items[i], err = b.castTo(items[i], elementType, items[i].At); err == nil {
				items[i] = asField(items[i])
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return b.callTyped(function.ArrayOf, plan.MapExprs(items, emptyIfNullArray), t, b.positionOf(x.Location))
}

// emptyIfNullArray makes a null array empty, as it counts in ARRAY[...]. At run time it could not be told from a null element.
func emptyIfNullArray(e *plan.Expr) *plan.Expr {
	if !isArray(e) || e.Op == plan.Call && e.Func.Name == function.ArrayOf {
		return e
	}
	return &plan.Expr{Op: plan.Coalesce, Type: e.Type, Args: []*plan.Expr{e, {Op: plan.Constant, Type: e.Type, Value: value.NewArray(nil)}}, At: e.At}
}

// arrayOf returns ARRAY[items...], with the items converted to their common type.
func (b *binder) arrayOf(items []*plan.Expr, at int) (*plan.Expr, error) {
	elementType, err := b.unify(items, "ARRAY")
	if err != nil {
		return nil, err
	}
	if elementType.Fixed {
		items = plan.MapExprs(items, plan.AsChar)
		elementType = items[0].Type
	}
	e, err := b.callFunction(function.ArrayOf, plan.MapExprs(items, emptyIfNullArray), at)
	if err == nil {
		e.Type, err = b.arrayType(elementType, at)
	}
	return e, err
}

// arrayLiteral gives the literal of an array its type. The elements of types such as regtype are names. Dates and
// timestamps depend on the session, so their text is kept under a cast.
func (b *binder) arrayLiteral(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	switch elementType := t.ElementType(); {
	case isRegType(elementType):
		names, err := value.Parse(e.Value.Text(), value.Type{Kind: value.Array, Element: value.Text})
		if err != nil {
			return nil, atPosition(err, e.At)
		}
		items := make([]*plan.Expr, 0, len(names.Elements()))
		for _, name := range names.Elements() {
			item, err := b.castRegType(&plan.Expr{Op: plan.Constant, Value: name, At: e.At}, elementType, e.At)
			if err != nil {
				return nil, err
			}
			items = append(items, item)
		}
		b.resolveObjectArray(writtenLiteral{e.At, e.Value.Text()}, names.Elements(), elementType)
		list, err := b.callFunction(function.ArrayOf, items, e.At)
		if err == nil {
			list.Type = t
		}
		return list, err
	case plan.HasClock(t), elementType.Kind == value.Interval: // which depend on the session
		text := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: e.Value, At: e.At}
		if _, err := value.Parse(e.Value.Text(), t); err != nil {
			return nil, atPosition(err, e.At)
		}
		return &plan.Expr{Op: plan.Cast, Type: t, Args: []*plan.Expr{text}, At: e.At}, nil
	}
	v, err := value.Parse(e.Value.Text(), t)
	return &plan.Expr{Op: plan.Constant, Type: t, Value: v, At: e.At}, atPosition(err, e.At)
}

// castArray binds a cast from or to an array type: between arrays, of an array to text, or of text or a vector to an
// array.
func (b *binder) castArray(e *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	if t.Kind == value.Array && !isArray(e) {
		e = b.asArray(e)
	}
	switch {
	case e.Type == t:
		return e, nil
	case categoryOf(t.Kind) == typeinfo.String:
		return plan.Convert(b.objectName(e), t), nil
	case categoryOf(e.Kind()) == typeinfo.String && !isOIDType(t.ElementType()):
		return plan.Convert(e, t), nil
	case categoryOf(e.Kind()) == typeinfo.String: // the elements are names, or may be negative
		e = plan.Convert(e, value.ArrayOf(value.Type{Kind: value.Text}))
	}
	if isArray(e) && t.Kind == value.Array {
		converted, err := b.castElements(e, t, at)
		if sqlstate.Of(err) != sqlstate.CannotCoerce {
			return converted, err
		}
	}
	return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
}

// castOfElements names the function of a cast that is more than a plan.Cast of each element.
const castOfElements = "cast of elements"

// castElements binds the cast of an element, and applies it to each element of an array.
func (b *binder) castElements(list *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	if list.Type.Element == value.Null || t.Element == value.Null {
		return plan.Convert(list, t), nil
	}
	if err := b.refuseCreatedElementCast(list, t, routine.Explicit+routine.Assignment+routine.Implicit); err != nil {
		return nil, err
	}
	item := plan.ElementRef(list)
	cast, err := b.castTo(item, t.ElementType(), at)
	if err != nil {
		return nil, err
	}
	// The last steps of that cast stay casts of the whole array, which other nodes can compute, and to which the session's settings apply.
	var apply func(step *plan.Expr, t value.Type) *plan.Expr
	apply = func(step *plan.Expr, t value.Type) *plan.Expr {
		switch {
		case step == item, step.Op == plan.Cast && step.Args[0] == item:
			return plan.Convert(list, t)
		case step.Op == plan.Cast:
			return plan.Convert(apply(step.Args[0], value.ArrayOf(step.Args[0].Type)), t)
		}
		mapped := plan.MapElements(list, step.Type, func(*plan.Expr) *plan.Expr { return step })
		mapped.Func.Name = castOfElements
		return retyped(mapped, t)
	}
	return apply(cast, t), nil
}

// refuseCreatedElementCast returns an error if the cast between two arrays would have to call a created cast of their elements.
func (b *binder) refuseCreatedElementCast(list *plan.Expr, t value.Type, contexts string) error {
	if !isArray(list) || t.Kind != value.Array {
		return nil
	}
	if f := b.findCast(list.Type.ElementType(), t.ElementType(), contexts); f == nil || f.Extension != "" {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "a cast of %s to %s by the created cast of their elements is not supported", typeText(list.Type), typeText(t)).
		With("", "Cast the elements, as in ARRAY(SELECT x::type FROM unnest(a) x).").At(list.At)
}

// bindSubscripts binds subscripts or a slice of list: an array, a jsonb, a name, or a type with a subscriptFunction. x has only subscripts.
//
// As in PostgreSQL, one slice among the subscripts makes all of them slices, and the result an array.
func (b *binder) bindSubscripts(s *scope, list *plan.Expr, x *pgquery.A_Indirection) (_ *plan.Expr, err error) {
	if f := subscriptFunction(list.Type); f != nil {
		args, err := b.soleSubscript(s, list, x.Indirection)
		if err != nil {
			return nil, err
		}
		return plan.NewCall(f, args...), nil
	}
	if list.Kind() == value.JSONB {
		return b.documentSubscripts(s, list, x)
	}
	if index := x.Indirection[0].GetAIndices(); index != nil && !index.IsSlice && len(x.Indirection) == 1 && list.Type == nameType {
		return b.letterOfName(s, list, index.Uidx)
	}
	if list = b.asArray(list); !isArray(list) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", typeText(list.Type)).At(list.At)
	}
	slice := hasSlice(x.Indirection)
	args := []*plan.Expr{list}
	for _, n := range x.Indirection {
		if args, err = b.appendSubscripts(s, args, n.GetAIndices(), slice); err != nil {
			return nil, err
		}
	}
	if len(args)-1 > value.MaxDimensions*map[bool]int{false: 1, true: 2}[slice] {
		return nil, sqlstate.New(sqlstate.ProgramLimit, "number of array dimensions (%d) exceeds the maximum allowed (%d)", len(x.Indirection), value.MaxDimensions).At(list.At)
	}
	if slice {
		return b.callTyped(function.SliceOf, args, list.Type, list.At)
	}
	return b.callTyped(function.ElementOf, args, list.Type.ElementType(), list.At)
}

// appendSubscripts binds the subscript of one dimension and appends it to args. For a slice it appends the lower and
// the upper bound; a single subscript n then means 1:n.
func (b *binder) appendSubscripts(s *scope, args []*plan.Expr, index *pgquery.A_Indices, slice bool) ([]*plan.Expr, error) {
	add := func(n *pgquery.Node, omitted int64) error {
		e := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, omitted)}
		if n != nil {
			var err error
			if e, err = b.expr(s, n); err != nil {
				return err
			}
			if !isUntyped(e) && !e.Kind().CastsOnAssignment(value.Int4) {
				return sqlstate.New(sqlstate.DatatypeMismatch, "array subscript must have type integer").At(e.At)
			}
			if isUntyped(e) {
				if e, err = b.setType(e, value.Type{Kind: value.Int4}); err != nil {
					return err
				}
			} else if e.Kind() != value.Int4 {
				e = plan.Convert(e, value.Type{Kind: value.Int4})
			}
		}
		args = append(args, e)
		return nil
	}
	if slice {
		first := int64(function.MinSubscript)
		if !index.IsSlice {
			first = 1
		}
		if err := add(index.Lidx, first); err != nil {
			return nil, err
		}
	}
	if err := add(index.Uidx, function.MaxSubscript); err != nil {
		return nil, err
	}
	return args, nil
}

// callTyped is callFunction with t as the type of the result, in place of the type in the function's signature.
func (b *binder) callTyped(name string, args []*plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	e, err := b.callFunction(name, args, at)
	if err == nil {
		e.Type = t
	}
	return e, err
}

// arraySubquery binds ARRAY(SELECT ...). It keeps the order of the rows.
//
// The plan is array_agg over the subquery. Unlike array_agg, the result for no rows is an empty array and not null.
func (b *binder) arraySubquery(rel plan.Rel, column namedColumn, at int) (*plan.Expr, error) {
	item, typ, err := b.arrayOfOne(plan.ColumnRef(column.id, column.typ), at)
	if err != nil {
		return nil, err
	}
	a := plan.Aggregation{ID: b.newID(), Func: function.Aggregates("array_agg")[0], Args: []*plan.Expr{item}}
	sorted, _ := rel.(*plan.Sort)
	if p, ok := rel.(*plan.Project); ok && sorted == nil { // sorted by an expression that is not in the result
		if below, ok := p.Input.(*plan.Sort); ok && slices.Contains(below.Outputs(), column.id) {
			sorted = below
		}
	}
	if sorted != nil {
		rel, a.Order = sorted.Input, sorted.Keys
	}
	empty := &plan.Expr{Op: plan.Constant, Type: typ, Value: value.NewArray(nil)}
	result := &plan.Expr{Op: plan.Coalesce, Type: typ, Args: []*plan.Expr{plan.ColumnRef(a.ID, typ), empty}, At: at}
	sub := &plan.Project{Input: &plan.Aggregate{Input: rel, Aggs: []plan.Aggregation{a}, One: true}, Columns: []plan.Computed{{ID: b.newID(), Expr: result}}}
	typ.Domain = b.arrayDomain(column.typ)
	return &plan.Expr{Op: plan.Scalar, Type: typ, Sub: sub, At: at}, nil
}

// arrayOfOne returns ARRAY[e] and its type. array_agg takes its argument in this form.
//
// The wrapping lets one aggregate concatenate scalars and arrays alike; arrays gain a dimension.
func (b *binder) arrayOfOne(e *plan.Expr, at int) (*plan.Expr, value.Type, error) {
	e = plan.AsChar(b.unknownAsText(e))
	typ, err := b.arrayType(e.Type, at)
	if err != nil {
		return nil, typ, err
	}
	singleton, err := b.callTyped(function.ArrayOf, []*plan.Expr{emptyIfNullArray(e)}, typ, at)
	return singleton, typ, err
}
