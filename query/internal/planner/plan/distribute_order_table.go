package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// The keys of a table and of its indexes are stored in ascending order with nulls last, and are read forwards or backwards. Other orders take
// more than one pass: nulls at the other end are a range of their own, and columns in the other direction are read group by group.

// A filteredTable is a table with its conditions.
type filteredTable struct {
	table Rel // the scan, with its filter if it has one
	scan  *Scan
	// conds are those that a fragment can test if it gets the values given. original has their forms without these parameters, and later the others.
	conds, original, later, given []*Expr
}

// An orderPath is a way to read the rows of a filteredTable in the order of the primary key or of an index.
type orderPath struct {
	*indexPath
	search *filteredTable
	index  *catalog.Index // nil for the primary key
	// columns are those of the stored key, and stored their values in terms of the table. The first uniqueAt of them identify a row.
	columns  []int
	stored   []*Expr
	uniqueAt int
	// pushed are the conditions that are tested with the keys, and residual those that need the row. With exact, all rows in the key ranges pass.
	pushed, residual []*Expr
	exact            bool
	// from has the rows of the index. bounded is how many are in the key ranges, and passed how many of these pass pushed.
	from            Rel
	bounded, passed float64
}

func (p *orderPath) isPrimaryKey() bool { return p.index == nil }

// A keyMatch says how far a stored key has the order of a goal.
type keyMatch struct {
	sorted    int   // leading keys of the goal
	positions []int // in the stored key, of those that are not constant
	desc      bool
	turn      int // the position from which the direction is the other one; 0: none
	unique    bool
}

// orderedTable is ordered for a table, which is the scan s with some conditions.
func (d *distributor) orderedTable(table Rel, s *Scan, conds []*Expr, g goal) (best *orderedPlan) {
	if f, ok := table.(*Filter); ok && isUniqueLookup(f) {
		return nil
	}
	t := d.newFilteredTable(table, s, conds)
	if len(g.keys) > 0 && !t.hasNullsOf(g.keys[0]) {
		return d.orderedAroundNulls(t, conds, g)
	}
	// The rows that an inverted index finds are too hard to estimate to look for them elsewhere.
	searches := d.tokenMatcher(s, t.conds, IsKeyValue) != nil
	all, bestIsSafe := d.work(table), false
	for _, path := range d.orderPaths(t) {
		if searches && !path.exact {
			continue
		}
		var p *orderedPlan
		for _, m := range path.matches(g.keys) {
			p = d.cheaperPlan(p, d.pagedPlan(path, m, g), g)
		}
		if p == nil {
			continue
		}
		// Other paths may pass any number of rows that fail the conditions, such as the finished jobs of a queue.
		if safe := path.exact && (!p.keepsTies(g) || p.tieRows <= fewMatches) && d.totalCost(p, g) < all; safe && !bestIsSafe {
			best, bestIsSafe = p, true
		} else if safe == bestIsSafe {
			best = d.cheaperPlan(best, p, g)
		}
	}
	return best
}

func (d *distributor) newFilteredTable(table Rel, s *Scan, conds []*Expr) *filteredTable {
	t := &filteredTable{table: table, scan: s}
	var given fragment
	for _, c := range conds {
		if e, ok := d.precomputeCondition(&given, c, s); ok {
			t.conds, t.original = append(t.conds, e), append(t.original, c)
		} else {
			t.later = append(t.later, c)
		}
	}
	t.given = given.Given
	return t
}

// sortOperand returns the expression without the casts that keep the order of values.
func sortOperand(e *Expr) *Expr { return WithoutWidening(WithoutRelabels(e)) }

func isSameOperand(a, b *Expr) bool {
	return a.Op == Column && b.Op == Column && a.ID == b.ID || a.Same(b)
}

// isFixed reports whether an expression has one value in all rows that are found.
func (t *filteredTable) isFixed(e *Expr) bool {
	return IsKeyValue(e) || slices.ContainsFunc(t.conds, func(c *Expr) bool {
		is := func(i int) bool { return isSameOperand(sortOperand(c.Args[i]), e) }
		return c.Op == IsNull && is(0) || c.Op == Compare && c.Test == Equal && (is(0) && IsKeyValue(c.Args[1]) || is(1) && IsKeyValue(c.Args[0]))
	})
}

