package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A keyOrder is the top-N sort above a scan that wants rows in the order in which they are stored, or in the opposite one: by the first
// columns of the key that have no known value. The scan can then leave each span once it has passed the sort's N-th row.
type keyOrder struct {
	filter  int        // number of the sort's minMaxFilter + 1; 0: there is none
	keys    []plan.Key // the leading sort keys that follow the key
	columns []int      // their columns, as indexes in the batch
	desc    bool
	// complete is true if the sort has no further keys, and exact if no condition can remove rows of a span.
	complete, exact bool
}

// maxFirstRows is the largest N for which reading rows one by one costs less than scanning groups of columns.
const maxFirstRows = 256

// keyOrder returns the top-N sort above the scan s that wants its key order. It returns the zero keyOrder if there is none.
func (c *compiler) keyOrder(s *plan.Scan, a *accessPath, columns []int) keyOrder {
	for _, m := range c.filteredColumns {
		if m.keys == nil {
			continue
		}
		if o := a.orderOf(s, m.keys, columns); len(o.keys) > 0 {
			o.filter, o.exact = m.filter+1, a.Exact
			return o
		}
	}
	return keyOrder{}
}

// orderOf returns the leading sort keys in whose order, or in its opposite, the spans of a bucket have their rows.
func (a *accessPath) orderOf(s *plan.Scan, keys []plan.Key, columns []int) (o keyOrder) {
	if a.index != nil || s.Search != nil {
		return o
	}
	key := s.Table.Key
	// The spans of a lookup follow from its keys, and not from the conditions.
	for s.Given == 0 && len(key) > max(len(s.Table.Key)-a.Single, 1) && keys[0].Expr.ID != s.Columns[key[0]] {
		key = key[1:]
	}
	// The entries of a unique index that have a null end in the primary key, and no others tie.
	key = slices.Concat(key, s.Table.Owned)
	n := plan.KeysInOrder(s, key, keys)
	for _, column := range key[:n] {
		o.columns = append(o.columns, slices.Index(columns, column))
	}
	if slices.Contains(o.columns, -1) {
		return keyOrder{}
	}
	o.keys, o.desc, o.complete = keys[:n], keys[0].Desc, n == len(keys)
	return o
}

// stopsEarly reports whether the scan has a top-N sort above it for which it can stop.
func (s *scanIter) stopsEarly() bool {
	return s.order.filter != 0 && s.r.minMaxFilters[s.order.filter-1].boundary != nil
}

// readsFirstRows reports whether the scan should read rows even if it could read columns, because it will stop after a few.
func (s *scanIter) readsFirstRows() bool {
	isPage := s.r.input.points != nil
	return s.stopsEarly() && (s.table.Index != 0 || isPage || s.order.exact && s.r.minMaxFilters[s.order.filter-1].limit <= maxFirstRows)
}

// isPastBoundary reports whether no row that the span has after a row of the last batch, in the order of the sort, can be among its first
// N.
func (s *scanIter) isPastBoundary(row int) bool {
	last := s.r.minMaxFilters[s.order.filter-1].boundary
	if last.rows == 0 {
		return false
	}
	for i := range s.order.keys {
		if c := compareByKey(&s.order.keys[i], s.out.Columns[s.order.columns[i]], row, last.columns[i], 0); c != 0 {
			return c > 0
		}
	}
	return s.order.complete // a row that ties comes later, and loses
}

// leaveBucket drops the spans that remain of the current bucket. Their rows come after those that have been read.
func (s *scanIter) leaveBucket() {
	n := len(spansInBucket(s.spans, s.bucket))
	if s.order.desc {
		s.spans = s.spans[:len(s.spans)-n]
	} else {
		s.spans = s.spans[n:]
	}
}

// paceOrderedScan leaves the current bucket if the last batch has passed the boundary, and sets the size of the next batch. All that the
// scan reads can conflict with a writer, so each span begins with as few rows as may suffice.
func (s *scanIter) paceOrderedScan() {
	switch n := s.out.Rows; {
	case n == 0:
	case s.backward != nil && s.isPastBoundary(0): // the rest of its range comes before that row
		s.backward = nil
		s.leaveBucket()
	case s.rows != nil && !s.order.desc && s.isPastBoundary(n-1):
		s.rows = nil
		s.leaveBucket()
	}
	if !s.readsFirstRows() {
		return
	}
	m := &s.r.minMaxFilters[s.order.filter-1]
	switch {
	case s.rows != nil || s.backward != nil:
		s.size = min(2*s.out.Rows+1, batch.Size)
	case m.boundary.rows > 0: // a span has its share of the first rows
		s.size = int(min(m.limit/4+1, batch.Size))
	default:
		s.size = int(min(m.limit+1, batch.Size))
	}
}
