package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// As in PostgreSQL, a data-modifying CTE runs exactly once and to completion, whether or not the main query reads its
// rows. All parts of the statement see the same snapshot, so they communicate only through RETURNING.

// bindModifyingCTE binds the i-th query of a WITH clause, which modifies data. It returns a copy of the clause with a
// placeholder in place of that query, and the placeholder. The placeholder has the RETURNING columns but no rows: the
// session runs the change first, and then binds the statement again with its rows.
func (b *binder) bindModifyingCTE(w *pgquery.WithClause, i int, level withLevel) (*pgquery.WithClause, *pgquery.SelectStmt, error) {
	e := w.Ctes[i].GetCommonTableExpr()
	at := b.positionOf(e.Location)
	own := cmp.Or(e.Ctequery.GetInsertStmt().GetWithClause(), e.Ctequery.GetUpdateStmt().GetWithClause(), e.Ctequery.GetDeleteStmt().GetWithClause())
	if level == nestedWith || changesRows(own) {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "WITH clause containing a data-modifying statement must be at the top level").At(at)
	}
	knownParams := b.params
	if b.facts != nil {
		knownParams = b.params[:b.ownParams]
	}
	n := proto.CloneOf(e.Ctequery)
	b.names.addStandIn(n, e.Ctequery)
	prependQueries(n, w, i)
	inner := &binder{resolver: resolver{schema: b.schema, sql: b.sql}, ctx: b.ctx, params: slices.Clone(knownParams), returned: b.returned, partial: true}
	if n.GetMergeStmt() != nil {
		return nil, nil, b.unsupported(e, "a WITH query of this kind")
	}
	done := b.recordFor(inner)
	c, err := inner.bindChange(n)
	done()
	if err != nil {
		return nil, nil, err
	}
	if b.names != nil {
		b.names.changes = append(b.names.changes, plansOf(c)...)
	}
	b.adoptParameters(c.Rows)
	for _, t := range append(slices.Clip(c.Rows.Tables), c.Table) {
		if !slices.Contains(b.tables, t) {
			b.tables = append(b.tables, t)
		}
	}
	b.needs, b.systemTables = append(b.needs, c.Rows.Needs...), append(b.systemTables, c.Rows.SystemTables...)
	b.hasModifyingCTE = true
	b.procedures = b.procedures || c.Rows.Procedures
	b.comparesParams = b.comparesParams || inner.comparesParams // the query's own plan gets the lifted constants of the statement
	b.returned = append(slices.Clip(b.returned), SubqueryResult{Columns: c.Rows.Columns[len(c.Rows.Columns)-c.Returned:]})
	w = ReplaceWithQuery(w, i, len(b.returned))
	return w, w.Ctes[i].GetCommonTableExpr().Ctequery.GetSelectStmt(), nil
}

// changesRows reports whether a WITH clause, which may be nil, has a query that modifies data.
func changesRows(w *pgquery.WithClause) bool {
	return slices.ContainsFunc(w.GetCtes(), func(n *pgquery.Node) bool { return n.GetCommonTableExpr().Ctequery.GetSelectStmt() == nil })
}

// ReplaceWithQuery returns a copy of a WITH clause in which the i-th query is replaced by ResultPlaceholder(n), which
// stands for the RETURNING rows of a query that the session runs first.
func ReplaceWithQuery(w *pgquery.WithClause, i, n int) *pgquery.WithClause {
	c := &pgquery.WithClause{Ctes: slices.Clone(w.Ctes), Recursive: w.Recursive, Location: w.Location}
	e := w.Ctes[i].GetCommonTableExpr()
	c.Ctes[i] = &pgquery.Node{Node: &pgquery.Node_CommonTableExpr{CommonTableExpr: &pgquery.CommonTableExpr{
		Ctename: e.Ctename, Aliascolnames: e.Aliascolnames, Location: e.Location,
		Ctequery: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: ResultPlaceholder(n)}},
	}}}
	return c
}

// ChangingWithQuery returns the i-th query of a WITH clause as a statement of its own, with the preceding queries as
// its WITH clause. Those that modify data must have been replaced: see ReplaceWithQuery.
func ChangingWithQuery(w *pgquery.WithClause, i int) *pgquery.Node {
	n := proto.CloneOf(w.Ctes[i].GetCommonTableExpr().Ctequery)
	prependQueries(n, w, i)
	return n
}

// prependQueries adds the first i queries of w to the WITH clause of a statement.
func prependQueries(n *pgquery.Node, w *pgquery.WithClause, i int) {
	with := &pgquery.WithClause{Ctes: slices.Clone(w.Ctes[:i]), Recursive: w.Recursive, Location: w.Location}
	var clause **pgquery.WithClause
	switch q := n.Node.(type) {
	case *pgquery.Node_InsertStmt:
		clause = &q.InsertStmt.WithClause
	case *pgquery.Node_UpdateStmt:
		clause = &q.UpdateStmt.WithClause
	case *pgquery.Node_DeleteStmt:
		clause = &q.DeleteStmt.WithClause
	case *pgquery.Node_SelectStmt:
		clause = &q.SelectStmt.WithClause
	}
	if clause != nil && len(with.Ctes) > 0 {
		if *clause != nil { // its own queries hide those around it
			innerWith := *clause
			with.Ctes = slices.DeleteFunc(with.Ctes, func(n *pgquery.Node) bool { return definesCTE(innerWith, n.GetCommonTableExpr().Ctename) })
			with.Ctes, with.Recursive = append(with.Ctes, innerWith.Ctes...), with.Recursive || innerWith.Recursive
		}
		*clause = with
	}
}

// adoptParameters takes over the types of parameters that another query of the statement has determined.
func (b *binder) adoptParameters(q *plan.Query) {
	for i, t := range q.Params[:len(q.Params)-len(q.Facts)] {
		switch {
		case b.facts == nil && i == len(b.params):
			b.params = append(b.params, t)
		case i < len(b.params) && (b.facts == nil || i < b.ownParams) && b.params[i].Kind == value.Null:
			b.params[i] = t
		}
	}
}
