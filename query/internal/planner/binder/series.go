package binder

import (
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// seriesNames are the set-returning functions.
var seriesNames = append(slices.Concat(slices.Sorted(maps.Keys(documentSeries)), jsonRecordSetFunctions), "generate_series", "generate_subscripts", "string_to_table", splitToTable, regexpMatches, "unnest", expandArray, partitionAncestors, partitionTree, listeningChannels, explodePrivileges)

const partitionAncestors, partitionTree = "pg_partition_ancestors", "pg_partition_tree"

// listeningChannels returns the channels on which the session listens.
const listeningChannels = "pg_listening_channels"

// The set-returning functions of regular expressions.
const (
	splitToTable  = "regexp_split_to_table"
	regexpMatches = "regexp_matches"
)

// expandArray is a function of the information schema. It returns the elements of a vector with their positions
// from 1. pgjdbc reads the columns of keys with it.
const expandArray = "_pg_expandarray"

// vector is the argument type of expandArray.
var vector, _ = system.Type("int2vector")

// A seriesCollector collects the set-returning functions of a query. They run in lockstep.
//
// That is PostgreSQL's rule since version 10: the query returns as many rows as the longest function, and pads the others
// with nulls.
type seriesCollector struct {
	series *plan.ProjectSet // nil if there is no such function
	// repeats is true in the clauses whose calls stand for equal ones of the select list, even if they are volatile.
	repeats bool
}

// addSeriesCall adds the columns of one call to rows, unless that has an equal call. It returns them with their IDs.
func (b *binder) addSeriesCall(rows *seriesCollector, call ...plan.SetFunction) []plan.SetFunction {
	if rows.series == nil {
		rows.series = &plan.ProjectSet{Number: b.newID()}
	}
	first := slices.IndexFunc(rows.series.Runs, func(o plan.SetFunction) bool {
		return o.Type == call[0].Type && slices.EqualFunc(o.Exprs(), call[0].Exprs(), plan.EqualUpToIDs)
	})
	if first < 0 || !rows.repeats && slices.ContainsFunc(call[0].Exprs(), plan.IsVolatile) {
		first = len(rows.series.Runs)
		for _, run := range call {
			run.ID = b.newID()
			rows.series.Runs = append(rows.series.Runs, run)
		}
	}
	return rows.series.Runs[first:][:len(call)]
}

// addSeriesColumn is addSeriesCall for a call with one column. It returns a reference to that.
func (b *binder) addSeriesColumn(rows *seriesCollector, run plan.SetFunction) *plan.Expr {
	return plan.ColumnRef(b.addSeriesCall(rows, run)[0].ID, run.Type)
}

// addSeries makes in the input of the collected ProjectSet, and returns that. A nil input stands for one row without
// columns.
func (r *seriesCollector) addSeries(in plan.Rel) plan.Rel {
	if in == nil {
		in = &plan.Values{Rows: [][]*plan.Expr{{}}}
	}
	r.series.Input = in
	return r.series
}

// forbidSeries makes set-returning functions an error until allow is called. In a branch they would run even if it is not taken.
func (s *scope) forbidSeries() (allow func()) { return s.collectSeries(nil) }

// collectSeries adds set-returning functions to rows until restore is called.
func (s *scope) collectSeries(rows *seriesCollector) (restore func()) {
	saved := s.series
	s.series = rows
	return func() { s.series = saved }
}

func functionName(f *pgquery.FuncCall) string {
	return f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
}

// seriesColumn binds a call of a set-returning function, adds it to rows, and returns a reference to its current value.
func (b *binder) seriesColumn(s *scope, rows *seriesCollector, f *pgquery.FuncCall) (*plan.Expr, error) {
	name, at := functionName(f), b.positionOf(f.Location)
	if setFunction, ok := documentSeries[name]; ok {
		if setFunction.keyValue {
			return b.memberRecord(s, rows, f)
		}
		return b.documentSeriesColumn(s, rows, f, setFunction)
	}
	if slices.Contains(jsonRecordSetFunctions, name) {
		return b.jsonRecordCall(s, rows, f, value.Type{})
	}
	args, err := b.wholeExprs(s, f.Args)
	if err != nil {
		return nil, err
	}
	run, typ, err := b.setFunctionFor(name, asOperands(args), at)
	if err != nil {
		return nil, err
	}
	e := b.addSeriesColumn(rows, run)
	if name == expandArray {
		return b.pairText(plan.Convert(e, typ), rows.number(), at)
	}
	if name == "unnest" {
		return withDomain(e, b.elementDomain(args[0].Type)), nil
	}
	if e.Type == typ {
		return e, nil
	}
	return plan.Convert(e, typ), nil
}

// number returns a reference to the current row number, from 1.
func (r *seriesCollector) number() *plan.Expr {
	return plan.ColumnRef(r.series.Number, value.Type{Kind: value.Int8})
}

// setFunctionFor returns the SetFunction for a call of a set-returning function, without an ID, and the SQL type of its
// values.
func (b *binder) setFunctionFor(name string, args []*plan.Expr, at int) (r plan.SetFunction, typ value.Type, err error) {
	switch {
	case name == "generate_series" && (len(args) == 2 || len(args) == 3):
		return b.generateSeries(args, at)
	case name == "generate_subscripts" && len(args) == 2 && isArrayOrVector(args[0]):
		r.Type, args[0] = value.Type{Kind: value.Int4}, b.asArray(args[0])
		if r.From, err = b.callFunction("array_lower", args, at); err == nil {
			r.To, err = b.callFunction("array_upper", args, at)
		}
		return r, r.Type, err
	case name == partitionAncestors || name == partitionTree:
		return b.partitionRows(name, args, at)
	case name == "unnest" && len(args) == 1 && args[0].Kind().IsMultirange():
		r.Type.Kind, _ = args[0].Kind().RangeKinds()
		r.List, err = b.callFunction("ranges of", args, at)
		return r, r.Type, err
	case name == explodePrivileges:
		r, err = b.privilegeRecords(args, at)
		return r, system.PrivilegeRecord, err
	case name == listeningChannels && len(args) == 0:
		r.Type, r.List = value.Type{Kind: value.Text}, b.sessionValue(system.Channels, at)
		return r, r.Type, nil
	case name == "string_to_table" || name == splitToTable || name == regexpMatches:
		arrayFunctionName := map[string]string{"string_to_table": "string_to_array", splitToTable: "regexp_split_to_array", regexpMatches: function.RegexpMatches}[name]
		r.Type, typ = value.Type{Kind: value.Text}, value.Type{Kind: value.Text}
		if r.List, err = b.arrayFunction(arrayFunctionName, args, at); err == nil && r.List == nil {
			err = errNoFunction(name, args, at)
		}
		if name == regexpMatches {
			typ = value.ArrayOf(typ)
		}
		return r, typ, err
	case name == expandArray && len(args) == 1 && args[0].Type != vector:
		return r, typ, sqlstate.New(sqlstate.FeatureNotSupported, "%s is only supported for the key columns of an index", name).At(at)
	case name != "unnest" && name != expandArray || len(args) != 1 || !isArrayOrVector(args[0]):
		return r, typ, errNoFunction(name, args, at)
	}
	r.List = b.asArray(args[0])
	r.Type = r.List.Type.ElementType()
	return r, r.Type, nil
}

// generateSeries returns the SetFunction for generate_series, with its bounds and step converted, and the type of its
// values.
func (b *binder) generateSeries(args []*plan.Expr, at int) (r plan.SetFunction, typ value.Type, err error) {
	typedArgs := args
	if args[0].Kind().Day() || args[1].Kind().Day() {
		typedArgs = args[:2]
	}
	k, err := commonKind(typedArgs, "generate_series")
	if len(args) == 3 && isUntyped(args[0]) && isUntyped(args[1]) && args[2].Kind() == value.Interval {
		k = value.TimestampTZ
	}
	if err != nil || !k.Integer() && k != value.Numeric && !(k.Day() && len(args) == 3) {
		return r, typ, errNoFunction("generate_series", args, at)
	}
	switch r.Type.Kind = k; k {
	case value.Int2:
		r.Type.Kind = value.Int4
	case value.Date:
		r.Type.Kind = value.TimestampTZ // the overload that PostgreSQL prefers
	}
	stepType := r.Type
	if k.Day() {
		stepType.Kind = value.Interval
	}
	if r.From, err = b.coerce(args[0], r.Type, "argument"); err == nil {
		r.To, err = b.coerce(args[1], r.Type, "argument")
	}
	if err == nil && len(args) == 3 {
		r.By, err = b.coerce(args[2], stepType, "argument")
	}
	return r, r.Type, err
}

// partitionRows returns the SetFunction for pg_partition_ancestors or pg_partition_tree.
func (b *binder) partitionRows(name string, args []*plan.Expr, at int) (r plan.SetFunction, typ value.Type, err error) {
	if len(args) != 1 {
		return r, typ, errNoFunction(name, args, at)
	}
	r.Type = mustType("regclass")
	if args[0], err = b.castTo(args[0], r.Type, at); err != nil {
		return r, typ, err
	}
	if name == partitionTree {
		r.Type = value.AnonymousRecord([]value.Field{
			{Name: "relid", Type: r.Type}, {Name: "parentrelid", Type: r.Type}, {Name: "isleaf", Type: plan.Boolean}, {Name: "level", Type: value.Type{Kind: value.Int4}},
		})
	}
	if r.List, err = b.callFunction(name+" list", args, at); err == nil {
		r.List.Type = value.ArrayOf(r.Type)
	}
	return r, r.Type, err
}
