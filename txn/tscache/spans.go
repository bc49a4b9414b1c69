package tscache

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// spans has records of reads of key ranges, as disjoint intervals.
type spans struct {
	max    int
	latest atomic.Uint64 // no interval has a higher timestamp

	mu          sync.RWMutex
	tree        any        // guarded by mu; see treeOf
	overlapping []interval // guarded by mu; removed from tree by the add under way
	pending     interval   // guarded by mu; not in tree yet, as the next interval may extend it
}

// An intervalTree has intervals by their start.
type intervalTree = btree.Map[string, interval]

// treeOf returns the intervals. The field hides their type from importers: see docs/contributing.md#build-time.
func treeOf(s *spans) *intervalTree { return s.tree.(*intervalTree) }

// An interval has the latest reads of the keys in [start, end). An empty end means no upper bound.
type interval struct {
	start, end string
	record
}

// beforeEnd reports whether a key is before the end of an interval.
func beforeEnd(key, end string) bool { return end == "" || key < end }

// maxExcept returns the highest timestamp of a range read that covers key, ignoring the transaction except. It may return an upper bound
// below from instead.
func (s *spans) maxExcept(key string, except id.Key, from hlc.Timestamp) (ts hlc.Timestamp) {
	if latest := hlc.Timestamp(s.latest.Load()); latest < from {
		return latest
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	treeOf(s).Descend(key, func(_ string, iv interval) bool {
		if beforeEnd(key, iv.end) {
			ts = iv.maxExcept(except)
		}
		return false
	})
	return ts
}

// add records a read of the keys in [start, end). The caller holds mu.
//
// Existing intervals with lower timestamps merge into the new one. Otherwise a scan of the whole shard would
// leave thousands of intervals for the next scan to visit. The merged interval takes the highest timestamp of
// other transactions for all its keys, which is too high for some. That can push only writes of the reader
// itself, and only up to the timestamp of its own read, below which it does not write anyway.
func (s *spans) add(start, end string, r record) {
	raise(&s.latest, r.ts)
	s.findOverlapping(start, end)
	if s.isTiled(start, end) { // usual for scans of a whole table
		for _, iv := range s.overlapping {
			iv.add(r)
			treeOf(s).Set(iv.start, iv)
		}
		s.flush()
		return
	}
	for _, iv := range s.overlapping {
		treeOf(s).Delete(iv.start)
	}
	fresh := interval{start: start, end: end, record: r}
	left := true // whether fresh is not empty
	for i := range s.overlapping {
		iv := &s.overlapping[i]
		if iv.start < start {
			s.appendMerged(interval{start: iv.start, end: start, record: iv.record})
		}
		if iv.ts < r.ts || iv.ts == r.ts && iv.by == r.by {
			fresh.add(iv.record)
			continue
		}
		inner := interval{start: max(start, iv.start), end: end, record: iv.record}
		if beforeEnd(iv.end, end) && iv.end != "" {
			inner.end = iv.end
		}
		if fresh.start < inner.start {
			s.appendMerged(interval{start: fresh.start, end: inner.start, record: fresh.record})
		}
		inner.add(r)
		s.appendMerged(inner)
		fresh.start, fresh.record = inner.end, r
		left = inner.end != end
	}
	if left {
		s.appendMerged(fresh)
	}
	if n := len(s.overlapping); n > 0 && end != "" && beforeEnd(end, s.overlapping[n-1].end) {
		s.appendMerged(interval{start: end, end: s.overlapping[n-1].end, record: s.overlapping[n-1].record})
	}
	s.flush()
}

// maxTiles is how many intervals a read updates in place instead of merging them. A fragment reads its whole bucket, and its commit a
// range inside. If each such read merged the three parts, the tree would free and allocate nodes for each transaction.
const maxTiles = 3

// isTiled reports whether the overlapping intervals are few, and cover exactly [start, end).
func (s *spans) isTiled(start, end string) bool {
	if len(s.overlapping) == 0 || len(s.overlapping) > maxTiles {
		return false
	}
	for _, iv := range s.overlapping {
		if iv.start != start {
			return false
		}
		start = iv.end
	}
	return start == end
}

// findOverlapping sets overlapping to the intervals that overlap [start, end), in one search of the tree.
func (s *spans) findOverlapping(start, end string) {
	collect := func(key string, iv interval) bool {
		if key == end && end != "" {
			return true
		}
		if !beforeEnd(start, iv.end) {
			return false
		}
		s.overlapping = append(s.overlapping, iv)
		return true
	}
	if end == "" {
		treeOf(s).Reverse(collect)
	} else {
		treeOf(s).Descend(end, collect)
	}
	slices.Reverse(s.overlapping)
}

// appendMerged adds an interval that starts where the previous one ended. Adjacent intervals with equal
// records become one.
func (s *spans) appendMerged(iv interval) {
	if s.pending.record == iv.record {
		s.pending.end = iv.end
		return
	}
	s.storePending()
	s.pending = iv
}

// flush stores the pending interval and clears the buffers of add.
func (s *spans) flush() {
	s.storePending()
	s.pending = interval{}
	clear(s.overlapping) // releases the keys to the garbage collector
	s.overlapping = s.overlapping[:0]
}

// storePending stores the pending interval in the tree.
func (s *spans) storePending() {
	if s.pending.ts > 0 {
		treeOf(s).Set(s.pending.start, s.pending)
	}
}

// evictionTimestamp returns false if there are at most max intervals. Otherwise it returns the timestamp up
// to which intervals must be evicted. That covers at least a quarter of them, so that evictions are rare.
func (s *spans) evictionTimestamp() (hlc.Timestamp, bool) {
	n := treeOf(s).Len()
	if n <= s.max {
		return 0, false
	}
	all := make([]hlc.Timestamp, 0, n)
	treeOf(s).Scan(func(_ string, iv interval) bool {
		all = append(all, iv.ts)
		return true
	})
	slices.Sort(all)
	return all[max(n/4, n-s.max-1)], true
}

// evict removes the intervals with timestamps of at most low.
func (s *spans) evict(low hlc.Timestamp) {
	var old []string
	treeOf(s).Scan(func(start string, iv interval) bool {
		if iv.ts <= low {
			old = append(old, start)
		}
		return true
	})
	for _, start := range old {
		treeOf(s).Delete(start)
	}
}
