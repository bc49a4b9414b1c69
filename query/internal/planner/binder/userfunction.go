package binder

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A call of a user-defined function becomes a call that only the session's node can evaluate, because the body may run SQL
// in the transaction. A simple immutable SQL function is inlined instead: see inline.go.

// functionCall binds a function call.
func (b *binder) functionCall(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	if err := b.failedCalls[f]; err != nil { // each attempt binds the arguments, which is exponential for nested calls
		return b.callByCasts(s, f, err)
	}
	e, err := b.callByName(s, f)
	if failure, ok := errors.AsType[*sqlstate.Error](err); ok && isUnresolved(err) && failure.Position == b.positionOf(f.Location) {
		if b.failedCalls == nil {
			b.failedCalls = map[*pgquery.FuncCall]error{}
		}
		e, err = b.callByCasts(s, f, failure)
		if err == nil {
			b.failedCalls[f] = failure
		}
	}
	return e, err
}

// callByName is functionCall without created casts.
func (b *binder) callByName(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	if e, err := b.compiledCall(s, f); e != nil || err != nil {
		return e, err
	}
	if functionName(f) == subscriptAssignment {
		target := f.Args[0].GetAIndirection()
		old, err := b.expr(s, target.Arg)
		if err != nil {
			return nil, err
		}
		return b.assignInVariable(s, old, &pgquery.ResTarget{Name: defaultName(target.Arg), Indirection: target.Indirection}, f.Args[1])
	}
	if f.Location == identityCall {
		return b.nextIdentity(s, f)
	}
	list := b.overloads(f)
	if len(list) > 0 && len(b.createdAggregates(f)) == len(list) && !isBuiltInName(functionName(f)) { // see resolveAggregate
		return b.aggregateCall(s, f)
	}
	var e *plan.Expr
	chosen, args, err := b.bindBuiltInOrChoose(s, f, list, func() (err error) {
		e, err = b.builtInCall(s, f)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case chosen == nil:
		return b.markSequenceName(f, e), nil
	case chosen.function.Form == routine.Aggregate:
		return b.aggregateCall(s, f)
	}
	return b.callCandidate(s, f, chosen, args)
}

// bindBuiltInOrChoose resolves a call, whose created overloads are list. It returns the one that wins with the arguments, or else it calls
// bindBuiltIn and returns nil.
func (b *binder) bindBuiltInOrChoose(s *scope, f *pgquery.FuncCall, list []*catalog.Function, bindBuiltIn func() error) (*candidate, []*plan.Expr, error) {
	if len(list) == 0 && storedsql.PinOf(f) == 0 {
		if err := b.checkCallSchema(f); err != nil {
			return nil, nil, err
		}
		return nil, nil, bindBuiltIn()
	}
	args, err := b.userArguments(s, f)
	if err != nil {
		return nil, nil, err
	}
	chosen, err := b.chooseCall(list, f, args)
	if chosen != nil || err != nil {
		return chosen, args, err
	}
	defer func(outer map[*pgquery.Node]*plan.Expr) { b.boundArguments = outer }(b.boundArguments)
	if f.Over == nil && function.Aggregates(functionName(f)) == nil { // the arguments of these have other rules
		b.boundArguments = make(map[*pgquery.Node]*plan.Expr, len(args))
		for i, n := range f.Args {
			b.boundArguments[cmp.Or(n.GetNamedArgExpr().GetArg(), n)] = args[i]
		}
	}
	if err := bindBuiltIn(); sqlstate.Of(err) != sqlstate.UndefinedFunction {
		return nil, nil, err
	}
	// PhantomDB lacks that overload, or an old release has stored the call of a created function without its schema.
	chosen, err = b.chooseOverload(list, createdOnly, f, args)
	return chosen, args, err
}

// nextIdentity binds the call of nextval in the default of an identity column.
func (b *binder) nextIdentity(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	e, err := b.builtInCall(s, f)
	if err == nil && e.Op == plan.Call && e.Func.Name == function.Nextval {
		e.Func = function.NextIdentity
	}
	return e, err
}

// mayBeBuiltIn reports whether a call that names a user-defined function can also mean a built-in one.
func mayBeBuiltIn(f *pgquery.FuncCall) bool {
	isNamed := func(n *pgquery.Node) bool { return n.GetNamedArgExpr() != nil }
	inAnySchema := len(f.Funcname) == 2 && (storedsql.IsOfExtension(functionName(f)) || f.Funcname[0].GetString_().GetSval() == system.Catalog)
	return (len(f.Funcname) == 1 || inAnySchema) && (!slices.ContainsFunc(f.Args, isNamed) || function.ParameterNames(functionName(f)) != nil)
}

// A userCall is a call of a user-defined function or procedure whose overload and types are known.
type userCall struct {
	*candidate
	args []*plan.Expr // for the input parameters
	at   int
	// columns are those of the result, without IDs. They are nil for a record that needs a column definition list.
	columns []namedColumn
	// record is the type of a result that is a row, and otherwise zero. packed is true if the statement reads the row as one value.
	record value.Type
	packed bool
	// parameters are the types of all parameters.
	parameters []value.Type
	// collation is that of the arguments, in which the body computes.
	collation value.Collation
	// formerTypes is true if the place of the call has the former rules: see formertypes.go.
	formerTypes bool
}

// plainCall is newUserCall for a routine that is no aggregate.
func (b *binder) plainCall(s *scope, f *pgquery.FuncCall, chosen *candidate, args []*plan.Expr, isCall bool) (*userCall, error) {
	if f.Over != nil || f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0 || f.AggStar {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not an aggregate function", functionName(f)).At(b.positionOf(f.Location))
	}
	return b.newUserCall(s, f, chosen, args, isCall)
}

// newUserCall converts the arguments of a call for its overload, and records the call. isCall is true if the statement is CALL.
func (b *binder) newUserCall(s *scope, f *pgquery.FuncCall, chosen *candidate, args []*plan.Expr, isCall bool) (_ *userCall, err error) {
	c, name := &userCall{candidate: chosen, at: b.positionOf(f.Location)}, functionName(f)
	switch {
	case c.function.Returns == catalog.ReturnsTrigger:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "trigger functions can only be called as triggers").At(c.at)
	case c.function.Procedure && !isCall:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s(%s) is a procedure", name, c.function.Signature()).With("", "To call a procedure, use CALL.").At(c.at)
	case isCall && !c.function.Procedure:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s(%s) is not a procedure", name, c.function.Signature()).With("", "To call a function, use SELECT.").At(c.at)
	}
	if c.formerTypes = b.formerTypes; !c.formerTypes {
		c.collation = plan.Implicit(b.collation)
	}
	if b.calls == nil {
		b.calls = map[*pgquery.FuncCall]resolvedCall{}
	}
	b.calls[f] = resolvedCall{c.candidate, args}
	b.requireExecute(s, f, c.function)
	if c.args, err = b.inputArguments(c.candidate, args, c.at); err != nil {
		return nil, err
	}
	return c, b.resolveCallTypes(c)
}

