package plan

import (
	"cmp"
	"context"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// Boolean is the type of conditions.
var Boolean = value.Type{Kind: value.Bool}

// Negation returns NOT e.
func Negation(e *Expr) *Expr { return &Expr{Op: Not, Type: Boolean, Args: []*Expr{e}, At: e.At} }

// Conjunction combines conditions by AND. It returns nil for an empty list.
func Conjunction(list []*Expr) *Expr {
	switch len(list) {
	case 0:
		return nil
	case 1:
		return list[0]
	}
	return &Expr{Op: And, Type: Boolean, Args: list, At: list[0].At}
}

// IntegerConstant returns a constant of type integer.
func IntegerConstant(n int) *Expr {
	return &Expr{Op: Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, int64(n))}
}

// TextConstant returns a constant of type text.
func TextConstant(s string) *Expr {
	return &Expr{Op: Constant, Type: value.Type{Kind: value.Text}, Value: value.NewText(s)}
}

// ColumnRef returns an expression that refers to a column.
func ColumnRef(id ID, t value.Type) *Expr { return &Expr{Op: Column, Type: t, ID: id} }

// Convert casts an expression. It folds constants, except where the result depends on settings of the session: extra_float_digits,
// DateStyle, IntervalStyle and the time zone.
func Convert(e *Expr, t value.Type) *Expr { return cast(castOperand(e, t), t) }

// Assignment converts an expression as for a column of type t: a string that is too long is an error.
func Assignment(e *Expr, t value.Type) *Expr {
	if e.Op == Constant && e.Kind() == value.Char && t.Kind == value.Text { // nodes before format 4 do not know the kind
		e = cast(e, value.Type{Kind: value.Text})
	}
	return &Expr{Op: Assign, Type: t, Args: []*Expr{castOperand(e, t)}, At: e.At}
}

// cast is Convert for an operand that needs no castOperand.
func cast(e *Expr, t value.Type) *Expr {
	dependsOnZone := IsTimestampTZ(e.Type) != IsTimestampTZ(t) || (hasTimeTZ(t) && !hasTimeTZ(e.Type))
	sourceKind := cmp.Or(e.Type.Element, e.Kind())
	dependsOnStyle := sourceKind.Layout() == value.LayoutFloats || sourceKind.Day() || sourceKind == value.Interval
	dependsOnStyle = dependsOnStyle && cmp.Or(t.Element, t.Kind) == value.Text || e.Op == Constant && sourceKind == value.Text && (DependsOnLocale(e.Value.Text(), t) || HasClock(t) && mentionsClock(e))
	if e.Op == Constant && e.N != LocalTime && !dependsOnZone && !e.Type.OfRecords() && !t.OfRecords() && !dependsOnStyle {
		if v, err := value.Cast(e.Value, t); err == nil {
			return &Expr{Op: Constant, Type: t, Value: v, At: e.At}
		}
	}
	return &Expr{Op: Cast, Type: t, Args: []*Expr{e}, At: e.At}
}

// DependsOnLocale reports whether DateStyle, IntervalStyle or the time zone may change what a string means as a value of type t.
// It is false for words such as 'today', which are read when they are evaluated.
func DependsOnLocale(text string, t value.Type) bool {
	switch kind := cmp.Or(t.Element, t.Kind); {
	case t.Kind == value.TimeTZ:
		inUTC, _ := value.Parse(text, t)
		elsewhere, _ := value.ParseIn(text, t, value.Locale{Zone: time.FixedZone("", 3600)})
		word, _ := value.ClockWord(text)
		return word == "" && inUTC != elsewhere
	case hasTimeTZ(t):
		return true
	case t.OfRecords(), kind.Subtype() != value.Null:
		return t.Contains(func(k value.Kind) bool { return k.Day() || k == value.Interval })
	case t.Kind == value.Array:
		return kind.Day() || kind == value.Interval
	case kind == value.Interval:
		return value.DependsOnIntervalStyle(text)
	case !kind.Day():
		return false
	}
	word, _ := value.ClockWord(text)
	return word == "" && (value.DependsOnOrder(text) || t.Kind == value.TimestampTZ && !value.NamesZone(text))
}

