package plan

import (
	"math"
	"slices"
)

// The side of a join that has the order drives it: each chunk of its rows looks up their matches.

// maxDrivers bounds the inputs of an inner join that are tried as its driver.
const maxDrivers = 8

// expectedChunks is how many chunks a join that drops rows may take: the first try, the rest of the expected rows, and one more.
const expectedChunks = 3

// orderedJoin is ordered for a join.
func (d *distributor) orderedJoin(r *Join, g goal) *orderedPlan {
	if r.Kind == Full || callsVolatile(r) || Volatile(r.Right) {
		return nil
	}
	if !r.isReorderable() {
		p := d.orderedDriver(r.Left, r, leadingKeys(g.keys, OutputSet(r.Left)), g)
		if p != nil {
			c := *r
			c.Left = p.body
			d.joinBody(p, &c)
		}
		return p
	}
	if Volatile(r.Left) {
		return nil
	}
	graph := new(joinGraph)
	graph.flatten(r)
	var best *orderedPlan
	for i, tried := 0, 0; i < len(graph.leaves) && tried < maxDrivers; i++ {
		leaf := &graph.leaves[i]
		if p := d.orderedDriver(leaf.rel, r, graph.keysOf(leaf, g.keys), g); p != nil {
			d.joinLeaves(p, graph, i)
			best, tried = d.cheaperPlan(best, p, g), tried+1
		}
	}
	return best
}

// orderedDriver returns the plan for the input of a join that has some leading keys of the join's goal.
func (d *distributor) orderedDriver(in Rel, r *Join, keys []Key, g goal) *orderedPlan {
	if len(keys) == 0 && len(g.keys) > 0 {
		return nil
	}
	below := g.filtered(d.rows(in), d.rows(r))
	below.keys, below.open = keys, true
	return d.ordered(in, below)
}

// keysOf returns the leading sort keys of the joins that a leaf has, also through equal columns.
func (g *joinGraph) keysOf(leaf *joinLeaf, keys []Key) []Key {
	return leadingKeys(mapKeys(keys, func(e *Expr) *Expr {
		for equal := []ID{keyColumn(e)}; equal[0] != 0; {
			if i := slices.IndexFunc(equal, leaf.columns.Has); i >= 0 {
				return ColumnRef(equal[i], ColumnType(leaf.rel, equal[i]))
			}
			known := len(equal)
			if equal = g.appendEqualColumns(equal); len(equal) == known {
				break
			}
		}
		return e
	}), leaf.columns)
}

// appendEqualColumns appends the columns that a condition equates with one of the list.
func (g *joinGraph) appendEqualColumns(list []ID) []ID {
	for _, c := range g.conds {
		if c.expr.Op != Compare || c.expr.Test != Equal {
			continue
		}
		a, b := keyColumn(c.expr.Args[0]), keyColumn(c.expr.Args[1])
		if slices.Contains(list, b) {
			a, b = b, a
		}
		if b != 0 && slices.Contains(list, a) && !slices.Contains(list, b) {
			list = append(list, b)
		}
	}
	return list
}

// joinLeaves joins the body of a plan for one leaf with the others. The order for all rows does not suit a few, so it takes the connected
// leaf next that is cheapest to add and leaves the fewest rows.
func (d *distributor) joinLeaves(p *orderedPlan, g *joinGraph, first int) {
	rest := slices.Delete(slices.Clone(g.leaves), first, first+1)
	conds := make([]*Expr, len(g.conds))
	for i, c := range g.conds {
		conds[i] = c.expr
	}
	for len(rest) > 0 {
		var best *Join
		var later []*Expr
		at, least := 0, math.Inf(1)
		for i := range rest {
			var missing ColumnSet
			for j := range rest {
				if j != i {
					missing.addAll(rest[j].columns)
				}
			}
			on, others := splitConditions(conds, func(refs ColumnSet) bool { return !refs.Intersects(missing) })
			j := &Join{Left: p.body, Right: rest[i].rel, On: Conjunction(on)}
			if cost := min(d.work(j.Right), d.lookupWork(j, j.Left, j.Right)) + costFetch*d.rows(j); best == nil || cost < least {
				best, later, at, least = j, others, i, cost
			}
		}
		d.joinBody(p, best)
		rest, conds = slices.Delete(rest, at, at+1), later
	}
}

// joinBody makes a join, whose left side is the body of a plan, its new body.
func (d *distributor) joinBody(p *orderedPlan, r *Join) {
	r.method = anyMethod
	scan, lookups, runs := d.work(r.Right), d.lookupWork(r, r.Left, r.Right), 1.0
	if !r.Lateral && r.Kind != Left { // it may drop rows, and each further chunk would scan that side again
		runs = expectedChunks
		p.startup += max(min(lookups, 2*scan)-scan, 0)
	}
	if lookups < runs*scan && !isReorderable(r.Right) { // lookupOption does not search in joins if a method is set
		r.method = LookupRight
	}
	p.body, p.joins, p.keepsRows, p.oneToOne = r, true, p.keepsRows && r.Kind == Left, false
}

// lookupWork returns the cost of looking up the matches of one side of a join in the other. It is infinite if that is not possible.
func (d *distributor) lookupWork(r *Join, outer, inner Rel) float64 {
	if r.Lateral || r.Kind == Full || r.On == nil || !isRepeatable(r.On) {
		return math.Inf(1)
	}
	rows := d.rows(outer)
	s := (&probePlanner{distributor: d, outer: OutputSet(outer), outerRows: rows}).searchSide(inner, Conjuncts(r.On))
	if s == nil {
		return math.Inf(1)
	}
	return costSeek + costFetch*rows*max(s.share*d.storedRows(inner), 1)
}

// storedRows estimates the rows of the tables below an operator.
func (d *distributor) storedRows(r Rel) (rows float64) {
	if _, ok := r.(*Scan); ok {
		return d.rows(r)
	}
	for _, in := range r.Inputs() {
		rows += d.storedRows(in)
	}
	return rows
}
