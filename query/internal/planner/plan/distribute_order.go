package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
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
const effects = CallsWriter | CallsEffect | CallsNextval | CallsLock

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

// ordered returns a plan that has the first rows of an operator in the order of a goal before it has read all. It returns nil if there is
// none. The caller must finish the plan.
func (d *distributor) ordered(r Rel, g goal) *orderedPlan {
	interrupt.Check(d.ctx)
	if !d.mayPlanGoals() {
		return nil
	}
	if p := d.orderedList(r, g); p != nil {
		return p
	}
	switch r := r.(type) {
	case *Scan:
		return d.orderedTable(r, r, nil, g)
	case *Filter:
		return d.cheaperPlan(d.orderedFilter(r, g), d.orderedDistinctOn(r, g), g)
	case *Project:
		return d.orderedProjection(r, g)
	case *ProjectSet:
		return d.orderedRowwise(r, g, g.withKeys(leadingKeys(g.keys, OutputSet(r.Input))).scaled(d.rows(r.Input), d.rows(r)))
	case *Limit:
		return d.orderedLimit(r, g)
	case *Sort:
		return d.orderedSort(r, g)
	case *Join:
		return d.orderedJoin(r, g)
	case *Aggregate:
		if !r.One && !callsVolatile(r) {
			whole := d.orderedGroups(r, r.Input, r.Group, g, func(in Rel) Rel { return withInput(r, in) })
			return d.cheaperPlan(whole, d.orderedDistinct(r, g), g)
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

// orderedList is ordered for a long list and a goal that wants its rows by their position. It returns nil for others. The plan is required,
// since a recursive query may have no end but the goal.
func (d *distributor) orderedList(r Rel, g goal) *orderedPlan {
	position := positionColumn(r)
	byPosition := position != 0 && len(g.keys) > 0 && !g.keys[0].Desc && keyColumn(g.keys[0].Expr) == position
	if !byPosition || !generatesRows(r, d.rows) || isCorrelated(r) {
		return nil
	}
	p := &orderedPlan{order: []Key{{Expr: ColumnRef(position, ColumnType(r, position))}}, sorted: 1, unique: true, required: true}
	p.begin(d.gatherRows(r), r, g, d.rows(r))
	return p
}

// positionColumn returns the column in which an operator numbers all its rows, 0 if there is none.
func positionColumn(r Rel) ID {
	switch r := r.(type) {
	case *ProjectSet:
		if isUniqueOn(r.Input, nil, false) {
			return r.Number
		}
	case *Window:
		if len(r.By)+len(r.Keys) == 0 && r.Funcs[0].Agg == nil && r.Funcs[0].Name == rowNumber {
			return r.Funcs[0].ID
		}
	}
	return 0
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
	if !g.open && len(below.keys) == len(g.keys) || callsVolatile(r) {
		return d.orderedAbove(r, g, below, len(below.keys))
	}
	below.limit, below.open = nil, true
	p := d.ordered(in, below)
	if p != nil {
		_, isProjection := r.(*Project)
		p.body, p.keepsRows, p.oneToOne = withInput(r, p.body), p.keepsRows && isProjection, p.oneToOne && isProjection
	}
	return p
}

// orderedAbove returns a plan in which an operator that streams reads the finished plan for the goal below. Its rows then have the first n keys of g.
func (d *distributor) orderedAbove(r Rel, g, below goal, n int) *orderedPlan {
	in := r.Inputs()[0]
	below.open = false
	p := d.finish(d.ordered(in, below), in, below)
	if p == nil {
		return nil
	}
	defer func(outer Rel) { d.outer = outer }(d.outer)
	d.outer = p.chunk
	p.cost += d.workPerRow(r) * p.rows
	return d.resume(p, rebuild(r, func(Rel) Rel { return p.source }, d.distributeSubqueries), r, g, n)
}

// orderedLimit is ordered for the limit of a subquery. One that is not much larger than the goal is better served by a goal of its own.
func (d *distributor) orderedLimit(r *Limit, g goal) *orderedPlan {
	below := g.scaled(1, 1)
	if r.isBarrier() {
		return d.orderedAbove(r, g, below, len(g.keys))
	}
	n, all := commonKeys(g.keys, sortKeysOf(r.Input)), d.rows(r)
	if n == 0 && len(g.keys) > 0 || all < 4*g.rows(all) || r.Offset != nil && !IsKeyValue(r.Offset) {
		return nil
	}
	if below.keys = nil; r.Offset != nil { // the Sort below decides which rows pass
		below.estimate += max(d.rows(r.Input)-d.rows(&Limit{Input: r.Input, Offset: r.Offset}), 0) / below.factor
	}
	return d.orderedAbove(r, g, below, n)
}

// sortKeysOf returns the keys of the Sort below the filters, projections and windows at the top of a plan, as far as it returns their columns.
func sortKeysOf(r Rel) []Key {
	switch r := r.(type) {
	case *Sort:
		return r.Keys
	case *Filter, *Project, *Window:
		return leadingKeys(sortKeysOf(r.Inputs()[0]), OutputSet(r))
	}
	return nil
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
		both.pages, both.paths = append(both.pages, p.pages...), append(both.paths, p.paths...)
		both.required = both.required || (p.required && len(p.pages) == 0) // see orderedList
		both.guesses, both.joins = both.guesses || p.guesses, both.joins || p.joins
	}
	both.source = &Set{Union, plans[0].source, plans[1].source, columns}
	return both
}
