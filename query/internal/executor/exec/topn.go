package exec

import (
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A topN is the part of a sort that handles LIMIT. N is LIMIT plus OFFSET. The boundary is the last of
// the first N rows so far: a later row matters only if it comes before the boundary.
//
// The sort filters a batch key by key, each in a loop over a column. Only rows that tie in the first
// key are compared by the second. Scans below skip groups of rows by their zone maps: if the best
// possible row of a group does not come before the boundary, none does. "Pruning in Snowflake: Working
// Smarter, Not Harder" (2025) calls this top-k pruning.
type topN struct {
	bounds       limitBounds  // nil without LIMIT
	limit        int64        // N
	boundary     *columnStore // sort keys of the boundary: one row, or none yet
	filter       int          // number of the minMaxFilter for scans below, -1: none
	firstRowList int          // index of the first row list; each key has two
	heap         []int32      // buffer of selectTopN
	other        *columnStore // buffer of pruneToLimit
}

// addBoundaryFilter adds a filter with the boundary for the operators compiled next, and returns its number. It
// returns -1 if the first key is not a column.
func (c *compiler) addBoundaryFilter(keys []plan.Key) int {
	id := columnOf(keys[0].Expr)
	if id == 0 {
		return -1
	}
	c.filters++
	c.filteredColumns = append(slices.Clip(c.filteredColumns), filteredColumn{id, c.filters - 1, keys[0].Desc, keys})
	return c.filters - 1
}

// columnOf returns the column whose values an expression has, perhaps cast to a wider integer, and 0 if
// there is none.
func columnOf(x *plan.Expr) plan.ID {
	if of := integralColumn(x); of != nil {
		return of.ID
	}
	if x.Op == plan.Column {
		return x.ID
	}
	return 0
}

// clearBoundary removes the boundary of the last run.
func (s *sortIter) clearBoundary() {
	if s.bounds == nil {
		return
	}
	if s.boundary.clear(); s.filter >= 0 {
		s.r.minMaxFilters[s.filter] = minMaxFilter{boundary: s.boundary, limit: s.limit}
	}
}

// setBoundary makes a row of keys the boundary, and narrows the filter of the scans below. The new boundary must come
// before the old one.
func (s *sortIter) setBoundary(keys []*batch.Vector, row int32) {
	s.boundary.clear()
	if s.boundary.append(keys, []int32{row}); s.filter >= 0 && integral(s.boundary.columns[0].Kind) {
		m := filterUpTo(&s.keys[0], s.boundary.columns[0])
		m.boundary, m.limit = s.boundary, s.limit
		s.r.minMaxFilters[s.filter] = m
	}
}

// pruneToLimit drops all but the first N rows when memory has more than about 4 * (N + maxPointReads), and reports whether
// it did. It sets the boundary as soon as there are N rows.
func (s *sortIter) pruneToLimit() (bool, error) {
	n := int64(s.rows.rows)
	if n/4 > s.limit+maxPointReads {
		first, err := s.sortedRows()
		if err != nil {
			return false, err
		}
		if s.other == nil {
			s.other = newColumnStore(s.layout)
		}
		s.other.clear()
		s.other.append(s.rows.columns, first)
		if s.rows, s.other = s.other, s.rows; s.other.bytes > maxSpareBytes {
			s.other = nil
		}
		s.compareKeys = s.keyColumns(s.compareKeys, s.rows.columns)
		s.setBoundary(s.compareKeys, int32(s.limit-1))
		return true, nil
	}
	if n >= s.limit && s.boundary.rows == 0 {
		first, err := s.sortedRows()
		if err != nil {
			return false, err
		}
		s.setBoundary(s.compareKeys, first[s.limit-1])
	}
	return false, nil
}

// candidates returns the rows of the current batch that can be among the first N, in their order. It may advance the
// boundary.
func (s *sortIter) candidates(rows []int32) []int32 {
	if int64(len(rows)) <= s.limit {
		return rows
	}
	if s.limit == 0 {
		return nil
	}
	s.compareKeys = append(s.compareKeys[:0], s.inputKeys...)
	if n := max(2*int(s.limit), minSampleRows); len(rows) >= 2*n {
		// A loop over a column is faster than a heap. So a sample of rows sets the boundary for the
		// others. If the input seems to be in reverse order, the sample is the end of the batch.
		some, others, ties := rows[:n], rows[n:], false
		if last := len(rows) - n; s.compare(rows[len(rows)-1], rows[0]) < 0 {
			some, others, ties = rows[last:], rows[:last], true
		}
		first := s.selectTopN(some)
		if others = s.beforeBoundary(others, ties); len(others) > 0 {
			s.heap = append(first, others...)
			first = s.selectTopN(s.heap)
		}
		rows = first
	} else {
		rows = s.selectTopN(rows)
	}
	slices.Sort(rows) // of equal rows, the first one wins
	return rows
}

// minSampleRows is the least size of the sample that sets the first boundary.
const minSampleRows = 64

// selectTopN selects the first N rows with a heap, and makes the last of them the boundary.
func (s *sortIter) selectTopN(rows []int32) []int32 {
	h := append(s.heap[:0], rows[:s.limit]...) // max-heap: the last of them is h[0]
	for i := len(h)/2 - 1; i >= 0; i-- {
		s.siftDown(h, i)
	}
	for _, i := range rows[len(h):] {
		if s.compare(i, h[0]) < 0 {
			h[0] = i
			s.siftDown(h, 0)
		}
	}
	s.setBoundary(s.inputKeys, h[0])
	s.heap = h
	return h
}

// siftDown restores the heap after h[i] has changed.
func (s *sortIter) siftDown(h []int32, i int) {
	for {
		last := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h); child++ {
			if s.compare(h[child], h[last]) > 0 {
				last = child
			}
		}
		if last == i {
			return
		}
		h[i], h[last] = h[last], h[i]
		i = last
	}
}

