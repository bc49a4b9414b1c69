package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCopy binds a COPY of a table. It returns the table and the positions of the columns that the data has.
//
// As in PostgreSQL, generated columns are left out of the default column list, and naming one is an error.
func BindCopy(schema *catalog.Schema, sql string, s *pgquery.CopyStmt) (*catalog.Table, []int, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}}
	t, err := b.table(s.Relation)
	if err == nil && s.IsFrom {
		err = refuseWhileMoving(t)
	}
	if err == nil && !s.IsFrom && t.IsPartitioned() {
		err = sqlstate.New(sqlstate.WrongObjectType, "cannot copy from partitioned table %q", t.Name).With("", "Try the COPY (SELECT ...) TO variant.")
	}
	if err != nil {
		return nil, nil, err
	}
	list := make([]*pgquery.Node, len(s.Attlist))
	for i, n := range s.Attlist {
		list[i] = &pgquery.Node{Node: &pgquery.Node_ResTarget{ResTarget: &pgquery.ResTarget{Name: n.GetString_().GetSval(), Location: -1}}}
	}
	into, err := b.insertColumns(t, list)
	generated := func(i int) bool { return t.Columns[i].Generated != "" }
	if i := slices.IndexFunc(into, generated); i >= 0 && len(list) > 0 {
		return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "column %q is a generated column", t.Columns[into[i]].Name).
			With("Generated columns cannot be used in COPY.", "")
	}
	return t, slices.DeleteFunc(into, generated), err
}

// BindCopyCondition binds the WHERE clause of a COPY into t, as a query that returns its value. The query's parameters are the columns
// of a row.
func BindCopyCondition(schema *catalog.Schema, sql string, t *catalog.Table, where *pgquery.Node) (*plan.Query, error) {
	if err := refuseInCopyCondition(where); err != nil {
		return nil, err
	}
	b := &binder{resolver: resolver{schema: schema, sql: sql}}
	s, row := b.rowScope(t), map[plan.ID]*plan.Expr{}
	for _, c := range s.sources[0].columns {
		b.params = append(b.params, c.typ)
		row[c.id] = &plan.Expr{Op: plan.Param, Type: c.typ, N: len(b.params)}
	}
	s.place = "COPY FROM WHERE conditions"
	e, err := b.condition(s, where, "WHERE")
	switch {
	case err != nil:
		return nil, err
	case b.procedures:
		return nil, b.unsupported(where, "a function that is not built in, in the WHERE clause of COPY,")
	case slices.ContainsFunc(columnsOf(s.sources[0], e), func(i int) bool { return t.Columns[i].Generated != "" }):
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "generated columns are not supported in COPY FROM WHERE conditions")
	}
	result := plan.Computed{ID: b.newID(), Expr: plan.Substitute(e, row)}
	p := &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}, Columns: []plan.Computed{result}}
	return newQuery(plan.Query{Rel: p, Columns: []plan.Output{{ID: result.ID, Type: plan.Boolean}}, Params: b.params, Facts: b.facts, Last: b.lastID, Needs: b.needs}), nil
}

// BindOIDOfText returns a query that converts its parameter, a text or an array of texts, to t, a type of OIDs or an array of one.
func BindOIDOfText(schema *catalog.Schema, t value.Type) (*plan.Query, error) {
	text := plan.WithScalarKind(t.Bare(), value.Text)
	b := &binder{resolver: resolver{schema: schema}, params: []value.Type{text}}
	e, err := b.castTo(&plan.Expr{Op: plan.Param, Type: text, N: 1}, t, 0)
	if err != nil {
		return nil, err
	}
	result := plan.Computed{ID: b.newID(), Expr: e}
	p := &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}, Columns: []plan.Computed{result}}
	return newQuery(plan.Query{Rel: p, Columns: []plan.Output{{ID: result.ID, Type: t}}, Params: b.params, Facts: b.facts, Last: b.lastID}), nil
}

// refuseInCopyCondition returns an error if the WHERE clause of a COPY has a subquery or a parameter.
func refuseInCopyCondition(where *pgquery.Node) (err error) {
	parse.Walk(where.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.SubLink:
			err = sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in COPY FROM WHERE condition")
		case *pgquery.ParamRef:
			err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n.Number)
		}
		return err == nil
	})
	return err
}
