package settings

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/value"
)

// A TextStyle describes how values are converted to strings when the session's settings differ from the defaults.
type TextStyle struct {
	digits    int                 // significant digits of floats; 0: the fewest that read back exactly
	intervals value.IntervalStyle // empty: that of value.Period.String
	zone      string              // the zone for timestamptz values; empty: UTC
	order     value.DateOrder     // of day, month and year
	dates     value.DateStyle
}

// TextStyle returns the settings that affect the text form of values. The default interval style, postgres, becomes "".
func (s Values) TextStyle() TextStyle {
	style := TextStyle{digits: FloatDigits(s["extra_float_digits"]), intervals: value.IntervalStyle(s["intervalstyle"]), zone: s.ZoneName()}
	style.dates, style.order = s.dateStyle()
	if style.intervals == "postgres" {
		style.intervals = ""
	}
	return style
}

// Locale returns the part of the style that concerns dates and intervals.
func (t TextStyle) Locale() value.Locale {
	return value.Locale{Zone: ZoneNamed(t.zone), Order: t.order, Style: t.dates, Intervals: t.intervals}
}

func (t TextStyle) output() Output { return Output{Locale: t.Locale(), Digits: t.digits} }

// changesKind reports whether the text of a scalar kind differs from the default. It leaves the time zone to plan.InTimeZone.
func (t TextStyle) changesKind(k value.Kind) bool {
	switch {
	case k.Layout() == value.LayoutFloats, k == value.Point:
		return t.digits > 0
	case k.Day(), k.Subtype().Day():
		return t.dates != value.ISODates
	}
	return k == value.Interval && t.intervals != ""
}

// changes is changesKind for any type. The type of a record may not know its fields.
func (t TextStyle) changes(typ value.Type) bool {
	return typ.OfRecords() || typ.Contains(t.changesKind)
}

// formatter returns the function that converts values of a type to text in the style, nil if the default conversion applies. It only runs
// on this node. It declares its argument's kind, or else plan.InTimeZone would convert the argument to text first.
func (t TextStyle) formatter(typ value.Type) *function.Scalar {
	if !t.changes(typ) {
		return nil
	}
	out := t.output()
	return function.Local(function.Scalar{Name: "text in style", Args: []value.Kind{typ.Kind}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
		return out.text(args[0]), nil
	})
}

// Apply rewrites a query for the style: its conversions to text, how dates and intervals are read, and its time zone.
func (t TextStyle) Apply(r plan.Rel) plan.Rel {
	if t != (TextStyle{}) && plan.HasFolds(r) {
		r = plan.MapFolds(r, t.ApplyToExpr)
	}
	if t.digits != 0 || t.intervals != "" || t.dates != value.ISODates {
		r = t.applyFormatters(r)
	}
	if t.order != value.MonthDayYear || t.intervals == value.StandardInterval {
		r = plan.InDateOrder(r, t.Locale())
	}
	if zone := ZoneNamed(t.zone); zone != nil {
		r = plan.InTimeZone(r, zone)
	}
	return r
}

// ApplyToExpr is Apply for an expression.
func (t TextStyle) ApplyToExpr(e *plan.Expr) *plan.Expr {
	return t.Apply(&plan.Filter{Input: &plan.Values{}, Cond: e}).(*plan.Filter).Cond //nolint:forcetypeassert // Apply keeps the operators
}

// Key returns a cache key that begins with name, and differs for each style.
func (t TextStyle) Key(name string) string {
	if t == (TextStyle{}) {
		return name
	}
	return fmt.Sprint(name, t)
}

// applyFormatters replaces the conversions to text in a query by calls of the style's formatters.
func (t TextStyle) applyFormatters(r plan.Rel) plan.Rel {
	var within func(e *plan.Expr) *plan.Expr
	within = func(e *plan.Expr) *plan.Expr {
		c := *e
		c.Args = make([]*plan.Expr, len(e.Args))
		for i, a := range e.Args {
			c.Args[i] = within(a)
			if f, result := t.operandFormatter(e, i); f != nil {
				c.Args[i] = &plan.Expr{Op: plan.Call, Type: result, Func: f, Args: []*plan.Expr{c.Args[i]}, At: a.At}
			}
		}
		if e.Sub != nil {
			c.Sub = t.applyFormatters(e.Sub)
		}
		return &c
	}
	return plan.Map(r, within)
}