// resolveCallTypes sets the types of the parameters and of the result of a call.
func (b *binder) resolveCallTypes(c *userCall) (err error) {
	for _, p := range c.function.Parameters() {
		t, err := b.typeInCall(c.elements, p.Argument)
		if err != nil {
			return err
		}
		if t.Collation == plan.DefaultCollation {
			t = plan.Collated(t, c.collation)
		}
		c.parameters = append(c.parameters, t)
	}
	c.columns, c.record, err = b.resultColumns(c.function, c.elements)
	return err
}

// typeInCall returns the type that a parameter or a result has in a call. The row of a table has the table's current columns.
func (b *binder) typeInCall(elements elementTypes, a catalog.Argument) (value.Type, error) {
	if !system.IsRowType(a.Type) {
		return elements.typeOf(a)
	}
	t := system.TableOfRowType(b.schema, a.Type)
	if t == nil { // a temporary table
		return a.Type, sqlstate.New(sqlstate.UndefinedObject, "type %s does not exist any more", a.SQL)
	}
	a.Type.Definition = system.RowType(t).Definition
	return a.Type, nil
}

// resultColumns returns the columns of a function's result, nil if only the call can define them, and the type of its rows. A function
// that returns another value has no such type, and one column with the name of its output parameter, if it has one.
func (b *binder) resultColumns(f *catalog.Function, elements elementTypes) (columns []namedColumn, record value.Type, err error) {
	outputs := f.Outputs
	if _, polymorphic := polymorphicTypes[f.Returns]; outputs == nil && polymorphic {
		outputs = []catalog.Argument{{SQL: f.Returns}}
	} else if outputs == nil && f.Returns == catalog.ReturnsRecord {
		return nil, value.AnyRecord, nil
	} else if outputs == nil {
		outputs = []catalog.Argument{{Type: f.Result, SQL: typeText(f.Result)}}
	}
	fields := make([]value.Field, len(outputs))
	for i, a := range outputs {
		fields[i].Name = cmp.Or(a.Name, "column"+strconv.Itoa(i+1))
		if fields[i].Type, err = b.typeInCall(elements, a); err != nil {
			return nil, record, err
		}
	}
	switch {
	case f.Returns == catalog.ReturnsRecord:
		record = value.AnonymousRecord(fields)
	case fields[0].Type.Kind == value.Record:
		record = fields[0].Type
	default:
		return []namedColumn{{name: outputs[0].Name, typ: fields[0].Type}}, record, nil
	}
	fields, known := record.Fields()
	if known && len(fields) == 0 {
		return nil, record, sqlstate.New(sqlstate.FeatureNotSupported, "a function that returns rows without columns is not supported")
	}
	for _, field := range fields {
		columns = append(columns, namedColumn{name: field.Name, typ: b.fieldType(field)})
	}
	return columns, record, nil
}

