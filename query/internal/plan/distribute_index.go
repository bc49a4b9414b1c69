package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// Access path selection. The entries of an index form a table of their own (catalog.Table.EntriesOf), so an index scan
// needs no operator of its own: it is a Scan of that table, and a Lookup of the rows by primary key unless the index is
// covering.
//
// RangesOf says which conditions bound it. The original filter stays above the index scan and tests all conditions again.

// The costs of an index scan, in rows of a full scan of the column store: to seek in a bucket, to read an index
// entry, and to look up its row.
const (
	costSeek  = 500
	costEntry = 50
	costFetch = 200
)

// An index that finds a few rows is used even if a scan of the small table would take less time. A scan puts the whole
// table into the read set, so that its transaction conflicts with every writer.
const (
	fewMatches      = 64
	fewMatchesShare = 0.05
)

// An indexPath is an index scan for a filter, with the conditions that bound it.
type indexPath struct {
	scan    *Scan // of the table, with the columns that the index computes
	entries *catalog.Table
	ranges  *KeyRanges
	conds   []*Expr // ranges.Conds
	// colocated is true if index entries are in the same bucket as their rows.
	colocated bool
	// covering is true if the index has all needed columns.
	covering bool
	fixed    int // leading columns of the index that the conditions fix
	cost     float64
}

// searchTable plans a filter of a table that an index or the primary key can serve. It returns an operator that runs in one place, or
// a fragment, or neither if the filter needs no more than a plain scan.
func (d *distributor) searchTable(f *Filter) (Rel, *fragment) {
	s, ok := f.Input.(*Scan)
	if !ok || isUniqueLookup(f) {
		return nil, nil
	}
	// Values that the session's node computes first are as good as parameters.
	var given fragment
	var conds, later []*Expr
	for _, c := range Conjuncts(f.Cond) {
		if e, ok := d.precomputeCondition(&given, c); ok {
			conds = append(conds, e)
		} else {
			later = append(later, d.distributeSubqueries(c))
		}
	}
	best := d.chooseIndex(f, conds, given.Given)
	if best == nil && !s.findsByKey(conds) {
		return nil, nil
	}
	in, part := d.readBy(s, best)
	if part == nil {
		if in = addFilter(in, conds); given.Given != nil {
			in = &WithParams{in, given.Given}
		}
		return addFilter(in, later), nil
	}
	if cond := Conjunction(conds); cond != nil {
		part.Input, part.Given = &Filter{d.withTokenSearch(part.Input, cond), cond}, given.Given
	}
	if later != nil {
		return &Filter{d.gather(part), Conjunction(later)}, nil
	}
	return nil, part
}

// chooseIndex returns the index for the conditions of a filter, nil if a scan or the primary key is better. given are the values of their
// last parameters.
func (d *distributor) chooseIndex(f *Filter, conds, given []*Expr) *indexPath {
	if estimate := d.rows; estimate != nil && given != nil {
		defer func() { d.rows = estimate }()
		d.rows = func(r Rel) float64 { return estimate(withValues(r, d.params, given)) }
	}
	s := f.Input.(*Scan) //nolint:forcetypeassert // the caller has checked it
	best := d.cheapestIndex(s, conds)
	if best != nil && (isKeyLookup(f, nil) || d.rows != nil && s.findsByKey(conds)) && !d.beatsKeyRange(best, s, conds) {
		return nil
	}
	return best
}

// withValues returns a filter with values in the place of the parameters after the first ones. It returns other operators unchanged.
func withValues(r Rel, first int, values []*Expr) Rel {
	f, ok := r.(*Filter)
	if !ok {
		return r
	}
	return &Filter{f.Input, f.Cond.Rewrite(func(e *Expr) *Expr {
		if e.Op == Param && e.N > first {
			return values[e.N-first-1]
		}
		return e
	})}
}

// findsByKey reports whether conditions bound the primary key.
func (r *Scan) findsByKey(conds []*Expr) bool { return r.rangesOf(r.Table.Key, conds).Conds != nil }

// readBy plans the read of a table through an index, or without one for nil.
func (d *distributor) readBy(s *Scan, w *indexPath) (Rel, *fragment) {
	switch {
	case w == nil:
		return d.distribute(s)
	case !w.covering:
		return d.scanIndex(s, w)
	}
	_, in := d.distribute(&Scan{Table: w.entries, Columns: w.scan.Columns})
	if !w.colocated {
		in.partitionedBy = nil
	}
	return nil, in
}

// cheapestIndex returns the best index scan for some conditions, nil if none is cheaper than a full scan.
func (d *distributor) cheapestIndex(s *Scan, conds []*Expr) (best *indexPath) {
	for i := range s.Table.Indexes {
		x := &s.Table.Indexes[i]
		if w, _, from := d.indexCandidate(s, x, conds); w != nil && d.indexPays(w, x, from) && (best == nil || w.cost < best.cost) {
			best = w
		}
	}
	return best
}

