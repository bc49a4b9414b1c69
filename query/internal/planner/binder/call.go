package binder

import (
	"regexp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Built-in functions are resolved in three steps. The name and the syntax of the call decide its class: window function,
// aggregate, set-returning or scalar. A few scalar functions are then bound by special code, because they are polymorphic
// or expand to other expressions. All others go through resolveOverload. User-defined functions are in userfunction.go.

// builtInCall binds the call of a built-in function: a scalar function, an aggregate, a window function or a set-returning
// function.
func (b *binder) builtInCall(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
	at := b.positionOf(f.Location)
	switch {
	case f.Over != nil:
		return b.bindWindowFunction(s, f, name)
	case f.AggWithinGroup && function.Aggregates(name) == nil && function.Scalars(name) == nil:
		return b.orderedSetAggregate(s, f, name)
	case function.Windows(name) != nil:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "window function %s requires an OVER clause", name).At(at)
	case function.Aggregates(name) != nil:
		return b.aggregate(s, f, name)
	case slices.Contains(seriesNames, name):
		if s.series == nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not allowed here").At(at)
		}
		return b.seriesColumn(s, s.series, f)
	case (f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0) && b.scalarFunctions(name) == nil:
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "aggregate function %s does not exist", name).SuggestName(name, function.Names()).At(at)
	case f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not an aggregate function", name).At(at)
	case f.FuncVariadic:
		return b.variadicCall(s, f, name)
	case name == "pg_typeof" && len(f.Args) == 1:
		return b.typeOf(s, f.Args[0], at)
	case slices.Contains(jsonRecordFunctions, name):
		return b.jsonRecordCall(s, nil, f, value.Type{})
	case (name == "now" || name == "transaction_timestamp") && len(f.Args) == 0:
		return plan.Convert(&plan.Expr{Op: plan.Now, Type: value.Type{Kind: value.Timestamp}, At: at}, value.Type{Kind: value.TimestampTZ}), nil
	}
	if signature := arraySignature(name, len(f.Args)); strings.HasSuffix(signature, "A") {
		return b.callForArray(s, f, name, signature)
	}
	args, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	return b.scalarCall(name, args, at)
}

// scalarCall binds the call of a built-in scalar function. Polymorphic functions, and those that expand to other
// expressions, come before the lookup in the table of overloads.
func (b *binder) scalarCall(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	if e, err := b.zonedFunction(name, args, at); e != nil || err != nil {
		return e, err
	}
	if e, err := b.rewrittenCall(name, args, at); e != nil || err != nil {
		return e, err
	}
	if e, err := b.recordFunction(name, args, at); e != nil || err != nil {
		return e, err
	}
	if e, err := b.enumFunction(name, args, at); e != nil || err != nil {
		return e, err
	}
	if err := b.textSearchArguments(name, args); err != nil {
		return nil, err
	}
	if (name == "to_json" || name == "to_jsonb") && len(args) == 1 && isUntyped(args[0]) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown").At(at)
	}
	if ok, err := b.documentArguments(name, args); err != nil {
		return nil, err
	} else if !ok {
		return nil, errNoFunction(name, args, at)
	}
	if name == "array_to_json" && len(args) == 1 && isArray(args[0]) {
		name = "to_json"
	}
	if name == plan.TriggerDepth.Name && len(args) == 0 {
		return &plan.Expr{Op: plan.Call, Type: value.Type{Kind: value.Int4}, Func: plan.TriggerDepth, At: at}, nil
	}
	if name == "current_setting" && (len(args) == 1 || len(args) == 2) {
		return b.setting(args, at)
	}
	if name == "mod" && len(args) == 2 { // the operator, which also has an overload for smallint
		return b.nonComparisonOperator("%", args[0], args[1], at)
	}
	if arraySignatures[name] != nil {
		e, err := b.arrayFunction(name, args, at)
		if e == nil && err == nil {
			err = errNoFunction(name, args, at)
		}
		return e, err
	}
	if !callableName.MatchString(name) {
		return nil, errNoFunction(name, args, at)
	}
	return b.overloadedCall(name, args, at)
}

// overloadedCall rewrites the calls that have no overload of their own: length of a bytea, date_part of a date, age
// with one argument, and a relation given by name. It then resolves the overload by callFunction.
func (b *binder) overloadedCall(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	if name == "length" && len(args) == 1 && args[0].Kind() == value.Bytea {
		name = "octet_length"
	}
	if name == "date_part" && len(args) == 2 && args[1].Kind() == value.Date { // dates have no time zone
		args[1] = plan.Convert(args[1], value.Type{Kind: value.Timestamp})
	}
	if function.TakesClass(name) && len(args) > 0 && (isUntyped(args[0]) || args[0].Type == value.Type{Kind: value.Text} || args[0].Type.Varying()) {
		var err error
		if args[0], err = b.castRegType(args[0], regclassType, at); err != nil {
			return nil, err
		}
	}
	if function.TakesClass(name) && len(args) > 0 && args[0].Type == (value.Type{Kind: value.Int8}) { // which can be too large for an OID
		if args[0].Op != plan.Constant {
			args[0] = &plan.Expr{Op: plan.Call, Type: args[0].Type, Func: function.OID, Args: []*plan.Expr{args[0]}, At: at}
		} else if _, err := function.OID.Call([]value.Value{args[0].Value}); err != nil {
			return nil, atPosition(err, at)
		}
	}
	if name == "age" && len(args) == 1 { // the age at midnight of today
		today := &plan.Expr{Op: plan.Now, Type: value.Type{Kind: value.Timestamp}, At: at}
		args = []*plan.Expr{plan.Convert(plan.Convert(today, value.Type{Kind: value.Date}), value.Type{Kind: value.Timestamp}), args[0]}
	}
	return b.callFunction(name, args, at)
}

