package exec

import (
	"math"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A BackwardColumnar is a Columnar that can return the last rows first.
type BackwardColumnar interface {
	Columnar
	// ColumnsBackward is Columns from the last batch to the first. Rows within a batch keep their
	// order.
	ColumnsBackward(t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error)
}

// A keyCutoff ends a scan early. It has the filters that operators above the scan derive, while
// they run, for the first column of the table's key: rows come in the order of that column, so the
// scan ends at the first value past the filter.
type keyCutoff struct {
	filter int  // number of the minMaxFilter + 1; 0: none
	column int  // the key's first column, as an index in the batch
	desc   bool // the top-N sort above wants the greatest values first
}

// keyCutoff selects the min-max filter on the table's first key column that can end the scan early, preferably
// that of a descending sort. It returns the zero value if there is none.
func (c *compiler) keyCutoff(t *catalog.Table, ids []int, l *layout, columns []filteredColumn) (of keyCutoff) {
	for _, m := range columns {
		if i := l.index(m.id); i >= 0 && ids[i] == t.Key[0] && integral(l.kinds[i]) && (of.filter == 0 || m.desc) {
			of = keyCutoff{m.filter + 1, i, m.desc}
		}
	}
	return of
}

// endsAt reports whether a forward scan can end at the value v of the first column: no row from there on
// matches.
func (l *keyCutoff) endsAt(r *run, v int64) bool {
	m := &r.minMaxFilters[l.filter-1]
	return m.known && v > m.high
}

// endsBackwardAt reports whether a backward scan can end at the value v of the first column: no row up to there
// matches.
func (l *keyCutoff) endsBackwardAt(r *run, v int64) bool {
	m := &r.minMaxFilters[l.filter-1]
	return m.known && v < m.low
}

// backwardSpans reads a span backwards although the rows of a Source can only be read forwards. It
// splits the span into ranges of the key's first column, the last one first, each twice as wide as
// the one before.
type backwardSpans struct {
	table   *catalog.Table
	span    span
	high    int64 // greatest value that remains
	width   int64
	started bool
	found   bool // the last range had rows
	done    bool
}

// firstRangeRows is how many rows the first range has, if rows are as far apart as the last two.
const firstRangeRows = 128

// scanBackward returns the backward scan of a span, nil if a forward scan is better. Finding the greatest
// value takes several reads, so it only pays off on the node that has the rows.
func (s *scanIter) scanBackward(at span) *backwardSpans {
	k := s.table.Columns[s.table.Key[0]].Type.Kind
	if !s.cutoff.desc || s.r.input.Remote != nil || !integral(k) || k == value.Bool || at.end == at.start+"\x00" {
		return nil
	}
	d := &backwardSpans{table: s.table, span: at, high: math.MaxInt64}
	s.findGreatest(d)
	return d
}

// findGreatest finds the greatest remaining value, and sets the width of the next range by its distance to
// the one before.
func (s *scanIter) findGreatest(d *backwardSpans) {
	d.high, d.width = s.greatestBefore(d, d.span.end, d.high), firstRangeRows
	if d.high > math.MinInt64 {
		next := s.greatestBefore(d, d.key(d.high), d.high-1)
		d.width = firstRangeRows * int64(min(uint64(d.high)-uint64(next), 1<<50))
	}
}

// greatestBefore finds the greatest value up to high that has a row before the key end, by bisection. If there is
// none it returns the least integer.
func (s *scanIter) greatestBefore(d *backwardSpans, end string, high int64) int64 {
	low := int64(math.MinInt64)
	for _, most := range []int64{math.MaxInt32, 1 << 20} { // most values are below these: this saves steps
		if most < high && !s.hasRow(d.key(most), end) {
			high = most
		}
	}
	for low < high { // invariant: the value is in [low, high]
		middle := low + int64((uint64(high)-uint64(low))/2) + 1
		if s.hasRow(d.key(middle), end) {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return low
}

// hasRow reports whether a span has a row. It returns true after an error: the scan then meets the error
// again and returns it.
func (s *scanIter) hasRow(start, end string) (some bool) {
	if start >= end {
		return false
	}
	_, err := s.r.input.Source.Open(s.r.ctx, start, end)(func(string, []byte) bool {
		some = true
		return false
	})
	return some || err != nil
}

// key returns the first key in the span whose first column is at least v.
func (d *backwardSpans) key(v int64) string {
	start, _ := d.table.Span(d.span.bucket)
	of := batch.Vector{Kind: d.table.Columns[d.table.Key[0]].Type.Kind, Ints: []int64{v}}
	return max(d.span.start, start+string(row.AppendKey(nil, of.Value(0))))
}

// nextRange returns the next lower key range of a backward scan. It returns false if no row below can match.
func (s *scanIter) nextRange() (at span, more bool) {
	d := s.backward
	if d.done || s.cutoff.endsBackwardAt(s.r, d.high) {
		return at, false
	}
	if d.started && !d.found { // perhaps a large gap: find the next row
		s.findGreatest(d)
	}
	d.started, d.found = true, false
	at = span{d.span.start, d.span.end, d.span.bucket}
	if low := d.high - d.width; low < d.high { // otherwise it underflows: read all that remains
		at.start = d.key(low + 1)
		d.high, d.width = low, min(2*d.width, 1<<61)
	}
	d.span.end = at.start
	d.done = d.span.end <= d.span.start
	return at, true
}