// isNeverNull reports whether no row that is found has a null for an expression.
func (t *filteredTable) isNeverNull(e *Expr) bool {
	return isNeverNull(e, notNullColumns(t.table)) || slices.ContainsFunc(t.conds, func(c *Expr) bool {
		return c.Op == Not && c.Args[0].Op == IsNull && isSameOperand(sortOperand(c.Args[0].Args[0]), e)
	})
}

// hasNullsOf reports whether a stored key would have its nulls where a sort key wants them.
func (t *filteredTable) hasNullsOf(k Key) bool {
	return k.First == k.Desc || t.isNeverNull(sortOperand(k.Expr)) || t.isFixed(sortOperand(k.Expr))
}

// orderedAroundNulls is orderedTable for a first key that wants its nulls at the other end. It reads them separately.
func (d *distributor) orderedAroundNulls(t *filteredTable, conds []*Expr, g goal) *orderedPlan {
	lead := g.keys[0]
	stored := []Key{{lead.Expr, lead.Desc, lead.Desc}}
	inFragment := isRepeatable(lead.Expr) && !hasCall(lead.Expr, func(e *Expr) bool { return e.Func.Local || e.Func.Session })
	if !inFragment || !slices.ContainsFunc(d.orderPaths(t), func(p *orderPath) bool { return p.matches(stored) != nil }) {
		return nil
	}
	isNull := &Expr{Op: IsNull, Type: Boolean, Args: []*Expr{sortOperand(lead.Expr)}}
	sides := [2]Rel{addFilter(t.scan, append(slices.Clip(conds), Negation(isNull))), addFilter(t.scan, append(slices.Clip(conds), isNull))}
	if lead.First {
		sides[0], sides[1] = sides[1], sides[0]
	}
	below := g
	below.limit, below.open = nil, false
	p := d.orderedSides(sides, [2]goal{below, below}, t.scan.Outputs(), true)
	if p == nil {
		return nil
	}
	return d.resume(p, p.source, t.table, g, len(g.keys))
}

// orderPaths returns the paths by the primary key, and by each index that has all rows of a search.
func (d *distributor) orderPaths(t *filteredTable) []*orderPath {
	s := t.scan
	byKey := &indexPath{scan: s, entries: s.Table, covering: true}
	byKey.bound(t.conds, IsKeyValue)
	list := []*orderPath{d.newOrderPath(t, byKey, nil, s)}
	for i := range s.Table.Indexes {
		x := &s.Table.Indexes[i]
		if w, _, from := d.indexCandidate(s, x, t.conds); w != nil {
			list = append(list, d.newOrderPath(t, w, x, from))
		}
	}
	return list
}

// newOrderPath returns the path for the results of indexCandidate. x is nil for the primary key.
func (d *distributor) newOrderPath(t *filteredTable, w *indexPath, x *catalog.Index, from Rel) *orderPath {
	p := &orderPath{indexPath: w, search: t, index: x, from: from, pushed: slices.Clip(w.conds), residual: slices.Clip(t.later), exact: t.later == nil}
	p.describeKey(d)
	var inEntries ColumnSet
	for i, id := range t.scan.Columns {
		if id != 0 && w.entries.HasExactValue(i) {
			inEntries.Add(id)
		}
	}
	partial, _ := from.(*Filter)
	for i, c := range w.all {
		switch {
		case slices.Contains(w.conds, c) || partial != nil && IsImplied(c, Conjuncts(partial.Cond)):
		case w.covering || (ExprColumns(c).isSubsetOf(inEntries) && !canFailByRow(c)):
			p.pushed, p.exact = append(p.pushed, c), false
		default:
			p.residual, p.exact = append(p.residual, t.original[i]), false
		}
	}
	return p
}

// describeKey sets the fields for the stored key.
func (p *orderPath) describeKey(d *distributor) {
	s, x := p.search.scan, p.index
	var expressions []*Expr
	if p.columns = p.entries.Key; x != nil && x.Unique {
		p.columns = slices.Concat(p.columns, p.entries.Owned)
	}
	if x != nil && len(x.Expressions) > 0 {
		expressions, _ = d.indexExpressions(s, x)
	}
	for i, column := range p.columns {
		if x != nil && i < len(x.Columns) && x.Columns[i] < 0 {
			p.stored = append(p.stored, sortOperand(expressions[-x.Columns[i]-1]))
		} else {
			p.stored = append(p.stored, ColumnRef(p.scan.Columns[column], p.entries.Columns[column].Type))
		}
	}
	p.uniqueAt = len(p.stored)
	if x != nil && x.Unique && !slices.ContainsFunc(p.stored[:len(x.Columns)], func(e *Expr) bool { return !p.search.isNeverNull(e) }) {
		p.uniqueAt = len(x.Columns)
	}
}

