package rowcache

import (
	"slices"
	"sort"
)

// A Load adds an interval that a reader has found in the storage. It is for one goroutine, and must be committed.
type Load struct {
	tree  *Tree
	start string
	limit string // guarded by the tree's lock; what it has read from this key on may be outdated. Empty: nothing

	bytes []byte // the keys and values of items
	items []loadedItem
}

type loadedItem struct {
	keyEnd, valueEnd int
	kind             Kind
	version          uint64
}

// BeginLoad begins l, which may have been used before, at a key. It returns the next key of which the tree knows anything, or "": there is
// no use in reading further.
func (t *Tree) BeginLoad(l *Load, start string) (next string) {
	*l = Load{tree: t, start: start, bytes: l.bytes[:0], items: l.items[:0]}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loads = append(t.loads, l)
	return t.nextKnown(start)
}

// nextKnown returns the first key above a key that has an entry or begins a leaf, or "".
func (t *Tree) nextKnown(key string) string {
	if l := t.index.find(key, true); l != nil {
		at, found := l.search(key)
		if found {
			at++
		}
		if at < l.count {
			return string([]byte(l.entry(at).key()))
		}
	}
	if l := t.index.after(key); l != nil {
		return l.low
	}
	return ""
}

func (l *Load) noteWrite(key string) {
	if key >= l.start && (l.limit == "" || key < l.limit) {
		l.limit = key
	}
}

// Add adds the newest version of the next key.
func (l *Load) Add(key string, kind Kind, version uint64, value []byte) {
	if c := l.tree.cache; c == nil || headerBytes+len(key)+len(value) > c.maxEntryBytes() {
		kind, value = Uncached, nil
	}
	l.bytes = append(l.bytes, key...)
	keyEnd := len(l.bytes)
	l.bytes = append(l.bytes, value...)
	l.items = append(l.items, loadedItem{keyEnd, len(l.bytes), kind, version})
}

// Last returns the last key that was added, or "".
func (l *Load) Last() string {
	if len(l.items) == 0 {
		return ""
	}
	return l.item(len(l.items) - 1).key
}

func (l *Load) item(i int) item {
	from, x := 0, &l.items[i]
	if i > 0 {
		from = l.items[i-1].valueEnd
	}
	return item{borrow(l.bytes[from:x.keyEnd]), x.kind, x.version, l.bytes[x.keyEnd:x.valueEnd]}
}

// Commit ends the load. The storage has no other keys in [start, end) than those of Add. An empty end means that the interval ends with the
// last of them, and adds nothing if there is none.
func (l *Load) Commit(end string) {
	t := l.tree
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loads = slices.DeleteFunc(t.loads, func(other *Load) bool { return other == l })

	// 1. End before the first key that a writer has changed, or another load has added.
	n := len(l.items)
	if next := t.nextKnown(l.start); next != "" {
		l.noteWrite(next)
	}
	for l.limit != "" && n > 0 && l.item(n-1).key >= l.limit {
		n--
	}
	if l.limit != "" && (n < len(l.items) || end > l.limit) {
		end = l.limit
	}
	if end == "" && n > 0 {
		end = l.item(n - 1).key
	} else if end <= l.start {
		return
	}

	// 2. Give both ends an entry in one leaf, and declare the gap between them empty.
	first, rest := item{key: l.start, kind: Absent}, 0
	if n > 0 && l.item(0).key == l.start {
		first, rest = l.item(0), 1
	}
	if !t.put(&first) || end == l.start || !t.closeGap(l.start, end) {
		return
	}

	// 3. Insert the keys into that gap, as if they were written now. An eviction may have taken a part of it.
	for i := rest; i < n; {
		x := l.item(i)
		leaf, added := t.index.find(x.key, true), 0
		if leaf != nil {
			at, found := leaf.search(x.key)
			if !found && leaf.isInGap(at) {
				added = l.fillGap(leaf, at, i, n)
			}
			if added == 0 && (found || leaf.isInGap(at)) {
				t.store(leaf, at, found, &x)
			}
		}
		i += max(added, 1)
	}
}

// fillGap inserts the first of the items [from, to) into the gap before a position, as many as belong there and fit without moving an entry. It
// returns their number. They have the prefix of the leaf, since they lie between two of its keys.
func (l *Load) fillGap(into *leaf, at, from, to int) (n int) {
	if at == into.count {
		return 0
	}
	room, next := into.top-into.count*slotBytes, into.entry(at).key()
	if l.item(to-1).key >= next {
		to = from + sort.Search(to-from, func(i int) bool { return l.item(from+i).key >= next })
	}
	start := 0
	if from > 0 {
		start = l.items[from-1].valueEnd
	}
	for end := start; from+n < to; n++ {
		size := headerBytes + l.items[from+n].valueEnd - end
		room -= slotBytes + size
		if room < 0 || size > l.tree.cache.maxEntryBytes() {
			break
		}
		end = l.items[from+n].valueEnd
	}
	into.count += n
	slots := into.slots()
	copy(slots[at+n:], slots[at:])
	for i := range n {
		x := l.item(from + i)
		slots[at+i] = into.addEntry(&x, true)
	}
	return n
}

// put adds or replaces an entry. It returns false if the tree has no leaf for it.
func (t *Tree) put(x *item) bool {
	if t.cache == nil {
		return false
	}
	l := t.index.find(x.key, true)
	if l == nil {
		if l = t.cache.newLeaf(t, "", nil); l == nil {
			return false
		}
		t.index.add(l)
	}
	at, found := l.search(x.key)
	t.store(l, at, found, x)
	return true
}

// closeGap makes end the entry after start, and the gap between them empty. No entry and no leaf may lie between them. It reports whether it has.
func (t *Tree) closeGap(start, end string) bool {
	l := t.index.find(start, true)
	if at, found := l.search(end); !found {
		t.store(l, at, false, &item{key: end})
	}
	if l = t.index.find(start, true); l == nil {
		return false
	}
	at, found := l.search(start)
	if !found || at+1 == l.count || l.entry(at+1).key() != end {
		return false
	}
	l.entry(at).setGap(true)
	return true
}