// indexCandidate returns the path for a scan of index x, without a cost. It is nil if the index cannot answer the query. It also returns
// the conditions in terms of the path's scan, and the rows that are in the index.
func (d *distributor) indexCandidate(s *Scan, x *catalog.Index, conds []*Expr) (w *indexPath, _ []*Expr, from Rel) {
	if from = s; x.Filling {
		return nil, nil, nil
	}
	if x.Computes() {
		if s, conds, from = d.computedIndexScan(s, x, conds); s == nil {
			return nil, nil, nil
		}
		x = s.Table.IndexByID(x.ID)
	}
	w = &indexPath{scan: s, entries: s.Table.EntriesOf(x), colocated: hasEntriesWithRows(d.divided, s.Table, x)}
	w.covering = len(x.Expressions) == 0 && s.coveredBy(w.entries)
	w.ranges = s.rangesOf(w.entries.Key, conds)
	w.conds, w.fixed = w.ranges.Conds, w.ranges.Fixed
	return w, conds, from
}

// indexPays sets the cost of a path. It returns false if the conditions do not bound the index, if a full
// scan is cheaper, or if they fix a whole unique key, which package exec looks up by itself. from has the rows that are
// in the index: with statistics, even a full scan of a partial index can pay. Without statistics, the conditions must fix
// the first column of the index.
func (d *distributor) indexPays(w *indexPath, x *catalog.Index, from Rel) bool {
	s := w.scan
	equal := w.fixed
	if len(w.conds) == 0 && x.Condition == "" || x.Unique && w.ranges.AreKeys() && !x.Computes() {
		return false // package exec looks up unique keys by itself
	}
	if d.rows == nil { // without statistics, assume that the index was created for such queries
		w.cost = 1 / float64(1+equal)
		return equal > 0
	}
	costPerRow := costEntry
	if !w.covering {
		costPerRow += costFetch
	}
	matches := d.rows(addFilter(from, withPrefixRanges(w.conds)))
	seeks := w.entries.Group.Buckets
	if w.colocated && !slices.ContainsFunc(s.Table.Shard, func(i int) bool { return !slices.Contains(w.entries.Key[:equal], i) }) {
		seeks = 1
	}
	w.cost = float64(seeks*costSeek) + matches*float64(costPerRow)
	table := from
	for len(table.Inputs()) > 0 {
		table = table.Inputs()[0]
	}
	all := d.rows(table)
	return w.cost < all || matches <= min(fewMatches, all*fewMatchesShare)
}

// prefixConditions returns the conditions that bound a scan of a key with these columns, and how many leading columns they fix.
func (r *Scan) prefixConditions(columns []int, conds []*Expr) (used []*Expr, fixed int) {
	k := r.rangesOf(columns, conds)
	return k.Conds, k.Fixed
}

// beatsKeyRange reports whether an index scan is cheaper than the range of the primary key that the conditions select.
func (d *distributor) beatsKeyRange(w *indexPath, s *Scan, conds []*Expr) bool {
	used, fixed := s.prefixConditions(s.Table.Key, conds)
	if d.rows == nil {
		return w.fixed > fixed
	}
	return w.cost < costSeek+costEntry*d.rows(addFilter(s, withPrefixRanges(used)))
}

// coveredBy reports whether an index has all needed columns.
func (r *Scan) coveredBy(entries *catalog.Table) bool {
	for i, id := range r.Columns {
		if id != 0 && !entries.HasExactValue(i) {
			return false
		}
	}
	return true
}

// hasIndexFor reports whether the conditions fix all columns of an index. It ignores expression and partial indexes, and
// those that are still being filled.
func (r *Scan) hasIndexFor(conds []*Expr) bool {
	return slices.ContainsFunc(r.Table.Indexes, func(x catalog.Index) bool {
		return !x.Filling && !x.Computes() && r.rangesOf(x.Columns, conds).Fixed == len(x.Columns)
	})
}

// boundsColumn reports whether a condition restricts a column (bounds), and whether to one value or a list of values (point).
func (r *Scan) boundsColumn(column int, c *Expr) (bounds, point bool) {
	at, by := RestrictionOf(r, c, isKeyValue)
	return at == column, at == column && by.Points != nil
}

// scanIndex plans a scan of the index entries of w, with a lookup of their rows in s. It returns a fragment if
// entries and rows are colocated, otherwise an operator that gathers both.
func (d *distributor) scanIndex(s *Scan, w *indexPath) (Rel, *fragment) {
	entries, cond := d.indexEntries(w.scan, w.entries, w.conds)
	rows, keys, sameKey := d.rowsOfEntries(s, entries)
	left := Rel(entries)
	if cond != nil {
		left = &Filter{entries, cond}
	}
	rows.Given = len(keys)
	j := &Lookup{Join: Join{Left: left, Right: rows, On: sameKey}, Keys: keys, Columns: s.Outputs()}
	if !w.colocated {
		j.Left, j.Right = &Gather{Input: j.Left, Group: w.entries.Group}, &Gather{Input: rows, Group: s.Table.Group}
		return j, nil
	}
	_, f := d.distribute(s)
	f.Input, f.Whole = j, true
	return nil, f
}

