package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// from binds an item of a FROM clause. It returns the sources that expressions can then refer to.
func (b *binder) from(s *scope, n *pgquery.Node, locks *lockingQuery) (plan.Rel, []*source, error) {
	switch n := n.Node.(type) {
	case *pgquery.Node_RangeVar:
		return b.fromTable(s, n.RangeVar, locks)
	case *pgquery.Node_RangeSubselect:
		return b.fromQuery(s, n.RangeSubselect, locks)
	case *pgquery.Node_JoinExpr:
		return b.join(s, n.JoinExpr, locks)
	case *pgquery.Node_RangeFunction:
		return b.fromFunction(s, n.RangeFunction)
	case *pgquery.Node_RangeTableSample:
		return b.fromSample(s, n.RangeTableSample, locks)
	}
	return nil, nil, b.unsupported(n, "this kind of FROM item")
}

// fromTable binds a name in FROM: a CTE, a system relation, a sequence, a view or a table. It records the SELECT
// privilege that reading it needs.
//
// A CTE hides relations of the same name, unless the name has a schema.
func (b *binder) fromTable(s *scope, r *pgquery.RangeVar, locks *lockingQuery) (plan.Rel, []*source, error) {
	if r.Schemaname == "" {
		for level := s; level != nil; level = level.outer {
			if c := level.ctes[r.Relname]; c != nil {
				rel, out, err := b.cteRows(c)
				if err != nil {
					return nil, nil, err
				}
				src, err := b.aliasedSource(out, r.Relname, r.Alias, slices.Clone(c.columns), b.positionOf(r.Location))
				return rel, []*source{src}, err
			}
		}
	}
	if relation := b.systemTable(r); relation != nil {
		rel, sources, err := b.fromSystem(relation, r)
		b.names.addSystem(r, relation)
		return b.withSystemColumns(rel, sources, relation.Place(0).Table, true), sources, err
	}
	if q := b.schema.Sequence(relationName(b.schema, r)); q != nil {
		b.needs = append(b.needs, plan.RequiredPrivilege{Sequence: q, May: catalog.MaySelect})
		b.names.addSequence(r, q)
		return b.fromSequence(q, r)
	}
	t, err := b.relation(r)
	if err != nil {
		return nil, nil, err
	}
	b.requirePrivilege(t, catalog.MaySelect)
	locked := locks.item(cmp.Or(r.Alias.GetAliasname(), r.Relname))
	if locked != nil {
		b.requirePrivilege(t, catalog.MayUpdate)
	}
	bind := b.scan
	if t.IsView() {
		bind = func(v *catalog.Table, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
			return b.fromView(v, r, locked)
		}
	}
	rel, sources, err := bind(t, r)
	if err != nil {
		return nil, nil, err
	}
	b.names.addTable(r, t, sources[0])
	if locked != nil && !t.IsView() {
		return rel, sources, b.lockTable(locked, t, sources[0])
	}
	return rel, sources, b.admitRows(sources[0], "", true)
}

// scan binds a table in FROM, or one that the statement changes.
func (b *binder) scan(t *catalog.Table, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
	f := b.familyToRead(t, r)
	scan, out := b.scanRows(t, f)
	scan = b.guardScan(scan, out, b.guardOf(t, nil))
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, b.positionOf(r.Location))
	if err == nil {
		src.family = f
		if t != b.keyless || b.names.isTarget(r) {
			src.table = t
		}
		src.setNamespace(t.SchemaName(), r.Alias)
	}
	sources := []*source{src}
	return b.withSystemColumns(scan, sources, system.PlaceOf(t, 0).Table, false), sources, err
}

// fromQuery binds a subquery in FROM.
//
// Without LATERAL it cannot see the earlier items of the same FROM clause, but it can see outer queries.
func (b *binder) fromQuery(s *scope, r *pgquery.RangeSubselect, locks *lockingQuery) (plan.Rel, []*source, error) {
	q := r.Subquery.GetSelectStmt()
	visible := s
	if !r.Lateral {
		visible = &scope{outer: s.outer, ctes: s.ctes}
	}
	locked := locks.item(r.Alias.GetAliasname())
	if locked != nil {
		b.laterForm = "a locking clause for a subquery in FROM"
	}
	rel, out, err := b.query(visible, q, queryOptions{locks: locked})
	if err != nil {
		return nil, nil, err
	}
	src, err := b.aliasedSource(out, "", r.Alias, nil, 0)
	return rel, []*source{src}, err
}

