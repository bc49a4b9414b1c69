package settings

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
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
	style := TextStyle{digits: s.floatDigits(), intervals: value.IntervalStyle(s["intervalstyle"]), zone: s.ZoneName()}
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

// floatDigits returns the number of significant digits for floats, as extra_float_digits sets them. 0 means as many as a float needs
// to be read back exactly.
func (s Values) floatDigits() int {
	text := s["extra_float_digits"]
	if text == "" { // the usual case, which must be fast: it precedes the plan cache
		return 0
	}
	if extra, err := strconv.Atoi(text); err == nil && extra <= 0 {
		return max(15+extra, 1)
	}
	return 0
}

// floatsAsTexts are functions that format floats, by the number of digits. They only run on this node: others do not know the settings
// of a session.
var floatsAsTexts, realsAsTexts = floatFormatters(value.Float8), floatFormatters(value.Float4)

// floatFormatters returns the functions that convert floats of a kind to text, indexed by the number of digits.
func floatFormatters(k value.Kind) (formatters [16]*function.Scalar) {
	for digits := range formatters {
		formatters[digits] = function.Local(function.Scalar{Name: "text of float", Args: []value.Kind{k}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
			return value.NewText(floatText(args[0], digits)), nil
		})
	}
	return formatters
}

func floatText(v value.Value, digits int) string {
	if f := v.Float(); !math.IsNaN(f) && !math.IsInf(f, 0) {
		return strconv.FormatFloat(f, 'g', digits, 64)
	}
	return v.String()
}

// intervalsAsTexts are functions that format intervals, by interval style. They too only run on this node.
var intervalsAsTexts = func() map[value.IntervalStyle]*function.Scalar {
	formatters := map[value.IntervalStyle]*function.Scalar{}
	for _, style := range []value.IntervalStyle{value.VerboseInterval, value.StandardInterval, value.ISOInterval} {
		formatters[style] = function.Local(function.Scalar{Name: "text of interval", Args: []value.Kind{value.Interval}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
			return value.NewText(args[0].Period().Format(style)), nil
		})
	}
	return formatters
}()

// formatter returns the function that converts values of a type to text in the style, nil if the default conversion
// applies.
func (t TextStyle) formatter(typ value.Type) *function.Scalar {
	switch {
	case typ.OfRecords(), typ.Kind.Subtype().Day():
		return t.recordFormatter(typ.Kind)
	case typ.Kind == value.Array:
		return t.arrayFormatter(typ)
	case typ.Kind == value.Float8 && t.digits > 0:
		return floatsAsTexts[t.digits]
	case typ.Kind == value.Float4 && t.digits > 0:
		return realsAsTexts[typ.Kind.Digits(t.digits)]
	case typ.Kind == value.Point && t.digits > 0:
		return function.Local(function.Scalar{Name: "text of point", Args: []value.Kind{value.Point}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
			x, y := args[0].Point()
			return value.NewText("(" + floatText(value.NewFloat(x), t.digits) + "," + floatText(value.NewFloat(y), t.digits) + ")"), nil
		})
	case typ.Kind.Day() && t.dates != value.ISODates:
		locale := t.Locale()
		return function.Local(function.Scalar{Name: "text of date", Args: []value.Kind{typ.Kind}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
			return value.NewText(string(locale.AppendDateTime(nil, args[0]))), nil
		})
	case typ.Kind == value.Interval:
		return intervalsAsTexts[t.intervals]
	}
	return nil
}

// arrayFormatter is formatter for an array type.
func (t TextStyle) arrayFormatter(typ value.Type) *function.Scalar {
	f := t.formatter(typ.ElementType())
	if f == nil {
		return nil
	}
	return function.Local(function.Scalar{Name: "text of array", Args: []value.Kind{value.Array}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
		return value.NewText(string(args[0].AppendArray(nil, func(b []byte, e value.Value) []byte {
			text, _ := f.Call([]value.Value{e}) // never fails
			return append(b, text.Text()...)
		}))), nil
	})
}

// recordFormatter is formatter for a range, a record, or an array of records. The function declares its argument's kind k, or else
// plan.InTimeZone would convert the argument to text first.
func (t TextStyle) recordFormatter(k value.Kind) *function.Scalar {
	zone := ZoneNamed(t.zone)
	var write func(b []byte, v value.Value) []byte
	write = func(b []byte, v value.Value) []byte {
		switch v.Kind() {
		case value.Record:
			return v.AppendRecord(b, write)
		case value.Array:
			return v.AppendArray(b, write)
		}
		if v.Kind().Subtype() != value.Null {
			return v.AppendRange(b, write)
		}
		if f := t.formatter(value.Type{Kind: v.Kind()}); f != nil {
			v, _ = f.Call([]value.Value{v}) // never fails
		}
		return v.AppendIn(b, zone)
	}
	return function.Local(function.Scalar{Name: "text of record", Args: []value.Kind{k}, Result: value.Text}, func(args []value.Value) (value.Value, error) {
		return value.NewText(string(write(nil, args[0]))), nil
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
		case k.Day():
			return v
		}
		f := t.formatter(value.Type{Kind: v.Kind()})
		if f == nil {
			return v
		}
		text, _ := f.Call([]value.Value{v}) // never fails
		if v.Kind().Layout() == value.LayoutFloats && v.Finite() {
			return value.NewJSON(text.Text())
		}
		return value.NewJSON(string(jsonb.AppendQuoted(nil, text.Text())))
	}
	result := value.Type{Kind: value.JSON}
	switch {
	case typ.Kind.Day(), typ.Element.Day(), t.formatter(typ) == nil:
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
	f := t.formatter(typ.ElementType())
	if f == nil {
		return nil
	}
	return function.Local(function.Scalar{Name: "texts of elements", Args: []value.Kind{value.Array}, Result: value.Array}, func(args []value.Value) (value.Value, error) {
		items := args[0].Elements()
		for i, v := range items {
			if !v.IsNull() {
				items[i], _ = f.Call([]value.Value{v}) // never fails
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
