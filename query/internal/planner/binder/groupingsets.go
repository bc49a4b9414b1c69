package binder

import (
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxGroupingSets is the maximum number of grouping sets of a query, as in PostgreSQL.
const maxGroupingSets = 4096

// A query with GROUPING SETS, ROLLUP or CUBE is rewritten, in the syntax tree, to the UNION ALL of one query for each set.
// That is how the SQL standard defines it; it needs no operator, but reads the input once per set. In each branch the
// grouping expressions outside its set are null, except in the arguments of aggregates. Window functions, ORDER BY,
// DISTINCT and LIMIT apply to the union.

// hasGroupingSets reports whether GROUP BY has GROUPING SETS, ROLLUP, CUBE or ().
func hasGroupingSets(s *pgquery.SelectStmt) bool {
	return slices.ContainsFunc(s.GroupClause, func(n *pgquery.Node) bool { return n.GetGroupingSet() != nil })
}

func errTooManySets() error {
	return sqlstate.New(sqlstate.ProgramLimit, "too many grouping sets present (maximum %d)", maxGroupingSets)
}

// expandGroupingSets rewrites a query with grouping sets as a query over the UNION ALL of one query for each set.
func (b *binder) expandGroupingSets(s *pgquery.SelectStmt) (*pgquery.SelectStmt, error) {
	sets := [][]*pgquery.Node{nil}
	for _, n := range s.GroupClause {
		next, err := b.groupingSets(n)
		if err != nil {
			return nil, err
		}
		if len(sets)*len(next) > maxGroupingSets {
			return nil, errTooManySets()
		}
		sets = b.crossSets(sets, next)
	}
	var groupingExprs []*pgquery.Node
	for _, set := range sets {
		groupingExprs = b.addNodes(groupingExprs, set)
	}
	const name = "grouping sets"
	outer := &pgquery.SelectStmt{Op: pgquery.SetOperation_SETOP_NONE, LimitCount: s.LimitCount, LimitOffset: s.LimitOffset, LimitOption: s.LimitOption}
	branch := proto.Clone(s).(*pgquery.SelectStmt) //nolint:forcetypeassert // a clone has the type
	b.names.addStandIn(branch, s)
	branch.WithClause, branch.SortClause, branch.DistinctClause, branch.LimitCount, branch.LimitOffset = nil, nil, nil, nil, nil
	branch.WindowClause = nil
	column := func(i int) *pgquery.Node { return pgquery.MakeStrNode("column " + strconv.Itoa(i+1)) }
	reference := func(i int) *pgquery.Node {
		return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name), column(i)}, 0)
	}
	addColumn := func(n *pgquery.Node) *pgquery.Node {
		interrupt.Check(b.ctx)
		if i := slices.IndexFunc(branch.TargetList, func(t *pgquery.Node) bool { return sameNode(t.GetResTarget().Val, n) }); i >= len(s.TargetList) {
			b.names.addStandIn(branch.TargetList[i], n)
			return reference(i)
		}
		branch.TargetList = append(branch.TargetList, pgquery.MakeResTargetNodeWithVal(n, 0))
		return reference(len(branch.TargetList) - 1)
	}
	for _, n := range s.WindowClause {
		outer.WindowClause = append(outer.WindowClause, b.overColumns(n, addColumn))
	}
	for i, t := range s.TargetList {
		resTarget := t.GetResTarget()
		if fields := resTarget.Val.GetColumnRef().GetFields(); len(fields) > 0 && fields[len(fields)-1].GetAStar() != nil {
			return nil, b.unsupported(t, "* with GROUPING SETS, CUBE and ROLLUP")
		}
		label := resTarget.Name
		if label == "" {
			label = defaultName(resTarget.Val)
		}
		result := reference(i)
		if callsWindowFunction(resTarget.Val) { // which sees the rows of all sets
			result = b.overColumns(resTarget.Val, addColumn)
			branch.TargetList[i] = pgquery.MakeResTargetNodeWithVal(pgquery.MakeAConstIntNode(0, 0), 0)
		}
		outer.TargetList = append(outer.TargetList, pgquery.MakeResTargetNodeWithNameAndVal(label, result, resTarget.Location))
	}
	for _, n := range s.SortClause {
		key := proto.CloneOf(n)
		key.GetSortBy().Node = b.keyOverColumns(n.GetSortBy().Node, s.TargetList, addColumn)
		outer.SortClause = append(outer.SortClause, key)
	}
	for _, n := range s.DistinctClause {
		outer.DistinctClause = append(outer.DistinctClause, b.keyOverColumns(n, s.TargetList, addColumn))
	}
	names := make([]*pgquery.Node, len(branch.TargetList))
	for i := range names {
		names[i] = column(i)
	}
	union := b.unionOfSets(branch, groupingExprs, sets)
	outer.FromClause = []*pgquery.Node{{Node: &pgquery.Node_RangeSubselect{RangeSubselect: &pgquery.RangeSubselect{
		Subquery: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: union}}, Alias: &pgquery.Alias{Aliasname: name, Colnames: names},
	}}}}
	return outer, nil
}

