package raftlog

import (
	pb "go.etcd.io/raft/v3/raftpb"
)

// An indexEntry is the position of a log entry.
type indexEntry struct {
	term uint64
	// cumulativeBytes is the total encoded size of the group's entries up to and including this one,
	// from an arbitrary start. Only differences matter.
	cumulativeBytes uint64
	pos             position
	// cached is the entry while it is in the cache. Invariant: it is set until the entry is
	// written.
	cached *pb.Entry
}

// IndexBytes bounds the memory of a live entry besides the cache: one element of a ring buffer that
// is more than a quarter full.
const IndexBytes = 128

// An entryIndex is a ring buffer of indexEntries with consecutive indexes. An empty one allocates
// nothing, which matters for many idle groups.
type entryIndex struct {
	ring  []indexEntry // length is zero or a power of two
	head  int          // position of the lowest index
	n     int
	first uint64 // the lowest index, or the next one if empty
}

const minIndexEntries = 4

// get returns the element of log index i, which must be in [first, end).
func (x *entryIndex) get(i uint64) *indexEntry {
	return &x.ring[(x.head+int(i-x.first))&(len(x.ring)-1)]
}

// end returns one above the highest index.
func (x *entryIndex) end() uint64 { return x.first + uint64(x.n) }

// append adds e after the last entry. It doubles the ring if that is full.
func (x *entryIndex) append(e indexEntry) {
	if x.n == len(x.ring) {
		x.resize(max(minIndexEntries, 2*x.n))
	}
	x.ring[(x.head+x.n)&(len(x.ring)-1)] = e
	x.n++
}

// prepend adds n empty elements before the first.
func (x *entryIndex) prepend(n int) {
	size := max(minIndexEntries, len(x.ring))
	for size < x.n+n {
		size *= 2
	}
	if size != len(x.ring) {
		x.resize(size)
	}
	x.head = (x.head - n) & (len(x.ring) - 1)
	x.n += n
	x.first -= uint64(n)
}

// dropFront removes the n lowest elements.
func (x *entryIndex) dropFront(n int) {
	for i := range n {
		x.ring[(x.head+i)&(len(x.ring)-1)] = indexEntry{}
	}
	if len(x.ring) > 0 {
		x.head = (x.head + n) & (len(x.ring) - 1)
	}
	x.n -= n
	x.first += uint64(n)
	x.shrink()
}

// dropBack removes the n highest elements.
func (x *entryIndex) dropBack(n int) {
	for i := x.n - n; i < x.n; i++ {
		x.ring[(x.head+i)&(len(x.ring)-1)] = indexEntry{}
	}
	x.n -= n
	x.shrink()
}

// shrink halves the ring, down to 64 elements, while three quarters of it are empty.
func (x *entryIndex) shrink() {
	size := len(x.ring)
	for size > 64 && x.n*4 <= size {
		size /= 2
	}
	if size != len(x.ring) {
		x.resize(size)
	}
}

// resize moves the entries to the start of a new ring with size slots, which must be a power of two.
func (x *entryIndex) resize(size int) {
	buf := make([]indexEntry, size)
	for i := range x.n {
		buf[i] = x.ring[(x.head+i)&(len(x.ring)-1)]
	}
	x.ring, x.head = buf, 0
}
