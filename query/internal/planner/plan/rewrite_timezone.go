package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A bound plan computes in UTC, so that a fragment means the same on every node and needs no session state. This rewrite
// writes the session's time zone into the plan.

// LocalTime marks a constant timestamp whose text names no time zone: it was read as one of UTC.
const LocalTime = 1

// InTimeZone adapts a bound query to a session whose time zone is not UTC. It replaces the casts, arithmetic and calls
// that depend on the time zone by ones for zone. Those that remain in the result work in UTC. Most become calls of
// timezone(), which fragments can compute.
func InTimeZone(r Rel, zone *time.Location) Rel {
	z := &zoneRewriter{zone: zone}
	z.toText = z.localFunction("text of timestamptz", kinds{value.TimestampTZ}, value.Text, func(a []value.Value) (value.Value, error) {
		return value.NewText(string(a[0].AppendIn(nil, zone))), nil
	})
	z.toJSON = z.localFunction("json of timestamptz", kinds{value.TimestampTZ}, value.JSON, func(a []value.Value) (value.Value, error) {
		return function.TimeToJSON(a[0], zone), nil
	})
	z.add = z.localFunction("timestamptz + interval", kinds{value.TimestampTZ, value.Interval}, value.TimestampTZ, func(a []value.Value) (value.Value, error) {
		return value.AddIn(a[0], a[1].Period(), zone)
	})
	z.toChar = z.localFunction("to_char of timestamptz", kinds{value.TimestampTZ, value.Text}, value.Text, func(a []value.Value) (value.Value, error) {
		return function.TimeToChar(a[0], a[1].Text(), zone)
	})
	for _, name := range []string{"extract", "date_part", "date_trunc"} {
		z.fields = append(z.fields, z.localFunction(name+" of timestamptz", kinds{value.Text, value.TimestampTZ}, fieldFunction(name, value.TimestampTZ).Result, func(a []value.Value) (value.Value, error) {
			return z.evalField(name, a[0], a[1])
		}))
	}
	return z.rel(r)
}

type kinds = []value.Kind

// A zoneRewriter has the functions for one time zone. They run on this node: others do not know them.
type zoneRewriter struct {
	zone                        *time.Location
	toText, toJSON, add, toChar *function.Scalar
	fields                      []*function.Scalar
}

// localFunction wraps call as a scalar function that only this node can evaluate.
func (*zoneRewriter) localFunction(name string, args kinds, result value.Kind, call func([]value.Value) (value.Value, error)) *function.Scalar {
	return function.Local(function.Scalar{Name: name, Args: args, Result: result}, call)
}

// rel rewrites an operator tree for the zone.
func (z *zoneRewriter) rel(r Rel) Rel {
	r = rebuild(r, z.rel, z.expr)
	if s, ok := r.(*ProjectSet); ok { // a copy
		for i := range s.Runs {
			s.Runs[i].Zone = z.zone
		}
	}
	return r
}

// expr rewrites an expression and its subqueries.
func (z *zoneRewriter) expr(e *Expr) *Expr {
	if e.Op == Now { // which is a timestamp of UTC
		return z.toLocalTime(inUTC(e, value.TimestampTZ))
	}
	if e.Op == Cast && e.Kind() == value.TimestampTZ && e.Args[0].Op == Now {
		return e
	}
	c := *e
	c.Args = MapExprs(e.Args, z.expr)
	if e.Sub != nil {
		c.Sub = z.rel(e.Sub)
	}
	switch e.Op {
	case Constant:
		if e.Kind() == value.TimestampTZ && e.N == LocalTime && !e.Value.IsNull() {
			return z.fromLocalTime(&Expr{Op: Constant, Type: value.Type{Kind: value.Timestamp}, Value: value.NewTimestamp(e.Value.Int()), At: e.At})
		}
	case Cast, Assign:
		return z.cast(&c)
	case Calculate:
		return z.calculate(&c)
	case Call:
		return z.call(&c)
	}
	return &c
}

// inUTC casts an expression to the kind k in UTC, regardless of the session's zone.
func inUTC(e *Expr, k value.Kind) *Expr {
	return &Expr{Op: Cast, Type: value.Type{Kind: k}, Args: []*Expr{e}, At: e.At}
}

