package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A selectClauses holds the clauses of a SELECT while they are bound. Its operators are stacked on rel in the order of evaluation.
type selectClauses struct {
	scope   *scope
	groups  *groups
	series  *seriesCollector
	rel     plan.Rel
	targets []target
	having  *plan.Expr
	// out are the columns of the result, and exprs their expressions.
	out   []namedColumn
	exprs []*plan.Expr
	// keys are those of ORDER BY, followed by the distinctOn keys of DISTINCT ON.
	keys       []plan.Key
	distinctOn int
}

// bindSelect binds a SELECT without set operations. With keepUnknown, a literal in the
// result has no type yet, and gets one from the statement around it.
//
// The operators are stacked in SQL's logical order: FROM, WHERE, GROUP BY, HAVING, window functions, set-returning
// functions, the select list, DISTINCT, ORDER BY. The clauses are bound in another order, because GROUP BY and ORDER BY
// can refer to the select list, and ORDER BY can add aggregates.
func (b *binder) bindSelect(withScope *scope, s *pgquery.SelectStmt, opts queryOptions) (plan.Rel, []namedColumn, error) {
	c := selectClauses{scope: &scope{outer: withScope.outer, ctes: withScope.ctes}, groups: &groups{binder: b}, series: &seriesCollector{}}
	isSetOperand := s == b.setOperand
	if err := b.bindFromAndTargets(&c, s, opts.locks); err != nil {
		return nil, nil, err
	}
	if err := b.bindWhere(&c, s.WhereClause); err != nil {
		return nil, nil, err
	}
	if err := b.typeInsertedParams(s, c.targets); err != nil {
		return nil, nil, err
	}
	if err := b.bindGroupByAndHaving(&c, s); err != nil {
		return nil, nil, err
	}
	if err := b.bindResultAndOrder(&c, s); err != nil {
		return nil, nil, err
	}
	if err := c.addGroupedSeries(b); err != nil {
		return nil, nil, err
	}
	if err := c.refuseEarlySeries(); err != nil {
		return nil, nil, err
	}
	if err := c.addAggregate(); err != nil {
		return nil, nil, err
	}
	if len(c.groups.windows.all) > 0 {
		c.rel = c.groups.windows.addWindows(b, c.rel)
	}
	c.rel = b.addProjectSets(c.rel, c.series.series)
	if err := b.bindLockingClause(&c, s, opts.locks); err != nil {
		return nil, nil, err
	}
	if isSetOperand {
		b.deferParams(&c)
	}
	rel, out, err := b.project(c.rel, c.out, c.exprs, c.keys, distinctness{len(s.DistinctClause) > 0 && c.distinctOn == 0, c.distinctOn})
	if err != nil {
		return nil, nil, err
	}
	for i, t := range c.targets {
		if opts.keepUnknown && isUntyped(t.expr) && t.expr.Op == plan.Constant {
			out[i].typ = value.Type{Collation: t.expr.Type.Collation}
		}
	}
	return rel, out, nil
}

// deferParams leaves the untyped parameters in the select list to the set operation, which determines their types.
func (b *binder) deferParams(c *selectClauses) {
	for i, e := range c.exprs {
		if isUntyped(e) && e.Op == plan.Param && len(c.keys) == 0 {
			if b.deferredParams == nil {
				b.deferredParams = map[plan.ID]*plan.Expr{}
			}
			b.deferredParams[c.out[i].id], c.exprs[i] = e, &plan.Expr{Op: plan.Constant}
		}
	}
}

// bindFromAndTargets binds FROM, WINDOW and the SELECT list, which collects aggregates, window functions and set-returning functions.
func (b *binder) bindFromAndTargets(c *selectClauses, s *pgquery.SelectStmt, locks *lockingQuery) (err error) {
	if c.rel, err = b.fromAll(c.scope, s.FromClause, locks); err != nil {
		return err
	}
	c.scope.groups = c.groups
	if err := b.windowClause(c.scope, s.WindowClause); err != nil {
		return err
	}
	c.scope.series = c.series
	c.targets, err = b.targets(c.scope, s.TargetList)
	c.groups.targets = c.targets
	c.scope.series, c.series.repeats = nil, true
	return err
}

// bindWhere adds the filter of WHERE, in which aggregates are not allowed. where may be nil.
func (b *binder) bindWhere(c *selectClauses, where *pgquery.Node) error {
	if where == nil {
		return nil
	}
	c.scope.groups, c.scope.place = nil, "WHERE"
	cond, err := b.condition(c.scope, where, "WHERE")
	if err != nil {
		return err
	}
	c.rel = &plan.Filter{Input: c.rel, Cond: cond}
	c.scope.groups, c.scope.place = c.groups, ""
	return nil
}

