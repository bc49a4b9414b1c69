package exec

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

const (
	// firstRangeRows is how many rows of a range a scan asks for at first. A limit above may need no more.
	firstRangeRows = 64
	// maxUnkeyedRows is the estimated size up to which a table is read without a bound on its key. Its mirror is faster for more.
	maxUnkeyedRows = 32
)

// A rowFetch reads the rows of a table, or the entries of an index, into the slots from first on, one for each column of the table.
type rowFetch struct {
	rowOp
	scan     *plan.Scan
	table    *catalog.Table
	first    int
	needed   []int // columns
	carried  []int // see plan.Scan
	unlocked bool  // a statement that locks the rows which it reads by key does not lock these

	// key assigns the columns of the only key, unless it is nil. Otherwise the spans come from ranges, whose values bounds assigns.
	key    []rowAssignment
	ranges keyRanges
	bounds []rowAssignment
	index  *catalog.Index // the keys are those of this unique index; may be nil
	state  int

	// The remaining fields are for a read in the order of the key.
	demand             func(r *rowRun) (int64, error) // the size of the first page
	backward, isMerged bool
}

// A storedRow is a row or an index entry that is not decoded yet.
type storedRow struct{ key, data string }

// scan compiles the read of a table. filter is above it, and may be nil.
func (c *rowCompiler) scan(s *plan.Scan, filter *plan.Filter, need needs) *rowOp {
	var cond *plan.Expr
	if filter != nil {
		cond = filter.Cond
	}
	if s.Search != nil || (s.Given > 0 && c.keyed != s) {
		return nil
	}
	if c.keyed == s {
		return c.filter(c.read(s, c.keys, nil, need.with(cond)).operator(), cond)
	}
	conds := conjunctsOf(cond)
	var index *catalog.Index
	ranges := plan.RangesOf(s, s.Table.Key, conds, isKnownBefore(s))
	if !ranges.AreKeys() {
		if x, keys := plan.UniqueKeysOf(s, conds, isKnownBefore(s)); x != nil {
			index, ranges = x, keys
		}
	}
	switch {
	case isOneKey(ranges):
	case len(ranges.Values) == 0 && (c.rows == nil || c.rows(s) > maxUnkeyedRows):
		return nil
	case filter != nil && c.isLarge(filter):
		return nil
	}
	return c.filterRest(s, ranges, index, cond, need).op
}

// A filteredFetch is a read, and the operator that returns its matching rows. Both are nil if they cannot be compiled.
type filteredFetch struct {
	fetch *rowFetch
	op    *rowOp
}

// filterRest compiles the read of some ranges, and tests a condition unless they imply it.
func (c *rowCompiler) filterRest(s *plan.Scan, ranges *plan.KeyRanges, index *catalog.Index, cond *plan.Expr, need needs) filteredFetch {
	mayFail := func(x *plan.Expr) bool { return plan.CanFail(x) || (x.Op == plan.Param && x.N > c.params) }
	if guardsKeys(conjunctsOf(cond), isKnownBefore(s)) && slices.ContainsFunc(ranges.Values, mayFail) {
		return filteredFetch{}
	}
	f := c.read(s, ranges, index, need.with(cond))
	// With several columns of lists, the spans may leave out a column: see maxPoints.
	if isImplied := ranges.Exact && (ranges.Fixed <= ranges.Single+1 || f == nil || f.key != nil); isImplied && index == nil {
		cond = nil
	}
	return filteredFetch{f, c.filter(f.operator(), cond)}
}

// conjunctsOf is plan.Conjuncts for a condition that may be nil.
func conjunctsOf(cond *plan.Expr) []*plan.Expr {
	if cond == nil {
		return nil
	}
	return plan.Conjuncts(cond)
}

// isKnownBefore returns the test whether an expression has its value before a scan begins.
func isKnownBefore(s *plan.Scan) func(*plan.Expr) bool {
	return func(e *plan.Expr) bool {
		known := !plan.IsVolatile(e) && !plan.ContainsSubquery(e)
		e.ReferencedColumns(func(id plan.ID) { known = known && !slices.Contains(s.Columns, id) })
		return known
	}
}

// isListed reports whether ranges can have several values for a column.
func isListed(k *plan.KeyRanges) bool {
	r := &k.Ranges[0]
	return len(k.Ranges) > 1 || slices.ContainsFunc(r.Columns[:r.Fixed], func(c plan.KeyColumn) bool { return c.EqualTo() == nil })
}

// isOneKey reports whether ranges are one value for each column of a key, and nothing else.
func isOneKey(k *plan.KeyRanges) bool {
	hasLimits := func(c plan.KeyColumn) bool { return c.Limits != nil }
	return k.AreKeys() && !isListed(k) && k.Ranges[0].Guards == nil && !slices.ContainsFunc(k.Ranges[0].Columns, hasLimits)
}

