package plan

import "slices"

// A plan for a goal is compared with the plan that reads everything by the rows that each reads, in the unit of costSeek.

// costScanned is the cost of a row in a plan that reads all rows. It is more than to scan its columns: the row is also joined, grouped or
// sorted, the columnar mirror may not exist, and the transaction conflicts with all writers of the table.
const costScanned = 12

// costChunks is the cost of running a plan for a chunk, and of the second chunk that is sometimes needed.
const costChunks = 3 * costSeek

// costPage is that of asking a shard on this node for a further page, without its rows.
const costPage = 10 * costSeek

// The cost of a further lookup: on a single node, and to one in another zone, which takes 1 to 2 ms.
const costLocalRequest, costRoundTrip = 25_000, 125_000

const (
	// minPagedRows is up to how many rows of a table's key range are read at once.
	minPagedRows = 256
	// minFallbackRatio is how many times the expected rows a plan may read in any case.
	minFallbackRatio = 8
)

// limit distributes a Limit.
func (d *distributor) limit(r *Limit) Rel {
	if l, ok := r.Input.(*LockRows); ok && r.Count != nil && !r.isBarrier() {
		return rebuild(r, func(Rel) Rel { return d.lockFirstRows(l, r) }, d.distributeSubqueries)
	}
	if r.Count == nil || r.isBarrier() || !IsKeyValue(r.Count) || r.Offset != nil && !IsKeyValue(r.Offset) {
		return d.limitAll(r)
	}
	g := d.goalOf(r.Input, rowsToRead(r.Count, r.Offset))
	g.limit = r
	return d.bestPlan(r.Input, g, nil, func() Rel { return d.limitAll(r) })
}

// goalOf returns the goal of the first count rows of an operator.
func (d *distributor) goalOf(r Rel, count *Expr) goal {
	defer d.guessRows()()
	return goal{count: count, estimate: max(d.rows(&Limit{Input: r, Count: count}), 1), factor: 1, exact: true}
}

// guessRows makes the distributor use default estimates if it has no statistics, until the returned function is called.
func (d *distributor) guessRows() (restore func()) {
	if d.rows != nil {
		return func() {}
	}
	if d.guesser == nil {
		d.guesser = NewEstimator(d.input)
		d.guesser.ctx, d.costs, d.reduced = d.ctx, map[Rel]float64{}, map[*Join]bool{}
	}
	d.rows = d.guesser.Rows
	return func() { d.rows = nil }
}

// bestPlan returns the plan for a goal, with a fallback if it needs one, or else the result of full. The plan ends where the condition
// while fails, unless that is nil.
func (d *distributor) bestPlan(r Rel, g goal, while *Expr, full func() Rel) Rel {
	restore := d.guessRows()
	p := d.firstRows(r, g)
	mayRestart := p != nil && p.guesses && len(p.pages) > 0 && CallsBelow(r)&effects == 0
	if mayRestart { // when it has cost about as much as the full plan would
		ratio := max(d.work(r)/max(p.cost, 1), minFallbackRatio)
		for _, pages := range p.pages {
			pages.MaxRows = int64(min(pages.rows*ratio, 1<<40)) + minPagedRows
		}
	}
	if restore(); p == nil {
		return full()
	}
	if while != nil {
		p.source = &While{p.source, while}
	}
	if mayRestart {
		defer func(old bool) { d.inFallback = old }(d.inFallback)
		d.inFallback = true
		return &Fallback{p.source, full()}
	}
	return p.source
}

// firstRows returns the finished plan for a goal, nil if it is better to read all rows of the operator.
func (d *distributor) firstRows(r Rel, g goal) *orderedPlan {
	if ReadsWorkingTable(r) { // a chunk's plan cannot
		return nil
	}
	p := d.ordered(r, g)
	if p == nil || !d.mayPlanGoals() || !d.pays(p, r, g) {
		return nil
	}
	return d.finish(p, r, g)
}