// toLocalTime converts a timestamp with time zone to the local timestamp in the zone.
func (z *zoneRewriter) toLocalTime(e *Expr) *Expr { return z.timezone(e, value.TimestampTZ) }

// fromLocalTime converts a local timestamp in the zone to a timestamp with time zone.
func (z *zoneRewriter) fromLocalTime(e *Expr) *Expr { return z.timezone(e, value.Timestamp) }

// timezone returns e AT TIME ZONE the zone. e has the kind from.
func (z *zoneRewriter) timezone(e *Expr, from value.Kind) *Expr {
	return NewCall(ScalarFunction("timezone", value.Text, from), TextConstant(z.zone.String()), e)
}

// NewCall returns a call of f without converting args, which must have the right types already.
func NewCall(f *function.Scalar, args ...*Expr) *Expr {
	return &Expr{Op: Call, Type: value.Type{Kind: f.Result}, Func: f, Args: args, At: args[len(args)-1].At}
}

// ScalarFunction returns the overload of a function for some kinds, which must exist.
func ScalarFunction(name string, args ...value.Kind) *function.Scalar {
	list := function.Scalars(name)
	return list[slices.IndexFunc(list, func(f *function.Scalar) bool { return slices.Equal(f.Args, args) })]
}

// cast rewrites a conversion whose argument is already rewritten.
func (z *zoneRewriter) cast(e *Expr) *Expr {
	arg := e.Args[0]
	from, to := arg.Kind(), e.Kind()
	switch {
	case !ParsesTime(e):
	case IsTimestampTZ(e.Type), hasTimeTZ(e.Type):
		return parseInLocale(arg, e.Type, value.Locale{Zone: z.zone})
	case mentionsClock(arg):
		e.Args = []*Expr{arg, z.toLocalTime(TransactionStart())} // see ParseAt
		return e
	}
	if from == value.Array || to == value.Array || from == value.Record || to == value.Record || from.Subtype() != value.Null {
		return z.castArray(e)
	}
	switch {
	case from == to || from == value.Null:
		return e
	case to == value.TimeTZ:
		arg = NewCall(ScalarFunction("time in zone", value.Text, value.TimestampTZ, from), TextConstant(z.zone.String()), TransactionStart(), arg)
	case from == value.TimestampTZ && to == value.Text:
		arg = NewCall(z.toText, arg)
	case from == value.TimestampTZ && (to.Day() || to == value.Time):
		arg = z.toLocalTime(arg)
	case to == value.TimestampTZ && from == value.Date:
		arg = z.fromLocalTime(inUTC(arg, value.Timestamp))
	case to == value.TimestampTZ && from == value.Timestamp:
		arg = z.fromLocalTime(arg)
	default:
		return e
	}
	if arg.Type == e.Type.Base() {
		return arg
	}
	e.Args[0] = arg // its length or precision
	return e
}

// castArray rewrites a conversion of an array or a record to text, or of an array to another type.
func (z *zoneRewriter) castArray(e *Expr) *Expr {
	arg := e.Args[0]
	switch {
	case arg.Type.Element == value.Time && e.Type.Element == value.TimeTZ:
	case IsTimestampTZ(arg.Type) == IsTimestampTZ(e.Type) || arg.Kind() == value.Null:
		return e
	case e.Kind() == value.Text:
		f := z.localFunction("text of timestamptz[]", kinds{arg.Kind()}, value.Text, func(a []value.Value) (value.Value, error) {
			return value.NewText(string(a[0].AppendIn(nil, z.zone))), nil
		})
		e.Args[0] = NewCall(f, arg) // the conversion remains, for its length
		return e
	}
	return MapElements(arg, e.Type.ElementType(), func(item *Expr) *Expr {
		return z.cast(&Expr{Op: Cast, Type: e.Type.ElementType(), Args: []*Expr{item}, At: e.At})
	})
}

// calculate rewrites the sum of a timestamp with time zone and an interval, whose days are those of the zone.
func (z *zoneRewriter) calculate(e *Expr) *Expr {
	timestamp, interval := e.Args[0], e.Args[1]
	if timestamp.Kind() == value.Interval {
		timestamp, interval = interval, timestamp
	}
	if timestamp.Kind() != value.TimestampTZ || interval.Kind() != value.Interval {
		return e
	}
	if value.Op(e.N) == value.Sub {
		interval = &Expr{Op: Negate, Type: interval.Type, Args: []*Expr{interval}, At: interval.At}
	}
	return NewCall(z.add, timestamp, interval)
}

