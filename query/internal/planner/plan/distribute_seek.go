package plan

import (
	"math"
	"slices"
)

// A subquery may need only the first matches of each outer row: EXISTS, IN, min, max, or ORDER BY with LIMIT. A join reads all matches.
// If they are many, it is cheaper to run the subquery for each outer row, where its goal makes it seek. The latest row of each tenant is
// such a query, and so is the previous row of a row.
//
// Unnesting turns a subquery with equalities into a join in any case, because only the join order tells how many outer rows remain.
// seekJoin then turns it back. Other subqueries stay as they are if seeksNeighbor says so.

// The costs of doing without seeks, in the unit of costSeek: to bring a row of the table into memory, to test it with an outer row, and to
// join a pair that matches.
const costKeep, costPair, costMatch = 5, 0.15, 0.45

// seekWork estimates one run of a query that reads only the first rows of large ranges, which parameters beyond d.params bound. matches are
// all rows of these ranges. The cost is infinite for other queries.
func (d *distributor) seekWork(r Rel) (cost, matches float64) {
	switch r := r.(type) {
	case *Project, *Filter, *Sort:
		return d.seekWork(r.Inputs()[0])
	case *Aggregate:
		if extreme := d.withExtremeRows(r); extreme != r {
			return d.seekWork(extreme.Input)
		}
	case *Set:
		left, ofLeft := d.seekWork(r.Left)
		right, ofRight := d.seekWork(r.Right)
		return left + right, max(ofLeft, ofRight)
	case *Limit:
		if l, ok := r.Input.(*LockRows); ok {
			return d.seekWork(withInput(r, l.Input))
		}
		p, g := d.seekPlan(r)
		if p == nil || slices.ContainsFunc(p.paths, func(w *orderPath) bool { return !slices.ContainsFunc(w.conds, d.hasOuterParam) }) {
			break
		}
		for _, w := range p.paths {
			matches += w.bounded
		}
		if matches > maxRankedRows {
			return d.totalCost(p, g), matches
		}
	}
	return math.Inf(1), 0
}

// firstRowsWork is the cost of seekWork for a limit that runs once, and so may also scan for its first rows.
func (d *distributor) firstRowsWork(r Rel) float64 {
	if limit, ok := r.(*Limit); ok {
		if p, g := d.seekPlan(limit); p != nil {
			return d.totalCost(p, g)
		}
	}
	return math.Inf(1)
}

// seeksPay reports whether seekWork for each row of d.outer costs less than to test the rows of a large table in memory.
func (d *distributor) seeksPay(r Rel) bool {
	n, all := 1.0, d.storedRows(r)
	if all < minIndexedRows {
		return false
	}
	if d.outer != nil {
		n = d.rows(d.outer)
	}
	cost, _ := d.seekWork(r)
	return n*cost < all*(costKeep+n*costPair)
}

// seekJoin returns the distributed plan that seeks in one side of a join for each row of the other, nil if the join is cheaper.
func (d *distributor) seekJoin(r *Join) Rel {
	if d.rows == nil || d.probeDepth > 0 || d.options.Strategy != Cheapest || r.Kind == Full || r.On == nil || !isRepeatable(r.On) {
		return nil
	}
	if in := d.seekRight(r); in != nil || r.Kind != Inner {
		return in
	}
	in := d.seekRight(&Join{Left: r.Right, Right: r.Left, On: r.On})
	if in == nil {
		return nil
	}
	inOrder := projectColumns(r, r.Outputs())
	inOrder.Input = in
	return inOrder
}

// seekRight is seekJoin for the right side.
func (d *distributor) seekRight(r *Join) Rel {
	testsExistence := r.Kind == Semi || r.Kind == Anti
	if !testsExistence && !returnsExtremes(r.Right) {
		return nil
	}
	n, perRow := max(d.rows(r.Left), 1), float64(costPage)
	if n > fewMatches && !d.options.Local { // a few round trips are better than to conflict with all writers
		perRow += costRoundTrip
	}
	joinCost := d.work(r.Right)
	if n*perRow >= joinCost || Volatile(r.Right) || ReadsWorkingTable(r.Right) {
		return nil
	}
	right := push(d.ctx, r.Right, Conjuncts(r.On), nil)
	if testsExistence {
		right = &Limit{Input: right, Count: bigintConstant(1)}
	}
	w := d.parameterize(right)
	if w == nil {
		return nil
	}
	cost, _ := d.seekWork(w.Input)
	if testsExistence && isSingleRow(r.Left) {
		cost = min(cost, d.firstRowsWork(w.Input))
	}
	if n*(perRow+cost) >= joinCost {
		return nil
	}
	left, each := d.gatherRows(r.Left), d.distributeWithParams(w)
	if !testsExistence {
		return &Join{Kind: r.Kind, Left: left, Right: each, Lateral: true}
	}
	cond := &Expr{Op: Exists, Type: Boolean, Sub: each} // unlike a lateral join, it runs once for equal outer values
	if r.Kind == Anti {
		cond = Negation(cond)
	}
	return &Filter{left, cond}
}

// returnsExtremes reports whether the rows of an operator are groups with no other aggregates than min and max.
func returnsExtremes(r Rel) bool {
	switch r := r.(type) {
	case *Project, *Filter:
		return returnsExtremes(r.Inputs()[0])
	case *Aggregate:
		return !r.One && r.hasOnlyExtremes()
	}
	return false
}

// seeksNeighbor reports whether a subquery should seek for each outer row, where a join by an inequality would pair that row with much of
// the table.
func (o *optimizer) seeksNeighbor(outer, sub Rel) bool {
	if !correlatesByInequality(sub) {
		return false
	}
	d := o.newDistributor()
	defer func() { o.lastID = d.lastID }() // the estimator has statistics for its columns
	w, all := d.parameterize(prune(sub, OutputSet(sub))), d.storedRows(sub)
	if w == nil || all < minIndexedRows {
		return false
	}
	n := d.rows(outer)
	cost, matches := d.seekWork(w.Input)
	return n*cost < all*costKeep+n*matches*costMatch
}

// correlatesByInequality reports whether a subquery has a condition on outer columns that is no equality.
func correlatesByInequality(sub Rel) bool {
	outer := OuterColumns(sub)
	var has func(Rel) bool
	has = func(r Rel) bool {
		f, ok := r.(*Filter)
		return ok && slices.ContainsFunc(Conjuncts(f.Cond), func(c *Expr) bool {
			return ExprColumns(c).Intersects(outer) && ownSide(c, OutputSet(f), outer) < 0
		}) || slices.ContainsFunc(r.Inputs(), has)
	}
	return has(sub)
}
