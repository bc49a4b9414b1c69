package binder

import (
	"math/big"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A query with GROUPING SETS, ROLLUP or CUBE groups by the expressions of all its sets, and is bound like any other grouped query. A
// plan.Expand below its aggregate repeats each row for each set.

// The limits are PostgreSQL's.
const (
	maxGroupingSets = 4096
	maxCubeItems    = 12
)

// A groupingSet has a bit for each of its expressions, by position in groups.groupBy. It is immutable.
type groupingSet struct{ bits *big.Int }

func emptySet() groupingSet { return groupingSet{new(big.Int)} }

func (s groupingSet) has(key int) bool { return s.bits.Bit(key) == 1 }

func (s groupingSet) with(key int) groupingSet {
	return groupingSet{new(big.Int).SetBit(s.bits, key, 1)}
}

func (s groupingSet) union(o groupingSet) groupingSet {
	return groupingSet{new(big.Int).Or(s.bits, o.bits)}
}

// hasGroupingSets reports whether GROUP BY has GROUPING SETS, ROLLUP, CUBE or ().
func hasGroupingSets(s *pgquery.SelectStmt) bool {
	return slices.ContainsFunc(s.GroupClause, func(n *pgquery.Node) bool { return n.GetGroupingSet() != nil })
}

func errTooManySets() error {
	return sqlstate.New(sqlstate.ProgramLimit, "too many grouping sets present (maximum %d)", maxGroupingSets)
}

// groupingSets binds a GROUP BY clause with grouping sets, and returns the sets. The sets of its items multiply.
func (c *groupClause) groupingSets(stmt *pgquery.SelectStmt) ([]groupingSet, error) {
	sets := []groupingSet{emptySet()}
	for _, n := range stmt.GroupClause {
		next, err := c.setsOfItem(n)
		if err != nil {
			return nil, err
		}
		if len(sets)*len(next) > maxGroupingSets {
			return nil, errTooManySets()
		}
		sets = crossSets(sets, next)
		interrupt.Check(c.groups.binder.ctx)
	}
	if !stmt.GroupDistinct {
		return sets, nil
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(sets, func(s groupingSet) bool {
		key := string(s.bits.Bytes())
		isRepeated := seen[key]
		seen[key] = true
		return isRepeated
	}), nil
}

// crossSets returns the cross product of two lists of grouping sets: the union of each pair.
func crossSets(left, right []groupingSet) (all []groupingSet) {
	for _, x := range left {
		for _, y := range right {
			all = append(all, x.union(y))
		}
	}
	return all
}

// setsOfItem binds one item of GROUP BY, and returns its sets. ROLLUP (a, b) has the prefixes (a, b), (a) and (). CUBE has all subsets.
func (c *groupClause) setsOfItem(n *pgquery.Node) (sets []groupingSet, err error) {
	item := n.GetGroupingSet()
	if item == nil {
		set, err := c.setOfList(n)
		return []groupingSet{set}, err
	}
	isCube := item.Kind == pgquery.GroupingSetKind_GROUPING_SET_CUBE
	switch {
	case item.Kind == pgquery.GroupingSetKind_GROUPING_SET_SETS:
		for _, inner := range item.Content {
			more, err := c.setsOfItem(inner)
			if err != nil {
				return nil, err
			}
			sets = append(sets, more...)
			if len(sets) > maxGroupingSets {
				return nil, errTooManySets()
			}
		}
		return sets, nil
	case isCube && len(item.Content) > maxCubeItems:
		return nil, sqlstate.New(sqlstate.ProgramLimit, "CUBE is limited to %d elements", maxCubeItems).At(c.groups.binder.positionOf(item.Location))
	case len(item.Content) >= maxGroupingSets:
		return nil, errTooManySets()
	}
	sets = []groupingSet{emptySet()} // all that () has
	for _, inner := range item.Content {
		set, err := c.setOfList(inner)
		if err != nil {
			return nil, err
		}
		if isCube {
			sets = crossSets(sets, []groupingSet{set, emptySet()})
		} else {
			sets = slices.Insert(sets, 0, sets[0].union(set))
		}
	}
	return sets, nil
}

// setOfList binds an expression or a list such as (a, (b, c)), and returns the set of its expressions.
func (c *groupClause) setOfList(n *pgquery.Node) (groupingSet, error) {
	set := emptySet()
	if !isGroupingList(n) {
		keys, err := c.bindKeys(n)
		for _, key := range keys {
			set = set.with(key)
		}
		if len(c.groups.groupBy) > maxColumns {
			return set, errTooManyTargets()
		}
		return set, err
	}
	for _, inner := range n.GetRowExpr().Args {
		more, err := c.setOfList(inner)
		if err != nil {
			return set, err
		}
		set = set.union(more)
	}
	return set, nil
}

// isGroupingList reports whether a part of a grouping set is a list in parentheses, and not a ROW expression.
func isGroupingList(n *pgquery.Node) bool {
	return n.GetRowExpr().GetRowFormat() == pgquery.CoercionForm_COERCE_IMPLICIT_CAST
}

// isInAllSets reports whether each grouping set has the expression at a position of g.groupBy.
func (g *groups) isInAllSets(key int) bool {
	return !slices.ContainsFunc(g.sets, func(s groupingSet) bool { return !s.has(key) })
}

// newExpand returns the Expand for the grouping sets. columns are those of g.groupBy in its input. It replaces them by their copies.
func (g *groups) newExpand(in plan.Rel, columns []plan.ID) *plan.Expand {
	x := &plan.Expand{Input: in, Labels: []plan.ID{g.binder.newID()}, Sets: make([]plan.GroupingSet, len(g.sets))}
	var copied []int
	for i, e := range g.groupBy {
		if !g.isInAllSets(i) {
			key := plan.Computed{ID: g.binder.newID(), Expr: plan.ColumnRef(columns[i], e.Type)}
			x.Keys, copied = append(x.Keys, key), append(copied, i)
			columns[i] = key.ID
		}
	}
	for _, call := range g.calls {
		x.Labels = append(x.Labels, call.id)
	}
	for i, set := range g.sets {
		interrupt.Check(g.binder.ctx)
		s := plan.GroupingSet{Labels: []int32{int32(i)}, IsTotal: set.bits.Sign() == 0}
		for _, key := range copied {
			s.HasKey = append(s.HasKey, set.has(key))
		}
		for _, call := range g.calls {
			s.Labels = append(s.Labels, call.resultIn(set))
		}
		x.Sets[i] = s
	}
	return x
}

// computeOperands returns in with the filters, arguments and sort keys of the aggregates as further columns, and makes the aggregates refer
// to these. So they are computed once for a row, and not for each of its sets. Each aggregate then has a column as an argument or as its
// filter, and so skips the row of nulls that plan.Expand returns for an empty input.
func (g *groups) computeOperands(in plan.Rel) plan.Rel {
	filters := passingAll(in)
	for i := range g.aggs {
		if a := &g.aggs[i]; a.Filter != nil {
			a.Filter = g.addColumn(filters, a.Filter)
		}
	}
	operands := passingAll(filters)
	for i := range g.aggs {
		a := &g.aggs[i]
		var written, columns []*plan.Expr
		compute := func(e *plan.Expr) *plan.Expr {
			if at := slices.IndexFunc(written, func(o *plan.Expr) bool { return plan.EqualUpToIDs(e, o) }); at >= 0 && (a.Distinct || !plan.IsVolatile(e)) {
				return columns[at]
			}
			written = append(written, e)
			if a.Filter != nil && e.Op != plan.Column && e.Op != plan.Constant {
				e = &plan.Expr{Op: plan.Case, Type: e.Type, Args: []*plan.Expr{a.Filter, e, {Op: plan.Constant, Type: e.Type}}, At: e.At}
			}
			columns = append(columns, g.addColumn(operands, e))
			return columns[len(columns)-1]
		}
		a.Args, a.Order = plan.MapExprs(a.Args, compute), slices.Clone(a.Order)
		for j := range a.Order {
			a.Order[j].Expr = compute(a.Order[j].Expr)
		}
		if len(a.Args) == 0 && a.Filter == nil {
			a.Filter = g.addColumn(operands, &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)})
		}
	}
	return operands
}

// passingAll returns a projection that passes on all columns of its input.
func passingAll(in plan.Rel) *plan.Project {
	p := &plan.Project{Input: in}
	for _, id := range in.Outputs() {
		p.Columns = append(p.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(in, id))})
	}
	return p
}

// addColumn adds an expression to a projection, and returns a reference to its column.
func (g *groups) addColumn(p *plan.Project, e *plan.Expr) *plan.Expr {
	id := g.binder.newID()
	p.Columns = append(p.Columns, plan.Computed{ID: id, Expr: e})
	return plan.ColumnRef(id, e.Type)
}
