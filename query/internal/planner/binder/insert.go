package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Every DML statement is bound as a query that returns the affected rows: the old row, the new row and the RETURNING
// columns side by side. The plan writes nothing. The session runs it, and writes the rows and their index entries.
// buildChange stacks what the plan computes in PostgreSQL's order: domains, BEFORE row triggers, generated columns, policies, the check
// options of views, RETURNING. Where the session must act between two steps, StagesOf cuts the plan.

// A Change is a bound INSERT, UPDATE, DELETE or MERGE.
type Change struct {
	Table *catalog.Table
	// Rows computes the affected rows. Its columns are those of the old row if Old is set, those of the new row
	// if New is set, the clause of a MERGE, the verdict if it has tests, and the RETURNING columns.
	Rows     *plan.Query
	Old, New bool
	// Once is true if Rows returns each row of the table at most once.
	Once bool
	// KeepsKeys is true if an UPDATE assigns no column of the primary key or of a unique index.
	KeepsKeys   bool
	readsTarget bool // see binder.changeReadsRows
	// Returns is true if the statement has a RETURNING clause, with Returned columns.
	Returns  bool
	Returned int
	// Sets are the columns that an UPDATE assigns.
	Sets []int
	// Merges are the actions of the WHEN clauses of a MERGE, nil for other statements. The column after the new row is the
	// index of a row's clause.
	Merges []catalog.Event
	// Cursor is the cursor of WHERE CURRENT OF, empty for other statements.
	Cursor string
	// Conflict is the ON CONFLICT clause, nil if a duplicate key is an error.
	Conflict *Conflict

	// before are the BEFORE row triggers. triggerInput and returningInput are the operators of Rows at which StagesOf cuts it. All may
	// be nil.
	before                       []*catalog.Trigger
	triggerInput, returningInput *plan.Project
	// family is that of the table which the statement names, and may be nil. Table is then its table, or its only member.
	family  *inheritance.Family
	verdict verdict
}

// BindInsert binds an INSERT. The parameters are those of Bind.
func BindInsert(schema *catalog.Schema, sql string, s *pgquery.InsertStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params), returned: returned}
	return WithoutVerdict(b.bindInsert(s))
}

// bindInsert binds an INSERT with its WITH, ON CONFLICT and RETURNING clauses, and requires the INSERT privilege.
func (b *binder) bindInsert(s *pgquery.InsertStmt) (*Change, error) {
	b.inserts, b.upserts = true, s.OnConflictClause != nil
	t, err := b.changedTable(s.Relation, catalog.Insert)
	if err != nil {
		return nil, err
	}
	if t.IsView() && b.upserts {
		return nil, b.unsupported(s.Relation, "ON CONFLICT on a view with an INSTEAD OF trigger")
	}
	b.family = b.familyToFill(t)
	t = shapeOf(t, b.family)
	b.requireOnTarget(t, catalog.MayInsert)
	stmtScope := &scope{}
	if s.WithClause != nil {
		if err := b.bindWithOfChange(stmtScope, s, s.WithClause); err != nil {
			return nil, err
		}
	}
	columnList, err := b.bindInsertTargets(t, s)
	if err != nil {
		return nil, err
	}
	// VALUES are checked before their DEFAULTs are replaced, a query when the number of its columns is known.
	hasValues := len(s.SelectStmt.GetSelectStmt().GetValuesLists()) > 0
	if hasValues {
		if err := b.refuseGenerated(columnList.shape, columnList.into, s); err != nil {
			return nil, err
		}
	}
	rel, out, err := b.insertSource(stmtScope, columnList.shape, columnList.into, s)
	if err == nil && !hasValues {
		err = b.refuseGenerated(columnList.shape, columnList.into[:len(out)], s)
	}
	if err != nil {
		return nil, err
	}
	b.names.addInserted(s.Relation, len(out))
	next, err := b.insertedRow(stmtScope, t, &columnList, rel, out, s)
	if err != nil {
		return nil, err
	}
	if values, ok := rel.(*plan.Values); ok && len(values.Rows) == 1 {
		computeInColumnOrder(values, next)
	}
	if b.upserts {
		return b.buildUpsert(t, rel, next, stmtScope, s)
	}
	return b.buildChange(&Change{Table: t}, rel, nil, next, stmtScope, s.Relation, s.ReturningList)
}

