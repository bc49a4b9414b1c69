package txn

import (
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// limitReadSet bounds the size of the read set. When it is full, neighbouring spans are merged; a
// write between them then counts as a conflict.
func (t *Tx) limitReadSet() {
	if t.points.len()+len(t.spans) >= t.c.o.MaxReads {
		t.spans, t.points = mergeSpans(appendPoints(slices.Clone(t.spans), t.points.list()), max(1, t.c.o.MaxReads/2)), keySet{}
	}
}

// A keySet is a set of keys. The first ones need no allocation, and most transactions read no more.
type keySet struct {
	few   [4]string
	count int             // of few
	more  map[string]bool // the keys after few
	// partial are those of the keys that were added once, by GetPart.
	partial []partialRead
}

func (k *keySet) add(key string) {
	if len(k.partial) > 0 {
		k.partial = slices.DeleteFunc(k.partial, func(r partialRead) bool { return r.key == key })
	}
	switch {
	case slices.Contains(k.few[:k.count], key):
	case k.count < len(k.few):
		k.few[k.count] = key
		k.count++
	case k.more == nil:
		k.more = map[string]bool{key: true}
	default:
		k.more[key] = true
	}
}

func (k *keySet) has(key string) bool { return slices.Contains(k.few[:k.count], key) || k.more[key] }

func (k *keySet) len() int { return k.count + len(k.more) }

// list returns the keys. It is valid until the set changes.
func (k *keySet) list() []string {
	if k.more == nil {
		return k.few[:k.count]
	}
	return slices.AppendSeq(append(make([]string, 0, k.len()), k.few[:]...), maps.Keys(k.more))
}

// mergeSpans covers a non-empty list of spans with at most limit spans. It merges those with the longest common
// prefixes first, so that few spans cross shards and tables. It modifies list.
func mergeSpans(list []meta.Span, limit int) []meta.Span {
	slices.SortFunc(list, func(a, b meta.Span) int { return strings.Compare(a.Start, b.Start) })
	disjoint := list[:1]
	for _, next := range list[1:] {
		if last := &disjoint[len(disjoint)-1]; last.End != "" && last.End < next.Start {
			disjoint = append(disjoint, next)
		} else if last.End != "" && (next.End == "" || next.End > last.End) {
			last.End = next.End
		}
	}
	if len(disjoint) <= limit {
		return disjoint
	}
	common := make([]int, len(disjoint)-1) // length of the common prefix with the next span, in bytes
	for i := range common {
		common[i] = commonPrefixLen(disjoint[i].Start, disjoint[i+1].Start)
	}
	// The remaining spans begin where the common prefix is shortest, and at the first of equal ones.
	longest, ties := lowestValues(common, limit-1)
	out := append(make([]meta.Span, 0, limit), disjoint[0])
	for i, n := range common {
		if n == longest {
			ties--
		}
		if n < longest || n == longest && ties >= 0 {
			out = append(out, disjoint[i+1])
		} else {
			out[len(out)-1].End = disjoint[i+1].End
		}
	}
	return out
}

// lowestValues describes the n lowest of more than n small numbers: they are those below bound, and ties of those that equal it.
func lowestValues(numbers []int, n int) (bound, ties int) {
	counts := make([]int, slices.Max(numbers)+1)
	for _, x := range numbers {
		counts[x]++
	}
	for ; counts[bound] <= n; bound++ {
		n -= counts[bound]
	}
	return bound, n
}

// manyReads is the number of spans from which a read set is sorted and joined before its validation, and leaseholders latch and record
// wider spans in their place.
const manyReads = 256

// joinSpans joins the spans of a large read set that overlap or touch, and sorts them. It must come after validatePartialReads, which
// counts duplicates.
func joinSpans(list []meta.Span) []meta.Span {
	if len(list) < manyReads {
		return list
	}
	return mergeSpans(sortedSpans(list), len(list))
}

// addSpans adds spans to the read set. A loop over consecutive keys extends the spans of its last read instead.
func (t *Tx) addSpans(spans []meta.Span) {
	last := t.spans[max(0, len(t.spans)-len(spans)):]
	if !slices.EqualFunc(last, spans, func(a, b meta.Span) bool { return a.End == b.Start && a.End != "" }) {
		t.limitReadSet()
		t.spans = appendFew(t.spans, spans...)
		return
	}
	for i := range last {
		last[i].End = spans[i].End
	}
}

// commonPrefixLen returns the length of the common prefix of two keys.
func commonPrefixLen(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// A readSet is a part of the read set.
type readSet struct {
	points keySet
	spans  []meta.Span
}

// setReadsAside moves the read set to t.otherReads, and returns it for restoreReads. That takes constant time.
func (t *Tx) setReadsAside() readSet {
	outer := readSet{t.points, t.spans}
	if outer.points.len()+len(outer.spans) > 0 {
		t.otherReads = append(t.otherReads, outer)
	}
	t.points, t.spans = keySet{}, nil
	return outer
}

// restoreReads undoes setReadsAside, and forgets the reads since.
func (t *Tx) restoreReads(outer readSet) {
	if outer.points.len()+len(outer.spans) > 0 {
		t.otherReads = t.otherReads[:len(t.otherReads)-1]
	}
	t.points, t.spans = outer.points, outer.spans
}

// ReadUnvalidated calls fn. The commit does not validate the reads of fn: other transactions may
// have changed them since. All reads of the transaction still see one snapshot.
func (t *Tx) ReadUnvalidated(fn func() error) error {
	defer t.restoreReads(t.setReadsAside())
	return fn()
}