// compare compares two rows by the keys in compareKeys. Equal rows keep their order.
func (s *sortIter) compare(a, b int32) int { return compareRow(s.keys, s.compareKeys, a, b) }

// beforeBoundary returns the rows that come before the boundary, and with ties also those equal to it. Without a
// boundary it returns all rows.
func (s *sortIter) beforeBoundary(rows []int32, ties bool) []int32 {
	if s.boundary.rows == 0 {
		return rows
	}
	return s.beforeBoundaryFrom(0, rows, ties)
}

// beforeBoundaryFrom is beforeBoundary for the keys from k on.
func (s *sortIter) beforeBoundaryFrom(k int, rows []int32, ties bool) []int32 {
	if k == len(s.keys) && ties {
		return rows
	}
	if k == len(s.keys) || len(rows) == 0 {
		return nil
	}
	some, tied := s.compareKey(k, rows)
	if len(tied) == 0 {
		return some
	}
	first := s.beforeBoundaryFrom(k+1, tied, ties)
	if len(tied) == len(some) {
		return first
	}
	return exclude(some, exclude(tied, first))
}

// compareKey compares rows with the boundary by one key. It returns those that do not come after it,
// and of these the ones that tie.
func (s *sortIter) compareKey(k int, rows []int32) (some, tied []int32) {
	key, v, last := &s.keys[k], s.inputKeys[k], s.boundary.columns[k]
	some, tied = s.r.rowList(s.firstRowList+2*k, len(rows)), s.r.rowList(s.firstRowList+2*k+1, len(rows))
	if integral(v.Kind) && integral(last.Kind) {
		m := filterUpTo(key, last)
		some, m = m.matching(v, rows, some), filterEqualTo(last)
		return some, m.matching(v, some, tied)
	}
	texts := v.Kind == value.Text && last.Kind == value.Text && len(v.Nulls) == 0 && !last.Null(0)
	n, ties := 0, 0
	for _, i := range rows {
		var c int
		if !texts {
			c = compareByKey(key, v, int(i), last, 0)
		} else if c = strings.Compare(v.Texts[i], last.Texts[0]); key.Desc {
			c = -c
		}
		if c <= 0 {
			some[n] = i
			n++
		}
		if c == 0 {
			tied[ties] = i
			ties++
		}
	}
	return some[:n], tied[:ties]
}

