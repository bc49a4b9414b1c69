package rowcache

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"unsafe"
)

// A Kind says what an entry knows of its key.
type Kind byte

// The kinds.
const (
	// Unknown is the end of a known interval, or a key that is about to change. A load may find out more.
	Unknown Kind = iota
	// Uncached is a key whose versions the cache does not keep.
	Uncached
	// Absent is a tombstone, or with version 0 a key without versions.
	Absent
	// Present is a key with a value.
	Present
)

// An entry is a record in a page:
//
//	kind (1) | gap (1) | length of key (2) | length of value (2) | version (8) | key | value
type entry []byte

const headerBytes = 14

var native = binary.NativeEndian

func (e entry) kind() Kind      { return Kind(e[0]) }
func (e entry) version() uint64 { return native.Uint64(e[6:]) }
func (e entry) size() int       { return headerBytes + int(native.Uint16(e[2:])) + int(native.Uint16(e[4:])) }
func (e entry) value() []byte   { return e[headerBytes+int(native.Uint16(e[2:])) : e.size()] }

// key is valid until the leaf changes.
func (e entry) key() string { return unsafe.String(&e[headerBytes], native.Uint16(e[2:])) }

// hasGap reports whether no key lies between this entry and the next. It is false for the last one of a leaf.
func (e entry) hasGap() bool { return e[1] != 0 }

func (e entry) setGap(known bool) {
	e[1] = 0
	if known {
		e[1] = 1
	}
}

// An item is the contents of an entry.
type item struct {
	key     string
	kind    Kind
	version uint64
	value   []byte
}

func (x *item) size() int { return headerBytes + len(x.key) + len(x.value) }

func (x *item) writeTo(e entry) {
	e[0] = byte(x.kind)
	native.PutUint16(e[2:], uint16(len(x.key)))
	native.PutUint16(e[4:], uint16(len(x.value)))
	native.PutUint64(e[6:], x.version)
	copy(e[headerBytes+copy(e[headerBytes:], x.key):], x.value)
}

// A slot has the six bytes of a key that follow the prefix of its leaf, and below them the offset of its entry. So a search reads few entries.
type slot uint64

const (
	slotBytes  = 8
	offsetBits = 16
	nearSlots  = 4
)

func (s slot) offset() int { return int(uint16(s)) }

// headOf returns the slot of a key without the prefix, and with offset 0.
func headOf(rest string) slot {
	var b [slotBytes]byte
	copy(b[:slotBytes-offsetBits/8], rest)
	return slot(binary.BigEndian.Uint64(b[:]))
}

// A leaf has the entries from the key low up to the next leaf. Its page has their sorted slots at its start, and them at its end. The lock of
// its tree guards it.
type leaf struct {
	page            []byte
	count           int
	prefixBytes     int
	prefix          [32]byte // all keys begin with its first prefixBytes
	lowest, highest slot     // the heads of the first and the last key when they were added, without an offset

	isUsed atomic.Bool // since the hand of the clock has passed
	mu     sync.Mutex
	scans  scanRecord // guarded by mu

	top    int // the offset of the lowest entry
	live   int // the bytes of the entries that have a slot
	tree   *Tree
	low    string
	number int // of its page
}

func (l *leaf) markUsed() {
	if !l.isUsed.Load() { // a store would take the line from the caches of other CPUs
		l.isUsed.Store(true)
	}
}

func (l *leaf) clear() { l.count, l.top, l.live = 0, len(l.page), 0 }

func (l *leaf) slots() []slot {
	return unsafe.Slice((*slot)(unsafe.Pointer(unsafe.SliceData(l.page))), l.count)
}

func (l *leaf) entry(i int) entry { return l.page[l.slots()[i].offset():] }