// writtenParts returns argument i of a call. If that is an array or a record with timestamps with time zone, which the function writes as
// text or JSON, it is converted in the zone first.
func (z *zoneRewriter) writtenParts(call *Expr, i int) *Expr {
	a, f, text := call.Args[i], call.Func, value.Type{Kind: value.Text}
	switch {
	case a.Kind() == value.TimestampTZ || !IsTimestampTZ(a.Type) || function.TakesLocale(f.Name):
	case f.Name == "array_to_string":
		return z.castArray(&Expr{Op: Cast, Type: value.ArrayOf(text), Args: []*Expr{a}, At: a.At})
	case f.Kind(i) != value.Null, f.OID != 0:
	case f.Result == value.Text, a.Kind().Subtype() != value.Null && (f.Result == value.JSON || f.Result == value.JSONB):
		return z.castArray(&Expr{Op: Cast, Type: text, Args: []*Expr{a}, At: a.At})
	case a.Type.Element.Subtype() != value.Null && (f.Result == value.JSON || f.Result == value.JSONB):
		return z.castArray(&Expr{Op: Cast, Type: value.ArrayOf(text), Args: []*Expr{a}, At: a.At})
	case a.Type.Element == value.TimestampTZ && (f.Result == value.JSON || f.Result == value.JSONB):
		return MapElements(a, value.Type{Kind: value.JSON}, func(item *Expr) *Expr { return NewCall(z.toJSON, item) })
	}
	return a
}

// call rewrites a call of a function that depends on the zone.
func (z *zoneRewriter) call(e *Expr) *Expr {
	for i := range e.Args {
		e.Args[i] = z.writtenParts(e, i)
	}
	firstTimestamp := slices.IndexFunc(e.Args, func(a *Expr) bool { return a.Kind() == value.TimestampTZ })
	switch name := e.Func.Name; {
	case e.Func.IsZonedPath():
		e.Func = e.Func.PathInZone(z.zone)
	case name == function.TimestampOfText:
		e.Args[2] = TextConstant(z.zone.String())
	case function.TakesLocale(name):
		e.Args[len(e.Args)-1] = TextConstant(z.zone.String())
	case firstTimestamp < 0 || name == "timezone":
	case name == "age":
		return NewCall(ScalarFunction(name, value.Timestamp, value.Timestamp), z.toLocalTime(e.Args[0]), z.toLocalTime(e.Args[1]))
	case name == "to_char":
		return NewCall(z.toChar, e.Args...)
	case slices.Contains(fieldFunctions, name):
		return z.fieldCall(e)
	case name == function.KeyAsText:
		e.Args[0] = z.objectKey(e.Args[0])
	case e.Func.Result == value.Text && e.Func.OID == 0:
		for i, a := range e.Args {
			if a.Kind() == value.TimestampTZ && e.Func.Kind(i) == value.Null {
				e.Args[i] = NewCall(z.toText, a)
			}
		}
	case e.Func.Result == value.JSON || e.Func.Result == value.JSONB:
		for i, a := range e.Args {
			switch {
			case a.Kind() != value.TimestampTZ || e.Func.Kind(i) != value.Null:
			case i%2 == 0 && function.TakesPairs(name):
				e.Args[i] = z.objectKey(a)
			default:
				e.Args[i] = NewCall(z.toJSON, a)
			}
		}
	}
	return e
}

// objectKey converts a timestamp with time zone to the string that it has as a key of a JSON object.
func (z *zoneRewriter) objectKey(at *Expr) *Expr {
	return NewCall(z.localFunction("key of timestamptz", kinds{value.TimestampTZ}, value.Text, func(a []value.Value) (value.Value, error) {
		return value.NewText(strings.Trim(function.TimeToJSON(a[0], z.zone).Text(), `"`)), nil
	}), at)
}

// fieldFunctions are the functions that have the name of a field of a time as their first argument.
var fieldFunctions = []string{"extract", "date_part", "date_trunc"}

