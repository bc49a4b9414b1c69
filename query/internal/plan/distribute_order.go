package plan

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/interrupt"
)

// A LIMIT, EXISTS, min or max, a bound on a rank, and a cursor all want only the first rows of an operator. Each states a goal, and
// distributor.ordered passes it down, operator by operator, to a table that a key or an index has in the right order.
//
// That table is read in Pages. Most operators above it give the right result for any part of its rows: filters, projections and joins for
// any part at all; aggregates, windows and sorts for one that has whole groups. So they need no streaming variants. They form the body
// of a Chunks, which runs their ordinary plan for one chunk after the other, and sorts each result. Pages and chunks grow geometrically,
// so the work is proportional to the rows that are asked for, whatever the estimates were.
//
// If those rows are far more than estimated, a scan would have been cheaper. A Fallback then starts again with the plan that reads
// everything (Carey and Kossmann, On Saying "Enough Already!" in SQL, 1997).

// A goal is what a consumer wants of an operator: its first rows in an order.
type goal struct {
	keys []Key // none: any order, or that of a Sort below
	// count is how many rows the origin of the goal wants, and estimate its likely value. count is nil for a cursor.
	count    *Expr
	estimate float64
	// factor is how many rows of this operator lead to one of those. With exact, count rows are known to be enough.
	factor float64
	exact  bool
	// rarity is the part of factor that is due to rare conditions; 0: none.
	rarity float64
	// minShare is the least part of its table that the goal is expected to need.
	minShare float64
	// limit is the Limit that is the consumer, apart from projections and the sort. It is nil for others.
	limit *Limit
	// open is true if the consumer will join the body of the plan.
	open bool
}

const (
	// guessMargin is how many times the estimated rows a plan is expected to read, as it cannot stop within a chunk.
	guessMargin = 1.5
	// rareRatio is from how many rows for each that passes a condition is rare.
	rareRatio = 8
)

// effects are the calls that must not be repeated, and that show for how many rows they are made.
const effects = CallsWriter | CallsEffect | CallsNextval

// scaled returns the goal of an input that has from rows for to rows of its consumer.
func (g goal) scaled(from, to float64) goal {
	g.factor *= max(from, 1) / max(to, 1)
	g.exact, g.limit = false, nil
	return g
}

// filtered is scaled for a consumer that drops rows by a condition.
func (g goal) filtered(from, to float64) goal {
	if ratio := from / max(to, 1); ratio > rareRatio {
		g.rarity = max(g.rarity, 1) * ratio
	}
	return g.scaled(from, to)
}

// withKeys returns the goal of an input that can only have some of the leading sort keys.
func (g goal) withKeys(keys []Key) goal {
	if len(keys) < len(g.keys) {
		g.exact, g.limit = false, nil
	}
	g.keys = keys
	return g
}

// rows estimates how many of an operator's rows are read, if it has all in total.
func (g goal) rows(all float64) float64 {
	n := g.estimate * g.factor
	if !g.exact {
		n *= guessMargin
	}
	return max(min(max(n, all*g.minShare), all), 1)
}

// demand returns how many rows to read at first.
func (g goal) demand() Demand {
	switch {
	case g.count == nil:
		return Demand{Extra: cursorRows}
	case g.exact:
		return Demand{Count: g.count, Factor: 1}
	}
	return Demand{Count: g.count, Factor: g.factor, Guessed: true, Rarity: g.rarity}
}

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
	pages               []*Pages   // all in the source
	path                *orderPath // of its table; nil if it has several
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

// ordered returns a plan that has the first rows of an operator in the order of a goal before it has read all. It returns nil if there is
// none. The caller must finish the plan.
func (d *distributor) ordered(r Rel, g goal) *orderedPlan {
	interrupt.Check(d.ctx)
	switch r := r.(type) {
	case *Scan:
		return d.orderedTable(r, r, nil, g)
	case *Filter:
		return d.orderedFilter(r, g)
	case *Project:
		return d.orderedProjection(r, g)
	case *ProjectSet:
		return d.orderedRowwise(r, g, g.withKeys(leadingKeys(g.keys, OutputSet(r.Input))).scaled(d.rows(r.Input), d.rows(r)))
	case *Limit:
		if r.isBarrier() && !g.open {
			return d.orderedRowwise(r, g, g.scaled(1, 1))
		}
	case *Sort:
		return d.orderedSort(r, g)
	case *Join:
		return d.orderedJoin(r, g)
	case *Aggregate:
		if !r.One && !callsVolatile(r) {
			return d.orderedGroups(r, r.Input, r.Group, g, func(in Rel) Rel { return withInput(r, in) })
		}
	case *Window:
		return d.orderedWindow(r, g)
	case *Set:
		if r.Kind == Union {
			return d.orderedUnion(r, g)
		}
	}
	return nil
}

