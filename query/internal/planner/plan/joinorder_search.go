package plan

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// Join ordering flattens adjacent inner joins into a graph (joinorder_graph.go), and searches it for the cheapest join
// tree. The cost includes each join's method, since sending rows usually outweighs joining them
// (joinorder_partitioning.go). Outer, semi, anti and lateral joins are not reordered: each is a leaf, whose inputs are
// ordered separately.

const (
	// maxExact is the number of leaves up to which the search is exhaustive. For more it is greedy.
	maxExact = 10
	// maxLeaves is the number of leaves up to which joins are reordered at all.
	maxLeaves = 64
)

// A joinConsumer describes the operators above the joins that affect the best join order.
type joinConsumer struct {
	// groups is true if the rows are grouped by the columns of group.
	groups bool
	group  []ID
	sorted bool
	limit  float64 // 0: none
}

// orderJoins reorders adjacent inner joins so that the estimated cost is lowest.
func (o *optimizer) orderJoins(r Rel) Rel {
	interrupt.Check(o.ctx)
	above := o.consumer
	o.consumer = joinConsumer{}
	if j, ok := r.(*Join); ok && j.isReorderable() {
		g := &joinGraph{Estimator: o.estimator, consumer: above, owner: o}
		if g.flatten(r); len(g.leaves) <= maxLeaves {
			for i := range g.leaves {
				g.leaves[i].rel = o.orderJoins(g.leaves[i].rel)
			}
			for i := range g.conds {
				g.conds[i].expr = o.orderSubqueries(g.conds[i].expr)
			}
			return g.optimize()
		}
	}
	switch r := r.(type) {
	case *Filter, *Project, *LockRows:
		o.consumer = above
	case *Sort:
		o.consumer = joinConsumer{sorted: true, limit: above.limit}
	case *Limit:
		if r.Count != nil && r.Count.Op == Constant && !r.Count.Value.IsNull() {
			o.consumer.limit = float64(max(r.Count.Value.Int(), 1))
		}
	case *Aggregate:
		o.consumer = joinConsumer{groups: true, group: r.Group}
	case *Expand:
		o.consumer = joinConsumer{groups: above.groups, group: r.finestGroup(above.group)}
	}
	return rebuild(r, o.orderJoins, o.orderSubqueries)
}

// pathFinder returns the distributor by which join ordering costs the searches of tables.
func (o *optimizer) pathFinder() *distributor {
	if o.searcher == nil {
		o.searcher = o.newDistributor()
	}
	return o.searcher
}

// newDistributor returns a distributor for costs. The columns that it adds never enter the plan.
func (o *optimizer) newDistributor() *distributor {
	k := o.estimator.input
	return JoinOptions{Local: k.Local}.newDistributor(o.ctx, &Query{Last: o.lastID, Params: o.params, bindIndexes: o.bindIndexes}, o.estimator.Rows, k)
}

// orderSubqueries reorders joins in the subqueries of an expression.
func (o *optimizer) orderSubqueries(e *Expr) *Expr {
	return mapSubqueries(e, func(r Rel) Rel {
		o.consumer = joinConsumer{}
		return o.orderJoins(r)
	})
}

// A joinPlan is the cheapest plan for a set of leaves and one partitioning of the result.
type joinPlan struct {
	left, right  *joinPlan // nil for a leaf
	leaves       leafSet
	rows, cost   float64
	method       JoinMethod
	partitioning int // index of joinGraph.partitionings
	homeLeaf     int // the leaf whose buckets the result is in, if it is partitioned
}

// leafPlans has the best plans for a set of leaves, one for each partitioning of the result.
type leafPlans struct {
	leaves, neighbors leafSet
	plans             []joinPlan
}

// optimize returns the joins in the best order.
func (g *joinGraph) optimize() Rel {
	g.findEqualityClasses()
	var rest []*Expr
	conds := g.conds[:0]
	for _, c := range g.conds {
		refs := ExprColumns(c.expr)
		for i := range g.leaves {
			if refs.Intersects(g.leaves[i].columns) {
				c.leaves |= 1 << i
			}
		}
		switch bits.OnesCount64(uint64(c.leaves)) {
		case 0:
			rest = append(rest, c.expr)
		case 1:
			l := &g.leaves[bits.TrailingZeros64(uint64(c.leaves))]
			l.rel = addFilter(l.rel, []*Expr{c.expr})
		default:
			conds = append(conds, c)
		}
	}
	g.conds = conds
	g.estimate()
	var parts []leafPlans
	if len(g.leaves) <= maxExact {
		parts = g.searchExhaustive()
	} else {
		parts = g.searchGreedy()
	}
	// Cross joins come last, the smallest inputs first.
	slices.SortStableFunc(parts, func(a, b leafPlans) int { return cmp.Compare(a.plans[0].rows, b.plans[0].rows) })
	whole := parts[0]
	for i := range parts[1:] {
		whole = g.combine(&whole, &parts[1+i], g.cardinality(whole.leaves|parts[1+i].leaves))
	}
	best := slices.MinFunc(whole.plans, func(a, b joinPlan) int { return cmp.Compare(a.cost+g.consumerCost(&a), b.cost+g.consumerCost(&b)) })
	return addFilter(g.build(&best), rest)
}

// consumerCost returns the cost of the operators above the joins, until their result is in one place.
func (g *joinGraph) consumerCost(p *joinPlan) float64 {
	resultRows, buckets, work := p.rows, max(g.partitionings[p.partitioning].buckets, 1), 0.0
	if g.consumer.groups {
		resultRows, work = 1, p.rows/buckets
		for _, id := range g.consumer.group {
			resultRows = min(resultRows*g.columnStats(id).distinct, p.rows)
		}
	} else if g.consumer.sorted {
		work = sortCost(p.rows/buckets, g.consumer.limit)
	}
	if g.consumer.limit > 0 {
		resultRows = min(resultRows, g.consumer.limit)
	}
	if p.partitioning == 0 {
		return work
	}
	return work + costMove*min(resultRows*buckets, p.rows)
}

