package server

import (
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// recentWrites has the keys of the latest versions that a shard has applied. To validate a range that a short transaction has
// read, it is much cheaper to look at the few writes since then than to scan the range again. It is safe for concurrent use.
type recentWrites struct {
	mu      sync.Mutex
	low     hlc.Timestamp // guarded by mu; the list has all versions above it
	entries []recentWrite // guarded by mu; in the order of their application
	spans   []recentSpan  // guarded by mu; likewise
}

// A recentSpan has versions whose keys are not listed.
type recentSpan struct {
	meta.Span
	highest hlc.Timestamp // of its versions and those of all earlier ones
}

type recentWrite struct {
	key     string
	ts      hlc.Timestamp
	highest hlc.Timestamp // of this entry and all earlier ones, for a binary search
}

const (
	// maxRecentWrites bounds the list of a shard. The older half is dropped when it is full.
	maxRecentWrites = 8 << 10
	maxRecentSpans  = 1 << 10
	// maxRecentKeyBytes bounds the memory of its keys. A longer key counts as a write of all keys.
	maxRecentKeyBytes = 256
	// recentWritesPerSeek is how many entries can be checked in the time of one seek in the store.
	recentWritesPerSeek = 128
)

// add records a version.
func (w *recentWrites) add(key string, ts hlc.Timestamp) {
	if len(key) > maxRecentKeyBytes {
		w.addUnknown(ts)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.entries) >= shortcut.RecentWrites.Limit(maxRecentWrites) {
		half := len(w.entries) / 2
		w.low = max(w.low, w.entries[half-1].highest)
		w.entries = slices.Delete(w.entries, 0, half)
	}
	highest := ts
	if n := len(w.entries); n > 0 {
		highest = max(ts, w.entries[n-1].highest)
	}
	w.entries = append(w.entries, recentWrite{key, ts, highest})
}

// addSpan records that any key of a span may have a version at or below a timestamp.
func (w *recentWrites) addSpan(span meta.Span, ts hlc.Timestamp) {
	if span.End == "" || len(span.Start)+len(span.End) > 2*maxRecentKeyBytes {
		w.addUnknown(ts)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.spans) >= shortcut.RecentWrites.Limit(maxRecentSpans) {
		half := len(w.spans) / 2
		w.low = max(w.low, w.spans[half-1].highest)
		w.spans = slices.Delete(w.spans, 0, half)
	}
	if n := len(w.spans); n > 0 {
		ts = max(ts, w.spans[n-1].highest)
	}
	w.spans = append(w.spans, recentSpan{span, ts})
}

// addUnknown records that any key may have a version at or below a timestamp.
func (w *recentWrites) addUnknown(ts hlc.Timestamp) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.low = max(w.low, ts)
}

// mayHaveChanged removes the spans that certainly have no version in (after, at], and returns the rest. It reorders spans.
func (w *recentWrites) mayHaveChanged(spans []meta.Span, after, at hlc.Timestamp) []meta.Span {
	slices.SortFunc(spans, func(a, b meta.Span) int { return strings.Compare(a.Start, b.Start) })
	ends := make([]string, len(spans)) // the highest end of a span and all earlier ones, since they can overlap
	for i, sp := range spans {
		if ends[i] = sp.End; sp.End == "" {
			return spans
		} else if i > 0 {
			ends[i] = max(sp.End, ends[i-1])
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	later := w.entries[sort.Search(len(w.entries), func(i int) bool { return w.entries[i].highest > after }):]
	if !shortcut.RecentWrites.Take(after >= w.low && len(later) <= recentWritesPerSeek*len(spans)) {
		return spans
	}
	for i := len(w.spans) - 1; i >= 0 && w.spans[i].highest > after; i-- {
		n := sort.Search(len(spans), func(n int) bool { return spans[n].Start >= w.spans[i].End })
		if n > 0 && ends[n-1] > w.spans[i].Start {
			return spans
		}
	}
	var changed []meta.Span
	for _, e := range later {
		if e.ts <= after || e.ts > at {
			continue
		}
		for i := sort.Search(len(spans), func(i int) bool { return spans[i].Start > e.key }) - 1; i >= 0 && ends[i] > e.key; i-- {
			if e.key < spans[i].End && !slices.Contains(changed, spans[i]) {
				if changed = append(changed, spans[i]); len(changed) > fewLatches {
					return spans
				}
			}
		}
	}
	return changed
}