// leadingKeys returns the first sort keys that depend only on some columns.
func leadingKeys(keys []Key, columns ColumnSet) []Key {
	n := slices.IndexFunc(keys, func(k Key) bool { return !isRepeatable(k.Expr) || !ExprColumns(k.Expr).isSubsetOf(columns) })
	if n < 0 {
		return keys
	}
	return keys[:n:n]
}

// columnKeys returns the first sort keys that are columns.
func columnKeys(keys []Key) []Key {
	if n := slices.IndexFunc(keys, func(k Key) bool { return k.Expr.Op != Column }); n >= 0 {
		return keys[:n:n]
	}
	return keys
}

// commonKeys returns in how many leading keys two orders agree.
func commonKeys(a, b []Key) (n int) {
	for n < min(len(a), len(b)) && a[n].Desc == b[n].Desc && a[n].First == b[n].First && a[n].Expr.Same(b[n].Expr) {
		n++
	}
	return n
}

// orderedFilter is ordered for a filter.
func (d *distributor) orderedFilter(r *Filter, g goal) *orderedPlan {
	if f, _ := r.rankBound(); f != nil { // a goal of its own, which also knows where to stop
		return nil
	}
	if s, ok := r.Input.(*Scan); ok {
		conds := Conjuncts(r.Cond)
		own := slices.DeleteFunc(slices.Clone(conds), isTestedPerRow)
		if len(own) == len(conds) {
			return d.orderedTable(r, s, conds, g)
		}
		r = &Filter{addFilter(s, own), Conjunction(slices.DeleteFunc(slices.Clone(conds), func(c *Expr) bool { return !isTestedPerRow(c) }))}
	}
	below := g.filtered(d.rows(r.Input), d.rows(r))
	if _, ranks := r.Input.(*Window); ranks { // those that pass are spread evenly
		below.rarity = g.rarity
	}
	p := d.orderedRowwise(r, g, below)
	if p != nil && len(g.keys) > 0 && OwnCalls(r)&effects != 0 { // as PostgreSQL's index scan, it stops its calls at the last row
		p.required = true
	}
	return p
}

// isTestedPerRow reports whether the session's node must test a condition, and only for the rows that are needed.
func isTestedPerRow(c *Expr) bool {
	return IsVolatile(c) || staysOnSessionNode(c) || slices.ContainsFunc(subqueries(c), isCorrelated)
}

// orderedProjection is ordered for a projection.
func (d *distributor) orderedProjection(r *Project, g goal) *orderedPlan {
	if len(g.keys) > 0 && OwnCalls(r)&effects != 0 { // a sort above has all rows computed
		return nil
	}
	substitution := make(map[ID]*Expr, len(r.Columns))
	for _, c := range r.Columns {
		substitution[c.ID] = c.Expr
	}
	keys := mapKeys(g.keys, func(e *Expr) *Expr { return Substitute(e, substitution) })
	below := g.withKeys(leadingKeys(keys, OutputSet(r.Input)))
	if callsVolatile(r) { // also for the rows that OFFSET skips
		below.limit = nil
	}
	return d.orderedRowwise(r, g, below)
}

// orderedRowwise is ordered for an operator that handles each row by itself, and keeps their order. below is the goal of its input. If
// possible it stays above the chunks, where it gets only the rows that are asked for.
func (d *distributor) orderedRowwise(r Rel, g, below goal) *orderedPlan {
	if len(g.keys) > 0 && len(below.keys) == 0 {
		return nil
	}
	in := r.Inputs()[0]
	if below.open = (g.open || len(below.keys) < len(g.keys)) && !callsVolatile(r); !below.open {
		p := d.finish(d.ordered(in, below), in, below)
		if p == nil {
			return nil
		}
		defer func(outer Rel) { d.outer = outer }(d.outer)
		d.outer = p.chunk
		p.cost += d.workPerRow(r) * p.rows
		return d.resume(p, rebuild(r, func(Rel) Rel { return p.source }, d.distributeSubqueries), r, g, len(below.keys))
	}
	below.limit = nil
	p := d.ordered(in, below)
	if p != nil {
		_, isProjection := r.(*Project)
		p.body, p.keepsRows, p.oneToOne = withInput(r, p.body), p.keepsRows && isProjection, p.oneToOne && isProjection
	}
	return p
}