// filterUpTo returns a filter for the values that do not come after last[0] in the order of a key.
func filterUpTo(key *plan.Key, last *batch.Vector) minMaxFilter {
	m := minMaxFilter{known: true, low: math.MinInt64, high: math.MaxInt64, nulls: key.First}
	switch {
	case last.Null(0) && key.First:
		m.low, m.high = math.MaxInt64, math.MinInt64
	case last.Null(0):
		m.nulls = true
	case key.Desc:
		m.low = last.Ints[0]
	default:
		m.high = last.Ints[0]
	}
	return m
}

// filterEqualTo returns a filter for the values equal to last[0].
func filterEqualTo(last *batch.Vector) minMaxFilter {
	if last.Null(0) {
		return minMaxFilter{known: true, low: math.MaxInt64, high: math.MinInt64, nulls: true}
	}
	return minMaxFilter{known: true, low: last.Ints[0], high: last.Ints[0]}
}

// A sortedBy is a table column that is a key of a top-N sort above.
type sortedBy struct {
	column int
	key    *plan.Key
}

// sortedBy returns the leading sort keys that are columns of a scan.
func (m *filteredColumn) sortedBy(s *plan.Scan) (list []sortedBy) {
	for i := range m.keys {
		id := columnOf(m.keys[i].Expr)
		column := slices.Index(s.Columns, id)
		if id == 0 || column < 0 {
			break
		}
		list = append(list, sortedBy{column, &m.keys[i]})
	}
	return list
}

// bestInZone returns the value in a zone that the sort key puts first.
func (k *sortedBy) bestInZone(zones []batch.Zone) value.Value {
	z := &zones[k.column]
	switch {
	case k.key.First && z.Nulls > 0:
		return value.Value{}
	case k.key.Desc:
		return z.High
	}
	return z.Low
}

// compareBestRow compares the best possible row of a group, by its zones, with other sort keys.
func compareBestRow(by []sortedBy, zones []batch.Zone, other func(i int) value.Value) int {
	for i := range by {
		if c := compareValuesByKey(by[i].key, by[i].bestInZone(zones), other(i)); c != 0 {
			return c
		}
	}
	return 0
}

// excludes reports whether no row of a group comes before the boundary.
func (l *minMaxFilter) excludes(by []sortedBy, zones []batch.Zone) bool {
	if l.boundary.rows == 0 {
		return false
	}
	c := compareBestRow(by, zones, func(i int) value.Value { return l.boundary.columns[i].Value(0) })
	return c > 0 || c == 0 && len(by) == len(l.boundary.columns) // a row that ties comes later, and loses
}

// prefersBackward reports whether to read a table's columns from the last group of rows on. For a top-N sort
// it compares the zone maps of the first and the last group: the sooner there is a good boundary, the
// more groups are skipped.
func (s *scanIter) prefersBackward(of BackwardColumnar, at span) bool {
	for i := range s.skips {
		by := s.skips[i].sortKeys
		if len(by) == 0 {
			continue
		}
		edges, ok := of.(zonedColumnar)
		if !ok {
			break
		}
		first, last := edges.EdgeZones(s.table, at.start, at.end, s.columns)
		if last == nil {
			break
		}
		if c := compareBestRow(by, last, func(i int) value.Value { return by[i].bestInZone(first) }); c != 0 {
			return c < 0
		}
	}
	return s.greatestFirst
}

// A zonedColumnar is a BackwardColumnar that knows the zone maps of its first and last group of rows. They are nil unless two groups have any.
type zonedColumnar interface {
	EdgeZones(t *catalog.Table, start, end string, columns []int) (first, last []batch.Zone)
}
