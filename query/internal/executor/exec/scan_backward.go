package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A BackwardColumnar is a Columnar that can return the last rows first.
type BackwardColumnar interface {
	Columnar
	// ColumnsBackward is Columns from the last batch to the first. Rows within a batch keep their
	// order.
	ColumnsBackward(t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error)
}

// A TailSource is a Source that can find the last rows of a span.
type TailSource interface {
	// TailStart returns a key in [start, end) from which on the span has about n rows, or start. Any such key gives the right result.
	TailStart(ctx context.Context, start, end string, n int) (string, error)
}

// A keyCutoff ends a scan early. It has the filter that a join above the scan derives, while
// it runs, for the first column of the table's key: rows come in the order of that column, so the
// scan ends at the first value past the filter.
type keyCutoff struct {
	filter int // number of the minMaxFilter + 1; 0: none
	column int // the key's first column, as an index in the batch
}

// keyCutoff selects a min-max filter on the table's first key column. It returns the zero value if there is none.
func (c *compiler) keyCutoff(t *catalog.Table, ids []int, l *layout, columns []filteredColumn) keyCutoff {
	for _, m := range columns {
		if i := l.index(m.id); i >= 0 && ids[i] == t.Key[0] && integral(l.kinds[i]) && !m.desc {
			return keyCutoff{m.filter + 1, i}
		}
	}
	return keyCutoff{}
}

// endsAt reports whether a forward scan can end at the value v of the first column: no row from there on
// matches.
func (l *keyCutoff) endsAt(r *run, v int64) bool {
	m := &r.minMaxFilters[l.filter-1]
	return m.known && v > m.high
}

// A backwardScan reads a span from its end although the rows of a Source can only be read forwards. It splits the span into ranges, the
// last one first, each with twice the rows of the one before, up to a batch. The sort above puts their rows in order.
type backwardScan struct {
	source TailSource
	rest   span // what remains of the span
	rows   int  // of the next range
}

// scanBackward returns the backward scan of a span, nil if a forward scan is better.
func (s *scanIter) scanBackward(at span) *backwardScan {
	source, ok := s.r.input.Source.(TailSource)
	if !ok || !s.order.desc || !s.stopsEarly() || at.end == at.start+"\x00" {
		return nil
	}
	return &backwardScan{source, at, int(min(s.r.minMaxFilters[s.order.filter-1].limit+1, batch.Size))}
}

// nextRange returns the next lower range. It is empty after the last.
func (d *backwardScan) nextRange(ctx context.Context) (at span, err error) {
	if at = d.rest; at.start == at.end {
		return at, nil
	}
	key, err := d.source.TailStart(ctx, at.start, at.end, d.rows)
	if key > at.start && key < at.end {
		at.start = key
	}
	d.rest.end, d.rows = at.start, min(2*d.rows, batch.Size)
	return at, err
}
