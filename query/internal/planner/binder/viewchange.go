package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// An INSERT, UPDATE or DELETE that names a simple view changes the table below it (PostgreSQL's automatically updatable views).
// The plan is that for the table. Wherever the statement sees a row, projections and filters show it as the view does.

// A viewChain leads from the view that a statement changes, which is first, to the table. It is nil if the statement names a table.
type viewChain []viewLevel

// A viewLevel is a view with the relation that it reads.
type viewLevel struct {
	view   *catalog.Table
	source *system.ViewSource
}

// A viewFilter selects what the WHERE clauses of views do with the rows of their table.
type viewFilter byte

const (
	keepAllRows   viewFilter = iota
	hideOtherRows            // as in a query
	checkNewRows             // tests in the verdict, for the views that WITH CHECK OPTION covers
)

// changeVerbs are the words for the changes in errors.
var changeVerbs = map[catalog.Event]string{catalog.Insert: "insert into", catalog.Update: "update", catalog.Delete: "delete from"}

// changedTable returns the table in which a statement changes rows, and sets b.through if r names a view. It returns a view instead if
// that has an INSTEAD OF trigger for e.
func (b *binder) changedTable(r *pgquery.RangeVar, e catalog.Event) (*catalog.Table, error) {
	t, err := b.relation(r)
	if err != nil {
		return nil, err
	}
	if t.IsMaterialized() {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot change materialized view %q", t.Name).At(b.positionOf(r.Location))
	}
	b.names.addTarget(r, t)
	if b.names != nil && !b.upserts { // a definition only names the view: a dump creates its triggers later
		return t, nil
	}
	for t.IsView() && t.TriggersFor(e, true, true, nil) == nil {
		if slices.ContainsFunc(b.through, func(l viewLevel) bool { return l.view == t }) {
			return nil, errViewRecursion(t)
		}
		source := system.SourceOf(b.schema, t)
		if why := whyReadOnly(source, e); why != "" {
			return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "cannot %s view %q", changeVerbs[e], t.Name).With(why, "")
		}
		b.through, t = append(b.through, viewLevel{t, source}), source.Table
		if !slices.Contains(b.tables, t) {
			b.tables = append(b.tables, t)
		}
	}
	return t, nil
}

// whyReadOnly returns the reason why a view with this source allows no change of the kind e, empty if it does.
func whyReadOnly(source *system.ViewSource, e catalog.Event) string {
	switch {
	case source == nil, source.Table.IsMaterialized():
		return "A view is automatically updatable if it selects from a single table or view, without WITH, DISTINCT, GROUP BY, HAVING, LIMIT, OFFSET, " +
			"TABLESAMPLE, set operations, aggregates, window functions and set-returning functions."
	case e != catalog.Delete && !slices.ContainsFunc(source.Places, func(position int) bool { return position >= 0 }):
		return "Views that have no updatable columns are not automatically updatable."
	}
	return ""
}

// isSimpleQuery reports whether the stored query of a view makes it simple: see catalog.View.
func isSimpleQuery(schema *catalog.Schema, text string) bool {
	q, err := parseQuery(text)
	if err != nil || len(q.FromClause) != 1 || q.FromClause[0].GetRangeVar() == nil || q.WithClause != nil ||
		len(q.DistinctClause)+len(q.GroupClause) > 0 || q.HavingClause != nil || q.LimitCount != nil || q.LimitOffset != nil {
		return false
	}
	b := &binder{resolver: resolver{schema: schema, sql: text}}
	c := selectClauses{scope: &scope{}, groups: &groups{binder: b}, series: &seriesCollector{}}
	return b.bindFromAndTargets(&c, q, nil) == nil && b.bindResultAndOrder(&c, q) == nil && !c.groups.grouped && len(c.groups.windows.all) == 0 && c.series.series == nil
}

// named returns the relation that the statement names. t is the table that it changes.
func (c viewChain) named(t *catalog.Table) *catalog.Table {
	if c == nil {
		return t
	}
	return c[0].view
}