// bindGroupByAndHaving binds GROUP BY and HAVING. The operator follows in addAggregate, as ORDER BY can have more aggregates.
func (b *binder) bindGroupByAndHaving(c *selectClauses, s *pgquery.SelectStmt) (err error) {
	g := c.groups
	c.scope.series = c.series
	err = b.groupBy(c.scope, g, s, c.targets)
	if g.sets != nil && slices.ContainsFunc(s.TargetList, func(t *pgquery.Node) bool { return isStar(t.GetResTarget().GetVal()) }) {
		b.laterForm = "* with GROUPING SETS, CUBE or ROLLUP"
	}
	if c.scope.series = nil; err != nil || s.HavingClause == nil {
		return err
	}
	g.grouped, g.place = true, "HAVING"
	c.having, err = b.condition(c.scope, s.HavingClause, "HAVING")
	g.place = ""
	return err
}

// bindResultAndOrder names the columns of the result, and binds ORDER BY and DISTINCT ON, which can refer to them.
func (b *binder) bindResultAndOrder(c *selectClauses, s *pgquery.SelectStmt) error {
	c.out, c.exprs = make([]namedColumn, len(c.targets)), make([]*plan.Expr, len(c.targets))
	for i, t := range c.targets {
		c.out[i] = namedColumn{name: t.name, id: b.newID(), typ: t.expr.Type, from: c.scope.origin(t.expr)}
		c.exprs[i] = t.expr
	}
	c.scope.series = c.series
	defer func() { c.scope.series = nil }()
	keys, err := b.orderBy(c.scope, s.SortClause, c.out, c.exprs)
	if err != nil {
		return err
	}
	inOrder := c.groups.repeats
	on, err := b.distinctOn(c.scope, s.DistinctClause, c.out, c.exprs, keys)
	repeatsKey := (on == nil && inOrder > 0) || (len(keys) > 0 && c.groups.repeats > inOrder)
	if repeatsKey && len(s.DistinctClause) > 0 && c.groups.sets == nil {
		b.laterForm = "DISTINCT with a key that repeats a window function or an aggregate with clauses"
	}
	c.keys, c.distinctOn = append(keys, on...), len(on)
	return err
}

// addAggregate adds the aggregation of a grouped query, and rewrites the expressions above it to refer to its columns. These include
// the arguments of window functions and set-returning functions, which are computed after grouping.
func (c *selectClauses) addAggregate() (err error) {
	g := c.groups
	if !g.grouped {
		return nil
	}
	all := slices.Clip(c.exprs)
	rewrite := func(fn func(*plan.Expr) *plan.Expr) {
		if g.windows.rewrite(fn); c.series.series != nil {
			c.series.series = plan.RebuildProjectSet(c.series.series, nil, fn)
		}
	}
	rewrite(func(e *plan.Expr) *plan.Expr {
		all = append(all, e)
		return e
	})
	if c.rel, err = g.aggregate(c.rel, c.scope, c.having, all, c.keys); err != nil {
		return err
	}
	next := copy(c.exprs, all)
	rewrite(func(*plan.Expr) *plan.Expr {
		next++
		return all[next-1]
	})
	return nil
}

// fromAll binds a FROM clause as the cross join of its items, and adds their sources to s. Without one the result has one
// row without columns.
func (b *binder) fromAll(s *scope, list []*pgquery.Node, locks *lockingQuery) (plan.Rel, error) {
	if len(list) == 0 {
		return &plan.Values{Rows: [][]*plan.Expr{{}}}, nil
	}
	var rel plan.Rel
	for _, n := range list {
		next, sources, err := b.from(s, n, locks)
		if err != nil {
			return nil, err
		}
		if s.sources = append(s.sources, sources...); rel == nil {
			rel = next
			continue
		}
		if err := b.checkJoin(s.sources); err != nil {
			return nil, err
		}
		rel = &plan.Join{Left: rel, Right: next, Lateral: isLateral(rel, next)}
	}
	return rel, nil
}

// A target is an item of a SELECT list.
type target struct {
	name string
	expr *plan.Expr
	node *pgquery.Node // nil for a column of *
}

