package mirror

import (
	"container/list"
	"math"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Cache keeps the mirrors of a node within a memory limit. It is safe for concurrent use.
type Cache struct {
	// Deltas have their own budget: a write cannot wait for an eviction, and must find room in a cache that scans have filled.
	packed, deltas budget
	clock          atomic.Int64 // counts scans

	mu      sync.Mutex
	mirrors map[mirrorKey]*list.Element // guarded by mu; elements of ring
	ring    list.List                   // guarded by mu; of *mirror, in the order in which eviction looks at them
}

// A mirrorKey identifies a mirror: a span of a table in the store of a shard.
type mirrorKey struct {
	store *mvcc.Store
	span  meta.Span
}

// New returns a cache that keeps about limit bytes at most.
func New(limit int64) *Cache {
	return &Cache{packed: budget{limit: limit - limit/8}, deltas: budget{limit: limit / 8}, mirrors: map[mirrorKey]*list.Element{}}
}

// Snapshot returns what the cache has or admits of some columns of the rows in wanted. That is a part of whole, which must be all that the
// shard has of a bucket. The snapshot may have other rows of whole too. Only a scan of whole creates a mirror.
func (c *Cache) Snapshot(rows *txn.Rows, t *catalog.Table, whole, wanted meta.Span, columns []int) Snapshot {
	return c.snapshotOf(t, whole, request{rows: rows, span: wanted, columns: columns, loads: true, counts: true})
}

// OpenKnown returns a cursor of some columns of the rows in [start, end), which must be all that the shard has of a bucket. It returns
// nil unless all of them are cached. See [Snapshot.Open] for skip.
func (c *Cache) OpenKnown(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.completeSnapshot(rows, t, start, end, columns, false).Open(skip, false)
}

// completeSnapshot returns a snapshot without misses, or the zero value.
func (c *Cache) completeSnapshot(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, loads bool) Snapshot {
	whole := meta.Span{Start: start, End: end}
	s := c.snapshotOf(t, whole, request{rows: rows, span: whole, columns: columns, loads: loads, counts: loads, isEager: true})
	if len(s.misses) > 0 {
		return Snapshot{}
	}
	return s
}

// EdgeZones returns the zone maps of the first and of the last group of a Snapshot of whole, or nil if there are fewer than two.
func (c *Cache) EdgeZones(rows *txn.Rows, t *catalog.Table, whole meta.Span, columns []int) (first, last []batch.Zone) {
	s := c.snapshotOf(t, whole, request{rows: rows, span: whole, columns: columns, loads: true})
	for _, g := range s.groups {
		switch {
		case g.rows == 0:
		case first == nil:
			first = g.zones
		default:
			last = g.zones
		}
	}
	return first, last
}

func (c *Cache) snapshotOf(t *catalog.Table, whole meta.Span, q request) (s Snapshot) {
	if q.rows.Complete() && q.span.Start < q.span.End && shortcut.Mirror.On() {
		if m := c.mirrorOf(mirrorKey{q.rows.Store(), whole}, t, q.loads && q.span == whole); m != nil {
			s = m.snapshot(q)
		}
	}
	if !shortcut.Mirror.Count(len(s.groups) > 0) {
		return Snapshot{}
	}
	return s
}

// mirrorOf returns the mirror with a key and the columns of t. If there is none, it returns nil or creates one.
func (c *Cache) mirrorOf(key mirrorKey, t *catalog.Table, creates bool) *mirror {
	m, isNew := c.findOrAdd(key, t, creates)
	if isNew {
		// Even a mirror that gets no groups must exist, to count its scans.
		(&evictor{cache: c, spared: m}).makeRoom(0, math.Inf(1))
	}
	return m
}

func (c *Cache) findOrAdd(key mirrorKey, t *catalog.Table, adds bool) (m *mirror, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.mirrors[key]
	if e != nil {
		m = e.Value.(*mirror)
		if m.table.Layout() == t.Layout() && !m.isClosed.Load() {
			return m, false
		}
	}
	if !adds {
		return nil, false
	}
	if e != nil {
		c.ring.Remove(e)
		m.Reset(0)
	}
	m = newMirror(c, key, t)
	c.mirrors[key] = c.ring.PushBack(m)
	return m, true
}

// forget removes a closed mirror.
func (c *Cache) forget(m *mirror) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mirrors[m.mirrorKey]; e != nil && e.Value == m {
		c.ring.Remove(e)
		delete(c.mirrors, m.mirrorKey)
	}
}

// sampledMirrors bounds the work of an eviction among thousands of tables.
const sampledMirrors = 128

// sample returns the mirrors that eviction has not looked at for the longest time.
func (c *Cache) sample() []*mirror {
	c.mu.Lock()
	defer c.mu.Unlock()
	mirrors := make([]*mirror, min(c.ring.Len(), sampledMirrors))
	for i := range mirrors {
		mirrors[i] = c.ring.Front().Value.(*mirror)
		c.ring.MoveToBack(c.ring.Front())
	}
	return mirrors
}
