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

// An indexPath is an index scan, with the conditions that bound it. A tableSearch also has paths whose entries are the table's rows.
type indexPath struct {
	scan    *Scan // of the table, with the columns that the index computes
	entries *catalog.Table
	ranges  *KeyRanges
	conds   []*Expr // ranges.Conds
	all     []*Expr // the conditions that these are from
	// tokens is the search of inverted indexes that replaces ranges, and union has the paths that do. Both may be nil.
	tokens *TokenSearch
	union  []*indexPath
	// colocated is true if index entries are in the same bucket as their rows.
	colocated bool
	// covering is true if the index has all needed columns.
	covering bool
	fixed    int     // leading columns of the index that the conditions fix
	matches  float64 // estimated entries
	cost     float64
}

// bound sets the ranges of a path.
func (w *indexPath) bound(conds []*Expr, isValue func(*Expr) bool) {
	w.ranges = RangesOf(w.scan, w.entries.Key, conds, isValue)
	w.all, w.conds, w.fixed = conds, w.ranges.Conds, w.ranges.Fixed
}

// entryConditions returns the conditions that bound a path, and the others that an entry can fail before its row is read.
func (w *indexPath) entryConditions() []*Expr {
	var inKey ColumnSet
	for _, i := range w.entries.Key {
		inKey.Add(w.scan.Columns[i])
	}
	conds := slices.Clip(w.conds)
	for _, c := range w.all {
		if IsLeakproof(c) && ExprColumns(c).isSubsetOf(inKey) && !slices.Contains(conds, c) {
			conds = append(conds, c)
		}
	}
	return conds
}

// bucketsPerSeek returns in how many buckets each range of a path is.
func (w *indexPath) bucketsPerSeek() int {
	t := w.entries
	if t.Group.Buckets <= 1 || !slices.ContainsFunc(t.Shard, func(i int) bool { return !slices.Contains(t.Key[:w.fixed], i) }) {
		return 1
	}
	return t.Group.Buckets
}

// guessedCost orders paths without statistics. It assumes that an index was created for the conditions that fix its columns.
func (w *indexPath) guessedCost() float64 {
	if w.entries.Index == 0 && w.fixed > 0 {
		return 0
	}
	return 1 / float64(1+w.fixed)
}

// beatsScan reports whether a path with its cost and matches is better than a scan of a table with that many rows.
func (w *indexPath) beatsScan(rows float64) bool {
	return w.cost < rows || w.matches <= min(fewMatches, rows*fewMatchesShare)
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
		if e, ok := d.precomputeCondition(&given, c, s); ok {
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
	best := d.cheapestSearch(s, conds)
	if best != nil && (isKeyLookup(f, nil) || d.rows != nil && s.findsByKey(conds)) && !d.beatsKeyRange(best, s, conds) {
		return nil
	}
	if best != nil && !d.beatsUniqueKeys(best, s, Conjuncts(f.Cond)) {
		return nil
	}
	return best
}

// beatsUniqueKeys reports whether an index scan is cheaper than the keys of a unique index that conditions list, if they do. Package exec
// looks these up by itself.
func (d *distributor) beatsUniqueKeys(w *indexPath, s *Scan, conds []*Expr) bool {
	x, keys := UniqueKeysOf(s, conds, IsKeyValue)
	if x == nil || d.rows == nil {
		return x == nil
	}
	return w.cost < costSeek+costEntry*float64(len(keys.Values))+costFetch*d.rowsIn(keys, s)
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
	case w.union != nil:
		return d.readUnion(s, w.union, nil, d.gatherEntries), nil
	case !w.covering:
		return d.scanIndex(s, w)
	}
	_, in := d.distribute(&Scan{Table: w.entries, Columns: w.scan.Columns})
	if !w.colocated {
		in.partitionedBy = nil
	}
	return nil, in
}

// cheapestSearch is cheapestIndex, but may also return a union of paths.
func (d *distributor) cheapestSearch(s *Scan, conds []*Expr) *indexPath {
	best := d.cheapestIndex(s, conds)
	if union := d.filterUnion(s, conds); union != nil && (best == nil || union.cost < best.cost) {
		return union
	}
	return best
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
	return d.indexCandidateFor(s, x, conds, IsKeyValue)
}

// indexCandidateFor is indexCandidate with the test for the values that can bound the path.
func (d *distributor) indexCandidateFor(s *Scan, x *catalog.Index, conds []*Expr, isValue func(*Expr) bool) (w *indexPath, _ []*Expr, from Rel) {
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
	w.bound(conds, isValue)
	return w, conds, from
}

// indexPays sets the cost of a path. It returns false if the conditions do not bound the index, if a full
// scan is cheaper, or if they fix a whole unique key, which package exec looks up by itself. from has the rows that are
// in the index: with statistics, even a full scan of a partial index can pay. Without statistics, the conditions must fix
// the first column of the index.
func (d *distributor) indexPays(w *indexPath, x *catalog.Index, from Rel) bool {
	if len(w.conds) == 0 && x.Condition == "" || x.Unique && w.ranges.AreKeys() && !x.Computes() {
		return false // package exec looks up unique keys by itself
	}
	if d.rows == nil {
		w.cost = w.guessedCost()
		return w.fixed > 0
	}
	costPerRow := costEntry
	if !w.covering {
		costPerRow += costFetch
	}
	w.matches = d.rowsIn(w.ranges, from)
	w.cost = float64(w.bucketsPerSeek()*costSeek) + w.matches*float64(costPerRow)
	table := from
	for len(table.Inputs()) > 0 {
		table = table.Inputs()[0]
	}
	return w.beatsScan(d.rows(table))
}

// rowsIn estimates how many rows of an operator are in the ranges for a filter.
func (d *distributor) rowsIn(ranges *KeyRanges, from Rel) float64 {
	return ranges.rows(func(conds []*Expr) float64 { return d.rows(addFilter(from, conds)) })
}

// beatsKeyRange reports whether an index scan is cheaper than the range of the primary key that the conditions select.
func (d *distributor) beatsKeyRange(w *indexPath, s *Scan, conds []*Expr) bool {
	ranges := s.rangesOf(s.Table.Key, conds)
	if d.rows == nil {
		return w.fixed > ranges.Fixed
	}
	return w.cost < costSeek+costEntry*d.rowsIn(ranges, s)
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

// scanIndex plans a scan of the index entries of w, with a lookup of their rows in s. It returns a fragment if
// entries and rows are colocated, otherwise an operator that gathers both.
func (d *distributor) scanIndex(s *Scan, w *indexPath) (Rel, *fragment) {
	entries, cond := d.indexEntries(w.scan, w.entries, w.entryConditions())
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

// addPrimaryKey adds the columns of a table's primary key to a scan of its entries.
func (d *distributor) addPrimaryKey(s, entries *Scan) {
	for _, i := range s.Table.Key {
		if entries.Columns[i] == 0 {
			entries.Columns[i] = d.newID()
		}
	}
}

// newID allocates a column ID.
func (d *distributor) newID() ID {
	d.lastID++
	return d.lastID
}
