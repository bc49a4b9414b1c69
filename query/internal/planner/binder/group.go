package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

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
	binder      *binder
	grouped     bool // the query has GROUP BY, HAVING or an aggregate
	groupBy     []*plan.Expr
	absent      []*plan.Expr   // grouping expressions that are null: see expandGroupingSets
	duplicate   bool           // it is a grouping set that GROUP BY DISTINCT drops
	generated   plan.ColumnSet // by the set-returning functions that run before the grouping
	aggs        []plan.Aggregation
	calls       []groupingCall
	inAggregate bool // the arguments of an aggregate are being bound
	// windows collects the window functions. place is the clause that is being bound if window functions are not
	// allowed in it.
	windows windowCollector
	place   string
}

// groupBy binds a GROUP BY clause.
func (b *binder) groupBy(s *scope, g *groups, stmt *pgquery.SelectStmt, targets []target) error {
	list := stmt.GroupClause
	_, isSet := b.absentGroups[stmt]
	if len(list) == 0 && !isSet {
		return nil
	}
	g.grouped, g.place = true, "GROUP BY"
	defer func() { g.place = "" }()
	out := make([]namedColumn, len(targets))
	exprs := make([]*plan.Expr, len(targets))
	for i, t := range targets {
		out[i], exprs[i] = namedColumn{name: t.name}, t.expr
	}
	for _, n := range list {
		e, err := b.outputOrExpr(s, n, out, exprs, "GROUP BY", false)
		if err != nil {
			return err
		}
		if err := g.refuseInGroupBy(e); err != nil {
			return err
		}
		if err := checkEquality(e); err != nil {
			return err
		}
		if g.groupBy = append(g.groupBy, b.unknownAsText(e)); isRecord(e) && n.GetColumnRef() != nil {
			g.groupBy = append(g.groupBy, partsOfRow(e)...)
		}
	}
	err := b.bindAbsent(s, g, stmt, out, exprs)
	g.nullAbsentTargets(targets, exprs)
	return err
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
	return slices.ContainsFunc(g.aggs, func(a plan.Aggregation) bool { return a.ID == id }) ||
		slices.ContainsFunc(g.calls, func(c groupingCall) bool { return c.id == id })
}

// aggregate returns the Aggregate operator with the HAVING filter. It rewrites exprs and keys, which are
// computed after grouping, to refer to its output. It fails if they use a column that is neither grouped nor aggregated.
func (g *groups) aggregate(rel plan.Rel, s *scope, having *plan.Expr, exprs []*plan.Expr, keys []plan.Key) (plan.Rel, error) {
	bits, err := g.groupingResults()
	if err != nil {
		return nil, err
	}
	agg, ids := g.newAggregate(rel, s)
	var ungrouped *plan.Expr
	afterGrouping := func(e *plan.Expr) *plan.Expr {
		return plan.RewriteDeep(e, func(e *plan.Expr) *plan.Expr {
			if v, ok := bits[e.ID]; ok && e.Op == plan.Column {
				return &plan.Expr{Op: plan.Constant, Type: e.Type, Value: v, At: e.At}
			}
			for i, grouping := range g.groupBy {
				if plan.EqualUpToIDs(e, grouping) {
					return &plan.Expr{Op: plan.Column, Type: e.Type, ID: ids[i], At: e.At}
				}
			}
			if null := g.nullIfAbsent(e); null != nil {
				return null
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
	if g.duplicate {
		out = &plan.Filter{Input: out, Cond: &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(false)}}
	}
	// A sort key that equals a result expression must stay equal to it.
	resultIndexes := make([]int, len(keys))
	for i, k := range keys {
		resultIndexes[i] = slices.IndexFunc(exprs, func(e *plan.Expr) bool { return plan.EqualUpToIDs(e, k.Expr) })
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
	b := g.binder
	projection := &plan.Project{Input: rel}
	for _, id := range rel.Outputs() {
		t := columnTypeIn(s, id)
		if g.generated != nil && !isOwnColumn(s, id) {
			t = plan.ColumnType(rel, id)
		}
		projection.Columns = append(projection.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, t)})
	}
	agg := &plan.Aggregate{Aggs: g.aggs, One: len(g.groupBy) == 0}
	ids := make([]plan.ID, len(g.groupBy))
	computed := false
	for i, e := range g.groupBy {
		if ids[i] = e.ID; e.Op != plan.Column {
			ids[i], computed = b.newID(), true
			projection.Columns = append(projection.Columns, plan.Computed{ID: ids[i], Expr: e})
		}
		if !slices.Contains(agg.Group, ids[i]) {
			agg.Group = append(agg.Group, ids[i])
		}
	}
	if agg.Input = rel; computed {
		agg.Input = projection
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