// buildUpsert is buildChange for an INSERT with ON CONFLICT, which it binds.
func (b *binder) buildUpsert(t *catalog.Table, rel plan.Rel, next []*plan.Expr, stmtScope *scope, s *pgquery.InsertStmt) (c *Change, err error) {
	var check *plan.Query
	var checked *plan.Values
	if b.through.hasCheckOption() { // first, as it can add parameters to the statement
		if check, checked, err = b.bindInsertCheck(t); err != nil {
			return nil, err
		}
	}
	conflict, err := b.bindOnConflict(t, stmtScope, s)
	if err != nil {
		return nil, err
	}
	if c, err = b.buildChange(&Change{Table: t}, rel, nil, next, stmtScope, s.Relation, s.ReturningList); err != nil {
		return nil, err
	}
	if conflict.Update != nil { // the parameters of the statement are complete only now
		b.rowsAsParameters(conflict.Update.Rows, conflict.rows)
	}
	if c.Conflict, conflict.Check = conflict, check; check != nil {
		b.rowsAsParameters(check, checked)
	}
	return c, nil
}

// insertSource binds the VALUES or the query of an INSERT, whose columns go to the columns into of t.
//
// Without a column list there may be fewer values than columns, and the rest get their defaults. With one, the numbers
// must match.
func (b *binder) insertSource(stmtScope *scope, t *catalog.Table, into []int, s *pgquery.InsertStmt) (rel plan.Rel, out []namedColumn, err error) {
	rel = &plan.Values{Rows: [][]*plan.Expr{{}}} // DEFAULT VALUES
	if q := s.SelectStmt.GetSelectStmt(); q != nil {
		q = b.expandDefaults(t, into, q)
		if len(q.ValuesLists) == 1 && b.callsSeries(q.ValuesLists[0]) {
			q = b.selectOfValues(q)
		}
		if len(q.ValuesLists) > 0 && len(q.SortClause) == 0 && q.LimitCount == nil && q.LimitOffset == nil && q.WithClause == nil {
			rel, out, err = b.insertValues(stmtScope, t, into, len(s.Cols) > 0, q.ValuesLists)
		} else {
			b.inserted = insertedQuery{q, t, into}
			rel, out, err = b.query(stmtScope, q, queryOptions{keepUnknown: true})
		}
		if err != nil {
			return nil, nil, err
		}
	}
	if len(out) > len(into) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more expressions than target columns")
	} else if len(out) < len(into) && len(s.Cols) > 0 {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more target columns than expressions")
	}
	return rel, out, nil
}

// callsSeries reports whether an expression calls a set-returning function outside of its subqueries.
func (b *binder) callsSeries(n *pgquery.Node) (calls bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		if f, ok := n.(*pgquery.FuncCall); ok {
			calls = calls || b.returnsSet(f)
		}
		_, subquery := n.(*pgquery.SubLink)
		return !subquery
	})
	return calls
}

// selectOfValues returns a SELECT of the expressions in a VALUES of one row. In an INSERT these can return sets.
func (b *binder) selectOfValues(q *pgquery.SelectStmt) *pgquery.SelectStmt {
	s := proto.CloneOf(q)
	b.names.addStandIn(s, q)
	for _, n := range s.ValuesLists[0].GetList().GetItems() {
		s.TargetList = append(s.TargetList, pgquery.MakeResTargetNodeWithVal(n, -1))
	}
	s.ValuesLists = nil
	return s
}

// An insertedQuery is the query of an INSERT, with the columns that get its results.
type insertedQuery struct {
	query *pgquery.SelectStmt
	table *catalog.Table
	into  []int
}

// typeInsertedParams gives each untyped parameter in the SELECT list the type of its target column, if s is the query
// of an INSERT.
func (b *binder) typeInsertedParams(s *pgquery.SelectStmt, targets []target) (err error) {
	if s != b.inserted.query {
		return nil
	}
	for i := 0; err == nil && i < min(len(targets), len(b.inserted.into)); i++ {
		if e := targets[i].expr; e.Op == plan.Param && isUntyped(e) {
			t := b.inserted.table.Columns[b.inserted.into[i]].Type
			if !isOIDType(plan.ScalarType(t)) {
				t = t.Bare()
			}
			targets[i].expr, err = b.setType(e, t)
		}
	}
	return err
}

// isSingleTable reports whether an operator reads one table without joins, so that it returns each row at most
// once.
func isSingleTable(rel plan.Rel) bool {
	switch r := rel.(type) {
	case *plan.Scan:
		return true
	case *plan.Set: // of the members of a family
		return true
	case *plan.Filter:
		return isSingleTable(r.Input)
	case *plan.Project, *plan.Limit:
		return isSingleTable(r.Inputs()[0])
	}
	return false
}

