package rowcache

import (
	"math/bits"
	"strings"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Read is the read of a transaction at a timestamp. The zero Read leaves no record.
type Read struct {
	At hlc.Timestamp
	By id.Key
}

// LastRead returns an upper bound of the timestamps at which a key was read. It leaves out the scans of the transaction except. Its reads
// of single keys count, which is harmless: a commit takes a later timestamp than its reads. isNew says that the key has no version.
func (t *Tree) LastRead(key string, except id.Key, isNew bool) hlc.Timestamp {
	if t.cache == nil {
		return 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	ts := t.evicted.lastRead(key, except)
	hash := xxhash.Sum64String(key)
	ts = max(ts, t.cache.absentReads.max(hash))
	if !isNew { // among the thousands of keys of a bulk load, some would collide with a row that was read
		ts = max(ts, t.cache.rowReads.max(hash))
	}
	if l := t.index.find(key, true); l != nil {
		l.mu.Lock()
		ts = max(ts, l.scans.lastRead(key, except))
		l.mu.Unlock()
	}
	return ts
}

// A keySketch has an upper bound of the latest read of each key. A key has two cells, and both are at least as late as that read. Their
// number is a power of two.
type keySketch []atomic.Uint64

const (
	// maxSketchCells keeps a sketch in the CPU's cache. At 100,000 reads per second, one key in 1,000 seems to have been read in the
	// last 10 ms.
	maxSketchCells = 1 << 16
	// cacheBytesPerCell gives the two sketches of a small cache 6 % of its memory.
	cacheBytesPerCell = 256
)

func newKeySketch(cacheBytes int64) keySketch {
	return make(keySketch, min(1<<(bits.Len64(uint64(cacheBytes/cacheBytesPerCell))-1), maxSketchCells))
}

func (s keySketch) bytes() int64 { return 8 * int64(len(s)) }

func (s keySketch) cells(hash uint64) (a, b *atomic.Uint64) {
	mask := uint64(len(s) - 1)
	return &s[hash&mask], &s[(hash>>32)&mask]
}

func (s keySketch) add(key string, at hlc.Timestamp) {
	if at == 0 {
		return
	}
	a, b := s.cells(xxhash.Sum64String(key))
	raise(a, uint64(at))
	raise(b, uint64(at))
}

func raise(cell *atomic.Uint64, to uint64) {
	for old := cell.Load(); old < to && !cell.CompareAndSwap(old, to); {
		old = cell.Load()
	}
}

func (s keySketch) max(hash uint64) hlc.Timestamp {
	a, b := s.cells(hash)
	return hlc.Timestamp(min(a.Load(), b.Load()))
}

// A keyBound has the first bytes of a key, so that a record needs no allocation.
type keyBound struct {
	bytes [boundBytes]byte
	n     uint8
}

const boundBytes = 32

func (h *keyBound) key() string { return borrow(h.bytes[:h.n]) }

// A scanRecord has the latest of some scans, the timestamp of the latest one of any other transaction, and a range that covers them all.
// A transaction's own reads must not push its writes: see package tscache.
type scanRecord struct {
	Read
	others     hlc.Timestamp
	start, end keyBound // an end of full length includes the keys that begin with it
}

func newScanRecord(read Read, start, end string, includesEnd bool) (r scanRecord) {
	r.Read = read
	r.start.n = uint8(copy(r.start.bytes[:], start))
	r.end.n = uint8(copy(r.end.bytes[:], end))
	if includesEnd && r.end.n < boundBytes {
		r.end.n++ // the next key has one more zero byte
	}
	return r
}

func (r *scanRecord) add(o *scanRecord) {
	if o.At == 0 {
		return
	}
	if r.At == 0 || o.start.key() < r.start.key() {
		r.start = o.start
	}
	if o.end.key() > r.end.key() {
		r.end = o.end
	}
	if o.At <= r.At {
		r.others = max(r.others, o.maxExcept(r.By))
		return
	}
	r.others = max(o.others, r.maxExcept(o.By))
	r.Read = o.Read
}

func (r *scanRecord) maxExcept(by id.Key) hlc.Timestamp {
	if r.By == by && !by.Zero() {
		return r.others
	}
	return r.At
}

func (r *scanRecord) lastRead(key string, except id.Key) hlc.Timestamp {
	isBelowEnd := key < r.end.key() || (r.end.n == boundBytes && strings.HasPrefix(key, r.end.key()))
	if !isBelowEnd || key < r.start.key() {
		return 0
	}
	return r.maxExcept(except)
}