// orderedSort is ordered for a sort, whose keys become the goal of its input.
func (d *distributor) orderedSort(r *Sort, g goal) *orderedPlan {
	n := commonKeys(g.keys, r.Keys)
	if n == 0 && len(g.keys) > 0 || callsVolatile(r) {
		return nil
	}
	below := g.withKeys(g.keys[:n])
	below.keys, below.open = r.Keys, false
	p := d.finish(d.ordered(r.Input, below), r.Input, below)
	if p == nil {
		return nil
	}
	return d.resume(p, p.source, r, g, n)
}

// orderedGroups is ordered for an operator r that handles each group of rows of in by itself. over returns it for another input. If the
// goal has no order, any grouping column will do.
func (d *distributor) orderedGroups(r, in Rel, group []ID, g goal, over func(in Rel) Rel) *orderedPlan {
	below := g.scaled(d.rows(in), d.rows(r))
	if below.open = true; g.count == nil {
		below.minShare = cursorShare
	}
	orders := [][]Key{leadingKeys(g.keys, newColumnSet(group))}
	if len(g.keys) == 0 {
		for _, id := range group {
			orders = append(orders, []Key{{Expr: ColumnRef(id, ColumnType(in, id))}})
		}
	}
	var best *orderedPlan
	for _, below.keys = range orders {
		if len(below.keys) == 0 {
			continue
		}
		if p := d.ordered(in, below); p != nil {
			p.body, p.grouped, p.keepsRows, p.oneToOne = over(p.body), true, p.keepsRows && p.unique, false
			best = d.cheaperPlan(best, p, g)
		}
	}
	return best
}

// orderedUnion is ordered for UNION ALL. It merges its sides, one of which may have to be read and sorted first.
func (d *distributor) orderedUnion(r *Set, g goal) *orderedPlan {
	keys := columnKeys(g.keys)
	if len(keys) == 0 && len(g.keys) > 0 {
		return nil
	}
	below := g.withKeys(keys)
	below.limit, below.open = nil, false
	sides := [2]Rel{r.Left, r.Right}
	var goals [2]goal
	for i, side := range sides {
		columns := side.Outputs()
		goals[i] = below
		goals[i].keys = mapKeys(keys, func(e *Expr) *Expr { return ColumnRef(columns[slices.Index(r.Columns, e.ID)], e.Type) })
	}
	p := d.orderedSides(sides, goals, r.Columns, len(keys) == 0)
	if p == nil {
		return nil
	}
	if both, ok := p.source.(*Set); ok && len(keys) > 0 {
		p.source = &Merge{*both, keys}
	}
	return d.resume(p, p.source, r, g, len(keys))
}

// orderedSides returns a finished plan for the UNION ALL of two operators, each sorted by its goal. With inTurn the second is only read
// after the first. It returns nil if both are better read in full.
func (d *distributor) orderedSides(sides [2]Rel, goals [2]goal, columns []ID, inTurn bool) *orderedPlan {
	plans := [2]*orderedPlan{d.firstRows(sides[0], goals[0]), d.firstRows(sides[1], goals[1])}
	if plans[0] == nil && plans[1] == nil {
		return nil
	}
	both := new(orderedPlan)
	for i, p := range plans {
		if p == nil {
			p = &orderedPlan{source: d.sortedRows(sides[i], goals[i].keys, goals[i].enough()), startup: d.work(sides[i])}
			plans[i] = p
		}
		if all := d.rows(sides[0]); i == 0 || !inTurn || goals[0].rows(all) >= all {
			both.cost, both.startup = both.cost+p.cost, both.startup+p.startup
		}
		both.pages, both.guesses, both.joins = append(both.pages, p.pages...), both.guesses || p.guesses, both.joins || p.joins
	}
	both.source = &Set{Union, plans[0].source, plans[1].source, columns}
	return both
}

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
	if p.joins && g.count == nil {
		large := &Chunk{Columns: p.chunk.Columns, Types: p.chunk.Types, rows: 4 * LargeChunkRows}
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