// targets binds a SELECT list or a RETURNING clause.
func (b *binder) targets(s *scope, list []*pgquery.Node) (out []target, err error) {
	for _, n := range list {
		t := n.GetResTarget()
		if source, ok := parseStar(t.Val); ok {
			b.names.begin(t.Val.GetColumnRef())
			more, err := b.expandStar(s, source, b.positionOf(t.Location))
			b.names.end()
			if err != nil {
				return nil, err
			}
			out = append(out, more...)
			continue
		}
		if isFieldStar(t.Val) {
			more, err := b.expandFields(s, t.Val.GetAIndirection())
			if err != nil {
				return nil, err
			}
			out = append(out, more...)
			continue
		}
		e, err := b.wholeExpr(s, t.Val)
		if err != nil {
			return nil, err
		}
		name := t.Name
		if name == "" {
			name = defaultName(t.Val)
		}
		out = append(out, target{name, e, t.Val})
	}
	if len(out) > maxColumns {
		return nil, errTooManyTargets()
	}
	return out, nil
}

func errTooManyTargets() error {
	return sqlstate.New(sqlstate.TooManyColumns, "target lists can have at most %d entries", maxColumns)
}

// parseStar reports whether an item is * or t.*, and returns the table name.
func parseStar(n *pgquery.Node) (source string, ok bool) {
	fields := n.GetColumnRef().GetFields()
	if len(fields) == 0 || fields[len(fields)-1].GetAStar() == nil {
		return "", false
	}
	if len(fields) > 1 {
		source = fields[len(fields)-2].GetString_().GetSval()
	}
	if len(fields) > 2 {
		source = schemaQualified(fields[len(fields)-3].GetString_().GetSval(), source)
	}
	return source, true
}

// expandStar returns the columns of * or t.*, and records that the statement needs the SELECT privilege on them. If t
// belongs to an outer query, it marks the scopes in between as correlated.
func (b *binder) expandStar(s *scope, source string, at int) (out []target, err error) {
	known, level := false, s
	for source != "" && level.outer != nil && !level.hasSource(source) {
		level.correlated, level = true, level.outer
	}
	if err := refuseAmbiguous(level.sources, source, at); err != nil {
		return nil, err
	}
	for _, from := range level.sources {
		if source != "" && !from.isNamed(source) {
			continue
		}
		known = true
		for _, c := range from.columns {
			if c.isVisible(source) {
				b.requireSelect(&c)
				b.names.addColumn(s, level, from, &c)
				out = append(out, target{name: c.name, expr: b.referTo(&c, at)})
			}
		}
	}
	switch {
	case !known && source != "":
		return nil, errNoSource(s, source, at)
	case !known:
		return nil, sqlstate.New(sqlstate.SyntaxError, "SELECT * with no tables specified is not valid").At(at)
	}
	return out, nil
}

func (s *scope) hasSource(name string) bool {
	return slices.ContainsFunc(s.sources, func(from *source) bool { return from.isNamed(name) })
}

// defaultName returns the name of a result column without an alias.
func defaultName(n *pgquery.Node) string {
	name, _ := inferredName(n)
	return cmp.Or(name, "?column?")
}

// inferredName returns the column name that PostgreSQL derives from an expression, empty if there is none. A
// weak name, that of a type or of CASE, gives way to the name of an inner expression.
//
// The rules are those of PostgreSQL's FigureColname.
func inferredName(n *pgquery.Node) (name string, weak bool) {
	last := func(list []*pgquery.Node) string { return list[len(list)-1].GetString_().GetSval() }
	inner := func(n *pgquery.Node, fallback string) (string, bool) {
		if n != nil {
			if name, weak := inferredName(n); name != "" && !weak {
				return name, false
			}
		}
		return fallback, true
	}
	switch n := n.GetNode().(type) {
	case *pgquery.Node_ColumnRef:
		return lastName(parse.Unmarked(n.ColumnRef)), false
	case *pgquery.Node_FuncCall:
		return last(n.FuncCall.Funcname), false
	case *pgquery.Node_AIndirection:
		if name := lastName(n.AIndirection.Indirection); name != "" {
			return name, false
		}
		return inferredName(n.AIndirection.Arg)
	case *pgquery.Node_CollateClause:
		return inferredName(n.CollateClause.Arg)
	case *pgquery.Node_AArrayExpr:
		return "array", false
	case *pgquery.Node_RowExpr:
		return "row", false
	case *pgquery.Node_TypeCast:
		return inner(n.TypeCast.Arg, last(n.TypeCast.TypeName.Names))
	case *pgquery.Node_CaseExpr:
		return inner(n.CaseExpr.Defresult, "case")
	case *pgquery.Node_GroupingFunc:
		return "grouping", false
	case *pgquery.Node_CoalesceExpr:
		return "coalesce", false
	case *pgquery.Node_MinMaxExpr:
		if n.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return "greatest", false
		}
		return "least", false
	case *pgquery.Node_SqlvalueFunction:
		return clockNames[n.SqlvalueFunction.Op] + sessionNames[n.SqlvalueFunction.Op], false
	case *pgquery.Node_AExpr:
		if n.AExpr.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", false
		}
	case *pgquery.Node_SubLink:
		return subqueryName(n.SubLink), false
	}
	return "", false
}

