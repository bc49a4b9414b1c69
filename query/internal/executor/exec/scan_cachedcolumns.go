package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A PartialColumnar is a Columnar that may also have columns for a part of a bucket.
type PartialColumnar interface {
	Columnar
	// CachedColumns returns a cursor of some columns of a table. It has the rows of the bucket with
	// keys in [start, end), and perhaps other rows of the bucket. It is nil if the columns are not in
	// memory, so that the rows must be read. skip is that of Columns.
	CachedColumns(t *catalog.Table, bucket int, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error)
}

// switchToCachedColumns switches from rows to columns after the first batch, where zone maps can skip groups of rows.
// It discards the rows read so far. The columns can have rows outside the key range; the filter above removes them, as the range comes
// from its condition. That only works for a single range in the bucket, and not in a backward scan.
// Otherwise switchToCachedColumns returns nil, and the scan continues with rows.
func (s *scanIter) switchToCachedColumns() cursor {
	c, ok := s.r.input.Source.(PartialColumnar)
	if !ok || s.table.Index != 0 || s.backward != nil || s.onlySpan.end == "" || s.carriesMuch(s.onlySpan) {
		return nil
	}
	next, divides := s.firstPartOf(s.onlySpan, true)
	if !divides {
		next = c.CachedColumns(s.table, s.onlySpan.bucket, s.onlySpan.start, s.onlySpan.end, s.columns, s.skip)
	}
	if next != nil {
		s.rows, s.bytes, s.ends = nil, s.bytes[:0], s.ends[:0]
	}
	return next
}

// A missError ends a cursor of columns that has had only some of its rows.
type missError interface {
	error
	// Misses returns the sorted spans of the other rows.
	Misses() []meta.Span
}

// queueMisses reports whether err is a missError, and makes its spans the next to be read by row.
func (s *scanIter) queueMisses(err error) bool {
	partial, ok := errors.AsType[missError](err)
	if !ok {
		return false
	}
	var misses []span
	for _, miss := range partial.Misses() {
		misses = append(misses, span{miss.Start, miss.End, s.bucket})
	}
	if s.order.desc && s.stopsEarly() {
		s.spans = slices.Concat(s.spans, misses)
	} else {
		s.spans = append(misses, s.spans...)
	}
	s.readsMisses, s.onlySpan = true, span{}
	return true
}
