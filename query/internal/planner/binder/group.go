package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Grouping is bound in two passes, as in PostgreSQL's parseCheckAggregates. The select list, HAVING and ORDER BY are first
// bound against the rows of FROM, and each aggregate call becomes a reference to a new column. Only then is it known
// whether the query is grouped. The second pass replaces each subexpression that equals a GROUP BY expression by its
// grouping column. A column of FROM that remains is an error, unless the primary key of its table is grouped.

// groups collects the GROUP BY expressions, aggregates and window functions of a query while it is bound.
type groups struct {
	binder  *binder
	targets []target     // the select list, and the keys that shareCalls has added
	repeats int          // how often shareCalls has found an earlier item
	grouped bool         // the query has GROUP BY, HAVING or an aggregate
	groupBy []*plan.Expr // without repetitions, except of different result columns
	// results has the expression in the select list for each of groupBy, nil if there is none.
	results     []*plan.Expr
	sets        []groupingSet  // nil unless there are several grouping sets
	generated   plan.ColumnSet // by the set-returning functions that run before the grouping
	aggs        []plan.Aggregation
	operands    map[plan.ID]volatileOperands // of the aggs that have some
	calls       []groupingCall
	inAggregate bool // the arguments of an aggregate are being bound
	// windows collects the window functions. place is the clause that is being bound if window functions are not
	// allowed in it.
	windows windowCollector
	place   string
}

// A groupClause is a GROUP BY clause while it is bound. out and exprs are the result columns, to which it can refer.
type groupClause struct {
	groups *groups
	scope  *scope
	out    []namedColumn
	exprs  []*plan.Expr
}

// groupBy binds a GROUP BY clause.
func (b *binder) groupBy(s *scope, g *groups, stmt *pgquery.SelectStmt, targets []target) error {
	if len(stmt.GroupClause) == 0 {
		return nil
	}
	g.grouped, g.place = true, "GROUP BY"
	defer func() { g.place = "" }()
	c := groupClause{groups: g, scope: s, out: make([]namedColumn, len(targets)), exprs: make([]*plan.Expr, len(targets))}
	for i, t := range targets {
		c.out[i], c.exprs[i] = namedColumn{name: t.name}, t.expr
	}
	if !hasGroupingSets(stmt) {
		for _, n := range stmt.GroupClause {
			if _, err := c.bindKeys(n); err != nil {
				return err
			}
		}
		return nil
	}
	sets, err := c.groupingSets(stmt)
	if len(sets) > 1 {
		g.sets = sets
	}
	for i, t := range targets { // a literal becomes a column, which can be null
		if key := slices.Index(g.results, t.expr); key >= 0 && isUntyped(t.expr) {
			targets[i].expr, g.results[key] = g.groupBy[key], g.groupBy[key]
		}
	}
	return err
}

// bindKeys binds an expression of GROUP BY, and returns its position in groups.groupBy. For a whole row, those of its parts follow.
func (c *groupClause) bindKeys(n *pgquery.Node) (keys []int, _ error) {
	e, err := c.groups.binder.outputOrExpr(c.scope, n, c.out, c.exprs, "GROUP BY", false)
	if err != nil {
		return nil, err
	}
	if err := c.groups.refuseInGroupBy(e); err != nil {
		return nil, err
	}
	if err := checkEquality(e); err != nil {
		return nil, err
	}
	keys = append(keys, c.addKey(e))
	if isRecord(e) && n.GetColumnRef() != nil {
		for _, part := range partsOfRow(e) {
			keys = append(keys, c.addKey(part))
		}
	}
	return keys, nil
}

// addKey returns the position of an expression in groups.groupBy, and adds it if it is new.
//
// As in PostgreSQL, an expression stands for the first result column that equals it, and each result column is a key of its own. So in
// SELECT x AS a, x AS b ... GROUP BY a, ROLLUP (b), only b becomes null.
func (c *groupClause) addKey(e *plan.Expr) int {
	g := c.groups
	interrupt.Check(g.binder.ctx)
	var result *plan.Expr
	if i := indexOfExpr(c.exprs, e); i >= 0 {
		result = c.exprs[i]
	}
	e = g.binder.unknownAsText(e)
	for i, key := range g.groupBy {
		if g.results[i] == result && (result != nil || plan.EqualUpToIDs(e, key)) {
			return i
		}
	}
	g.groupBy, g.results = append(g.groupBy, e), append(g.results, result)
	return len(g.groupBy) - 1
}