// matches returns the ways in which a path can serve some sort keys.
func (p *orderPath) matches(keys []Key) (list []keyMatch) {
	m := p.match(keys, false)
	if m.positions == nil && (m.sorted < len(keys) || !p.isPrimaryKey() && p.conds == nil && p.index.Condition == "") {
		return nil
	}
	if turned := p.match(keys, true); turned.turn > 0 {
		return []keyMatch{m, turned}
	}
	return []keyMatch{m}
}

// match compares some sort keys with the stored key. With mayTurn they can change their direction once.
func (p *orderPath) match(keys []Key, mayTurn bool) (m keyMatch) {
	at := 0
	isKnown := func(e *Expr) bool {
		return p.search.isFixed(e) || slices.ContainsFunc(p.stored[:at], func(s *Expr) bool { return isSameOperand(s, e) })
	}
	for ; ; m.sorted++ {
		for at < len(p.stored) && isKnown(p.stored[at]) {
			at++
		}
		if m.unique = at >= p.uniqueAt; m.unique || m.sorted == len(keys) {
			m.sorted = len(keys)
			return m
		}
		k := keys[m.sorted]
		e := sortOperand(k.Expr)
		if isKnown(e) {
			continue
		}
		if m.positions == nil {
			m.desc = k.Desc
		}
		turns := k.Desc != m.desc != (m.turn > 0)
		if !isSameOperand(e, p.stored[at]) || !p.search.hasNullsOf(k) || turns && (!mayTurn || m.turn > 0) {
			return m
		}
		if turns {
			m.turn = at
		}
		m.positions, at = append(m.positions, at), at+1
	}
}

// pagedPlan returns the plan that reads a path in pages. Its body looks up the rows of index entries.
func (d *distributor) pagedPlan(path *orderPath, m keyMatch, g goal) *orderedPlan {
	t := path.search
	found := max(d.rows(t.table), 1)
	path.bounded, path.passed = max(d.rows(addFilter(path.from, withPrefixRanges(path.conds))), found), found
	if path.residual != nil {
		path.passed = max(d.rows(addFilter(path.from, withPrefixRanges(path.pushed))), found)
		g = g.filtered(path.passed, found)
	}
	pages := d.pagesOf(path, m)
	p := &orderedPlan{path: path, paths: []*orderPath{path}, pages: []*Pages{pages}, sorted: m.sorted, unique: m.unique, guesses: m.turn > 0}
	p.begin(pages, pages.Scan, g, path.passed)
	pages.First, pages.rows = p.demand, p.rows
	p.cost, p.startup = costEntry*path.bounded*p.rows/path.passed, costSeek*float64(path.bucketsPerSeek())
	for _, at := range m.positions {
		p.order = append(p.order, pages.Page.Order[at])
	}
	if m.positions != nil {
		p.tieRows = d.rowsPerPrefix(path, m.positions[len(m.positions)-1]+1)
	}
	if m.turn > 0 { // each group takes a request for its value, and one for its rows
		p.startup = (p.startup + costPage) * (1 + 2*p.rows/d.rowsPerPrefix(path, m.turn))
	}
	if !path.covering {
		if g.limit != nil && !p.keepsTies(g) {
			p.chunk.rows = min(p.rows, d.rows(&Limit{Input: t.table, Count: g.limit.Count}))
		}
		p.body, p.chunk.entries = d.rowsOfChunk(path, p.chunk, pages.Scan), path.entries
	}
	if path.residual != nil {
		p.body, p.keepsRows, p.oneToOne = addFilter(p.body, path.residual), false, false
	}
	return p
}