// search returns the position of the first entry from a key on, and whether it has that key.
func (l *leaf) search(key string) (at int, found bool) {
	prefix := unsafe.String(&l.prefix[0], l.prefixBytes)
	if len(key) < len(prefix) || key[:len(prefix)] != prefix {
		if key < prefix {
			return 0, false
		}
		return l.count, false
	}
	slots, head, end := l.slots(), headOf(key[len(prefix):])>>offsetBits, l.count
	// Most keys are evenly spaced numbers, so the first two probes are near an interpolated position, mostly in one line of the CPU's cache.
	middle := end / 2
	if l.lowest < head && head < l.highest && end > 0 {
		middle = min(int(uint64(head-l.lowest)*uint64(end-1)/uint64(l.highest-l.lowest)), end-1)
	}
	for step := nearSlots; at < end; step = 0 {
		other := slots[middle] >> offsetBits
		isBelow := other < head
		if other == head {
			k := entry(l.page[slots[middle].offset():]).key()
			if k == key {
				return middle, true
			}
			isBelow = k < key
		}
		if isBelow {
			at, middle = middle+1, middle+step
		} else {
			end, middle = middle, middle-step
		}
		if middle < at || middle >= end {
			middle = int(uint(at+end) >> 1)
		}
	}
	return at, false
}

// isInGap reports whether the position before an entry is known to be empty.
func (l *leaf) isInGap(at int) bool { return at > 0 && l.entry(at-1).hasGap() }

// hasRoom reports whether the leaf can take one more entry, and that many more bytes.
func (l *leaf) hasRoom(bytes int) bool { return (l.count+1)*slotBytes+l.live+bytes <= len(l.page) }

// insert adds an entry at a position, for which the leaf must have room.
func (l *leaf) insert(at int, x *item, gap bool) {
	if (l.count+1)*slotBytes+x.size() > l.top {
		l.compact()
	}
	if l.count == 0 {
		l.prefixBytes = copy(l.prefix[:], x.key)
	} else if shared := commonPrefix(unsafe.String(&l.prefix[0], l.prefixBytes), x.key); shared < l.prefixBytes {
		l.setPrefix(shared)
	}
	l.count++
	slots := l.slots()
	copy(slots[at+1:], slots[at:])
	slots[at] = l.addEntry(x, gap)
	l.noteEnds()
}

// addEntry writes an entry whose key has the prefix into the free part of the page, and returns its slot.
func (l *leaf) addEntry(x *item, gap bool) slot {
	l.top -= x.size()
	l.live += x.size()
	e := entry(l.page[l.top:])
	x.writeTo(e)
	e.setGap(gap)
	return headOf(x.key[l.prefixBytes:]) | slot(l.top)
}

// delete removes the entries [from, to).
func (l *leaf) delete(from, to int) {
	for i := from; i < to; i++ {
		l.live -= l.entry(i).size()
	}
	copy(l.slots()[from:], l.slots()[to:])
	l.count -= to - from
}

// setPrefix makes the first n bytes of the keys their prefix.
func (l *leaf) setPrefix(n int) {
	l.prefixBytes = copy(l.prefix[:], l.entry(0).key()[:n])
	for i, s := range l.slots() {
		l.slots()[i] = headOf(l.entry(i).key()[l.prefixBytes:]) | slot(s.offset())
	}
	l.noteEnds()
}

func (l *leaf) noteEnds() {
	l.lowest, l.highest = l.slots()[0]>>offsetBits, l.slots()[l.count-1]>>offsetBits
}

func commonPrefix(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

var sparePages = sync.Pool{New: func() any { return new([maxPageBytes]byte) }}

// compact closes the holes between the entries.
func (l *leaf) compact() {
	spare := sparePages.Get().(*[maxPageBytes]byte) //nolint:forcetypeassert // the pool has no others
	defer sparePages.Put(spare)
	old := leaf{page: spare[:copy(spare[:], l.page)], count: l.count}
	l.fill(&old, 0)
}

// fill replaces the entries by those of another leaf from a position on.
func (l *leaf) fill(from *leaf, first int) {
	l.clear()
	l.count = from.count - first
	for i := range l.count {
		e := from.entry(first + i)
		l.top -= e.size()
		copy(l.page[l.top:], e[:e.size()])
		l.slots()[i] = slot(l.top)
	}
	l.live = len(l.page) - l.top
	if l.count > 0 {
		l.setPrefix(commonPrefix(l.entry(0).key(), l.entry(l.count-1).key()))
	}
}