// pages compiles a read in the order of the key.
func (c *rowCompiler) pages(p *plan.Pages, need needs) *rowOp {
	count := c.rowCount(p.First.Count, 0)
	if p.Turned != nil || p.Skips || count == nil {
		return nil
	}
	var cond *plan.Expr
	input := p.Page.Input.Inputs()[0].Inputs()[0] // below the page's own limit and sort
	if f, ok := input.(*plan.Filter); ok {
		input, cond = f.Input, f.Cond
	}
	s, ok := input.(*plan.Scan)
	if !ok || s.Search != nil || s.Given > 0 {
		return nil
	}
	return c.inGather(p.Page, func() *rowOp {
		f := c.filterRest(s, plan.RangesOf(s, s.Table.Key, conjunctsOf(cond), isKnownBefore(s)), nil, cond, need)
		if f.op == nil {
			return nil
		}
		f.fetch.backward, f.fetch.isMerged = p.Page.Order[0].Desc, p.Merged
		f.fetch.demand = func(r *rowRun) (int64, error) {
			n, err := count(r)
			return int64(min(math.Ceil(float64(n)*p.First.Factor)+float64(p.First.Extra), math.MaxInt32)), err
		}
		return f.op
	})
}

// inKeyOrder compiles a sort as a read in the order of the key, which can stop after a few rows: the others then do not join the read
// set. demand is how many are wanted. It returns nil unless the sort is by the rest of a key whose first columns have one value.
func (c *rowCompiler) inKeyOrder(p *plan.Sort, need needs, demand func(r *rowRun) (int64, error)) *rowOp {
	filter, ok := p.Input.(*plan.Filter)
	if !ok {
		return nil
	}
	s, ok := filter.Input.(*plan.Scan)
	if !ok || s.Search != nil || s.Given > 0 || c.keyed == s {
		return nil
	}
	ranges := plan.RangesOf(s, s.Table.Key, plan.Conjuncts(filter.Cond), isKnownBefore(s))
	if ranges.Single == 0 || ranges.AreKeys() || plan.KeysInOrder(s, s.Table.Key[ranges.Single:], p.Keys) < len(p.Keys) {
		return nil
	}
	f := c.filterRest(s, ranges, nil, filter.Cond, need)
	if f.op != nil {
		f.fetch.backward, f.fetch.isMerged, f.fetch.demand = p.Keys[0].Desc, true, demand
	}
	return f.op
}

// read compiles the read of the rows in some ranges of the primary key, or at some keys of a unique index.
func (c *rowCompiler) read(s *plan.Scan, ranges *plan.KeyRanges, index *catalog.Index, need needs) *rowFetch {
	t, columns := s.Table, s.Table.Key
	f := &rowFetch{scan: s, table: t, index: index, first: c.addSlots(len(t.Columns)), carried: s.Carried}
	f.unlocked = c.chunk != nil || (c.keyed == s && c.replacesScan)
	if index != nil {
		columns = index.Columns
	}
	if only := &ranges.Ranges[0]; t.Index == 0 && isOneKey(ranges) {
		for i, column := range columns {
			e := c.expr(only.Columns[i].EqualTo())
			if e == nil {
				return nil
			}
			f.key = append(f.key, rowAssignment{f.first + column, e})
		}
		f.run, f.isSingle = f.readKey, true
	} else {
		var ok bool
		if f.bounds, ok = c.assignments(ranges.Values); !ok {
			return nil
		}
		keyed := t
		if index != nil {
			keyed = t.EntriesOf(index)
		}
		f.ranges = newKeyRanges(keyed, ranges)
		f.ranges.first.start, f.ranges.first.end = keyed.Span(0)
		f.run, f.state, c.plan.isBounded = f.readRanges, c.addState(), false
	}
	if c.effects > 0 { // a read can end with ErrNeedsProgram
		return nil
	}
	for i, id := range s.Columns {
		if id != 0 && need[id] {
			c.slotOf[id], f.needed = f.first+i, append(f.needed, i)
		}
	}
	return f
}

// operator returns nil if f is.
func (f *rowFetch) operator() *rowOp {
	if f == nil {
		return nil
	}
	return &f.rowOp
}

// readKey emits the row at the only key.
func (f *rowFetch) readKey(r *rowRun) error {
	if err := r.assign(f.key); err != nil || slices.ContainsFunc(f.key, func(a rowAssignment) bool { return r.slots[a.slot].IsNull() }) {
		return err
	}
	row := r.slots[f.first:][:len(f.table.Columns)]
	if f.index != nil {
		return f.emitOwner(r, f.table.UniqueKey(f.index, row))
	}
	r.key = f.table.AppendRowKey(r.key[:0], row)
	return f.emitRowAt(r, r.keys.add(r.key, sharedKeyBytes))
}

