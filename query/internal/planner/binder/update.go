package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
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
	next, records, err := b.assignments(t, w.scope, s.TargetList)
	if err != nil {
		return nil, err
	}
	return b.buildChange(&Change{Table: t}, withComputed(w.rel, records), w.target.columns[:len(t.Columns)], next, w.others(), s.Relation, s.ReturningList)
}

// assignments binds a SET clause. It returns the new value of each column of the table, which is the first source of the scope. These values
// refer to records, which the caller must compute for each changed row: one for each SET (a, b) = (SELECT ...).
//
// All expressions see the old row, so SET a = b, b = a swaps the columns.
func (b *binder) assignments(t *catalog.Table, s *scope, list []*pgquery.Node) (next []*plan.Expr, records []plan.Computed, err error) {
	next = make([]*plan.Expr, len(t.Columns))
	for i, c := range s.sources[0].columns[:len(t.Columns)] { // without system columns
		next[i] = plan.ColumnRef(c.id, c.typ)
	}
	whole := map[int]bool{}    // by assigned column: whether all of it was assigned, or only parts
	var values []assignedValue // of the next items
	for _, n := range list {
		r := n.GetResTarget()
		at := b.positionOf(r.Location)
		named, err := tableColumn(b.through.named(t), r.Name, at)
		if err != nil {
			return nil, nil, err
		}
		i, err := b.through.storedColumn(named, catalog.Update)
		if err != nil {
			return nil, nil, err
		}
		b.requireOnTarget(t, catalog.MayUpdate, named)
		if wasWhole, assigned := whole[i]; assigned && (wasWhole || len(r.Indirection) == 0) {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, "multiple assignments to same column %q", r.Name).At(at)
		}
		whole[i], b.assigned = len(r.Indirection) == 0, append(b.assigned, i)
		if len(values) == 0 {
			if values, records, err = b.assignedValues(s, r, records); err != nil {
				return nil, nil, err
			}
		}
		if next[i], err = b.assignment(s, &t.Columns[i], next[i], r, values[0]); err != nil {
			return nil, nil, err
		}
		values = values[1:]
	}
	return next, records, nil
}

// An assignedValue is the right side of SET for one column: either syntax, or a column of a subquery.
type assignedValue struct {
	node   *pgquery.Node
	column *plan.Expr
}

// assignedValues returns the value of an item of SET. For the first item of SET (a, b) = ... it returns those of all its items, each of which has
// a copy of the right side. It appends the record of a subquery with several columns to records.
func (b *binder) assignedValues(s *scope, r *pgquery.ResTarget, records []plan.Computed) (values []assignedValue, _ []plan.Computed, err error) {
	m, at := r.Val.GetMultiAssignRef(), b.positionOf(r.Location)
	switch row := m.GetSource().GetRowExpr(); {
	case m == nil:
		return []assignedValue{{node: r.Val}}, records, nil
	case isScalarSubquery(m.Source):
		return b.assignedColumns(s, m, records)
	case row == nil:
		return nil, nil, errNoRowSource(at)
	case !listsFields(m.Source):
		return nil, nil, b.unsupported(r, "SET of several columns to a row with a star")
	case int(m.Ncolumns) != len(row.Args):
		return nil, nil, errColumnCount(at)
	}
	for _, n := range m.Source.GetRowExpr().Args {
		values = append(values, assignedValue{node: n})
	}
	return values, records, nil
}

// assignedColumns is assignedValues for a subquery.
func (b *binder) assignedColumns(s *scope, m *pgquery.MultiAssignRef, records []plan.Computed) (values []assignedValue, _ []plan.Computed, err error) {
	at := b.positionOf(m.Source.GetSubLink().Location)
	rel, out, err := b.query(s, m.Source.GetSubLink().Subselect.GetSelectStmt(), queryOptions{})
	if err != nil {
		return nil, nil, err
	}
	if len(out) != int(m.Ncolumns) {
		return nil, nil, errColumnCount(at)
	}
	columns, fields := make([]*plan.Expr, len(out)), make([]value.Field, len(out))
	for i, c := range out {
		columns[i] = b.unknownAsText(plan.ColumnRef(c.id, c.typ))
		fields[i] = value.Field{Name: c.name, Type: columns[i].Type.Base()}
	}
	if len(columns) == 1 {
		return []assignedValue{{column: b.scalarSubquery(rel, columns[0], at)}}, records, nil
	}
	if plan.Volatile(rel) {
		b.laterForm = "SET of several columns to a query that calls volatile functions"
	}
	// No client sees this record, so its fields need no output form.
	row := &plan.Expr{Op: plan.Call, Type: value.AnonymousRecord(fields), Func: function.Scalars(function.RecordOf)[1], Args: columns, At: at}
	record := plan.Computed{ID: b.newID(), Expr: b.scalarSubquery(rel, row, at)}
	for i, c := range columns {
		args := []*plan.Expr{plan.ColumnRef(record.ID, row.Type), plan.IntegerConstant(i), plan.IntegerConstant(int(c.Kind()))}
		values = append(values, assignedValue{column: &plan.Expr{Op: plan.Call, Type: c.Type, Func: function.Scalars(function.FieldOf)[0], Args: args, At: at}})
	}
	return values, append(records, record), nil
}

// withComputed returns rel with further columns.
func withComputed(rel plan.Rel, columns []plan.Computed) plan.Rel {
	if len(columns) == 0 {
		return rel
	}
	p := &plan.Project{Input: rel, Columns: columns}
	passOn(p, plan.OutputSet(rel))
	return p
}

// assignment binds one item of a SET clause, and returns the new value of its column c. old is the value before.
func (b *binder) assignment(s *scope, c *catalog.Column, old *plan.Expr, r *pgquery.ResTarget, v assignedValue) (*plan.Expr, error) {
	switch {
	case (c.Identity == catalog.Always || c.Generated != "") && v.node.GetSetToDefault() == nil:
		return nil, errGenerated("column %q can only be updated to DEFAULT", c)
	case v.column != nil && len(r.Indirection) > 0:
		return b.assignPart(s, old, r, v.column)
	case v.column != nil:
		return b.assign(v.column, c)
	case len(r.Indirection) > 0:
		return b.assignSubscripts(s, old, r, v.node)
	case v.node.GetSetToDefault() != nil:
		return b.defaultOrNull(c)
	}
	e, err := b.expr(s, v.node)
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
	} else {
		filter.Cond, err = b.condition(w.scope, cond, "WHERE")
	}
	return err
}
