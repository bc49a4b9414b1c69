package plan

import "slices"

// A table can be searched by its primary key, by an index, or by inverted indexes. If the branches of an OR need different ones, each
// finds primary keys, and the rows of their union are looked up: PostgreSQL's BitmapOr. Filters and joins choose among the same paths.
// They differ in the values that can bound a path, and in their units of cost.

// maxUnionBranches bounds the branches of an OR that are planned one by one.
const maxUnionBranches = 64

// A tableSearch finds the paths to the rows of a table.
type tableSearch struct {
	distributor *distributor
	scan        *Scan
	// outer are the columns of the rows for each of which a join searches, nil for a filter.
	outer ColumnSet
	cost  func(*indexPath) float64
}

// cheapest returns the cheapest of the paths that some conditions narrow and that pass a test, nil if there is none. The primary key wins
// a tie.
func (t *tableSearch) cheapest(conds []*Expr, test func(*indexPath) bool) (best *indexPath) {
	s, isValue := t.scan, valuesOf(t.outer)
	consider := func(w *indexPath, from Rel) {
		// A partial index needs no bounds. Without statistics, a range of an index may well have most of its rows.
		if _, partial := from.(*Filter); w == nil || w.conds == nil && !partial || t.distributor.rows == nil && w.fixed == 0 && w.entries.Index != 0 || !test(w) {
			return
		}
		w.matches = t.matches(w, from)
		if w.cost = t.cost(w); best == nil || w.cost < best.cost {
			best = w
		}
	}
	byKey := &indexPath{scan: s, entries: s.Table, covering: true}
	byKey.bound(conds, isValue)
	if consider(byKey, s); best != nil && byKey.ranges.Single == len(s.Table.Key) {
		return best // it has one row at most
	}
	for i := range s.Table.Indexes {
		w, _, from := t.distributor.indexCandidateFor(s, &s.Table.Indexes[i], conds, isValue)
		consider(w, from)
	}
	if m := t.distributor.tokenMatcher(s, conds, isValue); m != nil {
		consider(&indexPath{scan: s, entries: s.Table, covering: true, tokens: m.found, conds: m.conds}, s)
	}
	return best
}

// matches estimates the entries that a path finds, for a join with one outer row. from has all its entries.
func (t *tableSearch) matches(w *indexPath, from Rel) float64 {
	if t.distributor.rows == nil {
		return 0
	}
	estimate := func(conds []*Expr) float64 {
		if t.outer == nil {
			return t.distributor.rows(addFilter(from, conds))
		}
		return t.distributor.rows(&Join{Left: &Values{Rows: [][]*Expr{nil}}, Right: from, On: Conjunction(conds)})
	}
	var n float64
	if w.tokens != nil {
		n = estimate(w.conds)
	} else {
		n = w.ranges.rows(estimate)
	}
	// Statistics say nothing about such searches. If they find too much, a batch reads the table once, as another join would.
	if t.outer != nil && (w.tokens != nil || w.ranges.hasUnknownWidth()) {
		return min(n, fewMatches)
	}
	return n
}

// cheapestUnion returns the cheapest union of paths for an OR among the conditions, nil if there is none.
func (t *tableSearch) cheapestUnion(conds []*Expr) (best *indexPath) {
	if len(t.scan.Table.Indexes) == 0 {
		return nil
	}
	for i, c := range conds {
		if c.Op != Or || len(c.Args) > maxUnionBranches {
			continue
		}
		if column, _ := RestrictionOf(t.scan, c, valuesOf(t.outer)); column >= 0 {
			continue
		}
		if w := t.union(c, slices.Concat(conds[:i], conds[i+1:])); w != nil && (best == nil || w.cost < best.cost) {
			best = w
		}
	}
	return best
}

// union returns the union of the cheapest paths for the branches of an OR. It is nil if a branch has none, or one path serves all.
func (t *tableSearch) union(or *Expr, others []*Expr) *indexPath {
	var paths []*indexPath
	var branches [][]*Expr // by path
	for _, branch := range or.Args {
		w := t.cheapest(slices.Concat(others, Conjuncts(branch)), func(*indexPath) bool { return true })
		if w == nil {
			return nil
		}
		if i := slices.IndexFunc(paths, w.readsSameAs); i >= 0 {
			branches[i] = append(branches[i], branch)
		} else {
			paths, branches = append(paths, w), append(branches, []*Expr{branch})
		}
	}
	if len(paths) == 1 {
		return nil
	}
	u := &indexPath{scan: t.scan, entries: t.scan.Table, union: paths}
	for i, list := range branches {
		if len(list) > 1 {
			if paths[i] = t.cheapest(append(slices.Clip(others), &Expr{Op: Or, Type: Boolean, Args: list}), paths[i].readsSameAs); paths[i] == nil {
				return nil
			}
		}
		w := paths[i]
		w.covering = false
		u.cost, u.matches, u.conds = u.cost+t.cost(w), u.matches+w.matches, append(u.conds, w.conds...)
	}
	return u
}

