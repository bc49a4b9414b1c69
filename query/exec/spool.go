package exec

import (
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// A spool is an operator in a correlated subquery that does not depend on the outer row. It keeps its
// rows in memory for the next outer row, as long as they fit.
type spool struct {
	in     operator
	layout layout
}

// needsSpool reports whether to cache the rows of an operator in a correlated subquery: it runs fragments on other
// nodes, its rows are the same for each outer row, and it is not below a spool.
func (c *compiler) needsSpool(r plan.Rel) bool {
	if len(c.outer.ids) == 0 || c.spooled || !hasGather(r) || plan.Volatile(r) || plan.ReadsWorkingTable(r) {
		return false
	}
	for _, id := range plan.ReferencedColumns(r) {
		if c.outer.index(id) >= 0 {
			return false
		}
	}
	return true
}

// hasGather reports whether an operator runs fragments on other nodes.
func hasGather(r plan.Rel) bool {
	if _, ok := r.(*plan.Gather); ok {
		return true
	}
	for _, in := range r.Inputs() {
		if hasGather(in) {
			return true
		}
	}
	return false
}

// spool compiles r below a spool, which caches its rows for later outer rows.
func (c *compiler) spool(r plan.Rel, need needs) (operator, layout, error) {
	// Filters that the operators above derive for one outer row do not hold for the next.
	filters := c.filteredColumns
	c.spooled, c.filteredColumns = true, nil
	root, system := c.root, c.system
	c.root, c.system = r, nil // neither do their keys for system relations
	in, l, err := c.rel(r, need)
	c.root, c.system = root, system
	c.spooled, c.filteredColumns = false, filters
	s := &spool{in, l}
	return s.begin, l, err
}

// outermostRun returns the run of the outermost query, which keeps the rows of spools.
func (r *run) outermostRun() *run {
	if r.outermost != nil {
		return r.outermost
	}
	return r
}

// spooledRows are the rows of a spool.
type spooledRows struct {
	reservation
	rows       *columnStore
	pages      []batch.Batch // all rows; nil: not complete
	started    bool          // a run has started to read them
	overflowed bool          // they do not fit in memory
}

// begin returns the rows of the input. The first complete execution keeps them in memory for all later ones;
// if they do not fit, each execution reads the input again.
func (s *spool) begin(r *run) cursor {
	home := r.outermostRun()
	k := home.spools[s]
	if k == nil {
		if home.spools == nil {
			home.spools = map[*spool]*spooledRows{}
		}
		k = &spooledRows{reservation: reservation{r: home}}
		home.spools[s] = k
	}
	switch {
	case k.overflowed:
		return s.in(r)
	case k.pages != nil:
		return k.read()
	}
	k.rows = newColumnStore(&s.layout)
	next := k.record(s.in(r))
	if !k.started { // the first outer row: perhaps the query above only ever needs some of the rows
		k.started = true
		return next
	}
	var from cursor
	return func() (*batch.Batch, error) {
		for from == nil {
			b, err := next()
			switch {
			case err != nil:
				return nil, err
			case k.overflowed:
				from = s.in(r)
			case b == nil:
				from = k.read()
			}
		}
		return from()
	}
}

// record returns a cursor that passes on the rows of next and keeps a copy of them, until they exceed memory.
func (k *spooledRows) record(next cursor) cursor {
	return func() (*batch.Batch, error) {
		b, err := next()
		if err != nil || k.overflowed {
			return b, err
		}
		if b == nil {
			k.splitIntoPages()
			return nil, nil
		}
		if k.rows.append(b.Columns, b.SelectedRows()); !k.tryGrowTo(k.rows.bytes) {
			k.overflowed, k.rows = true, nil
			k.setReserved(0)
		}
		return b, nil
	}
}

// splitIntoPages splits the rows into batches.
func (k *spooledRows) splitIntoPages() {
	k.pages = make([]batch.Batch, 0, k.rows.rows/batch.Size+1)
	for from := 0; from < k.rows.rows; from += batch.Size {
		to := min(from+batch.Size, k.rows.rows)
		page := batch.Batch{Rows: to - from, Columns: make([]*batch.Vector, len(k.rows.columns))}
		for i, v := range k.rows.columns {
			some := v.Slice(from, to)
			page.Columns[i] = &some
		}
		k.pages = append(k.pages, page)
	}
}

// read returns a cursor of the kept rows.
func (k *spooledRows) read() cursor {
	left := k.pages
	return func() (*batch.Batch, error) {
		if len(left) == 0 {
			return nil, nil
		}
		b := &left[0]
		left = left[1:]
		return b, nil
	}
}