// storedColumn maps a column of the relation that the statement names to the column of the table. It fails if a view computes it.
func (c viewChain) storedColumn(position int, e catalog.Event) (int, error) {
	for _, l := range c {
		if l.source.Places[position] < 0 {
			return 0, sqlstate.New(sqlstate.FeatureNotSupported, "cannot %s column %q of view %q", changeVerbs[e], l.view.Columns[position].Name, l.view.Name).
				With("View columns that are not columns of their base relation are not updatable.", "")
		}
		position = l.source.Places[position]
	}
	return position, nil
}

// checks reports whether new rows must satisfy the condition of level i: its view has a check option, or one above it a cascaded one.
func (c viewChain) checks(i int) bool {
	return c[i].view.View.CheckOption != "" || slices.ContainsFunc(c[:i], func(l viewLevel) bool { return l.view.View.CheckOption == catalog.CascadedCheck })
}

// hasCheckOption reports whether one of the views has WITH CHECK OPTION.
func (c viewChain) hasCheckOption() bool {
	return slices.ContainsFunc(c, func(l viewLevel) bool { return l.view.View.CheckOption != "" })
}

// onlyRenames reports whether the views have no conditions and compute no columns, so that they read nothing by themselves.
func (c viewChain) onlyRenames() bool {
	return !slices.ContainsFunc(c, func(l viewLevel) bool {
		return l.source.Query.WhereClause != nil || slices.ContainsFunc(l.source.Places, func(position int) bool { return position < 0 })
	})
}

// requireOnTarget records that the statement needs privileges on the relation that it changes, or on columns of it. t is the table.
// The owner of each view needs the same on the relation below it. No view may compute one of the columns.
func (b *binder) requireOnTarget(t *catalog.Table, privileges catalog.Privileges, columns ...int) {
	b.requirePrivilege(b.through.named(t), privileges, columns...)
	for _, l := range b.through {
		n := plan.RequiredPrivilege{Table: l.source.Table, May: privileges, View: l.view, Columns: map[int]catalog.Privileges{}}
		columns = slices.Clone(columns)
		for i, position := range columns {
			columns[i] = l.source.Places[position]
			n.Columns[columns[i]] = privileges
		}
		b.needs = append(b.needs, n)
	}
}

// showThroughViews adds the operators that show a row of the table as the view that the statement names does. row are the table's
// columns in rel, and kept all other columns of rel that stay available. v is the verdict of a changed row, and nil for other rows. It
// returns the view's columns.
func (b *binder) showThroughViews(rel plan.Rel, row, kept []namedColumn, filter viewFilter, v *verdict) (_ plan.Rel, _ []namedColumn, err error) {
	first := len(b.needs)
	for i, l := range slices.Backward(b.through) {
		levelFilter := filter
		if filter == checkNewRows && !b.through.checks(i) {
			levelFilter = keepAllRows
		}
		leave := b.enterView(l.view)
		rel, row, err = b.showThroughView(l, rel, row, kept, levelFilter, v)
		if leave(); err != nil {
			return nil, nil, err
		}
	}
	for i := first; i < len(b.needs) && b.through.onlyRenames(); i++ {
		plan.ConditionsOf(&b.needs[i]).IfRead = b.through[0].view
	}
	return rel, row, nil
}