// readsSameAs reports whether two paths are of the same key, or both of inverted indexes.
func (w *indexPath) readsSameAs(o *indexPath) bool {
	return w.entries.Index == o.entries.Index && (w.tokens == nil) == (o.tokens == nil)
}

// dependsOn reports whether some columns of other rows bound a path.
func (w *indexPath) dependsOn(outer ColumnSet) bool {
	switch {
	case w.union != nil:
		return slices.ContainsFunc(w.union, func(part *indexPath) bool { return part.dependsOn(outer) })
	case w.tokens != nil:
		return ExprColumns(Conjunction(w.conds)).Intersects(outer)
	}
	return w.ranges.dependOn(outer)
}

// filterUnion returns the union of paths for the conditions of a filter, nil if there is none that is cheaper than a full scan.
func (d *distributor) filterUnion(s *Scan, conds []*Expr) *indexPath {
	if !slices.ContainsFunc(conds, func(c *Expr) bool { return c.Op == Or }) {
		return nil
	}
	t := &tableSearch{distributor: d, scan: s, cost: func(w *indexPath) float64 {
		if d.rows == nil {
			return 1 + w.guessedCost()
		}
		return float64(w.bucketsPerSeek()*costSeek) + w.matches*(costEntry+costFetch)
	}}
	w := t.cheapestUnion(conds)
	if x, _ := UniqueKeysOf(s, conds, IsKeyValue); w == nil || x != nil || d.rows != nil && !w.beatsScan(d.rows(s)) {
		return nil
	}
	return w
}

// readUnion plans the read of a table by a union of paths. read plans the scan of a path's entries with its conditions in their terms.
// f is the filter of the rows, or nil.
func (d *distributor) readUnion(s *Scan, paths []*indexPath, f *Filter, read func(w *indexPath, entries *Scan, conds []*Expr) Rel) Rel {
	var keys Rel
	for _, w := range paths {
		entries, conds := d.entriesOf(w)
		d.addPrimaryKey(s, entries)
		columns := make([]ID, len(s.Table.Key))
		for i, column := range s.Table.Key {
			columns[i] = entries.Columns[column]
		}
		branch := &Project{Input: read(w, entries, conds)}
		for i, id := range columns {
			branch.Columns = append(branch.Columns, Computed{id, ColumnRef(id, s.Table.Columns[s.Table.Key[i]].Type)})
			columns[i] = d.newID()
		}
		if keys == nil {
			keys = branch
		} else {
			keys = &Set{Kind: Union, Left: keys, Right: branch, Columns: columns}
		}
	}
	found := &Scan{Table: s.Table, Columns: make([]ID, len(s.Columns))}
	for i, id := range keys.Outputs() {
		found.Columns[s.Table.Key[i]] = id
	}
	return d.fetchRows(s, &Aggregate{Input: keys, Group: keys.Outputs()}, found, f)
}

// entriesOf returns the scan of a path with new columns, and in their terms the conditions that need no other columns of the table.
func (d *distributor) entriesOf(w *indexPath) (*Scan, []*Expr) {
	if w.tokens == nil {
		entries, cond := d.indexEntries(w.scan, w.entries, w.entryConditions())
		if cond == nil {
			return entries, nil
		}
		return entries, Conjuncts(cond)
	}
	mapping, cond := columnMapping{}, Conjunction(w.conds)
	rows, needed := &Scan{Table: w.scan.Table, Columns: make([]ID, len(w.scan.Columns))}, ExprColumns(cond)
	for i, id := range w.scan.Columns {
		if needed.Has(id) && id != 0 {
			rows.Columns[i] = d.newID()
			mapping[id] = rows.Columns[i]
		}
	}
	return rows, Conjuncts(mapping.expr(cond))
}

// gatherEntries plans the scan of a path's entries for a filter.
func (d *distributor) gatherEntries(w *indexPath, entries *Scan, conds []*Expr) Rel {
	if w.tokens != nil {
		entries.Search, entries.MaxFound = w.tokens, d.maxFound(w.scan, computedPerFetch)
	}
	return &Gather{Input: addFilter(entries, conds), Group: entries.Table.Group}
}

// fetchRows looks up the rows of a table for an operator that has their primary keys, as columns of entries. f is their filter, or nil.
func (d *distributor) fetchRows(s *Scan, keys Rel, entries *Scan, f *Filter) *Lookup {
	rows, primaryKey, sameKey := d.rowsOfEntries(s, entries)
	fetch := d.newLookup(&Join{Left: keys, Right: rows, On: sameKey}, keys, rows, f, primaryKey)
	fetch.Columns = s.Outputs()
	return fetch
}