// indexOfExpr returns the position of e itself in a list, or else that of the first equal expression. It returns -1 if there is none.
func indexOfExpr(list []*plan.Expr, e *plan.Expr) int {
	if i := slices.Index(list, e); i >= 0 {
		return i
	}
	return slices.IndexFunc(list, func(o *plan.Expr) bool { return plan.EqualUpToIDs(e, o) })
}

// keyOf returns the position in g.groupBy of the grouping column that replaces an expression, -1 if there is none.
func (g *groups) keyOf(e *plan.Expr) int {
	if i := slices.Index(g.results, e); i >= 0 && !isUntyped(e) {
		return i
	}
	if e.Op == plan.Constant && g.sets != nil { // it stays, even in a set that lacks an equal constant
		return -1
	}
	return indexOfExpr(g.groupBy, e)
}

// refuseInGroupBy returns an error if an expression needs a value that is computed after the grouping.
func (g *groups) refuseInGroupBy(e *plan.Expr) error {
	if g.containsAggregate(e) {
		return sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed in GROUP BY").At(e.At)
	}
	if plan.ExprColumns(e).Intersects(g.windows.results()) {
		return sqlstate.New(sqlstate.WindowingError, "window functions are not allowed in GROUP BY").At(e.At)
	}
	return nil
}

// containsAggregate reports whether an expression contains an aggregate.
func (g *groups) containsAggregate(e *plan.Expr) (found bool) {
	plan.ExprColumns(e).Each(func(id plan.ID) { found = found || g.isAggregate(id) })
	return found
}

// isAggregate reports whether a column is the result of an aggregate or of GROUPING.
func (g *groups) isAggregate(id plan.ID) bool {
	return slices.ContainsFunc(g.aggs, func(a plan.Aggregation) bool { return a.ID == id }) || g.isGroupingCall(id)
}

// aggregate returns the Aggregate operator with the HAVING filter. It rewrites exprs and keys, which are
// computed after grouping, to refer to its output. It fails if they use a column that is neither grouped nor aggregated.
func (g *groups) aggregate(rel plan.Rel, s *scope, having *plan.Expr, exprs []*plan.Expr, keys []plan.Key) (plan.Rel, error) {
	if err := g.resolveGroupingCalls(); err != nil {
		return nil, err
	}
	agg, ids := g.newAggregate(rel, s)
	var ungrouped *plan.Expr
	afterGrouping := func(e *plan.Expr) *plan.Expr {
		return plan.RewriteDeep(e, func(e *plan.Expr) *plan.Expr {
			if g.sets == nil && e.Op == plan.Column && g.isGroupingCall(e.ID) { // the only set has all arguments
				return &plan.Expr{Op: plan.Constant, Type: e.Type, Value: value.NewInt(value.Int4, 0), At: e.At}
			}
			if i := g.keyOf(e); i >= 0 {
				return &plan.Expr{Op: plan.Column, Type: e.Type, ID: ids[i], At: e.At}
			}
			if e.Op != plan.Column || slices.Contains(agg.Group, e.ID) {
				return e
			}
			if id := g.dependentColumn(agg, s, e.ID); id != 0 {
				return &plan.Expr{Op: plan.Column, Type: e.Type, ID: id, At: e.At}
			}
			if (isOwnColumn(s, e.ID) || g.generated.Has(e.ID)) && ungrouped == nil {
				ungrouped = e
			}
			return e
		})
	}
	var out plan.Rel = agg
	if having != nil {
		out = &plan.Filter{Input: agg, Cond: afterGrouping(having)}
	}
	// A sort key that equals a result expression must stay equal to it.
	resultIndexes := make([]int, len(keys))
	for i, k := range keys {
		resultIndexes[i] = indexOfExpr(exprs, k.Expr)
	}
	for i := range exprs {
		exprs[i] = afterGrouping(exprs[i])
	}
	for i := range keys {
		if resultIndexes[i] >= 0 {
			keys[i].Expr = exprs[resultIndexes[i]]
		} else {
			keys[i].Expr = afterGrouping(keys[i].Expr)
		}
	}
	if ungrouped != nil && g.generated.Has(ungrouped.ID) {
		return nil, sqlstate.New(sqlstate.GroupingError, "a set-returning function that GROUP BY uses in an expression must itself appear in the GROUP BY clause")
	}
	if ungrouped != nil {
		return nil, sqlstate.New(sqlstate.GroupingError, "column %q must appear in the GROUP BY clause or be used in an aggregate function", qualifiedColumnName(s, ungrouped.ID)).At(ungrouped.At)
	}
	return out, nil
}