// showThroughView is showThroughViews for one view. row are the columns of the relation that it reads.
func (b *binder) showThroughView(l viewLevel, rel plan.Rel, row, kept []namedColumn, filter viewFilter, v *verdict) (plan.Rel, []namedColumn, error) {
	t, q := l.source.Table, l.source.Query
	from := q.FromClause[0].GetRangeVar()
	b.requirePrivilege(t, catalog.MaySelect)
	src, err := b.aliasedSource(namedAs(t, row), from.Relname, from.Alias, nil, 0)
	if err != nil {
		return nil, nil, err
	}
	src.setNamespace(t.SchemaName(), from.Alias)
	in := &scope{sources: []*source{src}}
	if !t.IsView() {
		src.table = t
		rel = b.withSystemColumns(keepColumns(rel, v.after(kept), in.sources), in.sources, system.PlaceOf(t, 0).Table, false)
	}
	if q.WhereClause != nil && filter != keepAllRows {
		cond, err := b.condition(in, q.WhereClause, "WHERE")
		if err != nil {
			return nil, nil, err
		}
		if filter == checkNewRows {
			tested := keepColumns(rel, kept, in.sources)
			b.addTests(v, tested, []ruleTest{{cond, checkOptionViolation(l.view.Name)}})
			rel = tested
		} else {
			rel = &plan.Filter{Input: rel, Cond: cond}
		}
	}
	if filter == hideOtherRows {
		rel = plan.BehindBarrier(rel, l.view)
	}
	targets, err := b.targets(in, q.TargetList)
	if err != nil {
		return nil, nil, err
	}
	var computed []plan.Computed
	kept, out := slices.Clip(v.after(kept)), make([]namedColumn, len(targets))
	for i, target := range targets {
		e := b.unknownAsText(target.expr)
		out[i] = namedColumn{id: b.newID(), typ: e.Type}
		if plan.IsVolatile(e) {
			out[i].deferred = deferColumn(rel, v.guard(e))
			kept = append(kept, out[i])
		} else {
			computed = append(computed, plan.Computed{ID: out[i].id, Expr: v.guard(e)})
		}
	}
	p := keepColumns(rel, kept, nil)
	p.Columns = append(p.Columns, computed...)
	b.restoreDomains(l.view, out)
	return p, namedAs(l.view, out), nil
}

// namedAs returns the columns of a row with the names and origins of the columns of t.
func namedAs(t *catalog.Table, row []namedColumn) []namedColumn {
	out := make([]namedColumn, len(t.Columns))
	for i, c := range t.Columns {
		out[i] = namedColumn{name: c.Name, id: row[i].id, typ: row[i].typ, hidden: c.Hidden, from: system.PlaceOf(t, i), deferred: row[i].deferred}
	}
	if len(row) > len(out) && row[len(out)].system { // the OID of a family's row
		out = append(out, row[len(out)])
	}
	return out
}

func checkOptionViolation(view string) violation {
	return violation{ViewRule, func() error {
		return sqlstate.New(sqlstate.WithCheckOptionViolation, "new row violates check option for view %q", view)
	}}
}

// viewSource returns the source by which a statement refers to the view that r names. Its first columns are row, those of the table,
// as for a statement that names the table, but they are hidden. The view's columns follow.
func (b *binder) viewSource(r *pgquery.RangeVar, row, shown []namedColumn) (*source, error) {
	var all []namedColumn
	for _, c := range row {
		all = append(all, namedColumn{id: c.id, typ: c.typ, hidden: true})
	}
	src, err := b.aliasedSource(append(all, shown...), r.Relname, r.Alias, nil, 0)
	src.setNamespace(b.through[0].view.SchemaName(), r.Alias)
	return src, err
}

// scanThroughViews binds the rows of the table t that the view r shows, for UPDATE and DELETE.
func (b *binder) scanThroughViews(t *catalog.Table, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
	f := b.familyToRead(t, b.through[len(b.through)-1].source.Query.FromClause[0].GetRangeVar())
	scan, row, err := b.rowsBelowViews(t, f)
	if err != nil {
		return nil, nil, err
	}
	rel, shown, err := b.showThroughViews(scan, row, row, hideOtherRows, nil)
	if err != nil {
		return nil, nil, err
	}
	src, err := b.viewSource(r, row, shown)
	if err == nil {
		src.family = f
	}
	return rel, []*source{src}, err
}

// rowsBelowViews binds the rows of the result of changedTable.
func (b *binder) rowsBelowViews(t *catalog.Table, f *inheritance.Family) (plan.Rel, []namedColumn, error) {
	if !t.IsView() {
		scan, row := b.scanRows(t, f)
		return b.guardScan(scan, row, b.guardOf(t, b.through)), row, nil
	}
	rel, row, err := b.viewQuery(t, queryOptions{})
	if err != nil {
		return nil, nil, err
	}
	return plan.BehindBarrier(rel, t), namedAs(t, row), nil
}

