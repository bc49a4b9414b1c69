package plan

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// Partitioning plays the role of System R's interesting orders. A plan that costs more may leave its rows where the next
// join needs them. So the search keeps, for each set of leaves, the cheapest plan of each partitioning.

const (
	// maxPartitionings is the limit beyond which new partitionings forget their columns, to bound the search.
	maxPartitionings = 16
	// maxPairs is the number of pairs of plans that are compared in full. Beyond it only the cheapest plan of
	// each set of leaves is considered.
	maxPairs = 10_000
	// maxSearches bounds the results of considerSearch that are computed.
	maxSearches = 256
)

// A partitioning is where the rows of a join are: in one place, or in the buckets of a table group.
type partitioning struct {
	group   uint32
	buckets float64 // 0: one place
	// classes has the hash classes of the partitioning columns, nil if these are unknown.
	classes []int
}

// partitioningIndex returns the index of a partitioning. It adds the partitioning if it is new.
func (g *joinGraph) partitioningIndex(group uint32, buckets float64, hashClasses []int) int {
	if len(g.partitionings) >= maxPartitionings {
		hashClasses = nil
	}
	i := slices.IndexFunc(g.partitionings, func(s partitioning) bool {
		return s.group == group && s.buckets == buckets && slices.Equal(s.classes, hashClasses)
	})
	if i < 0 {
		i = len(g.partitionings)
		g.partitionings = append(g.partitionings, partitioning{group, buckets, slices.Clone(hashClasses)})
	}
	return i
}

// A lookupKey is a primary key or an index by which rows of a leaf can be looked up.
type lookupKey struct {
	key            []int     // hash classes of its columns, or constantKeyColumn
	shardColumns   int       // how many leading columns determine the bucket; more than the key has if they do not
	rows           []float64 // for each of key: the rows with one value of the columns up to it
	needsRowLookup bool      // an index entry does not have all needed columns
}

// constantKeyColumn marks a key column that a condition sets to a constant.
const constantKeyColumn = -1

// lookupKeys returns the primary key and the indexes of a table whose first column a join or a constant fixes.
func (g *joinGraph) lookupKeys(r Rel, s *Scan) (list []lookupKey) {
	var conds []*Expr
	if f, ok := r.(*Filter); ok {
		if conds = Conjuncts(f.Cond); f.Input != Rel(s) || slices.ContainsFunc(conds, ContainsSubquery) {
			return nil
		}
	} else if r != Rel(s) {
		return nil
	}
	add := func(t *catalog.Table, notCovering bool) {
		f, rows := lookupKey{needsRowLookup: notCovering}, g.Rows(s)
		for _, i := range t.Key {
			class, ok := g.classOf[s.Columns[i]]
			if slices.ContainsFunc(conds, func(c *Expr) bool {
				column, by := RestrictionOf(s, c, isFreeToCopy)
				return column == i && by.EqualTo() != nil
			}) {
				f.key = append(f.key, constantKeyColumn)
			} else if ok {
				f.key = append(f.key, g.hashClassOf[class])
			} else {
				break
			}
			rows /= max(g.columnStats(s.Columns[i]).distinct, 1)
			f.rows = append(f.rows, rows)
		}
		for _, i := range t.Shard {
			if at := slices.Index(t.Key, i); at >= 0 {
				f.shardColumns = max(f.shardColumns, at+1)
			} else {
				f.shardColumns = len(t.Key) + 1
			}
		}
		if len(f.key) > 0 {
			list = append(list, f)
		}
	}
	add(s.Table, false)
	for i := range s.Table.Indexes {
		if x := &s.Table.Indexes[i]; !x.Filling && !x.Computes() {
			entries := s.Table.EntriesOf(x)
			add(entries, !s.coveredBy(entries))
		}
	}
	return list
}

// shareEqualColumn reports whether a and b both have a column of the hash class with the given index.
func (g *joinGraph) shareEqualColumn(hashClass int, a, b leafSet) bool {
	return g.hashClasses[hashClass]&a != 0 && g.hashClasses[hashClass]&b != 0
}

// leafPlan returns the plan that reads one leaf.
func (g *joinGraph) leafPlan(i int) []joinPlan {
	l := &g.leaves[i]
	return []joinPlan{{leaves: 1 << i, rows: l.rows, cost: l.cost, partitioning: l.partitioning, homeLeaf: i}}
}