// buildChange builds a Change from rel, the columns old of the existing row and the expressions next of the new
// row. Either is nil if there is no such row. It adds the triggers and the generated columns of t, and binds
// RETURNING: r names the table there, and s has the statement's other tables.
func (b *binder) buildChange(c *Change, rel plan.Rel, old []namedColumn, next []*plan.Expr, s *scope, r *pgquery.RangeVar, returning []*pgquery.Node) (*Change, error) {
	c.Old, c.New, c.Once, c.family = old != nil, next != nil, isSingleTable(rel) || c.Table.IsView(), b.family
	var member *inheritance.Member
	assigned := b.assigned
	if c.Merges == nil {
		member = b.soleMember(c.Event())
	}
	if member != nil {
		c.Table, assigned = member.Table, member.Table.ColumnsOf(c.Table, assigned)
		old, next = inMemberOrder(member, old), inMemberOrder(member, next)
	}
	t := c.Table
	if err := refuseWhileMoving(t); err != nil && b.names == nil { // a definition changes no rows
		return nil, err
	}
	for i, e := range next {
		if old != nil && (e.Op != plan.Column || e.ID != old[i].id || slices.Contains(assigned, i)) {
			c.Sets = append(c.Sets, i)
		}
	}
	v, others := &c.verdict, s.sources
	rel, next, err := b.withNewRow(c, rel, old, next, others)
	if err != nil {
		return nil, err
	}
	p, all, sets := b.projectOldAndNew(t, rel, old, next)
	c.Rows, c.KeepsKeys = newQuery(plan.Query{Rel: p}), old != nil && next != nil && !hasKeyColumn(t, sets)
	row := old
	if next != nil {
		row = all[len(old):]
	}
	versions := len(all)
	if c.Merges != nil { // its only other column is the clause
		all, others = append(all, others[0].columns[0]), nil
	}
	for _, n := range v.after(all[versions:]) {
		p.Columns = append(p.Columns, plan.Computed{ID: n.id, Expr: plan.ColumnRef(n.id, n.typ)})
	}
	if member != nil {
		row = b.asFamilyRow(member, row, func(absent plan.Computed) { p.Columns = append(p.Columns, absent) })
	}
	if p, err = b.withPolicyTests(c, p, all, row, others); err != nil {
		return nil, err
	}
	c.Rows.Rel = p
	if b.through != nil && (len(returning) > 0 || b.through.hasCheckOption()) {
		if p, row, err = b.showChangedRow(c, p, all, row, others); err != nil {
			return nil, err
		}
		c.Rows.Rel = p
	}
	all = v.after(all)
	if len(returning) > 0 {
		in, err := b.returningScope(c, p, row, s, r)
		if err != nil {
			return nil, err
		}
		if all, err = b.bindReturning(c, p, all, in, returning); err != nil {
			return nil, err
		}
	}
	return c, b.completeChange(c, all)
}

// withNewRow adds the steps between the row that a change proposes and the row that it stores, and returns the latter.
func (b *binder) withNewRow(c *Change, rel plan.Rel, old []namedColumn, next []*plan.Expr, others []*source) (_ plan.Rel, _ []*plan.Expr, err error) {
	t := c.Table
	if rel, next, err = b.withDomainTests(c, rel, old, next, others); err != nil {
		return nil, nil, err
	}
	others = c.verdict.among(c, others)
	rel, next = b.withTriggerInput(c, rel, old, next, others)
	if RoutedFamily(c) == nil { // otherwise each member completes its rows
		if rel, next, err = b.withCompletedRow(c, rel, old, next, others); err != nil {
			return nil, nil, err
		}
	}
	for i, e := range next {
		if old != nil && t.Columns[i].Generated != "" && (e.Op != plan.Column || e.ID != old[i].id) && !slices.Contains(c.Sets, i) {
			c.Sets = append(c.Sets, i)
		}
	}
	if next != nil {
		b.requireOfTable(t, c.Sets)
	}
	return rel, next, nil
}

// completeChange sets the columns of c.Rows to all, and records there what the statement reads and needs.
func (b *binder) completeChange(c *Change, all []namedColumn) (err error) {
	c.Rows.Columns = slices.Grow(c.Rows.Columns, len(all))
	for _, n := range all {
		c.Rows.Columns = append(c.Rows.Columns, plan.Output{Name: n.name, ID: n.id, Type: n.typ, From: n.from})
	}
	c.Rows.Rel = plan.Define(b.shared, c.Rows.Rel)
	c.Rows.Params, err = b.parameterTypes()
	c.Rows.Last, c.Rows.Facts, c.Rows.Tables, c.Rows.Locks = b.lastID, b.facts, b.tables, b.locks
	c.readsTarget = b.readsTarget
	c.Rows.SystemTables = b.systemTables
	plan.SetComparesParams(c.Rows, b.comparesParams)
	c.Rows.Changes, c.Rows.Needs, c.Rows.Procedures = b.hasModifyingCTE, b.requiredPrivileges(), b.procedures || len(c.Table.Triggers) > 0
	return err
}

