package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindUpdate binds an UPDATE. The parameters are those of Bind.
func BindUpdate(schema *catalog.Schema, sql string, s *pgquery.UpdateStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	b := &binder{schema: schema, sql: sql, params: slices.Clone(params), returned: returned}
	return b.bindUpdate(s)
}

func (b *binder) bindUpdate(s *pgquery.UpdateStmt) (*Change, error) {
	w, err := b.bindChangedRows(catalog.MayUpdate, s.Relation, s.WithClause, s.FromClause, s.WhereClause)
	if err != nil {
		return nil, err
	}
	t := w.of.table
	next, err := b.assignments(t, w.scope, s.TargetList)
	if err != nil {
		return nil, err
	}
	return b.buildChange(t, w.rel, w.of.columns[:len(t.Columns)], next, w.others(), s.Relation, s.ReturningList)
}

// assignments binds a SET clause. It returns the new value of each column of the table, which is the first
// source of the scope.
func (b *binder) assignments(t *catalog.Table, s *scope, list []*pgquery.Node) ([]*Expr, error) {
	next := make([]*Expr, len(t.Columns))
	for i, c := range s.sources[0].columns[:len(t.Columns)] { // without system columns
		next[i] = columnRef(c.id, c.typ)
	}
	whole := map[int]bool{} // by assigned column: whether all of it was assigned, or only parts
	for _, n := range list {
		r := n.GetResTarget()
		at := b.positionOf(r.Location)
		i, err := tableColumn(t, r.Name, at)
		if err != nil {
			return nil, err
		}
		b.requirePrivilege(t, catalog.MayUpdate, i)
		if all, assigned := whole[i]; assigned && (all || len(r.Indirection) == 0) {
			return nil, sqlstate.New(sqlstate.SyntaxError, "multiple assignments to same column %q", r.Name).At(at)
		}
		whole[i] = len(r.Indirection) == 0
		if next[i], err = b.assignment(s, &t.Columns[i], next[i], r); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// assignment binds one item of a SET clause, and returns the new value of its column c. old is the value before.
func (b *binder) assignment(s *scope, c *catalog.Column, old *Expr, r *pgquery.ResTarget) (*Expr, error) {
	val := r.Val
	if m := val.GetMultiAssignRef(); m != nil { // (a, b) = (1, 2)
		row := m.Source.GetRowExpr()
		if row == nil {
			return nil, b.unsupported(r, "SET of several columns to a query")
		}
		if int(m.Ncolumns) != len(row.Args) {
			return nil, sqlstate.New(sqlstate.SyntaxError, "number of columns does not match number of values").At(b.positionOf(r.Location))
		}
		val = row.Args[m.Colno-1]
	}
	switch {
	case (c.Identity == catalog.Always || c.Generated != "") && val.GetSetToDefault() == nil:
		return nil, errGenerated("column %q can only be updated to DEFAULT", c)
	case len(r.Indirection) > 0:
		return b.assignSubscripts(s, old, r, val)
	case val.GetSetToDefault() != nil:
		return b.defaultOrNull(c)
	}
	e, err := b.expr(s, val)
	if err != nil {
		return nil, err
	}
	return b.assign(e, c)
}

// targetColumn returns the column that the column list of an INSERT names. It refuses a part of a column.
func (b *binder) targetColumn(t *catalog.Table, r *pgquery.ResTarget) (int, error) {
	i, err := tableColumn(t, r.Name, b.positionOf(r.Location))
	if err == nil && len(r.Indirection) > 0 {
		err = b.unsupported(r, "INSERT into a subscript or field of a column")
	}
	return i, err
}

// BindDelete binds a DELETE. The parameters are those of Bind.
func BindDelete(schema *catalog.Schema, sql string, s *pgquery.DeleteStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	b := &binder{schema: schema, sql: sql, params: slices.Clone(params), returned: returned}
	return b.bindDelete(s)
}

func (b *binder) bindDelete(s *pgquery.DeleteStmt) (*Change, error) {
	w, err := b.bindChangedRows(catalog.MayDelete, s.Relation, s.WithClause, s.UsingClause, s.WhereClause)
	if err != nil {
		return nil, err
	}
	return b.buildChange(w.of.table, w.rel, w.of.columns[:len(w.of.table.Columns)], nil, w.others(), s.Relation, s.ReturningList)
}

// changedRows are the rows that an UPDATE or DELETE changes, joined with its other tables.
type changedRows struct {
	rel   Rel
	of    *source
	scope *scope
}

// others returns the scope of the tables in FROM or USING.
func (w *changedRows) others() *scope {
	return &scope{ctes: w.scope.ctes, sources: w.scope.sources[1:]}
}

// bindChangedRows binds the table, WITH, FROM or USING, and WHERE of an UPDATE or DELETE. may is the privilege that
// the statement needs on the table.
func (b *binder) bindChangedRows(may catalog.Privileges, r *pgquery.RangeVar, with *pgquery.WithClause, from []*pgquery.Node, cond *pgquery.Node) (*changedRows, error) {
	t, err := b.table(r)
	if err != nil {
		return nil, err // even if a CTE has the same name
	}
	b.requirePrivilege(t, may)
	s := &scope{}
	rel, sources, err := b.scan(t, r)
	if err != nil {
		return nil, err
	}
	s.sources = sources
	if with != nil {
		if err := b.bindWith(s, with); err != nil {
			return nil, err
		}
	}
	if len(from) > 0 {
		in := &scope{ctes: s.ctes, sources: slices.Clone(sources)}
		for _, n := range from {
			next, more, err := b.from(in, n)
			if err != nil {
				return nil, err
			}
			in.sources = append(in.sources, more...)
			rel = &Join{Left: rel, Right: next, Lateral: isLateral(rel, next)}
		}
		if err := refuseDuplicates(in.sources); err != nil {
			return nil, err
		}
		s = in
	}
	if cond != nil {
		s.place = "WHERE"
		c, err := b.condition(s, cond, "WHERE")
		if err != nil {
			return nil, err
		}
		rel = &Filter{rel, c}
	}
	return &changedRows{rel, sources[0], s}, nil
}