// joinSets considers all joins between the plans of two sets of leaves.
func (g *joinGraph) joinSets(a, b *leafPlans, rows float64) {
	left, right := a.plans, b.plans
	if g.pairs += len(left) * len(right); g.pairs > maxPairs {
		left, right = left[:1], right[:1]
	}
	for i := range left {
		for j := range right {
			g.joinPlans(&left[i], &right[j], rows)
			g.joinPlans(&right[j], &left[i], rows)
		}
	}
}

// joinPlans considers all methods to join two plans, with r as the build side or the side that is looked up.
func (g *joinGraph) joinPlans(l, r *joinPlan, rows float64) {
	left, right := &g.partitionings[l.partitioning], &g.partitionings[r.partitioning]
	j := joinCosts{joinCostSide{l.rows, left.buckets, l.cost}, joinCostSide{r.rows, right.buckets, r.cost}, rows, g.input.Local, g.testsAllPairs(l.leaves, r.leaves)}
	try := func(w JoinMethod, partitioningIndex, home int) {
		g.addPlan(l, r, w, partitioningIndex, home, j.cost(w), rows)
	}
	if r.left == nil && g.mayLookUp(l) {
		g.considerLookups(l, r, &j)
		g.considerSearch(l, r, &j)
	}
	routed := left.classes != nil
	for _, hashClass := range left.classes {
		routed = routed && g.shareEqualColumn(hashClass, l.leaves, r.leaves)
	}
	if routed && l.partitioning == r.partitioning {
		try(Colocated, l.partitioning, l.homeLeaf)
		return
	}
	try(GatherBoth, 0, l.homeLeaf)
	if l.partitioning != 0 {
		try(BroadcastRight, l.partitioning, l.homeLeaf)
	}
	if routed && left.buckets > 1 {
		try(RouteRight, l.partitioning, l.homeLeaf)
	}
	if j.larger() == nil || j.cost(RepartitionBoth) >= j.cost(GatherBoth) {
		return
	}
	in, home := left, l.homeLeaf
	if j.larger() == &j.right {
		in, home = right, r.homeLeaf
	}
	g.classBuffer = g.classBuffer[:0]
	for hashClass := range g.hashClasses {
		if g.shareEqualColumn(hashClass, l.leaves, r.leaves) {
			g.classBuffer = append(g.classBuffer, hashClass)
		}
	}
	if len(g.classBuffer) > 0 {
		try(RepartitionBoth, g.partitioningIndex(in.group, in.buckets, g.classBuffer), home)
	}
}

// mayLookUp reports whether lookups for the rows of a plan can pay. Without statistics, a key must guarantee
// that the plan has few rows.
func (g *joinGraph) mayLookUp(p *joinPlan) bool {
	return len(g.input.Tables) > 0 || p.method == LookupRight || p.left == nil && isSelective(g.leaves[p.homeLeaf].rel)
}

// considerLookups considers the ways to look up a leaf for each row of the left plan.
func (g *joinGraph) considerLookups(l, r *joinPlan, j *joinCosts) {
	leaf := &g.leaves[r.homeLeaf]
	for _, f := range leaf.lookupKeys {
		n, depends := 0, false
		for n < len(f.key) && (f.key[n] == constantKeyColumn || g.shareEqualColumn(f.key[n], l.leaves, r.leaves)) {
			depends = depends || f.key[n] != constantKeyColumn
			n++
		}
		if !depends {
			continue
		}
		bucketsPerLookup := 1.0
		if n < f.shardColumns {
			bucketsPerLookup = max(j.right.buckets, 1)
		}
		found := j.result
		if f.rows[n-1] > 1 && len(g.input.Tables) > 0 { // all of them are read, also those that other conditions drop
			found = max(found, j.left.rows*f.rows[n-1])
		}
		cost := lookupCost(j.left, found, bucketsPerLookup, j.right.buckets)
		if f.needsRowLookup {
			cost = lookupCost(joinCostSide{rows: found, cost: cost}, j.result, 1, j.right.buckets)
		}
		g.addPlan(l, r, LookupRight, 0, l.homeLeaf, cost, j.result)
	}
}

// A leafSearch identifies the search of a leaf for the rows of some of its neighbors.
type leafSearch struct {
	leaf  int
	outer leafSet
}

