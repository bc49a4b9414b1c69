package plan

import (
	"math"
	"slices"
)

// An orderedPlan is a plan for a goal under construction: a sorted source, and a body of operators that run for each chunk of it.
type orderedPlan struct {
	source Rel // distributed
	chunk  *Chunk
	body   Rel // not distributed; chunk if there is none
	demand Demand

	// order has the columns by which the source is sorted. They stand for the first sorted keys of the goal, some of which may be constant.
	order  []Key
	sorted int
	// unique is true if no two rows of the source agree in order. Otherwise about tieRows do.
	unique  bool
	tieRows float64
	// grouped is true if the body needs such rows together, and joins if it reads other tables.
	grouped, joins bool
	// keepsRows is true if the body returns at least one row for each of its input, and oneToOne if exactly one.
	keepsRows, oneToOne bool
	// limited is true if the source has applied goal.limit.
	limited bool

	// rows of the source are expected to be read, for cost. startup does not depend on their number.
	rows, cost, startup float64
	pages               []*Pages     // all in the source
	paths               []*orderPath // of these
	path                *orderPath   // of its table; nil if it has several
	// guesses is true if the source may read far more than estimated. required is true if the plan is chosen whatever it costs.
	guesses, required bool
}

// begin makes source the source of the plan, with an empty body. Its columns have the same types as in r.
func (p *orderedPlan) begin(source, r Rel, g goal, all float64) {
	p.source, p.demand, p.rows = source, g.demand(), g.rows(all)
	p.chunk = &Chunk{Columns: source.Outputs(), rows: p.rows}
	for _, id := range p.chunk.Columns {
		p.chunk.Types = append(p.chunk.Types, ColumnType(r, id))
	}
	p.body, p.grouped, p.keepsRows, p.oneToOne = p.chunk, false, true, true
}

// keepsTies reports whether rows that agree in p.order must be in one chunk.
func (p *orderedPlan) keepsTies(g goal) bool {
	return !p.unique && (p.grouped || p.sorted < len(g.keys))
}

// needsOneChunk reports whether the first g.count rows of the source are enough for a goal.
func (p *orderedPlan) needsOneChunk(g goal) bool { return g.exact && p.keepsRows && !p.keepsTies(g) }

// enough returns a limit that leaves the rows of the goal, nil if none is known.
func (g goal) enough() *Limit {
	if g.limit == nil && g.exact {
		return &Limit{Count: g.count}
	}
	return g.limit
}

// sortedRows distributes an operator with a sort by some keys and the bounds of a limit, which may be nil.
func (d *distributor) sortedRows(r Rel, keys []Key, limit *Limit) Rel {
	if len(keys) > 0 {
		r = &Sort{r, keys}
	}
	if limit != nil {
		return d.limitAll(&Limit{r, limit.Count, limit.Offset})
	}
	return d.gatherRows(r)
}

// resume makes a distributed operator the source of a finished plan. It returns the rows of r, in the order of the first n keys of g.
func (d *distributor) resume(p *orderedPlan, source, r Rel, g goal, n int) *orderedPlan {
	p.begin(source, r, g, d.rows(r))
	p.order, p.sorted, p.unique, p.tieRows = nil, n, false, 0
	if g.open || n < len(g.keys) {
		p.order = columnKeys(g.keys[:n])
		p.sorted, p.tieRows = len(p.order), d.rowsPerValue(r, p.order)
	}
	return p
}

// finish turns the body of a plan for r into its source, which then has the whole order of the goal and its limit. It returns nil if that
// is impossible, or p is nil.
func (d *distributor) finish(p *orderedPlan, r Rel, g goal) *orderedPlan {
	// A cursor calls its functions when their row is fetched.
	if p == nil || p.keepsTies(g) && len(p.order) == 0 || g.count == nil && CallsBelow(p.body)&^CallsSession != 0 {
		return nil
	}
	p.cost = d.totalCost(p, g) - p.startup
	source := p.source
	switch {
	case p.body == Rel(p.chunk) && !p.keepsTies(g):
	case p.needsOneChunk(g) && (p.oneToOne || len(d.locks) == 0): // lookups outside of Chunks lock their rows
		source = d.overFirstRows(p, g)
	default:
		source, p.guesses = d.overChunks(p, g), true
	}
	if g.limit != nil && !p.limited {
		source, p.limited = &Limit{source, g.limit.Count, g.limit.Offset}, true
	}
	if columns := r.Outputs(); !slices.Equal(source.Outputs(), columns) { // a set operation or a subquery finds them by position
		inOrder := projectColumns(r, columns)
		inOrder.Input, source = source, inOrder
	}
	p.begin(source, r, g, d.rows(r))
	return p
}

// overFirstRows distributes the body of a plan that needsOneChunk.
func (d *distributor) overFirstRows(p *orderedPlan, g goal) Rel {
	if pages, ok := p.source.(*Pages); ok {
		pages.First = g.demand()
	}
	first, after := &Limit{Input: p.source, Count: g.count}, g.enough()
	if p.oneToOne { // the rows that OFFSET skips need no lookup
		first.Count, first.Offset, after = after.Count, after.Offset, nil
	}
	p.chunk.only, p.limited = first, g.limit != nil
	return d.sortedRows(p.body, g.keys, after)
}

// overChunks returns the Chunks for the body of a plan.
func (d *distributor) overChunks(p *orderedPlan, g goal) Rel {
	c := &Chunks{Input: p.source, First: p.demand, rows: max(p.chunk.rows, 1)}
	if p.keepsTies(g) {
		c.Ties = p.order
		if pages, ok := p.source.(*Pages); ok { // a chunk ends when the next row is known
			pages.First.Extra += int(min(math.Ceil(p.tieRows), LargeChunkRows))
		}
	}
	g.limit = nil
	c.Small = d.sortedRows(p.body, g.keys, g.enough())
	if p.joins && (g.count == nil || len(p.pages) == 0) { // no Fallback takes over
		large := &Chunk{Columns: p.chunk.Columns, Types: p.chunk.Types, rows: 4 * LargeChunkRows, entries: p.chunk.entries}
		c.Large = d.sortedRows(overInput(p.body, p.chunk, large), g.keys, nil)
	}
	return c
}

// overInput is Replace for a plan that is not distributed yet. Joins above the new operator choose their methods anew. Other
// operators are shared, and so keep their estimates.
func overInput(r, old, with Rel) Rel {
	if r == old {
		return with
	}
	changed := false
	c := rebuild(r, func(in Rel) Rel {
		next := overInput(in, old, with)
		changed = changed || next != in
		return next
	}, func(e *Expr) *Expr { return e })
	if !changed {
		return r
	}
	if j, ok := c.(*Join); ok {
		j.method = anyMethod
	}
	return c
}

// projectColumns returns some columns of an operator, in the given order.
func projectColumns(r Rel, columns []ID) *Project {
	p := &Project{Input: r}
	for _, id := range columns {
		p.Columns = append(p.Columns, Computed{id, ColumnRef(id, ColumnType(r, id))})
	}
	return p
}