// newAggregate returns the Aggregate operator over rel, and the column of each GROUP BY expression.
func (g *groups) newAggregate(rel plan.Rel, s *scope) (*plan.Aggregate, []plan.ID) {
	projection := &plan.Project{Input: rel}
	for _, id := range rel.Outputs() {
		t := columnTypeIn(s, id)
		if g.generated != nil && !isOwnColumn(s, id) {
			t = plan.ColumnType(rel, id)
		}
		projection.Columns = append(projection.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, t)})
	}
	ids, passed := make([]plan.ID, len(g.groupBy)), len(projection.Columns)
	for i, e := range g.groupBy {
		ids[i] = e.ID
		if e.Op != plan.Column || (g.sets != nil && !isOwnColumn(s, e.ID)) { // an Expand copies only columns of its input
			ids[i] = g.addColumn(projection, e).ID
		}
	}
	if g.sets != nil || len(projection.Columns) > passed {
		rel = projection
	}
	agg := &plan.Aggregate{Input: g.computeRepeatedOperands(rel), Aggs: g.aggs, One: len(g.groupBy) == 0 && g.sets == nil}
	if g.sets != nil {
		sets := g.newExpand(g.computeOperands(agg.Input), ids)
		agg.Input, agg.Group = sets, slices.Clone(sets.Labels)
	}
	for _, id := range ids {
		if !slices.Contains(agg.Group, id) {
			agg.Group = append(agg.Group, id)
		}
	}
	return agg, ids
}

// dependentColumn returns the output of agg for a column of a table whose primary key is grouped, and adds it at the first use. It returns 0
// for other columns.
func (g *groups) dependentColumn(agg *plan.Aggregate, s *scope, id plan.ID) plan.ID {
	for i := range agg.Aggs {
		if a := &agg.Aggs[i]; plan.IsAnyValue(a) && a.Args[0].ID == id {
			return a.ID
		}
	}
	for _, src := range s.sources {
		i := slices.IndexFunc(src.columns, func(c namedColumn) bool { return c.id == id })
		if i >= 0 && src.hasPrimaryKeyIn(agg.Group) {
			a := plan.AnyValue(g.binder.newID(), plan.ColumnRef(id, src.columns[i].typ), src.isUniqueOn(agg.Group))
			agg.Aggs = append(agg.Aggs, a)
			return a.ID
		}
	}
	return 0
}

// isOwnColumn reports whether a column belongs to the query itself and not to an outer one.
func isOwnColumn(s *scope, id plan.ID) bool { return findColumn(s, id) != nil }

// findColumn returns the column with an ID among the scope's own sources, or nil. It does not search outer scopes.
func findColumn(s *scope, id plan.ID) *namedColumn {
	for _, src := range s.sources {
		for i := range src.columns {
			if src.columns[i].id == id {
				return &src.columns[i]
			}
		}
	}
	return nil
}

// columnTypeIn returns the type of a column of the scope's own sources, or the zero type if it has no such column.
func columnTypeIn(s *scope, id plan.ID) value.Type {
	if c := findColumn(s, id); c != nil {
		return c.typ
	}
	return value.Type{}
}

// qualifiedColumnName returns the name of a column with its table, as in t.a.
func qualifiedColumnName(s *scope, id plan.ID) string {
	for _, src := range s.sources {
		for _, c := range src.columns {
			if c.id == id && src.name != "" {
				return src.name + "." + c.name
			} else if c.id == id {
				return c.name
			}
		}
	}
	return ""
}
