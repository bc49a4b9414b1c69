package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// UPDATE ... FROM and DELETE ... USING join the target with the other tables, so a target row can occur several times.
// PostgreSQL changes such a row once, by an unspecified match. Change.Once tells the session whether it can skip looking
// for repeats.

// BindUpdate binds an UPDATE. The parameters are those of Bind.
func BindUpdate(schema *catalog.Schema, sql string, s *pgquery.UpdateStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params), returned: returned}
	return WithoutVerdict(b.bindUpdate(s))
}

func (b *binder) bindUpdate(s *pgquery.UpdateStmt) (*Change, error) {
	w, err := b.bindChangedRows(catalog.Update, s, s.FromClause)
	if err != nil {
		return nil, err
	}
	t := w.table
	next, err := b.assignments(t, w.scope, s.TargetList)
	if err != nil {
		return nil, err
	}
	return b.buildChange(&Change{Table: t}, w.rel, w.target.columns[:len(t.Columns)], next, w.others(), s.Relation, s.ReturningList)
}

// assignments binds a SET clause. It returns the new value of each column of the table, which is the first
// source of the scope.
//
// All expressions see the old row, so SET a = b, b = a swaps the columns.
func (b *binder) assignments(t *catalog.Table, s *scope, list []*pgquery.Node) ([]*plan.Expr, error) {
	next := make([]*plan.Expr, len(t.Columns))
	for i, c := range s.sources[0].columns[:len(t.Columns)] { // without system columns
		next[i] = plan.ColumnRef(c.id, c.typ)
	}
	whole := map[int]bool{} // by assigned column: whether all of it was assigned, or only parts
	for _, n := range list {
		r := n.GetResTarget()
		at := b.positionOf(r.Location)
		named, err := tableColumn(b.through.named(t), r.Name, at)
		if err != nil {
			return nil, err
		}
		i, err := b.through.storedColumn(named, catalog.Update)
		if err != nil {
			return nil, err
		}
		b.requireOnTarget(t, catalog.MayUpdate, named)
		if wasWhole, assigned := whole[i]; assigned && (wasWhole || len(r.Indirection) == 0) {
			return nil, sqlstate.New(sqlstate.SyntaxError, "multiple assignments to same column %q", r.Name).At(at)
		}
		whole[i], b.assigned = len(r.Indirection) == 0, append(b.assigned, i)
		if next[i], err = b.assignment(s, &t.Columns[i], next[i], r); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// assignment binds one item of a SET clause, and returns the new value of its column c. old is the value before.
func (b *binder) assignment(s *scope, c *catalog.Column, old *plan.Expr, r *pgquery.ResTarget) (*plan.Expr, error) {
	val := r.Val
	if m := val.GetMultiAssignRef(); m != nil && m.Source.GetSubLink() == nil { // (a, b) = (1, 2)
		row := m.Source.GetRowExpr()
		if row == nil {
			return nil, errNoRowSource(b.positionOf(r.Location))
		}
		if slices.ContainsFunc(row.Args, isStar) {
			return nil, b.unsupported(r, "SET of several columns to a row with a star")
		}
		if int(m.Ncolumns) != len(row.Args) {
			return nil, errColumnCount(b.positionOf(r.Location))
		}
		val = row.Args[m.Colno-1]
	}
	switch {
	case (c.Identity == catalog.Always || c.Generated != "") && val.GetSetToDefault() == nil:
		return nil, errGenerated("column %q can only be updated to DEFAULT", c)
	case val.GetMultiAssignRef() != nil:
		e, err := b.subqueryColumn(s, val.GetMultiAssignRef())
		if err != nil {
			return nil, err
		}
		if len(r.Indirection) > 0 {
			return b.assignPart(s, old, r, e)
		}
		return b.assign(e, c)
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

func errNoRowSource(at int) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression").At(at)
}

func errColumnCount(at int) error {
	return sqlstate.New(sqlstate.SyntaxError, "number of columns does not match number of values").At(at)
}

// subqueryColumn binds one column of SET (a, b) = (SELECT ...) as a scalar subquery. The query runs for each column, so it must
// return the same row each time.
func (b *binder) subqueryColumn(s *scope, m *pgquery.MultiAssignRef) (*plan.Expr, error) {
	l := m.Source.GetSubLink()
	at := b.positionOf(l.Location)
	if l.SubLinkType != pgquery.SubLinkType_EXPR_SUBLINK {
		return nil, errNoRowSource(at)
	}
	b.repeated++
	defer func() { b.repeated-- }()
	rel, out, err := b.query(s, l.Subselect.GetSelectStmt(), queryOptions{})
	switch {
	case err != nil:
		return nil, err
	case len(out) != int(m.Ncolumns):
		return nil, errColumnCount(at)
	case len(out) > 1 && plan.Volatile(rel):
		return nil, b.unsupported(l, "SET of several columns to a query that calls volatile functions")
	}
	e := b.unknownAsText(plan.ColumnRef(out[m.Colno-1].id, out[m.Colno-1].typ))
	return &plan.Expr{Op: plan.Scalar, Type: e.Type, Sub: &plan.Project{Input: rel, Columns: []plan.Computed{{ID: b.newID(), Expr: e}}}, At: at}, nil
}

// BindDelete binds a DELETE. The parameters are those of Bind.
func BindDelete(schema *catalog.Schema, sql string, s *pgquery.DeleteStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params), returned: returned}
	return b.bindDelete(s)
}

func (b *binder) bindDelete(s *pgquery.DeleteStmt) (*Change, error) {
	w, err := b.bindChangedRows(catalog.Delete, s, s.UsingClause)
	if err != nil {
		return nil, err
	}
	return b.buildChange(&Change{Table: w.table}, w.rel, w.target.columns[:len(w.table.Columns)], nil, w.others(), s.Relation, s.ReturningList)
}

// changedRows are the rows that an UPDATE or DELETE changes, joined with its other tables.
type changedRows struct {
	table  *catalog.Table
	rel    plan.Rel
	target *source
	scope  *scope
}

// others returns the scope of the tables in FROM or USING.
func (w *changedRows) others() *scope {
	return &scope{ctes: w.scope.ctes, sources: w.scope.sources[1:]}
}

// A rowChange is an UPDATE or a DELETE.
type rowChange interface {
	proto.Message
	GetRelation() *pgquery.RangeVar
	GetWithClause() *pgquery.WithClause
	GetWhereClause() *pgquery.Node
}

// bindChangedRows binds the table, WITH, FROM or USING, and WHERE of an UPDATE or DELETE. It records
// the privilege that the change e needs.
func (b *binder) bindChangedRows(e catalog.Event, statement rowChange, from []*pgquery.Node) (*changedRows, error) {
	r, with, cond := statement.GetRelation(), statement.GetWithClause(), statement.GetWhereClause()
	t, err := b.changedTable(r, e)
	if err != nil {
		return nil, err // even if a CTE has the same name
	}
	s, privileges, scan := &scope{}, catalog.MayUpdate, b.scan
	if e == catalog.Delete {
		privileges = catalog.MayDelete
	}
	if b.requireOnTarget(t, privileges); b.through != nil {
		scan = b.scanThroughViews
	} else if t.IsView() {
		scan = func(v *catalog.Table, r *pgquery.RangeVar) (plan.Rel, []*source, error) { return b.fromView(v, r, nil) }
	}
	rel, sources, err := scan(t, r)
	if err == nil {
		markTarget(sources[0])
		b.names.addTargetRow(r, sources[0])
		err = b.admitRows(sources[0], e, b.changeReadsRows())
	}
	if err != nil {
		return nil, err
	}
	s.sources = sources
	if with != nil {
		if err := b.bindWithOfChange(s, statement, with); err != nil {
			return nil, err
		}
	}
	if len(from) > 0 {
		in, target := &scope{ctes: s.ctes, sources: slices.Clone(sources)}, rel
		for _, n := range from {
			next, more, err := b.from(in, n, nil)
			if err != nil {
				return nil, err
			}
			if isLateral(target, next) {
				return nil, sqlstate.New(sqlstate.InvalidColumnReference, "invalid reference to FROM-clause entry for table %q", sources[0].name).
					With("", "The changed table cannot be referenced from FROM or USING.")
			}
			in.sources = append(in.sources, more...)
			rel = &plan.Join{Left: rel, Right: next, Lateral: isLateral(rel, next)}
		}
		if err := refuseDuplicates(in.sources); err != nil {
			return nil, err
		}
		s = in
	}
	b.family = sources[0].family
	w := &changedRows{shapeOf(t, b.family), rel, sources[0], s}
	return w, b.filterChangedRows(w, cond)
}

// filterChangedRows adds the WHERE clause of an UPDATE or DELETE to w. cond may be nil.
func (b *binder) filterChangedRows(w *changedRows, cond *pgquery.Node) (err error) {
	if cond == nil {
		return nil
	}
	filter := &plan.Filter{Input: w.rel}
	w.rel, w.scope.place = filter, "WHERE"
	if current := cond.GetCurrentOfExpr(); current != nil {
		filter.Cond, err = b.currentRowCondition(w.target, current)
	} else if cond, err = b.rewriteRowInConjuncts(cond); err == nil {
		filter.Cond, err = b.condition(w.scope, cond, "WHERE")
	}
	return err
}
