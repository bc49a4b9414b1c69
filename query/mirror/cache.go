package mirror

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Cache keeps the mirrors of a node within a memory limit. It is safe for concurrent use.
type Cache struct {
	memory sharedLimit

	mu      sync.Mutex
	mirrors map[mirrorKey]*mirror // guarded by mu
}

// A sharedLimit is the memory of all mirrors of a cache. They grow concurrently: while they are built, and with each change.
type sharedLimit struct {
	limit int64 // bytes
	used  atomic.Int64
}

// exceeded reports whether the mirrors have more than the limit.
func (l *sharedLimit) exceeded() bool { return l.used.Load() > l.limit }

// A mirrorKey identifies a mirror: a key range of a table in the store of a shard.
type mirrorKey struct {
	store      *mvcc.Store
	start, end string
	layout     uint64
}

// New returns a cache that keeps about limit bytes at most.
func New(limit int64) *Cache {
	return &Cache{memory: sharedLimit{limit: limit}, mirrors: map[mirrorKey]*mirror{}}
}

// rebuildDelay is how long the rows of an abandoned mirror are read from the store before the mirror is built
// again.
const rebuildDelay = 10 * time.Second

// Open returns a cursor of some columns of the rows in [start, end), which must include all rows of the table in
// the shard. It builds the mirror if necessary. It returns nil if the rows must be read from the store. skip
// gets the zone maps of a group of rows, and reports whether to skip the group.
func (c *Cache) Open(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.open(rows, t, start, end, columns, skip, false)
}

// OpenBackward is Open with the last group of rows first. Rows within a group keep their order.
func (c *Cache) OpenBackward(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.open(rows, t, start, end, columns, skip, true)
}

// OpenKnown is Open for a transaction that may read only a part of the range. It returns nil unless the mirror exists
// already.
func (c *Cache) OpenKnown(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	if !rows.Complete() {
		return nil
	}
	c.mu.Lock()
	m := c.mirrors[mirrorKey{rows.Store(), start, end, t.Layout()}]
	c.mu.Unlock()
	if m == nil || m.mustRebuild() {
		return nil
	}
	return m.open(rows, columns, skip, false)
}

// open implements Open, and with back OpenBackward. It builds the mirror on first use, which may evict others. It returns
// nil if the rows must be read from the store.
func (c *Cache) open(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool, back bool) func() (*batch.Batch, error) {
	if !rows.Complete() {
		return nil
	}
	at := mirrorKey{rows.Store(), start, end, t.Layout()}
	m := c.mirrorOf(at, t)
	m.once.Do(func() {
		c.evictFor(m)
		m.build(at.store)
	})
	return m.open(rows, columns, skip, back)
}

// mirrorOf returns the mirror of a range. If there is none, or it must be rebuilt, it caches a new one that has yet to be built.
func (c *Cache) mirrorOf(at mirrorKey, t *catalog.Table) *mirror {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.mirrors[at]
	if m != nil && m.mustRebuild() {
		c.drop(at, m)
		m = nil
	}
	if m == nil {
		m = newMirror(t, at.start, at.end, &c.memory)
		c.mirrors[at] = m
	}
	return m
}

// drop removes a mirror from the cache and closes it. The caller holds mu.
func (c *Cache) drop(at mirrorKey, m *mirror) {
	delete(c.mirrors, at)
	if stop := m.close(); stop != nil {
		go stop() // asynchronous: it waits for the store, which may wait for a reader of the cache
	}
}

// evictFor evicts the least recently read mirrors other than m until half of the limit is free.
func (c *Cache) evictFor(m *mirror) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		used, oldest := int64(0), mirrorKey{}
		var last *mirror
		for at, o := range c.mirrors {
			if o == m {
				continue
			}
			used += o.size.Load()
			if last == nil || o.lastRead.Load() < last.lastRead.Load() {
				oldest, last = at, o
			}
		}
		if last == nil || used <= c.memory.limit/2 {
			return
		}
		c.drop(oldest, last)
	}
}