// projectOldAndNew returns the projection that computes the existing row and then the new one, and its columns. sets are the
// columns of t that an UPDATE assigns.
func (b *binder) projectOldAndNew(t *catalog.Table, rel plan.Rel, old []namedColumn, next []*plan.Expr) (p *plan.Project, all []namedColumn, sets []int) {
	p = &plan.Project{Input: rel}
	for _, o := range old {
		all = append(all, o)
		p.Columns = append(p.Columns, plan.Computed{ID: o.id, Expr: plan.ColumnRef(o.id, o.typ)})
	}
	for i, e := range next {
		n := b.newColumn(t, i)
		all = append(all, n)
		p.Columns = append(p.Columns, plan.Computed{ID: n.id, Expr: e})
		if old != nil && (e.Op != plan.Column || e.ID != old[i].id) {
			sets = append(sets, i)
		}
	}
	return p, all, sets
}

// returningScope returns the scope of RETURNING. Its first source is row, named like the table r; the others are those of s.
func (b *binder) returningScope(c *Change, p *plan.Project, row []namedColumn, s *scope, r *pgquery.RangeVar) (*scope, error) {
	src, err := b.aliasedSource(row, r.Relname, r.Alias, nil, 0)
	if err != nil {
		return nil, err
	}
	markTarget(src)
	b.names.addTargetRow(r, src)
	t := c.Table
	if b.family != nil {
		t = b.family.Parent
	}
	if b.through == nil {
		src.table = t
		b.addTableOID(p, src)
	}
	if b.inserts && b.through == nil {
		b.addXmax(p, src, c.Old)
	}
	src.setNamespace(b.through.named(t).SchemaName(), r.Alias)
	return &scope{ctes: s.ctes, sources: append([]*source{src}, s.sources...), place: "RETURNING"}, nil
}

// bindReturning binds RETURNING as a projection above p, and makes that the root of c.Rows. all are the columns of p.
// It returns these followed by the returned columns.
func (b *binder) bindReturning(c *Change, p *plan.Project, all []namedColumn, in *scope, returning []*pgquery.Node) ([]namedColumn, error) {
	targets, err := b.targets(in, returning)
	if err != nil {
		return nil, err
	}
	// RETURNING can also refer to the other tables of the statement.
	for _, other := range in.sources[1:] {
		for _, col := range other.columns {
			p.Columns = append(p.Columns, plan.Computed{ID: col.id, Expr: plan.ColumnRef(col.id, col.typ)})
		}
	}
	last := &plan.Project{Input: p}
	for _, n := range all {
		last.Columns = append(last.Columns, plan.Computed{ID: n.id, Expr: plan.ColumnRef(n.id, n.typ)})
	}
	for _, target := range targets {
		e := b.unknownAsText(target.expr)
		if !b.partial && !EnvironmentOf(b.ctx).IsWithQuery { // the other parts of a statement compute with an object's OID
			e = b.objectName(e)
		}
		e = asField(e)
		n := namedColumn{name: target.name, id: b.newID(), typ: e.Type, from: in.origin(target.expr)}
		if target.expr.Type.Fixed {
			n.typ = target.expr.Type
		}
		all = append(all, n)
		last.Columns = append(last.Columns, plan.Computed{ID: n.id, Expr: c.verdict.guard(e)})
	}
	c.Rows.Rel, c.Returns, c.Returned, c.returningInput = last, true, len(targets), p
	return all, nil
}