// keyOverColumns rewrites a key of ORDER BY or DISTINCT ON for the query over the union. column is as for overColumns.
func (b *binder) keyOverColumns(key *pgquery.Node, targets []*pgquery.Node, column func(part *pgquery.Node) *pgquery.Node) *pgquery.Node {
	if key.GetNode() == nil || key.GetAConst() != nil { // DISTINCT without ON, or the number of a result column
		return key
	}
	switch at := resultIndex(targets, key); {
	case at >= 0:
		if len(key.GetColumnRef().GetFields()) != 1 { // not the name of the result
			b.names.addStandIn(targets[at].GetResTarget().Val, key)
		}
		return pgquery.MakeAConstIntNode(int64(at+1), 0)
	case callsWindowFunction(key):
		return b.overColumns(key, column)
	}
	return column(key)
}

// callsWindowFunction reports whether an expression calls a window function outside of its subqueries.
func callsWindowFunction(n *pgquery.Node) (calls bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		f, _ := n.(*pgquery.FuncCall)
		_, subquery := n.(*pgquery.SelectStmt)
		calls = calls || f.GetOver() != nil
		return !subquery
	})
	return calls
}

// overColumns returns a copy of a window definition, or of an expression with window functions, in which the largest parts that a group
// computes are replaced by what column returns for them. Constants stay.
func (b *binder) overColumns(original *pgquery.Node, column func(part *pgquery.Node) *pgquery.Node) *pgquery.Node {
	node := proto.CloneOf(original)
	b.names.addStandIn(node, original)
	parse.Walk(node.ProtoReflect(), func(m any) bool {
		n, ok := m.(*pgquery.Node)
		if !ok || callsWindowFunction(n) {
			return true
		}
		switch n.Node.(type) {
		case *pgquery.Node_WindowDef, *pgquery.Node_SortBy, *pgquery.Node_List, *pgquery.Node_CaseWhen, *pgquery.Node_AIndices, *pgquery.Node_NamedArgExpr, *pgquery.Node_RowExpr:
			return true // these are not values
		}
		constant := true
		parse.Walk(n.ProtoReflect(), func(m any) bool {
			switch m.(type) {
			case *pgquery.ColumnRef, *pgquery.FuncCall, *pgquery.GroupingFunc:
				constant = false
			}
			return constant
		})
		if !constant {
			n.Node = column(&pgquery.Node{Node: n.Node}).Node
		}
		return false
	})
	return node
}

// A groupingSet relates the branch of one set to the other sets.
type groupingSet struct {
	absent []*pgquery.Node // the grouping expressions that are null in it
	// distinct is shared by the sets of GROUP BY DISTINCT, and nil otherwise. It holds the absent expressions of each
	// distinct set that has been bound.
	distinct map[*pgquery.SelectStmt][]*pgquery.Node
}