// rowsOfChunk returns the rows for a chunk of index entries. It looks them up, unless the conditions give a value to each column that the
// entries lack, as those of a partial index often do.
func (d *distributor) rowsOfChunk(path *orderPath, chunk *Chunk, entries *Scan) Rel {
	s, known := path.search.scan, &Project{Input: chunk}
	for i, id := range s.Columns {
		var e *Expr
		switch column := ColumnRef(id, s.Table.Columns[i].Type); {
		case id == 0:
			continue
		case entries.Columns[i] != 0 && path.entries.HasExactValue(i):
			e = ColumnRef(entries.Columns[i], column.Type)
		case path.residual == nil: // otherwise an entry may fail the condition
			e = impliedValue(column, path.search.conds)
		}
		if e == nil {
			rows, primaryKey, sameKey := d.rowsOfEntries(s, entries)
			fetch := d.newLookup(&Join{Left: chunk, Right: rows, On: sameKey}, chunk, rows, nil, primaryKey)
			fetch.Columns = s.Outputs()
			return fetch
		}
		known.Columns = append(known.Columns, Computed{id, e})
	}
	return known
}

// impliedValue returns the constant that a column has in all rows that pass some conditions, nil if they do not tell.
func impliedValue(column *Expr, conds []*Expr) *Expr {
	is := func(e *Expr) bool { return isSameOperand(WithoutRelabels(e), column) }
	for _, c := range conds {
		switch {
		case is(c), c.Op == Not && is(c.Args[0]):
			return constantFor(column, value.NewBool(c.Op != Not))
		case c.Op == IsNull && is(c.Args[0]):
			return constantFor(column, value.Value{})
		case c.Op == Compare && c.Test == Equal && is(c.Args[0]) && c.Args[1].Op == Constant:
			if k := column.Kind(); c.Args[1].Kind() == k && k.Exact() && !column.Type.Fixed {
				return constantFor(column, c.Args[1].Value)
			}
		}
	}
	return nil
}

// rowsPerPrefix estimates how many rows that a path returns agree in the first n columns of its key.
func (d *distributor) rowsPerPrefix(p *orderPath, n int) float64 {
	var keys []Key
	for _, column := range p.columns[:n] {
		if id := p.scan.Columns[column]; id != 0 {
			keys = append(keys, Key{Expr: ColumnRef(id, p.entries.Columns[column].Type)})
		}
	}
	return min(d.rowsPerValue(p.from, keys), p.passed)
}

// pagesOf returns the Pages of a path. The entries of an index that is not covering get columns of their own.
func (d *distributor) pagesOf(path *orderPath, m keyMatch) *Pages {
	s, substitution := &Scan{Table: path.entries, Columns: make([]ID, len(path.scan.Columns))}, map[ID]*Expr{}
	if path.covering {
		copy(s.Columns, path.scan.Columns)
	}
	pages := &Pages{Scan: s, Columns: s.Outputs(), Merged: m.positions != nil, Lead: m.turn}
	keys := make([]*Expr, len(path.columns))
	for i, column := range path.columns {
		if s.Columns[column] == 0 {
			s.Columns[column] = d.newID()
		}
		keys[i] = ColumnRef(s.Columns[column], s.Table.Columns[column].Type)
		substitution[path.scan.Columns[column]] = keys[i]
	}
	if !path.covering {
		pages.Columns = s.Outputs()
	}
	in := addFilter(s, MapExprs(path.pushed, func(c *Expr) *Expr { return Substitute(c, substitution) }))
	given := path.search.given
	page := func(desc bool) *Gather {
		order := make([]Key, len(keys))
		for i, e := range keys {
			order[i] = Key{e, desc, desc}
		}
		size := &Expr{Op: Param, Type: bigintConstant(0).Type, N: d.params + len(given) + 1}
		return &Gather{Input: &Limit{Input: &Sort{in, order}, Count: size}, Group: s.Table.Group, Order: order, Given: given}
	}
	if pages.Page = page(m.desc); m.turn > 0 {
		pages.Turned = page(!m.desc)
	}
	pages.NullsDiffer = path.index != nil && path.index.Unique && !path.index.NullsNotDistinct
	return pages
}

// KeysInOrder returns how many of the leading sort keys are the leading columns of a key of a scan's table, all ascending or all
// descending. Keys have nulls last.
func KeysInOrder(s *Scan, key []int, keys []Key) (n int) {
	for ; n < min(len(key), len(keys)); n++ {
		k, column := &keys[n], key[n]
		if k.Expr.Op != Column || k.Expr.ID != s.Columns[column] || k.Desc != keys[0].Desc || (k.First != k.Desc && !s.isNeverNull(column)) {
			break
		}
	}
	return n
}