// insertValues binds the VALUES lists of an INSERT. Each value is converted to the type of its column on its own, so
// the rows need no common type. named is true if the INSERT has a column list.
func (b *binder) insertValues(s *scope, t *catalog.Table, into []int, named bool, lists []*pgquery.Node) (plan.Rel, []namedColumn, error) {
	if n := len(lists[0].GetList().GetItems()); named && n < len(into) {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more target columns than expressions")
	}
	v := &plan.Values{Rows: make([][]*plan.Expr, len(lists))}
	var out []namedColumn
	in := &scope{ctes: s.ctes, place: "VALUES"}
	for i, n := range lists {
		items := n.GetList().GetItems()
		if i > 0 && len(items) != len(v.Rows[0]) {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, "VALUES lists must all be the same length")
		}
		if len(items) > len(into) {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, "INSERT has more expressions than target columns")
		}
		for j, item := range items {
			e, err := b.expr(in, item)
			if err == nil {
				e, err = b.assign(e, &t.Columns[into[j]])
			}
			if err != nil {
				return nil, nil, err
			}
			v.Rows[i] = append(v.Rows[i], e)
		}
	}
	for j := range v.Rows[0] {
		c := t.Columns[into[j]]
		out = append(out, namedColumn{name: c.Name, id: b.newID(), typ: c.Type})
		v.Columns = append(v.Columns, out[j].id)
	}
	return v, out, nil
}

// expandDefaults returns q with the default of the column for each DEFAULT in its VALUES lists. q stays as it is, to be bound again.
func (b *binder) expandDefaults(t *catalog.Table, into []int, q *pgquery.SelectStmt) *pgquery.SelectStmt {
	expanded := q
	for row, list := range q.ValuesLists {
		for i, n := range list.GetList().GetItems() {
			if n.GetSetToDefault() == nil || i >= len(into) {
				continue
			}
			if expanded == q {
				expanded = proto.CloneOf(q)
				b.names.addStandIn(expanded, q)
			}
			if e, err := b.parseDefault(&t.Columns[into[i]]); err == nil {
				expanded.ValuesLists[row].GetList().Items[i] = e
			}
		}
	}
	return expanded
}

// defaultOrNull binds the default of a column. It is null if there is none.
//
// A separate binder without a search path reads the stored text, so that the default means the same in every session.
func (b *binder) defaultOrNull(c *catalog.Column) (*plan.Expr, error) {
	n, err := b.parseDefault(c)
	if err != nil {
		return nil, err
	}
	inner := &binder{resolver: resolver{schema: b.schema.WithoutSearchPath()}, ctx: b.ctx, storedDefault: true, params: b.params, facts: b.facts, ownParams: b.ownParams, lastID: b.lastID, inlined: b.inlined}
	e, err := inner.expr(&scope{}, n)
	b.params, b.facts, b.ownParams, b.lastID = inner.params, inner.facts, inner.ownParams, inner.lastID
	b.procedures, b.needs = b.procedures || inner.procedures, append(b.needs, inner.needs...)
	if err != nil {
		return nil, err
	}
	return inner.assign(e, c)
}

// assign converts an expression to the type of a column by an assignment cast, which allows more conversions
// than an implicit cast.
func (b *binder) assign(e *plan.Expr, c *catalog.Column) (*plan.Expr, error) {
	switch {
	case c.Type.Domain != 0:
		return b.assignToDomain(e, c)
	case isUntyped(e):
		return b.setType(e, c.Type)
	case e.Type.Base() == c.Type.Base():
		return e, nil
	case b.findCast(e.Type, c.Type, routine.Assignment+routine.Implicit) != nil:
		e, err := b.unwrittenCast(e, c.Type, routine.Assignment+routine.Implicit)
		if err != nil {
			return nil, err
		}
		return plan.Assignment(e, c.Type), nil
	case isOIDType(plan.ScalarType(c.Type)) && IsAssignable(e.Type, c.Type):
		return b.castTo(asOperand(e), c.Type, e.At)
	case isRegType(plan.ScalarType(e.Type)) && plan.IsString(plan.ScalarType(c.Type)):
		return b.assign(b.objectName(e), c)
	case isRecord(e) && c.Type.Kind == value.Record && IsAssignable(e.Type, c.Type):
		return b.convertRecord(e, c.Type, b.assignField)
	case !IsAssignable(e.Type, c.Type):
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s but expression is of type %s", c.Name, typeText(c.Type), typeText(e.Type)).
			With("", "You will need to rewrite or cast the expression.").At(e.At)
	}
	if err := b.refuseCreatedElementCast(e, c.Type, routine.Assignment+routine.Implicit); err != nil {
		return nil, err
	}
	return plan.Assignment(e, c.Type), nil
}

// hasKeyColumn reports whether one of the columns is part of the primary key or of a unique index.
func hasKeyColumn(t *catalog.Table, columns []int) bool {
	isListed := func(i int) bool { return slices.Contains(columns, i) }
	return slices.ContainsFunc(t.Key, isListed) || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool {
		return x.Unique && slices.ContainsFunc(x.Inputs(), isListed)
	})
}