// unionOfSets returns the UNION ALL of one copy of branch for each grouping set. groupingExprs are the expressions of all
// sets. It records those that a copy does not group by in b.absentGroups.
func (b *binder) unionOfSets(branch *pgquery.SelectStmt, groupingExprs []*pgquery.Node, sets [][]*pgquery.Node) (union *pgquery.SelectStmt) {
	var distinct map[*pgquery.SelectStmt][]*pgquery.Node
	if branch.GroupDistinct {
		distinct, sets = map[*pgquery.SelectStmt][]*pgquery.Node{}, b.distinctSets(sets)
	}
	for _, set := range sets {
		interrupt.Check(b.ctx)
		next := proto.Clone(branch).(*pgquery.SelectStmt) //nolint:forcetypeassert // a clone has the type
		if union == nil {
			b.names.addStandIn(next, branch)
		}
		next.GroupClause, next.GroupDistinct = set, false
		inSet := func(n *pgquery.Node) bool {
			interrupt.Check(b.ctx)
			return slices.ContainsFunc(set, func(m *pgquery.Node) bool { return sameNode(n, m) })
		}
		if b.absentGroups == nil {
			b.absentGroups = map[*pgquery.SelectStmt]groupingSet{}
		}
		b.absentGroups[next] = groupingSet{slices.DeleteFunc(slices.Clone(groupingExprs), inSet), distinct}
		if union == nil {
			union = next
			continue
		}
		union = &pgquery.SelectStmt{Op: pgquery.SetOperation_SETOP_UNION, All: true, Larg: union, Rarg: next}
	}
	return union
}

// groupingSets returns the sets of one item of GROUP BY.
//
// ROLLUP (a, b) has the prefixes (a, b), (a) and (). CUBE has all subsets. The sets of several items multiply: see
// crossSets.
func (b *binder) groupingSets(n *pgquery.Node) (sets [][]*pgquery.Node, err error) {
	g := n.GetGroupingSet()
	if g == nil {
		return [][]*pgquery.Node{itemsOf(n)}, nil
	}
	switch g.Kind {
	case pgquery.GroupingSetKind_GROUPING_SET_EMPTY:
		return [][]*pgquery.Node{nil}, nil
	case pgquery.GroupingSetKind_GROUPING_SET_ROLLUP:
		if len(g.Content) >= maxGroupingSets {
			return nil, errTooManySets()
		}
		for i := len(g.Content); i >= 0; i-- {
			var set []*pgquery.Node
			for _, item := range g.Content[:i] {
				set = append(set, itemsOf(item)...)
			}
			sets = append(sets, set)
		}
	case pgquery.GroupingSetKind_GROUPING_SET_CUBE:
		if len(g.Content) > 12 {
			return nil, sqlstate.New(sqlstate.ProgramLimit, "CUBE is limited to 12 elements").At(b.positionOf(g.Location))
		}
		for mask := 1<<len(g.Content) - 1; mask >= 0; mask-- {
			var set []*pgquery.Node
			for i, item := range g.Content {
				if mask>>(len(g.Content)-1-i)&1 == 1 {
					set = append(set, itemsOf(item)...)
				}
			}
			sets = append(sets, set)
		}
	case pgquery.GroupingSetKind_GROUPING_SET_SETS:
		for _, item := range g.Content {
			more, err := b.groupingSets(item)
			if err != nil {
				return nil, err
			}
			if sets = append(sets, more...); len(sets) > maxGroupingSets {
				return nil, errTooManySets()
			}
		}
	default:
		return nil, b.unsupported(n, "this kind of grouping set")
	}
	return sets, nil
}

// itemsOf returns the expressions of (a, (b, c)), or the expression itself.
func itemsOf(n *pgquery.Node) []*pgquery.Node {
	if row := n.GetRowExpr(); row != nil && row.RowFormat == pgquery.CoercionForm_COERCE_IMPLICIT_CAST {
		var items []*pgquery.Node
		for _, item := range row.Args {
			items = append(items, itemsOf(item)...)
		}
		return items
	}
	return []*pgquery.Node{n}
}

// crossSets returns the cross product of two lists of grouping sets: the union of each pair.
func (b *binder) crossSets(left, right [][]*pgquery.Node) (all [][]*pgquery.Node) {
	for _, x := range left {
		for _, y := range right {
			all = append(all, b.addNodes(slices.Clone(x), y))
		}
	}
	return all
}

// addNodes appends the nodes that a list does not have.
func (b *binder) addNodes(list, more []*pgquery.Node) []*pgquery.Node {
	for _, n := range more {
		interrupt.Check(b.ctx)
		if i := slices.IndexFunc(list, func(m *pgquery.Node) bool { return sameNode(n, m) }); i < 0 {
			list = append(list, n)
		} else if list[i] != n {
			b.names.addStandIn(list[i], n)
		}
	}
	return list
}

