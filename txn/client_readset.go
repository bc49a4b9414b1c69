package txn

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A readSet has what a transaction has read, and what its commit validates. At ReadCommitted points and spans are those of the
// current statement.
type readSet struct {
	points      keySet
	spans       []meta.Span
	aside       []readKeys                    // the other points and spans while ReadUnvalidated or HoldReads runs
	absent      map[string]bool               // keys without a value that PrefetchAbsent has read and Get has not returned yet
	uncommitted map[string]protocol.VersionID // by key, the uncommitted version that was read there

	// Commit validates the rest at any isolation level.
	held      []string
	heldIndex map[string]bool // held, if there are many
	heldSpans []meta.Span
	vouched   vouchedKeys
	guarded   []protocol.GuardedSpans // replaces heldSpans at ReadCommitted
}

// limitReadSet bounds the size of the read set. When it is full, neighbouring spans are merged; a
// write between them then counts as a conflict.
func (t *Tx) limitReadSet() {
	if t.reads.points.len()+len(t.reads.spans) >= t.c.o.MaxReads {
		t.reads.spans, t.reads.points = protocol.MergeSpans(protocol.AppendPoints(slices.Clone(t.reads.spans), t.reads.points.list()), max(1, t.c.o.MaxReads/2)), keySet{}
	}
}

// A keySet is a set of keys. The first ones need no allocation, and most transactions read no more.
type keySet struct {
	few   [4]string
	count int       // of few
	more  *moreKeys // the keys after few; may be nil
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
	default:
		if k.more == nil {
			k.more = new(moreKeys)
			k.more.recent = k.more.first[:0]
		}
		k.more.add(key)
	}
}

func (k *keySet) has(key string) bool {
	return slices.Contains(k.few[:k.count], key) || (k.more != nil && (k.more.older[key] || slices.Contains(k.more.recent, key)))
}

// len returns the number of keys, or somewhat more.
func (k *keySet) len() int {
	if k.more == nil {
		return k.count
	}
	return k.count + len(k.more.older) + len(k.more.recent)
}

// list returns the keys. It is valid until the set changes.
func (k *keySet) list() []string {
	if k.more == nil {
		return k.few[:k.count]
	}
	list := append(make([]string, 0, k.len()), k.few[:]...)
	for _, key := range k.more.recent {
		if !k.more.older[key] {
			list = append(list, key)
		}
	}
	slices.Sort(list[k.count:])
	return slices.AppendSeq(list[:k.count+len(slices.Compact(list[k.count:]))], maps.Keys(k.more.older))
}

// moreKeys are the keys of a larger set. Most sets are never searched, so keys get into the map only maxRecentKeys at a time.
type moreKeys struct {
	older  map[string]bool
	recent []string   // possibly repeated
	first  [14]string // the first memory of recent; fills a size class
}

const maxRecentKeys = 128

func (m *moreKeys) add(key string) {
	if m.recent = append(m.recent, key); len(m.recent) < maxRecentKeys {
		return
	}
	if m.older == nil {
		m.older = make(map[string]bool, len(m.recent))
	}
	for _, key := range m.recent {
		m.older[key] = true
	}
	m.recent = m.recent[:0]
}

// joinSpans joins the spans of a large read set that overlap or touch, and sorts them. It must come after validatePartialReads, which
// counts duplicates.
func joinSpans(list []meta.Span) []meta.Span {
	if len(list) < protocol.ManyReads {
		return list
	}
	return protocol.MergeSpans(sortedSpans(list), len(list))
}

// addSpans adds spans to the read set. A loop over consecutive keys extends the spans of its last read instead.
func (t *Tx) addSpans(spans []meta.Span) {
	last := t.reads.spans[max(0, len(t.reads.spans)-len(spans)):]
	if !slices.EqualFunc(last, spans, func(a, b meta.Span) bool { return a.End == b.Start && a.End != "" }) {
		t.limitReadSet()
		t.reads.spans = protocol.AppendFew(t.reads.spans, spans...)
		return
	}
	for i := range last {
		last[i].End = spans[i].End
	}
}

// readKeys are a part of the read set.
type readKeys struct {
	points keySet
	spans  []meta.Span
}

// setAside moves the read set to aside, and returns it for restore. That takes constant time.
func (rs *readSet) setAside() readKeys {
	outer := readKeys{rs.points, rs.spans}
	if outer.points.len()+len(outer.spans) > 0 {
		rs.aside = append(rs.aside, outer)
	}
	rs.points, rs.spans = keySet{}, nil
	return outer
}

// restore undoes setAside, and forgets the reads since.
func (rs *readSet) restore(outer readKeys) {
	if outer.points.len()+len(outer.spans) > 0 {
		rs.aside = rs.aside[:len(rs.aside)-1]
	}
	rs.points, rs.spans = outer.points, outer.spans
}

// ReadUnvalidated calls fn. The commit does not validate the reads of fn: other transactions may
// have changed them since. All reads of the transaction still see one snapshot.
func (t *Tx) ReadUnvalidated(fn func() error) error {
	defer t.reads.restore(t.reads.setAside())
	return fn()
}