// indexLookupOption returns the cheapest way to join by lookups in an index, followed by lookups of the rows unless the
// index is covering. It returns nil if there is no suitable index.
func (d *distributor) indexLookupOption(r *Join, outer *joinInput, s *Scan, f *Filter, conds []*Expr) (best *joinOption) {
	if len(s.Table.Indexes) == 0 {
		return nil
	}
	outerColumns := OutputSet(outer.input)
	for i := range s.Table.Indexes {
		x := &s.Table.Indexes[i]
		if x.Computes() {
			continue
		}
		index := &Scan{Table: s.Table.EntriesOf(x), Columns: s.Columns}
		keys := index.keyExprs(outerColumns, conds)
		if x.Filling || keys == nil {
			continue
		}
		pairs := &Join{Left: outer.input, Right: s, On: Conjunction(index.keyConditions(index.Table.Key[:len(keys)], outerColumns, conds))}
		cost, ok := d.lookupCost(outer, pairs, s, index.lookupBuckets(len(keys)))
		if !ok {
			continue
		}
		construct := func(c *Join) (Rel, *fragment) { return d.newLookup(c, outer.gatherRows(d), index, f, keys), nil }
		if !s.coveredBy(index.Table) {
			if d.rows != nil {
				cost, _ = d.lookupCost(&joinInput{input: pairs, joinCostSide: joinCostSide{rows: d.rows(pairs), cost: cost}}, pairs, s, 1)
			}
			construct = func(c *Join) (Rel, *fragment) {
				return d.newIndexLookup(c, outer.gatherRows(d), s, f, index.Table, keys), nil
			}
		}
		if best == nil || cost < best.Cost {
			best = &joinOption{Alternative: Alternative{Cost: cost}, build: construct}
		}
	}
	return best
}

// newIndexLookup plans the join r as a lookup whose right side finds entries of an index by keys, and then their rows in the table s.
// entryTable holds the entries, and f is the filter on s, or nil.
func (d *distributor) newIndexLookup(r *Join, left Rel, s *Scan, f *Filter, entryTable *catalog.Table, keys []*Expr) *Lookup {
	entries, _ := d.indexEntries(s, entryTable, nil)
	rows, primaryKey, sameKey := d.rowsOfEntries(s, entries)
	l := d.newLookup(r, left, entries, nil, keys)
	fetch := d.newLookup(&Join{Left: entries, Right: rows, On: sameKey}, l.Right, rows, f, primaryKey)
	fetch.Columns, l.Right = s.Outputs(), fetch
	return l
}

// keyConditions returns the conditions that equate a listed column with an expression that uses only columns of the set.
func (r *Scan) keyConditions(list []int, available ColumnSet, conds []*Expr) (matching []*Expr) {
	for _, c := range conds {
		if slices.ContainsFunc(list, func(column int) bool {
			e := r.equalTo(column, c)
			return e != nil && ExprColumns(e).isSubsetOf(available)
		}) {
			matching = append(matching, c)
		}
	}
	return matching
}

// indexEntries returns a scan of an index with new columns, and the conditions rewritten to them, nil if there are none.
func (d *distributor) indexEntries(s *Scan, entryTable *catalog.Table, conds []*Expr) (*Scan, *Expr) {
	c, substitution := &Scan{Table: entryTable, Columns: make([]ID, len(s.Columns))}, map[ID]*Expr{}
	for _, i := range entryTable.Key {
		if id := s.Columns[i]; id != 0 && c.Columns[i] == 0 {
			c.Columns[i] = d.newID()
			substitution[id] = ColumnRef(c.Columns[i], s.Table.Columns[i].Type)
		}
	}
	if len(conds) == 0 {
		return c, nil
	}
	list := make([]*Expr, len(conds))
	for i, e := range conds {
		list[i] = Substitute(e, substitution)
	}
	return c, Conjunction(list)
}

// rowsOfEntries returns a scan that looks up the rows of index entries by their primary key, the key
// expressions, and the condition that the keys are equal. It adds the key columns to the scan of the entries.
func (d *distributor) rowsOfEntries(s, entries *Scan) (rows *Scan, keys []*Expr, sameKey *Expr) {
	rows = &Scan{Table: s.Table, Columns: slices.Clone(s.Columns)}
	var on []*Expr
	for _, i := range s.Table.Key {
		t := s.Table.Columns[i].Type
		for _, r := range []*Scan{entries, rows} {
			if r.Columns[i] == 0 {
				r.Columns[i] = d.newID()
			}
		}
		key := ColumnRef(entries.Columns[i], t)
		keys = append(keys, key)
		on = append(on, &Expr{Op: Compare, Type: Boolean, Args: []*Expr{ColumnRef(rows.Columns[i], t), key}})
	}
	return rows, keys, Conjunction(on)
}

// newID allocates a column ID.
func (d *distributor) newID() ID {
	d.lastID++
	return d.lastID
}
