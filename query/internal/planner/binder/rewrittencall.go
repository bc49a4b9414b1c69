package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// rewrittenCall binds the calls that are written in terms of other expressions: a cast by the name of its type, as in date(x),
// OVERLAPS, date_trunc in a time zone, and width_bucket of an array. It returns nil for other calls.
func (b *binder) rewrittenCall(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	switch k := typeNames[name]; {
	case k != value.Null && len(args) == 1 && value.Castable(args[0].Kind(), k) && !isRecord(args[0]) && name != "varchar" && name != "bpchar":
		return b.castTo(args[0], value.Type{Kind: k}, at)
	case name == "overlaps" && len(args) == 4:
		return b.overlaps(args, at)
	case name == "date_trunc" && len(args) == 3:
		return b.truncateInZone(args, at)
	case name == "width_bucket" && len(args) == 2 && isArray(args[1]):
		return b.arrayFunction(function.BucketOfThresholds, args, at)
	}
	return nil, nil
}

// overlaps binds (start, end) OVERLAPS (start, end). An interval in place of an end is the length of the period.
func (b *binder) overlaps(args []*plan.Expr, at int) (*plan.Expr, error) {
	if args[1].Kind() != value.Interval && args[3].Kind() != value.Interval {
		return b.periodsOverlap(args, at)
	}
	if plan.IsVolatile(args[0]) || plan.IsVolatile(args[2]) {
		b.laterForm = "OVERLAPS with a volatile start and a length"
	}
	return b.computeEachOnce(args, func(args []*plan.Expr) (*plan.Expr, error) { return b.periodsOverlap(args, at) })
}

// periodsOverlap is overlaps for arguments that it may repeat.
func (b *binder) periodsOverlap(args []*plan.Expr, at int) (_ *plan.Expr, err error) {
	ends := slices.Clone(args)
	for i := 1; i < len(ends); i += 2 {
		if ends[i].Kind() != value.Interval {
			continue
		}
		if err = b.countCopies(ends[i-1], 1); err != nil {
			return nil, err
		}
		if ends[i], err = b.nonComparisonOperator("+", ends[i-1], ends[i], at); err != nil {
			return nil, err
		}
	}
	t, err := b.unify(ends, "OVERLAPS")
	if sqlstate.Of(err) == sqlstate.DatatypeMismatch || (err == nil && !t.Kind.Info().HasClock) {
		return nil, errNoFunction("overlaps", args, at)
	} else if err != nil {
		return nil, err
	}
	return b.callFunction(function.Overlaps, ends, at)
}

// truncateInZone binds date_trunc(field, time, zone).
func (b *binder) truncateInZone(args []*plan.Expr, at int) (*plan.Expr, error) {
	e, err := b.callFunction(function.TruncateInZone, args, at)
	if sqlstate.Of(err) == sqlstate.UndefinedFunction {
		err = errNoFunction("date_trunc", args, at)
	}
	return e, err
}

// variadicCall binds a call whose last argument is VARIADIC: its elements are the remaining arguments.
func (b *binder) variadicCall(s *scope, f *pgquery.FuncCall, name string) (*plan.Expr, error) {
	at := b.positionOf(f.Location)
	args, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	overloads, last := function.Scalars(name), len(args)-1
	i := slices.IndexFunc(overloads, func(f *function.Scalar) bool { return f.More && len(f.Args) == len(args) })
	if i < 0 {
		return nil, errNoFunction(name, args, at)
	}
	spread := overloads[i].Spread()
	if elementKind := overloads[i].Kind(last); elementKind != value.Null {
		if args[last], err = b.coerce(args[last], value.ArrayOf(value.Type{Kind: elementKind}), "VARIADIC argument"); err != nil {
			return nil, err
		}
	}
	if spread.Result == value.Text && isArray(args[last]) && plan.HasTextStyle(args[last].Type) { // the settings apply to this cast
		args[last] = plan.Convert(args[last], value.ArrayOf(value.Type{Kind: value.Text}))
	}
	switch args[last] = b.objectName(args[last]); {
	case !isArray(args[last]):
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "VARIADIC argument must be an array").At(args[last].At)
	case plan.IsTimestampTZ(args[last].Type): // whose text depends on the session
		return nil, b.unsupported(f, "VARIADIC with timestamps with time zone")
	case args[last].Type.OfRecords():
		return nil, b.unsupported(f, "VARIADIC with records")
	case !accepts(args, signatureOf(spread)):
		return nil, errNoFunction(name, args, at)
	}
	args, err = b.convertArguments(args, spread.Kind)
	return &plan.Expr{Op: plan.Call, Type: value.Type{Kind: spread.Result}, Func: spread, Args: args, At: at}, err
}

// orderedSetAggregate binds mode, percentile_cont and percentile_disc, as functions of the sorted array of a group's values.
func (b *binder) orderedSetAggregate(s *scope, f *pgquery.FuncCall, name string) (*plan.Expr, error) {
	at, direct := b.positionOf(f.Location), map[string]int{"mode": 1, "percentile_cont": 2, "percentile_disc": 2}[name]
	if function.Scalars(function.Hypothetical+name) != nil {
		return b.hypotheticalAggregate(s, f, name)
	}
	if direct == 0 {
		return nil, b.unsupported(f, name+" WITHIN GROUP")
	}
	args, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	sorted, err := b.sortedValues(s, f, f.AggOrder[0], args)
	if err != nil {
		return nil, err
	}
	t := sorted.Type.ElementType()
	if name == "percentile_cont" && t.Kind.Number() {
		t = value.Type{Kind: value.Float8}
		sorted = plan.Convert(sorted, value.ArrayOf(t))
	}
	if len(args)+1 != direct || len(f.AggOrder) != 1 || name == "percentile_cont" && t.Kind != value.Float8 && t.Kind != value.Interval {
		return nil, errNoFunction(name, append(args, &plan.Expr{Type: t}), at)
	}
	if len(args) > 0 {
		fraction := value.Type{Kind: value.Float8}
		if isArray(args[0]) {
			fraction, t = value.ArrayOf(fraction), value.ArrayOf(t)
		}
		if args[0], err = b.coerce(args[0], fraction, "argument of "+name); err != nil {
			return nil, err
		}
	}
	return b.callTyped(function.OfSorted+name, append(args, sorted), t, at)
}
