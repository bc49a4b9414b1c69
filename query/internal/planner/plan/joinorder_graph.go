package plan

import (
	"math/bits"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// A leafSet is a set of leaves, as a bitmap.
type leafSet uint64

// A joinGraph has the inputs of adjacent inner joins as leaves, and the conditions between them. The search for
// the join order reorders the leaves.
type joinGraph struct {
	*Estimator
	leaves []joinLeaf
	conds  []joinCondition
	// classes are equivalence classes of columns that the conditions equate, and classOf the class of each
	// column.
	classes [][]equalColumn
	classOf map[ID]int

	// hashClasses are the leaves with a column in each hash class. Columns of a hash class are equal up to their
	// integer size, so equal values have the same hash. A hash class can join several of classes.
	hashClasses   []leafSet
	hashClassOf   []int // hash class of each class
	partitionings []partitioning
	consumer      joinConsumer
	owner         *optimizer
	// searches has the results of considerSearch.
	searches map[leafSearch]*sideSearch
	// candidates are the plans for the current set of leaves, and kept those of smaller sets. classBuffer is scratch space.
	candidates, kept []joinPlan
	pairs            int // number of pairs of plans that were compared
	classBuffer      []int
}

// A joinLeaf is an input of a joinGraph.
type joinLeaf struct {
	rel       Rel
	columns   ColumnSet
	rows      float64
	neighbors leafSet // leaves that a condition connects it with
	// partitioning is where the leaf's rows are, an index of joinGraph.partitionings. cost is the cost of
	// producing them.
	partitioning int
	cost         float64
	// lookupKeys are the keys by which its rows can be looked up.
	lookupKeys []lookupKey
	// hasOnlyKeys is true for a table that nothing but equal columns connects with other leaves.
	hasOnlyKeys bool
	// key has the classes of a composite primary key. keyCorrection corrects the cardinality of joins by that
	// key: it is how many times more rows they return than independent conditions would.
	key           []int
	keyCorrection float64
}

// A joinCondition is a condition with the leaves that it refers to.
type joinCondition struct {
	expr        *Expr
	leaves      leafSet
	selectivity float64
}

// An equalColumn is a member of an equivalence class, with its leaf.
type equalColumn struct {
	expr *Expr
	leaf int
}

// flatten collects the leaves and the conditions of adjacent inner joins.
func (g *joinGraph) flatten(r Rel) {
	switch r := r.(type) {
	case *Join:
		if r.isReorderable() {
			g.flatten(r.Left)
			g.flatten(r.Right)
			if r.On != nil {
				for _, c := range Conjuncts(r.On) {
					g.conds = append(g.conds, joinCondition{expr: c})
				}
			}
			return
		}
	case *Filter:
		if j, ok := r.Input.(*Join); ok && j.isReorderable() && !IsVolatile(r.Cond) {
			g.flatten(j)
			for _, c := range Conjuncts(r.Cond) {
				g.conds = append(g.conds, joinCondition{expr: c})
			}
			return
		}
	}
	g.leaves = append(g.leaves, joinLeaf{rel: r, columns: OutputSet(r)})
}

// isReorderable reports whether the join can be done in another order with those around it.
func (r *Join) isReorderable() bool {
	return r.Kind == Inner && !r.Lateral && (r.On == nil || !IsVolatile(r.On))
}

// leafOf returns the leaf that has a column, -1 if there is none.
func (g *joinGraph) leafOf(id ID) int {
	return slices.IndexFunc(g.leaves, func(l joinLeaf) bool { return l.columns.Has(id) })
}

// findEqualityClasses builds the equivalence classes from conditions of the form a = b, and removes these conditions.
// An equality between columns of one leaf becomes a filter of that leaf.
//
// With a = b and b = c, the tables of a and c are neighbors too, although no condition names both. build later creates one
// equality per class and join, so no redundant condition is tested or counted twice in an estimate.
func (g *joinGraph) findEqualityClasses() {
	g.classOf = map[ID]int{}
	rest := g.conds[:0]
	for _, c := range g.conds {
		a, b, ok := equalColumns(c.expr)
		if ok {
			ok = g.leafOf(a.ID) >= 0 && g.leafOf(b.ID) >= 0
		}
		if !ok {
			rest = append(rest, c)
			continue
		}
		x, aInClass := g.classOf[a.ID]
		y, bInClass := g.classOf[b.ID]
		switch {
		case aInClass && bInClass && x != y:
			for _, m := range g.classes[y] {
				g.classOf[m.expr.ID] = x
			}
			g.classes[x] = append(g.classes[x], g.classes[y]...)
			g.classes[y] = nil
			continue
		case aInClass && bInClass:
			continue
		case !aInClass && !bInClass:
			x = len(g.classes)
			g.classes = append(g.classes, nil)
		case !aInClass:
			x = y
		}
		for _, e := range []*Expr{a, b} {
			if _, ok := g.classOf[e.ID]; !ok {
				g.classOf[e.ID] = x
				g.classes[x] = append(g.classes[x], equalColumn{e, g.leafOf(e.ID)})
			}
		}
	}
	g.conds = rest
	// Equal columns of one leaf become a filter of that leaf.
	for i, class := range g.classes {
		var seen leafSet
		g.classes[i] = slices.DeleteFunc(class, func(m equalColumn) bool {
			if seen&(1<<m.leaf) == 0 {
				seen |= 1 << m.leaf
				return false
			}
			first := class[slices.IndexFunc(class, func(o equalColumn) bool { return o.leaf == m.leaf })]
			equality := &Expr{Op: Compare, Type: Boolean, Args: []*Expr{first.expr, m.expr}, At: m.expr.At}
			l := &g.leaves[m.leaf]
			l.rel = addFilter(l.rel, []*Expr{equality})
			return true
		})
	}
}

// estimate computes the statistics of leaves and conditions, and connects the leaves.
func (g *joinGraph) estimate() {
	g.partitionings = append(make([]partitioning, 0, len(g.leaves)+1), partitioning{})
	g.findHashClasses()
	for i := range g.leaves {
		l := &g.leaves[i]
		l.rows = max(g.Rows(l.rel), 1)
		l.hasOnlyKeys = isTable(l.rel)
		if s := baseTable(l.rel); s != nil {
			g.locateRows(l, s)
		}
	}
	for _, class := range g.classes {
		var all leafSet
		for _, m := range class {
			all |= 1 << m.leaf
		}
		for _, m := range class {
			g.leaves[m.leaf].neighbors |= all &^ (1 << m.leaf)
		}
	}
	for i := range g.conds {
		c := &g.conds[i]
		c.selectivity = g.joinSelectivity([]*Expr{c.expr}, defaultRows*defaultRows, defaultRows*defaultRows)
		if c.expr.Op == Or && bits.OnesCount64(uint64(c.leaves)) == 2 {
			a, b := bits.TrailingZeros64(uint64(c.leaves)), bits.Len64(uint64(c.leaves))-1
			c.selectivity = min(c.selectivity/g.impliedSelectivity([]*Expr{c.expr}, g.leaves[a].rel, g.leaves[b].rel), 1)
		}
		if j := slices.IndexFunc(g.conds[:i], func(o joinCondition) bool { return rangeBetween(o.expr, c.expr) != nil }); j >= 0 {
			c.selectivity = g.dampedSelectivity([]*Expr{g.conds[j].expr, c.expr}, true) / max(g.conds[j].selectivity, minRange)
		}
		for j := range g.leaves {
			if c.leaves&(1<<j) != 0 {
				g.leaves[j].hasOnlyKeys = false
				g.leaves[j].neighbors |= c.leaves &^ (1 << j)
			}
		}
	}
}

// baseTable returns the scan of the table whose partitioning an operator's rows still have, nil if there is none.
func baseTable(r Rel) *Scan {
	switch r := r.(type) {
	case *Scan:
		return r
	case *Filter:
		return baseTable(r.Input)
	case *Join:
		if r.Kind == Semi || r.Kind == Anti || r.Kind == Left {
			return baseTable(r.Left)
		}
	case *Aggregate:
		s, group := baseTable(r.Input), newColumnSet(r.Group)
		if s != nil && len(s.Table.Shard) > 0 && !slices.ContainsFunc(s.Table.Shard, func(i int) bool { return !group.Has(s.Columns[i]) }) {
			return s
		}
	}
	return nil
}

// findHashClasses builds the hash classes from the equivalence classes and from conditions that compare integers
// of different sizes.
//
// A join of integer with bigint has a cast on one side, so it forms no equivalence class. It can still be co-located.
func (g *joinGraph) findHashClasses() {
	g.hashClasses, g.hashClassOf = make([]leafSet, len(g.classes), len(g.classes)+len(g.conds)), make([]int, len(g.classes), len(g.classes)+len(g.conds))
	for i, class := range g.classes {
		g.hashClassOf[i] = i
		for _, m := range class {
			g.hashClasses[i] |= 1 << m.leaf
		}
	}
	hashClass := func(id ID, leaf int) int {
		class, ok := g.classOf[id]
		if !ok {
			class = len(g.hashClasses)
			g.classOf[id], g.hashClasses, g.hashClassOf = class, append(g.hashClasses, 1<<leaf), append(g.hashClassOf, class)
		}
		return g.hashClassOf[class]
	}
	for _, c := range g.conds {
		if c.expr.Op != Compare || c.expr.Test != Equal {
			continue
		}
		a, b := keyColumn(c.expr.Args[0]), keyColumn(c.expr.Args[1])
		if a == 0 || b == 0 {
			continue
		}
		x, y := g.leafOf(a), g.leafOf(b)
		if x < 0 || y < 0 || x == y {
			continue
		}
		to, from := hashClass(a, x), hashClass(b, y)
		g.hashClasses[to] |= g.hashClasses[from]
		for i := range g.hashClassOf {
			if g.hashClassOf[i] == from {
				g.hashClassOf[i] = to
			}
		}
	}
}

// locateRows sets the partitioning, the read cost and the keys of a leaf that reads a table.
func (g *joinGraph) locateRows(l *joinLeaf, s *Scan) {
	classes := func(list []int) []int {
		out := make([]int, len(list))
		for i, c := range list {
			class, ok := g.classOf[s.Columns[c]]
			if !ok {
				return nil
			}
			out[i] = class
		}
		return out
	}
	var shardClasses []int
	if s.Table.Group.Method == catalog.Hash && len(s.Table.Shard) > 0 && hasWholeBuckets(g.input.Divided, s.Table) {
		shardClasses = classes(s.Table.Shard)
		for i := range shardClasses {
			shardClasses[i] = g.hashClassOf[shardClasses[i]]
		}
	}
	l.partitioning = g.partitioningIndex(s.Table.Group.ID, float64(max(s.Table.Group.Buckets, 1)), shardClasses)
	l.cost, l.lookupKeys = readCost(l.rel, s, g.Rows), g.lookupKeys(l.rel, s)
	if len(s.Table.Key) > 1 {
		if l.key = classes(s.Table.Key); l.key != nil {
			l.keyCorrection = 1 / max(g.Rows(s), 1)
			for _, c := range s.Table.Key {
				l.keyCorrection *= g.columnStats(s.Columns[c]).distinct
			}
		}
	}
}

// cardinality returns the estimated rows of the join of some leaves. It does not depend on their order.
//
// That property lets dynamic programming compare all plans for a set by cost alone. An equivalence class divides the
// product of the leaves by the distinct counts of all its members except the smallest, which generalizes 1/max(left,
// right) to several tables.
func (g *joinGraph) cardinality(leaves leafSet) float64 {
	interrupt.Check(g.ctx)
	rows := 1.0
	for i := range g.leaves {
		if leaves&(1<<i) != 0 {
			rows *= g.leaves[i].rows
		}
	}
	for i := range g.conds {
		if g.conds[i].leaves&^leaves == 0 {
			rows *= g.conds[i].selectivity
		}
	}
	var joined leafSet // classes that join two leaves or more
	for i, class := range g.classes {
		n, minDistinct := 0, 0.0
		for _, m := range class {
			if leaves&(1<<m.leaf) == 0 {
				continue
			}
			d := min(g.columnStats(m.expr.ID).distinct, g.leaves[m.leaf].rows)
			if n++; n == 1 {
				minDistinct = d
				continue
			}
			rows /= max(minDistinct, d)
			minDistinct = min(minDistinct, d)
		}
		if n > 1 && i < 64 {
			joined |= 1 << i
		}
	}
	// A join on a whole composite key finds at most one row, however the product of its columns' distinct counts turns
	// out. Each class is corrected only once.
	var corrected leafSet
	for i := range g.leaves {
		l := &g.leaves[i]
		if leaves&(1<<i) == 0 || l.keyCorrection <= 1 || slices.ContainsFunc(l.key, func(c int) bool { return c >= 64 || joined&(1<<c) == 0 || corrected&(1<<c) != 0 }) {
			continue
		}
		rows *= l.keyCorrection
		for _, c := range l.key {
			corrected |= 1 << c
		}
	}
	return max(rows, 1)
}