// searchExhaustive finds the cheapest join order by dynamic programming over all connected sets of leaves,
// smaller sets first (Selinger et al., Access Path Selection in a Relational Database Management System, 1979).
// It includes bushy trees. It returns one entry for each group of leaves that no condition connects with the
// others.
//
// It enumerates the subsets of each set as bitmaps (DPsub in Moerkotte and Neumann, Analysis of Two Existing and One New
// Dynamic Programming Algorithm for the Generation of Optimal Bushy Join Trees without Cross Products, 2006). That takes
// 3^n steps for n leaves, hence maxExact.
func (g *joinGraph) searchExhaustive() (parts []leafPlans) {
	all := leafSet(1)<<len(g.leaves) - 1
	sets := make([]leafPlans, all+1) // sets that are not connected have no plan
	for set := leafSet(1); set <= all; set++ {
		low := set & -set
		s := &sets[set]
		s.leaves, s.neighbors = set, sets[set&^low].neighbors|g.leaves[bits.TrailingZeros64(uint64(set))].neighbors
		if set == low {
			s.plans = g.leafPlan(bits.TrailingZeros64(uint64(set)))
			continue
		}
		rows := 0.0
		// Visit each split once, with the lowest leaf on the left: joinSets tries both orders.
		for left := (set - 1) & set; left != 0; left = (left - 1) & set {
			a, b := &sets[left], &sets[set&^left]
			if left&low == 0 || len(a.plans) == 0 || len(b.plans) == 0 || a.neighbors&b.leaves == 0 {
				continue
			}
			if rows == 0 {
				rows = g.cardinality(set)
			}
			g.joinSets(a, b, rows)
		}
		s.plans = g.pruneDominated()
	}
	// Find the connected components.
	for rest := all; rest != 0; {
		part := rest & -rest
		for next := sets[part].neighbors &^ part; next != 0; next = sets[part].neighbors &^ part {
			part |= next
		}
		parts = append(parts, sets[part])
		rest &^= part
	}
	return parts
}

// searchGreedy repeatedly joins the two connected sets whose join has the fewest rows (greedy operator ordering: Fegaras,
// A New Heuristic for Optimizing Large Queries, 1998). Like searchExhaustive it returns one entry for each connected
// component.
func (g *joinGraph) searchGreedy() []leafPlans {
	parts := make([]leafPlans, len(g.leaves))
	for i := range parts {
		parts[i] = leafPlans{1 << i, g.leaves[i].neighbors, g.leafPlan(i)}
	}
	type edge struct {
		a, b leafSet
		rows float64
	}
	var edges []edge
	add := func(a, b *leafPlans) {
		if a.neighbors&b.leaves != 0 {
			edges = append(edges, edge{a.leaves, b.leaves, g.cardinality(a.leaves | b.leaves)})
		}
	}
	for i := range parts {
		for j := i + 1; j < len(parts); j++ {
			add(&parts[i], &parts[j])
		}
	}
	for len(edges) > 0 {
		e := slices.MinFunc(edges, func(a, b edge) int { return cmp.Compare(a.rows, b.rows) })
		plansOf := func(leaves leafSet) *leafPlans {
			return &parts[slices.IndexFunc(parts, func(p leafPlans) bool { return p.leaves == leaves })]
		}
		merged := g.combine(plansOf(e.a), plansOf(e.b), e.rows)
		edges = slices.DeleteFunc(edges, func(o edge) bool { return (o.a|o.b)&merged.leaves != 0 })
		parts = slices.DeleteFunc(parts, func(p leafPlans) bool { return p.leaves&merged.leaves != 0 })
		for i := range parts {
			add(&merged, &parts[i])
		}
		parts = append(parts, merged)
	}
	return parts
}

// combine returns the best plans for the union of two sets.
func (g *joinGraph) combine(a, b *leafPlans, rows float64) leafPlans {
	g.joinSets(a, b, rows)
	return leafPlans{a.leaves | b.leaves, a.neighbors | b.neighbors, g.pruneDominated()}
}

// build converts a plan to Join operators.
func (g *joinGraph) build(p *joinPlan) Rel {
	if p.left == nil {
		return g.leaves[p.homeLeaf].rel
	}
	j := &Join{Left: g.build(p.left), Right: g.build(p.right)}
	if len(g.input.Tables) > 0 {
		j.method = p.method
	}
	var on []*Expr
	for _, class := range g.classes {
		l, r := memberOf(class, p.left), memberOf(class, p.right)
		if l != nil && r != nil {
			on = append(on, &Expr{Op: Compare, Type: Boolean, Args: []*Expr{l, r}, At: l.At})
		}
	}
	for _, c := range g.conds {
		if c.leaves&^p.leaves == 0 && c.leaves&^p.left.leaves != 0 && c.leaves&^p.right.leaves != 0 {
			on = append(on, c.expr)
		}
	}
	if len(on) > 0 {
		j.On = Conjunction(on)
	}
	g.rows[j] = p.rows
	return j
}

// memberOf returns a column of an equivalence class that the plan has, nil if there is none. It prefers the
// column of the leaf whose partitioning the result has.
func memberOf(class []equalColumn, p *joinPlan) (found *Expr) {
	for _, m := range class {
		if p.leaves&(1<<m.leaf) != 0 && (found == nil || m.leaf == p.homeLeaf) {
			found = m.expr
		}
	}
	return found
}
