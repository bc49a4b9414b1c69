package binder

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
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
		t.View = &catalog.View{Materialized: true, Unfilled: into.SkipData}
		temporary := false
		if t.View.Query, _, temporary, err = bindViewQuery(ctx, schema, sql, s.Query, into.ColNames); err != nil {
			return nil, nil, err
		}
		if temporary { // no dump of it could be restored
			return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "materialized views must not use temporary tables or views")
		}
		query = s.Query.GetSelectStmt()
	}
	q, err := BindContext(ctx, schema, sql, query, params)
	if err != nil {
		return nil, nil, err
	}
	q.KeepStoredForm()
	if len(into.ColNames) > len(q.Columns) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "too many column names were specified")
	}
	t.Columns, t.Key = nil, nil
	for i, c := range q.Columns {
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
	return t, &pgquery.InsertStmt{Relation: &pgquery.RangeVar{Schemaname: t.SchemaName(), Relname: t.Name, Location: -1}, SelectStmt: s.Query}, nil
}