// aliasedSource returns a source with the columns out. Its name is that of the alias a, or name without one. The
// visible columns are renamed, in order, by columns and then by the alias's column list.
func (b *binder) aliasedSource(out []namedColumn, name string, a *pgquery.Alias, columns []string, at int) (*source, error) {
	if a != nil {
		name = a.Aliasname
		for i, n := range a.Colnames {
			if i < len(columns) {
				columns[i] = n.GetString_().GetSval()
			} else {
				columns = append(columns, n.GetString_().GetSval())
			}
		}
	}
	out = slices.Clone(out)
	next := 0
	for i := range out {
		if !out[i].hidden && next < len(columns) {
			out[i].name = columns[next]
			next++
		}
	}
	if next < len(columns) {
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "table %q has %d columns available but %d columns specified", name, next, len(columns)).At(at)
	}
	return &source{name: name, columns: out}, nil
}

// join binds a JOIN. Its condition can only refer to the two sides.
func (b *binder) join(s *scope, j *pgquery.JoinExpr, locks *lockingQuery) (plan.Rel, []*source, error) {
	if j.Alias != nil && locks.appliesWithin(j) {
		b.laterForm = "a locking clause for a join with an alias"
	}
	left, ls, err := b.from(s, j.Larg, locks)
	if err != nil {
		return nil, nil, err
	}
	inner := &scope{outer: s.outer, ctes: s.ctes, sources: slices.Concat(s.sources, ls)}
	right, rs, err := b.from(inner, j.Rarg, locks)
	if err != nil {
		return nil, nil, err
	}
	join := &plan.Join{Left: left, Right: right, Lateral: isLateral(left, right)}
	all := slices.Concat(ls, rs)
	noteNullableSides(join, j.Jointype, ls, rs)
	qualifySystemColumns(all)
	switch j.Jointype {
	case pgquery.JoinType_JOIN_INNER:
	case pgquery.JoinType_JOIN_LEFT:
		join.Kind = plan.Left
	// The algebra has no right join. The sources keep their written order, so * is unaffected.
	case pgquery.JoinType_JOIN_RIGHT:
		join.Kind, join.Left, join.Right = plan.Left, right, left
	case pgquery.JoinType_JOIN_FULL:
		join.Kind = plan.Full
	default:
		return nil, nil, b.unsupported(j, "this kind of join")
	}
	if join.Lateral && j.Jointype != pgquery.JoinType_JOIN_INNER && j.Jointype != pgquery.JoinType_JOIN_LEFT {
		return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "invalid reference to FROM-clause entry: the combining JOIN type must be INNER or LEFT for a LATERAL reference")
	}
	if err := b.checkJoin(all); err != nil {
		return nil, nil, err
	}
	rel := plan.Rel(join)
	switch using := j.UsingClause; {
	case j.IsNatural || len(using) > 0:
		var merged *plan.Project
		if merged, all, err = b.joinUsing(s, join, j, ls, rs); err != nil {
			return nil, nil, err
		}
		rel = merged
		if locks != nil {
			passOn(merged, locks.keyColumns())
		}
		if err := refuseDuplicates(all); err != nil { // with the alias of USING
			return nil, nil, err
		}
	case j.Quals != nil:
		on := &scope{outer: s.outer, ctes: s.ctes, sources: all, place: "JOIN conditions"}
		if join.On, err = b.condition(on, j.Quals, "JOIN/ON"); err != nil {
			return nil, nil, err
		}
	}
	// The alias of a join hides the names of the tables in it.
	if j.Alias != nil {
		if slices.ContainsFunc(all, func(src *source) bool { return src.sides != nil }) {
			b.unstorable = usingWithoutForm
		}
		var out []namedColumn
		for _, src := range all {
			out = append(out, src.columns...)
		}
		out = slices.DeleteFunc(out, func(c namedColumn) bool { return !c.isVisible("") })
		src, err := b.aliasedSource(out, "", j.Alias, nil, 0)
		return rel, []*source{src}, err
	}
	return rel, all, nil
}