// subqueryName returns the column name that PostgreSQL derives from a subquery, empty if there is none.
func subqueryName(l *pgquery.SubLink) string {
	switch l.SubLinkType {
	case pgquery.SubLinkType_EXISTS_SUBLINK:
		return "exists"
	case pgquery.SubLinkType_ARRAY_SUBLINK:
		return "array"
	case pgquery.SubLinkType_EXPR_SUBLINK:
		s := l.Subselect.GetSelectStmt()
		for s.GetLarg() != nil {
			s = s.Larg
		}
		if list := s.GetTargetList(); len(list) > 0 {
			if t := list[0].GetResTarget(); t.Name != "" {
				return t.Name
			} else if t.Val != nil {
				return defaultName(t.Val)
			}
		}
	}
	return ""
}

// orderBy binds an ORDER BY clause. A key is a result column, by name or number, or an expression. exprs are the
// expressions of the result; if it is nil, a key that names a result column is a reference to that column.
func (b *binder) orderBy(s *scope, list []*pgquery.Node, out []namedColumn, exprs []*plan.Expr) (keys []plan.Key, err error) {
	defer b.restoreOperands(b.withoutOperands())
	for _, n := range list {
		sortBy := n.GetSortBy()
		e, err := b.outputOrExpr(s, sortBy.Node, out, exprs, "ORDER BY", true)
		if err != nil {
			return nil, err
		}
		k, err := b.sortKey(n, e)
		if err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// sortKey returns a sort key with the direction and the order of nulls that the clause has.
//
// Nulls sort as if they were the greatest value, so by default they come first in descending order.
func (b *binder) sortKey(n *pgquery.Node, e *plan.Expr) (plan.Key, error) {
	k, sortBy := plan.Key{Expr: b.unknownAsText(e)}, n.GetSortBy()
	if err := checkOrder(e); err != nil {
		return k, err
	}
	switch sortBy.SortbyDir {
	case pgquery.SortByDir_SORTBY_DESC:
		k.Desc, k.First = true, true
	case pgquery.SortByDir_SORTBY_USING:
		name := sortBy.UseOp[len(sortBy.UseOp)-1].GetString_().GetSval()
		if name != "<" && name != ">" {
			return k, b.unsupported(n, "ORDER BY USING "+name)
		}
		k.Desc, k.First = name == ">", name == ">"
	}
	switch sortBy.SortbyNulls {
	case pgquery.SortByNulls_SORTBY_NULLS_FIRST:
		k.First = true
	case pgquery.SortByNulls_SORTBY_NULLS_LAST:
		k.First = false
	}
	return k, nil
}

func hasParam(n *pgquery.Node) (found bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		_, isParam := n.(*pgquery.ParamRef)
		found = found || isParam
		return !found
	})
	return found
}

// outputOrExpr binds an item of ORDER BY, GROUP BY or DISTINCT ON: the number or the name of a result column, or an
// expression. preferOutput is true if a result column takes precedence over an input column of the same name.
//
// For a name that is both, ORDER BY takes the result column and GROUP BY the input column, as the SQL standard requires.
// Only a bare name can mean a result column; within an expression, names are input columns.
func (b *binder) outputOrExpr(s *scope, n *pgquery.Node, out []namedColumn, exprs []*plan.Expr, clause string, preferOutput bool) (*plan.Expr, error) {
	result := func(i int) *plan.Expr {
		if exprs != nil {
			return exprs[i]
		}
		return &plan.Expr{Op: plan.Column, Type: out[i].typ, ID: out[i].id}
	}
	if c := n.GetAConst(); c != nil && out != nil { // in an aggregate it is just a constant
		i, ok := c.Val.(*pgquery.A_Const_Ival)
		at := b.positionOf(c.Location)
		if !ok {
			return nil, sqlstate.New(sqlstate.SyntaxError, "non-integer constant in %s", clause).At(at)
		}
		number := int(i.Ival.GetIval())
		if number < 1 || number > len(out) {
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "%s position %d is not in select list", clause, number).At(at)
		}
		return result(number - 1), nil
	}
	ref := n.GetColumnRef()
	if len(parse.Unmarked(ref)) != 1 || ref.Fields[0].GetString_() == nil {
		last := b.lastID
		e, err := b.expr(s, n)
		if err == nil && preferOutput && exprs != nil {
			e = s.groups.shareCalls(n, e, last)
		}
		if err == nil && hasParam(n) && (plan.IsVolatile(e) || b.callsSeries(n)) {
			b.comparesParams = true
		}
		return e, err
	}
	name := ref.Fields[0].GetString_().Sval
	if !preferOutput && hasColumn(s.sources, name) {
		return b.expr(s, n)
	}
	found := -1
	for i := range out {
		if out[i].name != name {
			continue
		}
		if found >= 0 && !plan.EqualUpToIDs(result(found), result(i)) {
			return nil, sqlstate.New(sqlstate.AmbiguousColumn, "%s %q is ambiguous", clause, name).At(b.positionOf(ref.Location))
		}
		found = i
	}
	if found >= 0 {
		return result(found), nil
	}
	return b.expr(s, n)
}