// emitOwner emits the row that has an entry of the unique index.
func (f *rowFetch) emitOwner(r *rowRun, entry string) error {
	data, found, err := f.get(r, entry, nil)
	if !found || err != nil {
		return err
	}
	key, err := f.table.Owner(data)
	if err != nil {
		return err
	}
	return f.emitRowAt(r, key)
}

func (f *rowFetch) emitRowAt(r *rowRun, key string) error {
	var used Projection
	if f.table.Index == 0 {
		used = f
	}
	data, found, err := f.get(r, key, used)
	if !found || err != nil {
		return err
	}
	return f.emitStored(r, key, data)
}

// get reads a key. A plan for several rows does so only on this node: a Program would fetch them all in one round trip.
func (f *rowFetch) get(r *rowRun, key string, used Projection) (_ string, found bool, err error) {
	var data []byte
	switch {
	case r.ranges != nil && r.ranges.IsRemote(key, key):
		return "", false, ErrNeedsProgram
	case f.unlocked:
		data, found, err = r.ranges.GetUnlocked(r.ctx, key)
	default:
		if r.locking != nil {
			r.locking.ReadFor(f.scan)
		}
		data, found, err = r.source.Row(r.ctx, key, used)
	}
	if err != nil {
		return "", false, err
	}
	r.bytesLeft -= len(data)
	return borrowText(data), found, r.spend(pairsPerRow)
}

// emitStored decodes a row into its slots, and emits it.
func (f *rowFetch) emitStored(r *rowRun, key, data string) error {
	if len(f.needed) == 0 {
		return f.emit(r)
	}
	if err := f.table.Decode(key, data, r.slots[f.first:][:len(f.table.Columns)]); err != nil {
		if large, ok := errors.AsType[*catalog.LargeError](err); ok {
			err = f.readLargeValues(r, key, large.Places)
		}
		if err != nil {
			return err
		}
	}
	return f.emit(r)
}

// readRanges emits the rows of all ranges, in the order of their keys.
func (f *rowFetch) readRanges(r *rowRun) (err error) {
	if r.assign(f.bounds) != nil {
		return ErrNeedsProgram // which reports it only if there is a row
	}
	s := &r.states[f.state]
	b := spanBuilder{keyRanges: &f.ranges, r: &r.run, located: s.spans[:0], keys: &r.keys}
	if len(f.bounds) > 0 {
		b.scalars = r.slots[f.bounds[0].slot:]
	}
	b.addRow()
	if s.spans, err = b.finish(); err != nil || len(s.spans) == 0 {
		return err
	}
	if (f.isMerged && s.spans[0].bucket != s.spans[len(s.spans)-1].bucket) || len(s.spans)*pairsPerRow > r.pairsLeft {
		return ErrNeedsProgram
	}
	if f.backward {
		slices.Reverse(s.spans)
	}
	size := int64(firstRangeRows)
	if f.demand != nil {
		size, err = f.demand(r)
	}
	for i := 0; err == nil && i < len(s.spans); i++ {
		switch sp := s.spans[i]; {
		case f.index != nil && sp.isKey():
			err = f.emitOwner(r, sp.start)
		case f.index != nil: // it has entries with a null
			err = ErrNeedsProgram
		case sp.isKey():
			err = f.emitRowAt(r, sp.start)
		default:
			err = f.readSpan(r, sp, int(max(size, 1)))
		}
	}
	return err
}

// readSpan emits the rows of a span, which it reads in growing pages. No page is read while the operators above run, which may wait.
func (f *rowFetch) readSpan(r *rowRun, sp span, size int) error {
	s := &r.states[f.state]
	for ; sp.start < sp.end; size *= 4 {
		size = min(size, r.pairsLeft/pairsPerRow+1)
		s.stored, r.reading = s.stored[:0], s
		if ok, err := r.ranges.ReadRange(r.ctx, sp.start, sp.end, size, f.backward, r.keepFunc); err != nil || !ok {
			return cmp.Or(err, ErrNeedsProgram)
		}
		if err := r.spend(pairsPerRow * max(len(s.stored), 1)); err != nil {
			return err
		}
		if f.backward {
			slices.Reverse(s.stored)
		}
		for _, row := range s.stored {
			if err := f.emitStored(r, row.key, row.data); err != nil {
				return err
			}
		}
		if len(s.stored) < size {
			break
		}
		if last := s.stored[size-1].key; f.backward {
			sp.end = last
		} else {
			sp.start = last + "\x00"
		}
	}
	return nil
}

// keep copies a row for the scan that is reading.
func (r *rowRun) keep(key string, data []byte) {
	r.bytesLeft -= len(key) + len(data)
	if r.bytesLeft >= 0 {
		r.reading.stored = append(r.reading.stored, storedRow{r.data.add(borrowBytes(key), arenaRowBytes), r.data.add(data, arenaRowBytes)})
	}
}
