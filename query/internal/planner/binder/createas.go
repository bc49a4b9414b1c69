package binder

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCreateAs binds a CREATE TABLE AS, CREATE MATERIALIZED VIEW or SELECT INTO. It returns the table, which has no
// IDs and no distribution yet, and an INSERT that fills it. The INSERT is nil for WITH NO DATA.
//
// The columns take only names and types from the query: no defaults, constraints or keys, as in PostgreSQL.
func BindCreateAs(schema *catalog.Schema, sql string, s *pgquery.CreateTableAsStmt, params []value.Type) (*catalog.Table, *pgquery.InsertStmt, error) {
	return BindCreateAsContext(context.Background(), schema, sql, s, params)
}

// BindCreateAsContext is like BindCreateAs. It stops when ctx ends, and returns its error.
func BindCreateAsContext(ctx context.Context, schema *catalog.Schema, sql string, s *pgquery.CreateTableAsStmt, params []value.Type) (*catalog.Table, *pgquery.InsertStmt, error) {
	b := newDDLBinder(schema, sql)
	into := s.Into
	query := s.Query.GetSelectStmt()
	if query == nil {
		return nil, nil, b.unsupported(into.Rel, "CREATE TABLE AS with a statement other than a query")
	}
	create := &pgquery.CreateStmt{Relation: into.Rel, Options: into.Options, Oncommit: into.OnCommit, Tablespacename: into.TableSpaceName, AccessMethod: into.AccessMethod}
	t, err := b.createTable(create)
	if err != nil {
		return nil, nil, err
	}
	if s.Objtype == pgquery.ObjectType_OBJECT_MATVIEW {
		if t.View, err = bindMaterialized(ctx, schema, sql, s, len(params) > 0); err != nil {
			return nil, nil, err
		}
	}
	q, err := BindContext(ctx, schema, sql, query, params)
	if err != nil {
		return nil, nil, err
	}
	q.KeepStoredForm()
	visible := q.Columns[:len(q.Columns)-q.Hidden]
	if len(into.ColNames) > len(visible) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "too many column names were specified")
	}
	t.Columns, t.Key = nil, nil
	for i, c := range visible {
		name := c.Name
		if i < len(into.ColNames) {
			name = into.ColNames[i].GetString_().GetSval()
		}
		if t.Column(name) >= 0 {
			return nil, nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", name)
		}
		if err := checkStorable(name, c.Type); err != nil {
			return nil, nil, err
		}
		if !isColumnType(c.Type) {
			c.Type = c.Type.Bare()
		}
		t.Columns = append(t.Columns, b.columnOfType(name, c.Type))
	}
	t.Key = []int{len(t.Columns)}
	t.Columns = append(t.Columns, hiddenKey())
	if into.SkipData {
		return t, nil, nil
	}
	fill := &pgquery.InsertStmt{Relation: &pgquery.RangeVar{Schemaname: t.SchemaName(), Relname: t.Name, Location: -1}, SelectStmt: s.Query}
	hidden := schemaOfNamesake(schema, q, t.Name)
	if hidden != "" || changesRows(query.WithClause) { // a retry binds s again
		fill.SelectStmt = proto.CloneOf(s.Query)
	}
	if hidden != "" { // the new table may hide its namesake from the INSERT
		qualifyTable(fill.SelectStmt, hidden, t.Name)
	}
	if query = fill.SelectStmt.GetSelectStmt(); changesRows(query.WithClause) { // such a clause must be at the top level
		fill.WithClause, query.WithClause = query.WithClause, nil
	}
	return t, fill, nil
}

// schemaOfNamesake returns the schema of the relation that a name means in a query, "" if there is none.
func schemaOfNamesake(schema *catalog.Schema, q *plan.Query, name string) string {
	if t := schema.Table(schema.Lookup("", name)); t != nil {
		return t.SchemaName()
	}
	for _, r := range q.SystemTables {
		if r.Name == name {
			return r.Schema
		}
	}
	return ""
}

// qualifyTable adds its schema to the references to a table that have none.
func qualifyTable(n *pgquery.Node, namespace, name string) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.RangeVar:
			if n.Schemaname == "" && n.Relname == name {
				n.Schemaname = namespace
			}
		case *pgquery.LockingClause: // it names items of FROM
			return false
		case interface{ GetWithClause() *pgquery.WithClause }:
			with := n.GetWithClause()
			hiding := slices.IndexFunc(with.GetCtes(), func(e *pgquery.Node) bool { return e.GetCommonTableExpr().Ctename == name })
			for i := 0; i <= hiding && !with.Recursive; i++ { // afterwards the name means the WITH query
				qualifyTable(with.Ctes[i], namespace, name)
			}
			return hiding < 0
		}
		return true
	})
}

// bindMaterialized binds the query of a materialized view. It is stored, so it cannot use the arguments or the variables of its statement.
func bindMaterialized(ctx context.Context, schema *catalog.Schema, sql string, s *pgquery.CreateTableAsStmt, hasArguments bool) (*catalog.View, error) {
	hasVariables := false
	parse.Walk(s.Query.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok && r.Fields[len(r.Fields)-1].GetParamRef() != nil { // see parse.MarkVariables
			r.Fields, hasVariables = r.Fields[:len(r.Fields)-1], true
		}
		return true
	})
	// Of a copy: under the session's search path, with which the view is filled, the stored form could mean something else.
	text, _, temporary, err := bindViewQuery(ctx, schema, sql, proto.CloneOf(s.Query), s.Into.ColNames, true)
	switch code := sqlstate.Of(err); {
	case hasArguments && code == sqlstate.UndefinedParameter, hasVariables && (code == sqlstate.UndefinedColumn || code == sqlstate.UndefinedTable):
		err = sqlstate.New(sqlstate.FeatureNotSupported, "materialized views may not be defined using bound parameters")
	case err == nil && temporary: // no dump of it could be restored
		err = sqlstate.New(sqlstate.FeatureNotSupported, "materialized views must not use temporary tables or views")
	}
	return &catalog.View{Query: text, Materialized: true, Unfilled: s.Into.SkipData}, err
}
