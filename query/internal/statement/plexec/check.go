package plexec

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A bindFunc binds a statement whose parameters have some types. It returns its columns, and how many parameters it uses.
type bindFunc = func(sql string, n *pgquery.Node, types []value.Type) (columns []plan.Output, params int, err error)

// CheckNewBody checks the body of a function that is being created. As PostgreSQL does, it checks the syntax, and for a function in
// SQL without polymorphic parameters also the names and the types of the result.
func CheckNewBody(ctx context.Context, r *runner.Runner, schema *catalog.Schema, definition *catalog.Function, bind bindFunc) error {
	own := *definition // a copy, because the parser may outlive a canceled statement
	own.Body = binder.BodyOf(schema, definition)
	body, err := syntax.ParseBodyUntilCanceled(ctx, r, definition.Body, func() (*functionBody, error) { return parseBody(ctx, &own) })
	if err != nil || definition.Language != "sql" || slices.ContainsFunc(definition.Args, catalog.Argument.IsPolymorphic) {
		return err
	}
	call, err := binder.CallOf(schema, definition)
	if err != nil {
		return err
	}
	f := newCallFrame(nil, new(NewCache(r)), definition, body, call, nil)
	var columns []plan.Output
	for _, e := range body.statements {
		var known bool
		if columns, known, err = f.bindStatement(e, bind); err != nil || !known {
			return WithContext(err, e.SQL)
		}
	}
	if definition.Returns != catalog.ReturnsVoid {
		return binder.CheckSQLResult(definition, call, columns)
	}
	return nil
}

// bindStatement binds a statement of a function in SQL, and returns its columns. It only returns the errors that PostgreSQL would have
// too. known is false if the statement may be valid although it could not be bound, because it is DDL or uses a feature that is
// missing. Its function can then be created.
func (f *frame) bindStatement(e *plpgsql.Expr, bind bindFunc) (columns []plan.Output, known bool, err error) {
	q, err := f.parse(e, asWritten)
	if err != nil {
		return nil, false, err
	}
	if q.IsUtility { // it gives the function no result, but later statements may depend on it
		return nil, !q.hasVariables() && e == f.function.statements[len(f.function.statements)-1], nil
	}
	_, types, err := f.argumentsOf(q)
	if err != nil {
		return nil, false, err
	}
	columns, params, err := bind(q.Text, q.Node, types)
	switch {
	case err == nil && params > len(types):
		return nil, false, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", params)
	case err == nil, slices.Contains(definiteErrors, sqlstate.Of(err)):
		return columns, true, err
	}
	return nil, false, nil
}

// definiteErrors are the errors of binding that no missing feature causes.
var definiteErrors = []sqlstate.Code{sqlstate.UndefinedTable, sqlstate.UndefinedColumn, sqlstate.AmbiguousColumn, sqlstate.GroupingError, sqlstate.DatatypeMismatch}
