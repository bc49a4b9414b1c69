package rowcache

import (
	"strings"
	"sync"
	"sync/atomic"
)

// A Tree caches the keys of one store.
type Tree struct {
	cache  *Cache
	writes atomic.Uint64 // see Writes

	mu      sync.RWMutex
	index   index      // guarded by mu
	loads   []*Load    // guarded by mu; those in progress
	evicted scanRecord // guarded by mu; of the leaves that are gone
}

// NewTree returns an empty tree. Clear frees its pages.
func (c *Cache) NewTree() *Tree { return &Tree{cache: c} }

// Writes returns a number that rises whenever the storage has changed.
func (t *Tree) Writes() uint64 { return t.writes.Load() }

// Clear removes all entries, after the storage has changed in any way.
func (t *Tree) Clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes.Add(1)
	for _, load := range t.loads {
		load.noteWrite(load.start)
	}
	for _, n := range t.index.nodes {
		for _, ref := range n {
			t.evicted.add(&ref.leaf.scans)
			t.cache.release(ref.leaf)
		}
	}
	t.index = index{}
}

// remove takes a leaf out of the tree. Its keys then belong to the leaf before, whose last entry has no gap.
func (t *Tree) remove(l *leaf) {
	t.evicted.add(&l.scans)
	t.index.remove(l)
}

// A Writer reports the changes of the storage to a tree, which it has locked.
type Writer struct{ t *Tree }

// Write returns a writer, which must be closed.
func (t *Tree) Write() Writer {
	t.mu.Lock()
	t.writes.Add(1)
	return Writer{t}
}

// Close unlocks the tree.
func (w Writer) Close() { w.t.mu.Unlock() }

// Update reports a new version of a key. It adds no key outside of the known intervals, because the storage may have a newer version.
func (w Writer) Update(key string, kind Kind, version uint64, value []byte) {
	t := w.t
	for _, load := range t.loads {
		load.noteWrite(key)
	}
	l := t.index.find(key, true)
	if l == nil {
		return
	}
	x := item{key, kind, version, value}
	at, found := l.search(key)
	switch {
	case !found && !l.isInGap(at):
		return
	case !found:
	case l.entry(at).kind() < Absent:
		x = item{key: key}
	case kind != Uncached && l.entry(at).version() > version:
		return
	}
	t.store(l, at, found, &x)
}

// Forget reports changes of any keys from first to last.
func (w Writer) Forget(first, last string) {
	t := w.t
	for _, load := range t.loads {
		if last >= load.start {
			load.noteWrite(max(first, load.start))
		}
	}
	l := t.index.find(first, true)
	if l == nil {
		l = t.index.after(first)
	}
	for ; l != nil && l.low <= last; l = t.index.after(l.low) {
		from, _ := l.search(first)
		to, found := l.search(last)
		if found {
			to++
		}
		l.delete(from, to)
		if from > 0 {
			l.entry(from - 1).setGap(false)
		}
	}
}

// maxEntryBytes lets each leaf have at least four entries, which a split needs.
func (c *Cache) maxEntryBytes() int { return c.pageBytes/4 - 2*slotBytes }

// store replaces the entry at a position of a leaf, or unless found inserts one there. It keeps the gaps around it. If it finds no memory,
// it forgets them instead.
func (t *Tree) store(l *leaf, at int, found bool, x *item) {
	if x.size() > t.cache.maxEntryBytes() {
		x = &item{key: x.key, kind: Uncached}
	}
	gap := l.isInGap(at)
	if found {
		e := l.entry(at)
		if x.size() <= e.size() {
			l.live -= e.size() - x.size()
			x.writeTo(e)
			return
		}
		gap = e.hasGap()
	}
	for x.size() <= t.cache.maxEntryBytes() {
		if l.hasRoom(x.size()) {
			if found {
				l.delete(at, at+1)
			}
			l.insert(at, x, gap)
			return
		}
		right := t.split(l, at)
		if right == nil {
			break
		}
		if x.key >= right.low {
			l = right
		}
		at, _ = l.search(x.key)
	}
	if found {
		l.delete(at, at+1)
	}
	if at > 0 {
		l.entry(at - 1).setGap(false)
	}
}

// split moves the later entries of a full leaf to a new one, and returns that, or nil. at is where the leaf needs room. Most intervals grow
// at their end, so it then moves only the last entries, and the leaf stays full.
func (t *Tree) split(l *leaf, at int) *leaf {
	first := l.count / 2
	if at >= l.count-2 {
		first = min(at-1, l.count-2) // the last one may have the key of the next leaf
	}
	right := t.cache.newLeaf(t, strings.Clone(l.entry(first).key()), l)
	if right == nil {
		return nil
	}
	right.fill(l, first)
	right.scans = l.scans
	right.isUsed.Store(l.isUsed.Load())
	l.delete(first, l.count)
	if l.isInGap(first) {
		l.insert(first, &item{key: right.low}, false)
	}
	l.compact() // its keys may have a longer prefix now
	t.index.add(right)
	return right
}