// callableName matches the names of functions that statements can call. Internal functions of operators and
// casts have other names.
var callableName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// callFunction resolves an overload of a function by the types of the arguments, and returns the call. Functions
// that read the session get their facts as hidden arguments.
func (b *binder) callFunction(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	if f, ok := system.FactOf(name, len(args)); ok {
		return b.sessionValue(f, at), nil
	}
	if f := system.RequiredFact(name); f != 0 {
		args = append(args, b.sessionValue(f, at))
	}
	list := slices.DeleteFunc(slices.Clone(b.scalarFunctions(name)), func(f *function.Scalar) bool { return !f.Takes(len(args)) })
	signatures := make([]signature, len(list))
	for i, f := range list {
		signatures[i] = signatureOf(f)
	}
	i, unique := resolveOverload(args, signatures)
	switch {
	case i < 0 && len(b.schema.VisibleFunctions("", name)) > 0: // each call of a user-defined function gets here, and suggestions are slow
		return nil, errNoOverload(name, args, at)
	case i < 0:
		return nil, errNoFunction(name, args, at)
	case !unique:
		return nil, errAmbiguousFunction(name, args, at)
	}
	best := list[i]
	if len(args) > 0 && best.Kind(0) == value.Null && (best.Result == value.JSON || best.Result == value.JSONB) && slices.ContainsFunc(args, func(e *plan.Expr) bool { return isArrayOrVector(e) && !isArray(e) }) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of arrays is not supported", name).At(at)
	}
	if slices.Contains(charOperators, name) {
		args = append([]*plan.Expr{plan.WithBlanks(args[0])}, args[1:]...)
	}
	converted, err := b.convertArguments(args, best.Kind)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(converted) && (best.Result == value.JSON || best.Result == value.JSONB); i++ {
		if converted[i], err = b.recordDocument(converted[i]); err != nil {
			return nil, err
		}
	}
	for i, a := range converted {
		if writesJSON := best.Result == value.JSON || best.Result == value.JSONB; best.Kind(i) == value.Null && (writesJSON || best.Result == value.Text) {
			converted[i] = b.writtenArgument(a, writesJSON)
		}
	}
	typ := value.Type{Kind: best.Result, OID: best.OID, Element: best.Element}
	if typ.Kind == value.Null {
		typ = converted[0].Type
	}
	return b.inCollation(&plan.Expr{Op: plan.Call, Type: typ, Func: best, Args: converted, At: at}), nil
}

// writtenArgument returns an argument of any type for a function that writes it as text or JSON.
func (b *binder) writtenArgument(e *plan.Expr, asJSON bool) *plan.Expr {
	switch {
	case e.Kind() == value.Text:
		return plan.AsChar(e)
	case asJSON && e.Type.OID == oidType: // PostgreSQL writes an OID as a JSON string
		return plan.Convert(e, plan.WithScalarKind(e.Type.Bare(), value.Text))
	}
	return b.objectName(e)
}

// clockNames has the names of the date and time functions that are called without parentheses.
var clockNames = map[pgquery.SQLValueFunctionOp]string{
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE: "current_date", pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP: "current_timestamp",
	pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP: "localtimestamp",
	pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME:      "localtime", pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N: "localtime",
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N: "current_timestamp", pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N: "localtimestamp",
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIME: "current_time", pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIME_N: "current_time",
}

// valueFunction binds a function that is called without parentheses, such as current_date or current_user.
func (b *binder) valueFunction(f *pgquery.SQLValueFunction) (*plan.Expr, error) {
	if name := sessionNames[f.Op]; name != "" {
		return b.callFunction(name, nil, b.positionOf(f.Location))
	}
	e := &plan.Expr{Op: plan.Now, Type: value.Type{Kind: value.Timestamp}, At: b.positionOf(f.Location)}
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return plan.Convert(e, value.Type{Kind: value.Date}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP:
		return plan.Convert(e, value.Type{Kind: value.TimestampTZ}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		return plan.Convert(e, value.Precise(value.TimestampTZ, min(f.Typmod, value.MaxPrecision))), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIME:
		return plan.Convert(plan.TransactionStart(), value.Type{Kind: value.TimeTZ}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIME_N:
		return plan.Convert(plan.TransactionStart(), value.Precise(value.TimeTZ, min(f.Typmod, value.MaxPrecision))), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME:
		return plan.Convert(e, value.Type{Kind: value.Time}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
		return plan.Convert(e, value.Precise(value.Time, min(f.Typmod, value.MaxPrecision))), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return plan.Convert(e, value.Precise(value.Timestamp, min(f.Typmod, value.MaxPrecision))), nil
	}
	return e, nil
}