// operandFormatter returns the function that converts the i-th operand of e to text, text[] or JSON, and that type. The function is
// nil unless e makes such a conversion and the style affects it.
func (t TextStyle) operandFormatter(e *plan.Expr, i int) (*function.Scalar, value.Type) {
	typ, text, cast := e.Args[i].Type, value.Type{Kind: value.Text}, e.Op == plan.Cast || e.Op == plan.Assign
	switch {
	case typ.Kind == value.Array && (cast && e.Type.Element == value.Text || e.Op == plan.Call && e.Func.Name == "array_to_string"):
		return t.elementsFormatter(typ), value.ArrayOf(text)
	case e.Op == plan.Call && function.TakesPairs(e.Func.Name) && i%2 == 0 && !typ.Kind.Day() && typ.Kind != value.Array && !typ.OfRecords(): // a key
		return t.formatter(typ), text
	case e.Op == plan.Call && e.Func.Name == function.KeyAsText && typ.Kind.Day(): // JSON has ISO 8601 in all styles
	case cast && e.Kind() == value.Text, e.Op == plan.Call && e.Func.Result == value.Text && e.Func.OID == 0 && e.Func.Kind(i) == value.Null:
		return t.formatter(typ), text
	case e.Op == plan.Call && (e.Func.Result == value.JSON || e.Func.Result == value.JSONB) && e.Func.OID == 0 && e.Func.Kind(i) == value.Null:
		return t.jsonFormatter(typ)
	}
	return nil, text
}

// jsonFormatter is operandFormatter for a value that becomes JSON. The function replaces the parts that JSON has in their text form.
// Dates and timestamps are not among them: JSON has ISO 8601 in all styles.
func (t TextStyle) jsonFormatter(typ value.Type) (*function.Scalar, value.Type) {
	out := t.output()
	var convert func(v value.Value) value.Value
	convertAll := func(parts []value.Value) []value.Value {
		for i, v := range parts {
			parts[i] = convert(v)
		}
		return parts
	}
	convert = func(v value.Value) value.Value {
		switch k := v.Kind(); {
		case k == value.Record:
			return value.NewRecord(convertAll(v.Fields()))
		case k == value.Array:
			return value.NewArray(convertAll(v.Elements()), v.Dimensions()...)
		case k.Day(), !t.changesKind(k):
			return v
		}
		text := out.text(v)
		if v.Kind().Layout() == value.LayoutFloats && v.Finite() {
			return value.NewJSON(text.Text())
		}
		return value.NewJSON(string(jsonb.AppendQuoted(nil, text.Text())))
	}
	result := value.Type{Kind: value.JSON}
	switch {
	case typ.Kind.Day(), typ.Element.Day(), !t.changes(typ):
		return nil, result
	case typ.OfRecords():
		result = typ
	case typ.Kind == value.Array:
		result = value.ArrayOf(result)
	}
	return function.Local(function.Scalar{Name: "json in style", Args: []value.Kind{typ.Kind}, Result: result.Kind}, func(args []value.Value) (value.Value, error) {
		return convert(args[0]), nil
	}), result
}

// elementsFormatter is formatter for the conversion of an array to text[].
func (t TextStyle) elementsFormatter(typ value.Type) *function.Scalar {
	if !t.changes(typ) {
		return nil
	}
	out := t.output()
	return function.Local(function.Scalar{Name: "texts of elements", Args: []value.Kind{value.Array}, Result: value.Array}, func(args []value.Value) (value.Value, error) {
		items := args[0].Elements()
		for i, v := range items {
			if !v.IsNull() {
				items[i] = out.text(v)
			}
		}
		return value.NewArray(items, args[0].Dimensions()...), nil
	})
}

// SchemaForInsert returns the schema for binding an INSERT. It has the session's locale if ON CONFLICT names an index by
// expressions or a condition, whose literals must be read as those of CREATE INDEX are.
func SchemaForInsert(schema *catalog.Schema, n *pgquery.InsertStmt, locale value.Locale) *catalog.Schema {
	target := n.GetOnConflictClause().GetInfer()
	computed := func(part *pgquery.Node) bool { return part.GetIndexElem().GetExpr() != nil }
	if target.GetWhereClause() == nil && !slices.ContainsFunc(target.GetIndexElems(), computed) {
		return schema
	}
	return schema.WithLocale(locale)
}
