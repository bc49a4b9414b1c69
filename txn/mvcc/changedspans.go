package mvcc

import (
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// maxChangedSpans bounds the spans of a store. They need only keep tables apart: timeFilter finds the changed blocks within each.
const maxChangedSpans = 64

// A changedSpan has versions that may be tombstones or replace others, with keys from first to last.
type changedSpan struct {
	first, last    string
	oldest, newest hlc.Timestamp // bounds of their commit timestamps
	stored         hlc.Timestamp // lower bound of the timestamps in their Pebble keys, which are lower for provisional versions
}

func (c changedSpan) union(o changedSpan) changedSpan {
	return changedSpan{min(c.first, o.first), max(c.last, o.last), min(c.oldest, o.oldest), max(c.newest, o.newest), min(c.stored, o.stored)}
}

// changedSpans cover all versions of a store that will make garbage when the GC threshold passes them.
type changedSpans struct {
	list   []changedSpan // sorted and disjoint
	recent int           // the position of the last addition, if the list has not changed since
}

// addKey adds a committed version. Each write calls it, so it first tries the span of the last one.
func (s *changedSpans) addKey(key string, ts hlc.Timestamp) {
	i := s.recent
	if i >= len(s.list) || key < s.list[i].first || (i+1 < len(s.list) && key >= s.list[i+1].first) {
		i = sort.Search(len(s.list), func(i int) bool { return s.list[i].first > key }) - 1
	}
	switch {
	case i >= 0 && key <= s.list[i].last:
	case i >= 0 && areNeighbours(key, s.list[i].last):
		s.list[i].last = key
	default:
		s.replace(i+1, i+1, changedSpan{key, key, ts, ts, ts})
		return
	}
	c := &s.list[i]
	c.oldest, c.newest, c.stored = min(c.oldest, ts), max(c.newest, ts), min(c.stored, ts)
	s.recent = i
}

// areNeighbours reports whether two keys differ only in their last byte, as most consecutive numbers do.
func areNeighbours(a, b string) bool { return len(a) == len(b) && a[:len(a)-1] == b[:len(b)-1] }

// add adds a span, and joins it with those that it overlaps.
func (s *changedSpans) add(c changedSpan) {
	from := sort.Search(len(s.list), func(i int) bool { return s.list[i].last >= c.first })
	to := from
	for ; to < len(s.list) && s.list[to].first <= c.last; to++ {
		c = c.union(s.list[to])
	}
	s.replace(from, to, c)
}

// replace puts a span in the place of list[from:to]. It halves a full list by joining the neighbours with the longest common prefixes.
func (s *changedSpans) replace(from, to int, c changedSpan) {
	s.list, s.recent = slices.Replace(s.list, from, to, c), from
	if len(s.list) <= maxChangedSpans {
		return
	}
	var closeness [maxChangedSpans]int
	for i := range closeness {
		a, b, n := s.list[i].last, s.list[i+1].first, 0
		for n < min(len(a), len(b)) && a[n] == b[n] {
			n++
		}
		closeness[i] = n*maxChangedSpans + i // no two are equal
	}
	sorted := closeness
	slices.Sort(sorted[:])
	joined := s.list[:1]
	for i, next := range s.list[1:] {
		if last := &joined[len(joined)-1]; closeness[i] >= sorted[maxChangedSpans/2] {
			*last = last.union(next)
		} else {
			joined = append(joined, next)
		}
	}
	s.list = joined
}