// isLateral reports whether the right side refers to columns of the left side. Functions and LATERAL subqueries
// can do so.
func isLateral(left, right plan.Rel) bool {
	_, table := right.(*plan.Scan)
	return !table && plan.OuterColumns(right).Intersects(plan.OutputSet(left))
}

// checkJoin returns an error if a join of some sources has too many of them, or two with the same name.
func (b *binder) checkJoin(list []*source) error {
	b.nodes++
	if err := cmp.Or(nesting.Joins.Check(len(list)), b.checkComplexity()); err != nil {
		return err
	}
	return refuseDuplicates(list)
}

// refuseDuplicates returns an error if two sources have the same name, unless they are tables of different schemas.
func refuseDuplicates(list []*source) error {
	namespaces := map[string][]string{}
	for _, src := range list {
		for _, other := range namespaces[src.name] {
			if src.name != "" && (other == src.namespace || other == "" || src.namespace == "") {
				return sqlstate.New(sqlstate.DuplicateAlias, "table name %q specified more than once", src.name)
			}
		}
		namespaces[src.name] = append(namespaces[src.name], src.namespace)
	}
	return nil
}

// joinUsing binds JOIN USING and NATURAL JOIN. Each pair of equal columns becomes one merged column.
//
// The merged columns come first in SELECT *, followed by the other columns of the left and the right side. The original
// columns stay reachable by qualified names.
func (b *binder) joinUsing(s *scope, join *plan.Join, j *pgquery.JoinExpr, ls, rs []*source) (*plan.Project, []*source, error) {
	names := usingNames(j, ls, rs)
	b.names.addJoin(j, names)
	merged := source{name: j.GetJoinUsingAlias().GetAliasname()}
	var on []*plan.Expr
	project := &plan.Project{Input: join}
	o := b.newOperation(&scope{outer: s.outer, place: "JOIN conditions"}, j, nil, cmp.Or(j.Rtindex, -1)) // see MarkStored
	if b.names != nil {
		o.implied = map[int]*catalog.Function{}
	}
	for _, name := range names {
		l, r, err := b.usingColumns(name, ls, rs)
		if err != nil {
			return nil, nil, err
		}
		whole := []*plan.Expr{l, r}
		equal, err := o.test("=", l, r)
		if err != nil {
			return nil, nil, err
		}
		on = append(on, equal)
		pair := equal.Args
		if !o.isComparison(equal) || plan.IsString(l.Type) || l.Kind() == value.TSQuery { // whose common type is not that of their comparison
			pair = slices.Clone(whole)
			if _, err := b.unify(pair, "JOIN/USING"); err != nil {
				return nil, nil, err
			}
		}
		x, y := pair[0], pair[1]
		e := mergedColumn(j.Jointype, x, y)
		id := e.ID // keeps the statistics of that side's column
		if e.Op != plan.Column {
			id = b.newID()
			project.Columns = append(project.Columns, plan.Computed{ID: id, Expr: e})
		}
		t := wholeCommonType(e.Type, whole)
		if side := slices.Index([]*plan.Expr{x, y}, e); side >= 0 { // the column of one side keeps its collation
			t = plan.Collated(t, whole[side].Type.Collation)
		}
		merged.columns = append(merged.columns, namedColumn{name: name, id: id, typ: t})
	}
	if len(on) > 0 {
		join.On = plan.Conjunction(on)
	}
	b.storeUsingAsCondition(j, &merged, ls, rs, o.implied)
	all, projected := []*source{&merged}, plan.ColumnSet(nil)
	for _, src := range slices.Concat(ls, rs) {
		c := *src
		b.names.addCopy(&c, src)
		c.columns = slices.Clone(src.columns)
		for i := range c.columns {
			col := &c.columns[i]
			col.merged = col.merged || slices.Contains(names, col.name)
			if !projected.Has(col.id) { // an earlier merged column is in two sources
				projected.Add(col.id)
				project.Columns = append(project.Columns, plan.Computed{ID: col.id, Expr: plan.ColumnRef(col.id, col.typ)})
			}
		}
		all = append(all, &c)
	}
	noteProjection(project, all)
	return project, all, nil
}