// pays reports whether a plan for a goal is better than to read all rows of an operator.
func (d *distributor) pays(p *orderedPlan, r Rel, g goal) bool {
	if p.required {
		return true
	}
	isShortRange := p.path != nil && p.path.isPrimaryKey() && p.path.bounded <= minPagedRows && !p.joins
	cost := d.totalCost(p, g)
	if p.joins && p.path != nil && !p.path.covering { // a join of whole tables has no request for the index
		if cost += costLocalRequest; !d.options.Local {
			cost += costRoundTrip
		}
	}
	return !isShortRange && cost < d.work(r)
}

// cheaperPlan returns the better of two plans for a goal. Both may be nil.
func (d *distributor) cheaperPlan(best, p *orderedPlan, g goal) *orderedPlan {
	if best == nil || p != nil && d.totalCost(p, g) < d.totalCost(best, g) {
		return p
	}
	return best
}

// totalCost estimates the cost of a plan with its body.
func (d *distributor) totalCost(p *orderedPlan, g goal) float64 {
	cost := p.cost + d.work(p.body)
	if p.keepsTies(g) { // the last chunk goes on to the end of its group
		cost *= 1 + p.tieRows/p.rows
	}
	if p.body != Rel(p.chunk) && !p.needsOneChunk(g) {
		cost += costChunks
	}
	return p.startup + cost
}

// rowsPerValue estimates how many rows of an operator agree in some columns.
func (d *distributor) rowsPerValue(r Rel, keys []Key) float64 {
	groups := &Aggregate{Input: r}
	for _, k := range keys {
		groups.Group = append(groups.Group, k.Expr.ID)
	}
	return max(d.rows(r)/max(d.rows(groups), 1), 1)
}

// work estimates the cost of all rows of an operator that is not distributed. Those of a chunk are free.
func (d *distributor) work(r Rel) (cost float64) {
	switch r := r.(type) {
	case *Scan:
		return d.tableWork(r, nil)
	case *Filter:
		if s, ok := r.Input.(*Scan); ok {
			return d.tableWork(s, Conjuncts(r.Cond)) + d.workPerRow(r)*d.rows(r)
		}
	case *Lookup:
		return d.work(r.Left) + costSeek + costFetch*d.rows(r.Left)
	case *Join:
		left := d.work(r.Left)
		if r.Lateral {
			return left + costSeek*d.rows(r.Left)
		}
		right := d.work(r.Right)
		cost = left + min(right, d.lookupWork(r, r.Left, r.Right))
		if r.Kind == Inner || r.Kind == Semi {
			cost = min(cost, right+d.lookupWork(r, r.Right, r.Left))
		}
		return cost
	}
	for _, in := range r.Inputs() {
		cost += d.work(in) + d.workPerRow(r)*d.rows(in)
	}
	return cost
}

// workPerRow returns what an operator costs for each input row, apart from reading that.
func (d *distributor) workPerRow(r Rel) (cost float64) {
	EachExpr(r, func(e *Expr) {
		if CallsOf(e)&(CallsWriter|CallsReaderPerRow) != 0 || slices.ContainsFunc(subqueries(e), isCorrelated) {
			cost = costSeek
		}
	})
	return cost
}

// tableWork is work for the rows of a table that satisfy some conditions.
func (d *distributor) tableWork(s *Scan, conds []*Expr) float64 {
	cost := costSeek*float64(max(s.Table.Group.Buckets, 1)) + costScanned*d.rows(s)
	byKey := &indexPath{scan: s, entries: s.Table}
	if byKey.bound(conds, IsKeyValue); byKey.conds != nil {
		cost = min(cost, costSeek*float64(byKey.bucketsPerSeek())+costEntry*d.rows(addFilter(s, withPrefixRanges(byKey.conds))))
	}
	if len(conds) > 0 && isUniqueLookup(&Filter{s, Conjunction(conds)}) {
		return min(cost, costSeek)
	}
	if w := d.cheapestSearch(s, conds); w != nil {
		cost = min(cost, w.cost)
	}
	return cost
}