// showChangedRow adds the check options of the views above p, the projection of a change with the columns all. row is the new row
// among them, or the deleted one. It returns a projection of all and of the view's columns, and the latter. The columns of others,
// the statement's other tables, are available below that projection.
func (b *binder) showChangedRow(c *Change, p *plan.Project, all, row []namedColumn, others []*source) (*plan.Project, []namedColumn, error) {
	filter, kept := keepAllRows, slices.Clone(all)
	if c.New && (c.Old || !b.upserts) { // see Conflict.Check
		filter = checkNewRows
	}
	if b.family != nil {
		kept = append(kept, row...)
	}
	for _, src := range others {
		kept = append(kept, src.columns...)
	}
	p.Columns = append(p.Columns, keepColumns(nil, nil, others).Columns...)
	rel, shown, err := b.showThroughViews(p, row, kept, filter, &c.verdict)
	return keepColumns(rel, slices.Concat(c.verdict.after(all), shown), nil), shown, err
}

// conflictOnTable returns an ON CONFLICT clause whose conflict target names the columns of the table t instead of the view's. It
// records that the statement reads those.
func (b *binder) conflictOnTable(t *catalog.Table, clause *pgquery.OnConflictClause) (_ *pgquery.OnConflictClause, err error) {
	if clause.Infer == nil {
		return clause, nil
	}
	view := b.through[0].view
	rename := func(name *string) {
		position, failed := tableColumn(view, *name, b.positionOf(clause.Infer.Location))
		stored := 0
		if failed == nil {
			stored, failed = b.through.storedColumn(position, catalog.Insert)
		}
		if failed != nil {
			err = failed
			return
		}
		b.requireOnTarget(t, catalog.MaySelect, position)
		*name = t.Columns[stored].Name
	}
	clause = proto.CloneOf(clause)
	parse.Walk(clause.Infer.ProtoReflect(), func(n any) bool {
		if e, ok := n.(*pgquery.IndexElem); ok && e.Expr == nil {
			rename(&e.Name)
		}
		if r, ok := n.(*pgquery.ColumnRef); ok && r.Fields[len(r.Fields)-1].GetString_() != nil {
			r.Fields = r.Fields[len(r.Fields)-1:]
			rename(&r.Fields[0].GetString_().Sval)
		}
		return true
	})
	if clause.Infer.Conname != "" {
		b.requireOnTarget(t, catalog.MaySelect)
	}
	return clause, err
}

// bindInsertCheck binds Conflict.Check for the table t, without its parameters. row is the operator that needs them.
func (b *binder) bindInsertCheck(t *catalog.Table) (q *plan.Query, row *plan.Values, err error) {
	row = &plan.Values{}
	columns := b.parameterRow(row, t)
	v := new(verdict)
	rel, _, err := b.showThroughViews(row, columns, columns, checkNewRows, v)
	if !v.isEmpty() {
		rel = v.raise(rel)
	}
	return newQuery(plan.Query{Rel: rel, Columns: []plan.Output{{ID: columns[0].id, Type: columns[0].typ}}, Last: b.lastID, Procedures: b.procedures}), row, err
}

// showConflictRows shows the existing and the excluded row of ON CONFLICT DO UPDATE, the two sources of in, through the view that r
// names. It replaces the sources.
func (b *binder) showConflictRows(rel plan.Rel, in *scope, r *pgquery.RangeVar) (plan.Rel, error) {
	existing, excluded := in.sources[0].columns, in.sources[1].columns
	rel, shown, err := b.showThroughViews(rel, existing, slices.Concat(existing, excluded), keepAllRows, nil)
	if err != nil {
		return nil, err
	}
	if rel, excluded, err = b.showThroughViews(rel, excluded, slices.Concat(existing, shown), keepAllRows, nil); err != nil {
		return nil, err
	}
	in.sources[1].columns = excluded
	in.sources[0], err = b.viewSource(r, existing, shown)
	return rel, err
}