// A distinctness defines which rows are duplicates. results is set for DISTINCT. keys is the number of DISTINCT ON keys,
// which follow the sort keys.
type distinctness struct {
	results bool
	keys    int
}

// project adds the operators that end a SELECT to rel: the projection of exprs to the columns out, DISTINCT or
// DISTINCT ON, and the sort by keys. It sets the types in out.
func (b *binder) project(rel plan.Rel, out []namedColumn, exprs []*plan.Expr, keys []plan.Key, distinct distinctness) (plan.Rel, []namedColumn, error) {
	p, last := &plan.Project{Input: rel}, &plan.Project{}
	needsFinalProjection := false // last computes or removes a column
	mayPostpone := len(keys) > distinct.keys && !distinct.results
	setsConfig := mayPostpone && slices.ContainsFunc(exprs, func(e *plan.Expr) bool { return plan.CallsOf(e)&plan.CallsSetConfig != 0 })
	for i, e := range exprs {
		e = b.unknownAsText(e)
		out[i].typ = e.Type
		// As in PostgreSQL, a function with an effect, such as nextval, is called in the order of the result. Any expression may read a setting.
		if mayPostpone && (setsConfig || (callsInOrder(e) && !plan.ReadsSettingsOfRow(e, rel))) && !hasKey(keys, e) {
			passOn(p, plan.ExprColumns(e))
			last.Columns, needsFinalProjection = append(last.Columns, plan.Computed{ID: out[i].id, Expr: e}), true
			continue
		}
		p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: e})
		last.Columns = append(last.Columns, plan.Computed{ID: out[i].id, Expr: plan.ColumnRef(out[i].id, e.Type)})
	}
	// A sort key is a column of the result, or an additional one that is removed afterwards.
	keys = slices.Clone(keys)
	for i, k := range keys {
		at := slices.IndexFunc(p.Columns, func(c plan.Computed) bool { return plan.EqualUpToIDs(c.Expr, k.Expr) })
		if at < 0 && distinct.results {
			return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list").At(k.Expr.At)
		}
		if at < 0 {
			at, needsFinalProjection = len(p.Columns), true
			p.Columns = append(p.Columns, plan.Computed{ID: b.newID(), Expr: k.Expr})
		}
		keys[i].Expr = &plan.Expr{Op: plan.Column, Type: k.Expr.Type, ID: p.Columns[at].ID}
	}
	rel = p
	if distinct.results {
		for _, e := range exprs {
			if err := checkEquality(e); err != nil {
				return nil, nil, err
			}
		}
		rel = &plan.Aggregate{Input: rel, Group: p.Outputs()}
	}
	if n := len(keys) - distinct.keys; distinct.keys > 0 {
		rel, keys, needsFinalProjection = b.firstRowPerGroup(rel, keys[n:], keys[:n]), keys[:n], true
	}
	if len(keys) > 0 {
		rel = &plan.Sort{Input: rel, Keys: keys}
	}
	if needsFinalProjection {
		last.Input, rel = rel, last
	}
	return rel, out, nil
}

// callsInOrder reports whether an expression, or a subquery in it, calls a function that could show the order of its calls. For
// subqueries, PostgreSQL's order depends on its plan.
func callsInOrder(e *plan.Expr) bool {
	return plan.NeedsSessionNode(e) || plan.CallsOf(e)&(plan.CallsWriter|plan.CallsEffect|plan.CallsNextval|plan.CallsReaderPerRow|plan.CallsLock) != 0
}

// passOn adds those of the columns that its input has to a projection.
func passOn(r *plan.Project, columns plan.ColumnSet) {
	for _, id := range r.Input.Outputs() {
		if columns.Has(id) && !slices.Contains(r.Outputs(), id) {
			r.Columns = append(r.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(r.Input, id))})
		}
	}
}