// considerSearch considers the lookup of a leaf that considerLookups does not know: by other conditions than equal columns, or below other
// operators.
func (g *joinGraph) considerSearch(l, r *joinPlan, j *joinCosts) {
	leaf := &g.leaves[r.homeLeaf]
	if leaf.hasOnlyKeys || leaf.neighbors&l.leaves == 0 || len(g.input.Tables) == 0 {
		return
	}
	key := leafSearch{r.homeLeaf, leaf.neighbors & l.leaves}
	s, known := g.searches[key]
	if !known && len(g.searches) < maxSearches {
		p := &probePlanner{distributor: g.owner.pathFinder(), outerRows: l.rows}
		var conds []*Expr
		p.outer, conds = g.conditionsWith(key)
		if s = p.searchSide(leaf.rel, conds); g.searches == nil {
			g.searches = map[leafSearch]*sideSearch{}
		}
		g.searches[key] = s
	}
	if s != nil {
		g.addPlan(l, r, LookupRight, 0, l.homeLeaf, l.cost+costMove*j.left.movedRows()+s.cost(l.rows), j.result)
	}
}

// conditionsWith returns the columns of the outer leaves of a search, and their conditions with its leaf.
func (g *joinGraph) conditionsWith(s leafSearch) (outer ColumnSet, conds []*Expr) {
	for i := range g.leaves {
		if s.outer&(1<<i) != 0 {
			outer.addAll(g.leaves[i].columns)
		}
	}
	for _, class := range g.classes {
		if a, b := memberOf(class, &joinPlan{leaves: 1 << s.leaf}), memberOf(class, &joinPlan{leaves: s.outer}); a != nil && b != nil {
			conds = append(conds, &Expr{Op: Compare, Type: Boolean, Args: []*Expr{a, b}})
		}
	}
	for _, c := range g.conds {
		if c.leaves&^s.outer == 1<<s.leaf && !ContainsSubquery(c.expr) {
			conds = append(conds, c.expr)
		}
	}
	return outer, conds
}

// testsAllPairs is TestsAllPairs for two sets of leaves that a condition connects. It is false for a cross join, which returns all pairs.
func (g *joinGraph) testsAllPairs(a, b leafSet) (tests bool) {
	for i := range g.conds {
		if c := &g.conds[i]; c.leaves&^(a|b) == 0 && c.leaves&a != 0 && c.leaves&b != 0 {
			if x, _ := comparedOperands(c.expr); x != nil {
				return false
			}
			tests = true
		}
	}
	return tests && !slices.ContainsFunc(g.hashClasses, func(class leafSet) bool { return class&a != 0 && class&b != 0 })
}

// addPlan adds the join of l and r by method w to the candidates for the current set of leaves, unless one with the
// same partitioning is at least as cheap. partitioningIndex and home describe where the result is.
func (g *joinGraph) addPlan(l, r *joinPlan, w JoinMethod, partitioningIndex, home int, cost, rows float64) {
	i := slices.IndexFunc(g.candidates, func(p joinPlan) bool { return p.partitioning == partitioningIndex })
	if i < 0 {
		i = len(g.candidates)
		g.candidates = append(g.candidates, joinPlan{})
	} else if g.candidates[i].cost <= cost {
		return
	}
	g.candidates[i] = joinPlan{l, r, l.leaves | r.leaves, rows, cost, w, partitioningIndex, home}
}

// pruneDominated moves the candidates to g.kept and returns them, the cheapest first. It drops those that cost more
// than the cheapest one plus a repartitioning of its rows.
//
// No later join can make up for a larger difference: it could repartition the cheapest plan instead.
func (g *joinGraph) pruneDominated() []joinPlan {
	if len(g.candidates) == 0 {
		return nil
	}
	slices.SortFunc(g.candidates, func(a, b joinPlan) int {
		return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(a.partitioning, b.partitioning))
	})
	cheapest, from := g.candidates[0], len(g.kept)
	for i := range g.candidates {
		if p := &g.candidates[i]; p.cost <= cheapest.cost+(2*costMove+costPartition)*p.rows {
			g.kept = append(g.kept, *p)
		}
	}
	g.candidates = g.candidates[:0]
	return g.kept[from:len(g.kept):len(g.kept)]
}
