package mvcc

import (
	"errors"
	"slices"
	"sort"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

const (
	// maxFilledSpans is enough for 250 million rows, in 3 MB.
	maxFilledSpans = 1 << 14
	// filledSpansAge is how long after its last ingestion a store keeps the spans. Until then each write costs a binary search.
	filledSpansAge = 15 * time.Minute
)

// filledSpans lists the spans that contain exactly the rows of one ingested block, so that CountByWriter need not read them. It is a
// cache in memory, and differs between replicas.
type filledSpans struct {
	list       []filledSpan // sorted and disjoint
	ingested   []filledSpan // by the batch that is being applied
	latest     hlc.Timestamp
	generation uint64 // of the store, when list was last updated
}

// A filledSpan has rows keys, each with one version of writer.
type filledSpan struct {
	meta.Span
	writer id.Key
	rows   int
}

// noteIngested records a block that the present batch has ingested into an empty span.
func (f *filledSpans) noteIngested(h *Header, b *Block) {
	f.ingested, f.latest = append(f.ingested, filledSpan{b.span(), h.Writer, len(b.keys)}), max(f.latest, h.TS)
}

// update adds the blocks that a batch has ingested, and removes the spans that it has changed otherwise.
func (f *filledSpans) update(a *applier) {
	if len(f.list)+len(f.ingested) == 0 {
		return
	}
	if f.generation != a.s.generation || a.state.Closed > f.latest.Add(filledSpansAge) {
		f.list, f.generation = nil, a.s.generation
	}
	for _, span := range a.cleared {
		f.remove(span)
	}
	for _, s := range f.ingested {
		if len(f.list) < shortcut.FilledSpans.Limit(maxFilledSpans) && !a.deletesRange { // the deletion follows the ingestion
			f.list = slices.Insert(f.list, f.search(s.Start), s)
		}
	}
	f.ingested = nil
	for i := range a.staged {
		key := a.staged[i].key
		if at := f.search(key); at < len(f.list) && f.list[at].Start <= key {
			f.list = slices.Delete(f.list, at, at+1)
		}
	}
	for _, b := range a.fills {
		f.remove(b.block.span())
	}
	for _, b := range a.provisionals {
		f.remove(b.span())
	}
}

// search returns the index of the first span that ends above key.
func (f *filledSpans) search(key string) int {
	return sort.Search(len(f.list), func(i int) bool { return f.list[i].End > key })
}

// overlapping returns the range of indexes of the spans that overlap span.
func (f *filledSpans) overlapping(span meta.Span) (from, to int) {
	from = f.search(span.Start)
	return from, from + sort.Search(len(f.list)-from, func(i int) bool { return span.End != "" && f.list[from+i].Start >= span.End })
}

// remove removes the spans that overlap span.
func (f *filledSpans) remove(span meta.Span) {
	from, to := f.overlapping(span)
	f.list = slices.Delete(f.list, from, to)
}

// filledWithin returns the filled spans that lie within span. The caller holds mu.
func (s *Store) filledWithin(span meta.Span) []filledSpan {
	if s.filled.generation != s.generation {
		return nil
	}
	from, to := s.filled.overlapping(span)
	return slices.DeleteFunc(slices.Clone(s.filled.list[from:to]), func(f filledSpan) bool {
		return f.Start < span.Start || span.End != "" && f.End > span.End
	})
}

// CountByWriter counts the keys in [start, end) that have a value, by the writer of their latest version. It ignores intents and open
// provisional versions. An empty end means no upper bound.
//
// It does not read the blocks of recent bulk loads that are unchanged. If it would have to read more than maxReads other keys, it
// returns nil.
func (s *Store) CountByWriter(start, end string, maxReads int) (rows map[id.Key]int, err error) {
	s.mu.RLock()
	filled := s.filledWithin(meta.Span{Start: start, End: end})
	if !shortcut.FilledSpans.Take(len(filled) > 0) {
		filled = nil
	}
	r, err := s.Reader()
	s.mu.RUnlock()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	rows = map[id.Key]int{}
	count := func(_ string, v *Version) bool {
		if !v.Deleted {
			rows[v.Writer]++
		}
		maxReads--
		return maxReads >= 0
	}
	for _, f := range filled {
		if err := r.Last(start, f.Start, count); err != nil || maxReads < 0 {
			return nil, err
		}
		if invariant.Enabled {
			r.assertFilled(f)
		}
		rows[f.writer] += f.rows
		start = f.End
	}
	if err := r.Last(start, end, count); err != nil || maxReads < 0 {
		return nil, err
	}
	return rows, nil
}
