package mvcc

import "sync/atomic"

// A Bloom filter saves the read of a block for each key that its file lacks, such as each new key of a unique index. But Pebble reads a
// filter whole, and it can be ten times as large as a block. The bottom level has most keys, so its filters help only while they stay in
// the block cache. Readers therefore use them on credit: as long as they save more bytes than they read.

// filterPause is how many times the size of the cache lookups read without filters before they try them again. A failed try reads the
// size of the cache, so it adds that fraction.
const filterPause = 16

// A filterCredit decides whether readers use the filters of the bottom level. It is safe for concurrent use; a lost update only shifts
// the decision. The zero value enables them after the first absent key.
type filterCredit struct{ bytes atomic.Int64 }

func (c *filterCredit) enabled() bool { return c.bytes.Load() > 0 }

// add adds the bytes that filters have saved, or would have. They are negative for a loss.
func (c *filterCredit) add(savedBytes, cacheBytes int64) {
	old := c.bytes.Load()
	next := min(old+savedBytes, cacheBytes)
	switch {
	case old <= 0 && next > 0:
		next = cacheBytes // enough to load the filters if they fit
	case old > 0 && next <= 0:
		next = -filterPause * cacheBytes
	}
	if next != old {
		c.bytes.CompareAndSwap(old, next)
	}
}

// lookups counts a Reader's searches for single keys.
type lookups struct {
	found, absent int64
	filtered      bool // they use the filters of the bottom level
}

// count counts a search, and returns its result.
func (l *lookups) count(found bool) bool {
	if found {
		l.found++
	} else {
		l.absent++
	}
	return found
}

// accountLookups updates the engine's filterCredit before the reader is closed.
func (r *Reader) accountLookups() {
	l := &r.lookups
	saved := l.absent * blockBytes
	if l.filtered && l.found+l.absent > 0 {
		read := asIterator(r.it).Stats().InternalStats
		saved -= max(0, int64(read.BlockBytes-read.BlockBytesInCache)-l.found*blockBytes)
	}
	r.s.e.bottomFilters.add(saved, r.s.e.opts.CacheBytes)
}