// usingNames returns the names in USING, or for NATURAL JOIN the names that both sides have.
func usingNames(j *pgquery.JoinExpr, ls, rs []*source) (names []string) {
	for _, n := range j.UsingClause {
		names = append(names, n.GetString_().GetSval())
	}
	if j.IsNatural {
		for _, src := range ls {
			for _, c := range src.columns {
				if c.isVisible("") && hasColumn(rs, c.name) {
					names = append(names, c.name)
				}
			}
		}
	}
	return names
}

// usingColumns resolves a name of USING on both sides.
func (b *binder) usingColumns(name string, ls, rs []*source) (l, r *plan.Expr, err error) {
	l, err = b.resolveColumn(&scope{sources: ls}, "", name, 0)
	if err != nil {
		return nil, nil, usingError(err, name, "left")
	}
	r, err = b.resolveColumn(&scope{sources: rs}, "", name, 0)
	if err != nil {
		return nil, nil, usingError(err, name, "right")
	}
	_, err = commonKind([]*plan.Expr{l, r}, "JOIN/USING")
	return l, r, err
}

// mergedColumn returns the value of the column that USING makes of x on the left and y on the right.
//
// The SQL standard defines it as COALESCE(x, y). Only a full join needs that: in the others, one side is present in every
// row.
func mergedColumn(kind pgquery.JoinType, x, y *plan.Expr) *plan.Expr {
	switch {
	case kind == pgquery.JoinType_JOIN_FULL && x.Type.Anonymous() && y.Type.Anonymous():
		return &plan.Expr{Op: plan.Coalesce, Type: mergeTypes(x.Type, y.Type), Args: []*plan.Expr{x, y}}
	case kind == pgquery.JoinType_JOIN_FULL:
		return &plan.Expr{Op: plan.Coalesce, Type: commonType([]*plan.Expr{x, y}, x.Kind()), Args: []*plan.Expr{x, y}}
	case kind == pgquery.JoinType_JOIN_RIGHT, kind == pgquery.JoinType_JOIN_INNER && x.Op != plan.Column && y.Op == plan.Column:
		return y // PostgreSQL also prefers this side, which shows for 1 and 1.0
	}
	return x
}

// usingError rewords an undefined-column error for a name in USING; side is "left" or "right". It returns other errors
// unchanged.
func usingError(err error, name, side string) error {
	if sqlstate.Of(err) == sqlstate.UndefinedColumn {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q specified in USING clause does not exist in %s table", name, side)
	}
	return err
}

// hasColumn reports whether one of the sources has a column of this name.
func hasColumn(list []*source, name string) bool {
	for _, src := range list {
		if slices.ContainsFunc(src.columns, func(c namedColumn) bool { return c.name == name && c.isVisible("") }) {
			return true
		}
	}
	return false
}

// fromSequence binds a sequence in FROM: one row with its state.
func (b *binder) fromSequence(q *catalog.Sequence, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
	at := b.positionOf(r.Location)
	b.readsSystemTables = true // its OID is part of the plan
	state := func(called bool) (*plan.Expr, error) {
		oid := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, int64(system.SequenceOID(q)))}
		return b.callFunction(function.SequenceState, []*plan.Expr{oid, {Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(called)}}, at)
	}
	last, err := state(false)
	if err != nil {
		return nil, nil, err
	}
	called, err := state(true)
	if err != nil {
		return nil, nil, err
	}
	long := value.Type{Kind: value.Int8}
	zero := &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 0)}
	out := []namedColumn{
		{name: "last_value", id: b.newID(), typ: long}, {name: "log_cnt", id: b.newID(), typ: long}, {name: "is_called", id: b.newID(), typ: plan.Boolean},
	}
	p := &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}, Columns: []plan.Computed{
		{ID: out[0].id, Expr: last}, {ID: out[1].id, Expr: zero}, {ID: out[2].id, Expr: &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Test: plan.Greater, Args: []*plan.Expr{called, zero}}},
	}}
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, at)
	return p, []*source{src}, err
}