// fieldFunction returns the overload of one of fieldFunctions for times of kind k.
func fieldFunction(name string, k value.Kind) *function.Scalar {
	return ScalarFunction(name, value.Text, k)
}

// fieldCall rewrites a call of one of fieldFunctions. If the field is a constant that follows from the local time, the
// result uses built-in functions, which fragments can compute.
func (z *zoneRewriter) fieldCall(e *Expr) *Expr {
	name, field := e.Func.Name, ""
	if e.Args[0].Op == Constant {
		field = strings.ToLower(e.Args[0].Value.Text())
	}
	day := slices.Contains([]string{"day", "week", "month", "quarter", "year"}, field)
	hour := slices.Contains([]string{"hour", "minute", "second"}, field)
	at, clock := e.Args[1], z.toLocalTime(e.Args[1])
	onClock := NewCall(fieldFunction(name, value.Timestamp), e.Args[0], clock)
	switch {
	case day && name == "date_trunc":
		return z.fromLocalTime(onClock)
	case hour && name == "date_trunc": // a local hour can occur twice
		truncated := difference(at, difference(clock, onClock, value.Interval), value.TimestampTZ)
		return &Expr{Op: Case, Type: truncated.Type, Args: []*Expr{NewCall(ScalarFunction("isfinite", value.TimestampTZ), at), truncated, at}, At: e.At}
	case name != "date_trunc" && (day || hour || slices.Contains([]string{"dow", "isodow", "doy"}, field)):
		return onClock
	case name != "date_trunc" && field == "epoch":
		return e
	}
	return NewCall(z.fields[slices.Index(fieldFunctions, name)], e.Args...)
}

// difference returns the expression a - b, of kind k.
func difference(a, b *Expr, k value.Kind) *Expr {
	return &Expr{Op: Calculate, N: int(value.Sub), Type: value.Type{Kind: k}, Args: []*Expr{a, b}, At: a.At}
}

// evalField evaluates the function name, one of fieldFunctions, for any field of the timestamp with time zone at.
func (z *zoneRewriter) evalField(name string, field, at value.Value) (value.Value, error) {
	if at.Infinite() {
		return fieldFunction(name, value.TimestampTZ).Call([]value.Value{field, at})
	}
	clock, err := ScalarFunction("timezone", value.Text, value.TimestampTZ).Call([]value.Value{value.NewText(z.zone.String()), at})
	if err != nil {
		return clock, err
	}
	offset := clock.Int() - at.Int() // in microseconds
	const second = 1_000_000
	result := value.Type{Kind: fieldFunction(name, value.TimestampTZ).Result}
	switch word := strings.ToLower(field.Text()); {
	case name == "date_trunc":
		v, err := fieldFunction(name, value.Timestamp).Call([]value.Value{field, clock})
		if err != nil {
			return v, err
		}
		if cut := clock.Int() - v.Int(); cut < 3600*second { // a local hour can occur twice
			return value.NewTimestampTZ(at.Int() - cut), nil
		}
		return ScalarFunction("timezone", value.Text, value.Timestamp).Call([]value.Value{value.NewText(z.zone.String()), v})
	case word == "timezone":
		return value.Cast(value.NewInt(value.Int8, offset/second), result)
	case word == "timezone_hour":
		return value.Cast(value.NewInt(value.Int8, offset/second/3600), result)
	case word == "timezone_minute":
		return value.Cast(value.NewInt(value.Int8, offset/second/60%60), result)
	case word == "epoch":
		return fieldFunction(name, value.TimestampTZ).Call([]value.Value{field, at})
	}
	return fieldFunction(name, value.Timestamp).Call([]value.Value{field, clock})
}

// convertAtUTC replaces t AT TIME ZONE 'UTC' by a cast, which is the same after InTimeZone. Conditions with a cast can be tested in
// fragments and found in an index.
func convertAtUTC(e *Expr) *Expr {
	if e.Func.Name != "timezone" || e.Args[0].Op != Constant || e.Args[0].Kind() != value.Text || !strings.EqualFold(e.Args[0].Value.Text(), "UTC") {
		return e
	}
	if e.Kind() == value.TimeTZ { // it keeps its offset in a cast
		return e
	}
	return Convert(e.Args[1], e.Type)
}