// HasTextStyle reports whether the text form of a type's values may depend on the settings of the session. That form is then the result of
// their cast to text.
func HasTextStyle(t value.Type) bool {
	return t.OfRecords() || t.Contains(func(k value.Kind) bool {
		return k.Layout() == value.LayoutFloats || k == value.Point || k.Day() || k == value.Interval
	})
}

// IsTimestampTZ reports whether a type is a timestamp with time zone, or an array or a record that contains one.
func IsTimestampTZ(t value.Type) bool {
	return t.Contains(func(k value.Kind) bool { return k == value.TimestampTZ })
}

// Widens reports whether the stored values of type from are valid for type to, so that the change needs no rewrite.
func Widens(from, to value.Type) bool {
	if from.Kind != to.Kind || from.Fixed || to.Fixed || to.OID != 0 {
		return from == to
	}
	unlimited := func(t value.Type) bool { return t.Size == 0 }
	switch from.Kind {
	case value.Text, value.Timestamp, value.TimestampTZ:
		return unlimited(to) || !unlimited(from) && from.Size <= to.Size
	case value.Numeric:
		return unlimited(to) || !unlimited(from) && from.Scale == to.Scale && from.Size <= to.Size
	}
	return from == to
}

// WithoutRelabels removes the casts of varchar to text, which change nothing. PostgreSQL adds them where a function or an
// operator takes text.
func WithoutRelabels(e *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if isRelabel(e) {
			return WithoutRelabels(e.Args[0])
		}
		return e
	})
}

func isRelabel(e *Expr) bool {
	return e.Op == Cast && e.Type.Base() == (value.Type{Kind: value.Text}) && e.Args[0].Kind() == value.Text && !e.Args[0].Type.Fixed
}

// ElementRef returns the expression that MapElements passes to its function.
func ElementRef(list *Expr) *Expr {
	return &Expr{Op: Column, Type: list.Type.ElementType(), At: list.At}
}

// MapElements returns an expression that applies fn to each element of the array list. The result has elements of
// elementType. Only the session's node can evaluate it.
func MapElements(list *Expr, elementType value.Type, fn func(item *Expr) *Expr) *Expr {
	item := ElementRef(list)
	args, argKinds := []*Expr{list}, kinds{value.Array}
	e := fn(item).Rewrite(func(e *Expr) *Expr {
		if e.Op != Now && e.Op != Param { // Evaluate has no statement, so these become further arguments
			return e
		}
		args, argKinds = append(args, e), append(argKinds, e.Kind())
		return ColumnRef(ID(len(args)-1), e.Type)
	})
	f := function.LocalContext(function.Scalar{Name: "elements", Args: argKinds, Result: value.Array}, func(ctx context.Context, a []value.Value) (value.Value, error) {
		items, columns := a[0].Elements(), map[ID]value.Value{}
		for i, v := range a {
			columns[ID(i)] = v
		}
		for i, v := range items {
			columns[item.ID] = v
			var err error
			if items[i], err = Evaluate(ctx, e, columns); err != nil {
				return value.Value{}, err
			}
		}
		return value.NewArray(items, a[0].Dimensions()...), nil
	})
	return &Expr{Op: Call, Type: value.ArrayOf(elementType), Func: f, Args: args, At: list.At}
}

// Evaluate computes an expression with the given values of columns. It supports constants, columns and the operators
// that Expr.Apply evaluates.
func Evaluate(ctx context.Context, e *Expr, columns map[ID]value.Value) (value.Value, error) {
	switch e.Op {
	case Constant:
		return e.Value, nil
	case Column:
		return columns[e.ID], nil
	}
	args := make([]value.Value, len(e.Args))
	for i, a := range e.Args {
		var err error
		if args[i], err = Evaluate(ctx, a, columns); err != nil {
			return value.Value{}, err
		}
	}
	return e.ApplyContext(ctx, args)
}