// distinctSets removes sets that occur again, in any order.
func (b *binder) distinctSets(sets [][]*pgquery.Node) (all [][]*pgquery.Node) {
	for _, set := range sets {
		if !slices.ContainsFunc(all, func(o []*pgquery.Node) bool {
			return len(o) == len(set) && len(b.addNodes(slices.Clone(o), set)) == len(o)
		}) {
			all = append(all, set)
		}
	}
	return all
}

// resultIndex returns the result column that a sort key names, by name or expression, and -1 if it is none.
func resultIndex(targets []*pgquery.Node, key *pgquery.Node) int {
	if fields := key.GetColumnRef().GetFields(); len(fields) == 1 {
		name := fields[0].GetString_().GetSval()
		if i := slices.IndexFunc(targets, func(t *pgquery.Node) bool {
			return t.GetResTarget().Name == name || t.GetResTarget().Name == "" && defaultName(t.GetResTarget().Val) == name
		}); i >= 0 {
			return i
		}
	}
	return slices.IndexFunc(targets, func(t *pgquery.Node) bool { return sameNode(t.GetResTarget().Val, key) })
}

// sameNode reports whether two expressions are written in the same way.
func sameNode(a, b *pgquery.Node) bool {
	return proto.Equal(withoutLocations(a), withoutLocations(b))
}

// withoutLocations returns a copy of a syntax tree without positions in the SQL text, so that equal expressions are equal
// trees.
func withoutLocations(n *pgquery.Node) *pgquery.Node {
	c := proto.Clone(n).(*pgquery.Node) //nolint:forcetypeassert // a clone has the type
	parse.Walk(c.ProtoReflect(), func(n any) bool {
		if m := n.(proto.Message).ProtoReflect(); m.Descriptor().Fields().ByName("location") != nil { //nolint:forcetypeassert // all nodes are messages
			m.Clear(m.Descriptor().Fields().ByName("location"))
		}
		return true
	})
	return c
}

// bindAbsent binds the grouping expressions that are not in the grouping set of stmt, and adds them to
// g.absent. out and exprs are the query's result columns, to which GROUP BY can refer. It sets g.duplicate if an earlier set of
// GROUP BY DISTINCT is the same in another spelling.
func (b *binder) bindAbsent(s *scope, g *groups, stmt *pgquery.SelectStmt, out []namedColumn, exprs []*plan.Expr) error {
	set := b.absentGroups[stmt]
	var missing []*pgquery.Node
	for _, n := range set.absent {
		e, err := b.outputOrExpr(s, n, out, exprs, "GROUP BY", false)
		if err != nil {
			return err
		}
		e = b.unknownAsText(e)
		if g.absent = append(g.absent, e); !containsEqual(g.groupBy, e) {
			missing = append(missing, n)
		}
	}
	for other, otherMissing := range set.distinct {
		g.duplicate = g.duplicate || other != stmt && slices.Equal(otherMissing, missing)
	}
	if set.distinct != nil && !g.duplicate {
		set.distinct[stmt] = missing
	}
	return nil
}

// nullAbsentTargets makes a result column null if the grouping set lacks it, but has another result column with the same
// expression, as in SELECT x AS a, x AS b ... GROUP BY a, ROLLUP (b). An item of GROUP BY that names no result column stands
// for the first one with its expression.
func (g *groups) nullAbsentTargets(targets []target, exprs []*plan.Expr) {
	column := func(e *plan.Expr) int {
		if i := slices.Index(exprs, e); i >= 0 {
			return i
		}
		return slices.IndexFunc(exprs, func(o *plan.Expr) bool { return plan.EqualUpToIDs(e, o) })
	}
	for _, e := range g.absent {
		i := column(e)
		if i >= 0 && containsEqual(g.groupBy, e) && !slices.ContainsFunc(g.groupBy, func(grouping *plan.Expr) bool { return column(grouping) == i }) {
			targets[i].expr = g.nullIfAbsent(e)
		}
	}
}

// nullIfAbsent returns a null for a grouping expression that is not in the set, and nil for others.
func (g *groups) nullIfAbsent(e *plan.Expr) *plan.Expr {
	if !containsEqual(g.absent, e) {
		return nil
	}
	return &plan.Expr{Op: plan.Constant, Type: e.Type, Value: value.Value{}, At: e.At}
}