// callExpr returns the call as the session evaluates it. With rows, it is the List of a SetFunction.
func (b *binder) callExpr(c *userCall, rows bool) *plan.Expr {
	b.procedures = true
	call := &function.UserCall{Key: c.function.Key(), Parameters: c.parameters, Record: c.record, Packed: c.packed, Rows: rows}
	call.Stable, call.Immutable = c.function.Volatility != "volatile", c.function.Volatility == "immutable" && !rows
	call.SetsConfig = b.schema.MaySetConfig(c.function)
	call.Once = call.Immutable && !slices.ContainsFunc(c.args, func(e *plan.Expr) bool { return !plan.IsStatementConstant(e) })
	for _, column := range c.columns {
		call.Columns = append(call.Columns, column.typ)
	}
	call.FormerTypes = c.formerTypes && (slices.ContainsFunc(c.parameters, hasChangedRules) || b.dependsOnRules(c.function, map[*catalog.Function]bool{}))
	kinds := make([]value.Kind, len(c.args))
	for i, e := range c.args {
		kinds[i] = e.Kind()
	}
	return &plan.Expr{Op: plan.Call, Type: call.Returned()[0], Func: call.Scalar(kinds), Args: c.args, At: c.at}
}

// storedPlaces are the parts of a table's definition, which nodes evaluate without a session.
var storedPlaces = []string{constraintPlace, indexExpressionPlace, indexConditionPlace, generatedPlace}

// userCallValue returns the value of a call in an expression: the function's inlined body, its call, or for a function that
// returns a set the current value.
func (b *binder) userCallValue(s *scope, c *userCall) (*plan.Expr, error) {
	c.packed = c.record.Kind == value.Record
	switch {
	case c.function.Form == routine.Aggregate:
		return nil, sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed here").At(c.at)
	case c.function.Extension != "", c.function.Form != "":
		return b.routineValue(s, c)
	case c.packed && c.record.HasField(func(f value.Field) bool { return isRegType(f.Type) }):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "function %s returns a row with an object identifier, which is only supported in FROM", c.function.Name).At(c.at)
	case c.function.Set && s.series == nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not allowed here").At(c.at)
	case c.function.Set:
		return b.addUserSeries(s.series, c)[0], nil
	case b.template != nil && b.template.keepsCalls:
		return b.callExpr(c, false), nil
	}
	stored := slices.Contains(storedPlaces, s.place)
	if e := b.inline(c, s); e != nil {
		return e, nil
	}
	if f := c.function; stored && s.ofTable && (f.Volatility == "immutable" || s.place == constraintPlace) && f.SetsOnlyPath() {
		return b.callExpr(c, false), nil
	}
	if stored && (s.place == constraintPlace || c.function.Volatility == "immutable") { // the others are refused as not immutable
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "function %s in a constraint, an index or a generated column is not supported", c.function.Name).
			With("", "It must have no SET clause other than search_path.").At(c.at)
	}
	if s.place == "" || s.place == "WHERE" { // the select list and WHERE of a query
		if e := b.inlineAggregate(c); e != nil {
			return e, nil
		}
	}
	return b.callExpr(c, false), nil
}

// addUserSeries adds the rows of a call to a collector, and returns references to their columns.
func (b *binder) addUserSeries(rows *seriesCollector, c *userCall) (columns []*plan.Expr) {
	call := b.callExpr(c, true)
	runs := make([]plan.SetFunction, len(call.Func.User.Returned()))
	for i, t := range call.Func.User.Returned() {
		runs[i] = plan.SetFunction{Type: t, Field: i}
	}
	runs[0].List = call
	for _, run := range b.addSeriesCall(rows, runs...) {
		columns = append(columns, plan.ColumnRef(run.ID, run.Type))
	}
	return columns
}

// returnsSet reports whether a call can mean a set-returning function, built-in or user-defined.
func (b *binder) returnsSet(f *pgquery.FuncCall) bool {
	return slices.Contains(seriesNames, functionName(f)) ||
		slices.ContainsFunc(b.overloads(f), func(overload *catalog.Function) bool { return overload.Set })
}

// variable binds a reference that can mean a variable of a procedure, whose value is a parameter: see parse.MarkVariables.
// The mark decides what happens if it can mean a column too.
//
// These are the choices of PostgreSQL's plpgsql.variable_conflict.
func (b *binder) variable(s *scope, r *pgquery.ColumnRef, mark *pgquery.ParamRef) (*plan.Expr, error) {
	rule, column := parse.Conflict(mark.Location), &pgquery.ColumnRef{Fields: parse.Unmarked(r), Location: r.Location}
	if rule != parse.UseVariable {
		switch e, err := b.reference(s, column); {
		case sqlstate.Of(err) == sqlstate.UndefinedColumn, sqlstate.Of(err) == sqlstate.UndefinedTable:
		case err != nil || rule == parse.UseColumn:
			return e, err
		default:
			_, name := parse.QualifiedName(column.Fields)
			return nil, sqlstate.New(sqlstate.AmbiguousColumn, "column reference %q is ambiguous", name).
				With("It could refer to either a PL/pgSQL variable or a table column.", "").At(b.positionOf(r.Location))
		}
	}
	if b.names != nil {
		b.names.parameters[r.Location] = true
	}
	return b.param(mark)
}
