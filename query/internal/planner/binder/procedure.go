package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCall binds a CALL. The query returns the output parameters as one row, or no row and no column if there are none. BindCall
// sets s.Outargs to the arguments of these parameters, with nil for an omitted one.
func BindCall(schema *catalog.Schema, sql string, s *pgquery.CallStmt, params []value.Type) (*plan.Query, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params)}
	f := s.Funccall
	list := schema.VisibleFunctions(parse.QualifiedName(f.Funcname))
	if name := functionName(f); len(list) == 0 && (function.Scalars(name) != nil || function.Aggregates(name) != nil) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a procedure", name).With("", "To call a function, use SELECT.").At(b.positionOf(f.Location))
	}
	arguments := &scope{place: "CALL arguments"}
	args, err := b.userArguments(arguments, f)
	if err != nil {
		return nil, err
	}
	chosen, err := b.chooseOverload(list, createdOnly, f, args)
	if err != nil {
		return nil, err
	}
	c, err := b.plainCall(arguments, f, chosen, args, true)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(c.args, plan.ContainsSubquery) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in CALL argument").At(c.at)
	}
	s.Outargs = nil
	for position, p := range c.listed {
		if i := slices.Index(c.positions, position); p.Mode.IsOutput() && i < 0 {
			s.Outargs = append(s.Outargs, new(pgquery.Node))
		} else if p.Mode.IsOutput() {
			s.Outargs = append(s.Outargs, cmp.Or(f.Args[i].GetNamedArgExpr().GetArg(), f.Args[i]))
		}
	}
	var rows seriesCollector
	q := newQuery(plan.Query{Procedures: true})
	for i, e := range b.addUserSeries(&rows, c)[:len(c.function.Outputs)] {
		q.Columns = append(q.Columns, plan.Output{Name: c.columns[i].name, ID: e.ID, Type: e.Type})
	}
	q.Rel = rows.addSeries(nil)
	b.withOutputForms(q)
	q.Params, err = b.parameterTypes()
	q.Last, q.Facts, q.Tells, q.Needs = b.lastID, b.facts, b.readsSystemTables || b.functions != nil, b.requiredPrivileges()
	return q, err
}

// subscriptAssignment names the call that SubscriptAssignment makes. No name of SQL has a zero byte.
const subscriptAssignment = "\x00subscript assignment"

// SubscriptAssignment returns an expression for the value of a variable after target := val. target is the variable with subscripts.
func SubscriptAssignment(target *pgquery.A_Indirection, val *pgquery.Node) *pgquery.Node {
	args := []*pgquery.Node{{Node: &pgquery.Node_AIndirection{AIndirection: target}}, val}
	return pgquery.MakeFuncCallNode([]*pgquery.Node{pgquery.MakeStrNode(subscriptAssignment)}, args, -1)
}

// BindVariableType resolves the type of a variable of PL/pgSQL, with its modifiers. text can end in %type or %rowtype.
func BindVariableType(schema *catalog.Schema, text string) (t value.Type, err error) {
	b := &binder{resolver: resolver{schema: schema}}
	text, isRow := strings.CutSuffix(text, "%rowtype")
	if column, ok := strings.CutSuffix(text, "%type"); ok {
		n, err := parseExpr(column)
		if err == nil && n.GetColumnRef() != nil {
			if t, err = b.typeOfColumn(n.GetColumnRef().Fields); err == nil {
				return t, nil
			}
		}
		return t, sqlstate.New(sqlstate.SyntaxError, "invalid type name %q", text)
	}
	n, err := parseExpr("null::" + text)
	if err != nil || n.GetTypeCast() == nil {
		return t, sqlstate.New(sqlstate.SyntaxError, "invalid type name %q", text)
	}
	t, err = b.wholeTypeName(n.GetTypeCast().TypeName)
	if isRow && (t.Kind != value.Record || t.Anonymous()) {
		err = sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", text)
	}
	return t, err
}

// BindArguments binds the arguments of a prepared statement as a query that converts them to the types of its parameters, by assignment
// casts. params are the types of the parameters that the arguments refer to.
func BindArguments(schema *catalog.Schema, sql string, args []*pgquery.Node, types, params []value.Type) (*plan.Query, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params)}
	p, q := &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}}, newQuery(plan.Query{})
	for i, n := range args {
		e, err := b.expr(&scope{place: "EXECUTE parameters"}, n)
		switch {
		case err != nil:
		case plan.ContainsSubquery(e):
			err = sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in EXECUTE parameter")
		case isUntyped(e) && plan.HasClock(types[i]): // the statement parses it, at the time of its transaction
			e = b.unknownAsText(e)
		case !isUntyped(e) && !IsAssignable(e.Type, types[i]):
			err = sqlstate.New(sqlstate.DatatypeMismatch, "parameter $%d of type %s cannot be coerced to the expected type %s", i+1, typeText(e.Type), typeText(types[i])).
				With("", "You will need to rewrite or cast the expression.").At(e.At)
		default:
			e, err = b.assign(e, &catalog.Column{Type: b.currentType(types[i])})
		}
		if err != nil {
			return nil, err
		}
		p.Columns = append(p.Columns, plan.Computed{ID: b.newID(), Expr: e})
		q.Columns = append(q.Columns, plan.Output{ID: b.lastID, Type: e.Type})
	}
	var err error
	q.Params, err = b.parameterTypes()
	q.Rel, q.Last, q.Facts, q.Procedures, q.Needs = p, b.lastID, b.facts, b.procedures, b.needs
	return q, err
}

// CallOf returns the types of a function without polymorphic parameters, as each of its calls has them.
func CallOf(schema *catalog.Schema, f *catalog.Function) (*function.UserCall, error) {
	b, c := &binder{resolver: resolver{schema: schema}}, &userCall{candidate: &candidate{function: f}}
	if err := b.resolveCallTypes(c); err != nil {
		return nil, err
	}
	c.packed = c.columns == nil
	return b.callExpr(c, false).Func.User, nil
}

// IsWholeResult reports whether the last statement of a function in SQL has the row that it returns in its only column.
func IsWholeResult(call *function.UserCall, columns []plan.Output) bool {
	if call.Record.Kind != value.Record || len(columns) != 1 || columns[0].Type.Kind != value.Record {
		return false
	}
	return call.Record.Anonymous() || columns[0].Type.Anonymous() || columns[0].Type.OID == call.Record.OID
}

// CheckSQLResult returns an error unless the columns of the last statement of a function in SQL can be assigned to those of its
// result in a call.
func CheckSQLResult(f *catalog.Function, call *function.UserCall, columns []plan.Output) error {
	detail, types := "", call.Columns
	if IsWholeResult(call, columns) || types == nil && columns != nil {
		return nil
	}
	for i := range min(len(columns), len(types)) {
		if t := columns[i].Type; system.TypeOID(t) != system.TypeOID(types[i]) && !IsAssignable(t, types[i]) && !types[i].Anonymous() {
			detail = fmt.Sprintf("Final statement returns %s instead of %s at column %d.", typeText(t), typeText(types[i]), i+1)
		}
	}
	switch {
	case columns == nil:
		detail = "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING."
	case len(columns) != len(types):
		detail = fmt.Sprintf("Final statement returns %d columns instead of %d.", len(columns), len(types))
	case detail == "":
		return nil
	}
	return sqlstate.New(sqlstate.InvalidFunction, "return type mismatch in function declared to return %s", cmp.Or(f.Returns, typeText(f.Result))).
		With(detail, "").In(fmt.Sprintf("SQL function %q", f.Name))
}
