package tscache

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// Options configures a Cache. A zero field selects its default.
type Options struct {
	// MaxSpans bounds the number of disjoint intervals in the cache. Beyond it the oldest intervals are evicted, which
	// pushes writes of all keys above their timestamps. An interval takes about 100 bytes and its bounds. Default: 4096.
	MaxSpans int
	_        struct{} // keyed literals only, so that fields can be added
}

// A Cache records up to which timestamps the keys of one shard were read. Use New.
type Cache struct {
	low    atomic.Uint64 // low-water mark: every key counts as read at it
	top    atomic.Uint64 // no read has a higher timestamp
	points points
	spans  spans
}

// New returns a cache whose low-water mark is low.
func New(o Options, low hlc.Timestamp) (*Cache, error) {
	if o.MaxSpans == 0 {
		o.MaxSpans = 4096
	}
	if o.MaxSpans < 1 {
		return nil, fmt.Errorf("tscache: MaxSpans is %d, expected at least 1", o.MaxSpans)
	}
	c := &Cache{}
	c.low.Store(uint64(low))
	c.points.init()
	c.spans.max, c.spans.tree = o.MaxSpans, new(intervalTree)
	return c, nil
}

// Read records that a transaction has read a key, or its absence, at a timestamp. The zero id.Key stands for
// a read outside of transactions.
func (c *Cache) Read(key string, ts hlc.Timestamp, by id.Key) {
	c.RaiseTop(ts)
	if ts > c.Low() {
		c.points.add(key, ts, by)
	}
}

// ReadSpan records that a transaction has read the keys in [start, end). An empty end means no upper bound. An
// empty span has no effect.
func (c *Cache) ReadSpan(start, end string, ts hlc.Timestamp, by id.Key) {
	if end != "" && end <= start {
		return
	}
	c.RaiseTop(ts)
	c.spans.mu.Lock()
	defer c.spans.mu.Unlock()
	if ts <= c.Low() {
		return
	}
	c.spans.add(start, end, record{ts: ts, by: by})
	if cut, full := c.spans.evictionTimestamp(); full {
		c.raiseLow(cut) // before the eviction, so that Max never misses a read
		c.spans.evict(cut)
	}
}

// Max returns an upper bound of the timestamps at which transactions other than except have read the key.
// With the zero id.Key the bound covers all transactions.
func (c *Cache) Max(key string, except id.Key) hlc.Timestamp { return c.maxFrom(key, except, 0) }

// maxFrom is Max if that is at or above from. Otherwise it returns an upper bound below from, which is cheaper.
func (c *Cache) maxFrom(key string, except id.Key, from hlc.Timestamp) hlc.Timestamp {
	ts := max(c.points.maxExcept(key, except, from), c.spans.maxExcept(key, except, from))
	// Read the low-water mark last: it covers records that were evicted before the lookups above.
	return max(ts, c.Low())
}

// Low returns the low-water mark, which is a lower bound of what Max returns for any key.
func (c *Cache) Low() hlc.Timestamp { return hlc.Timestamp(c.low.Load()) }

// topStep is how far Top may exceed the latest read. All processors share top, so it should change rarely.
const topStep = 100 * time.Microsecond

// Top returns an upper bound of the timestamps at which any key was read. A write of many keys can use it
// instead of calling Max for each.
func (c *Cache) Top() hlc.Timestamp { return max(hlc.Timestamp(c.top.Load()), c.Low()) }

// RaiseTop makes Top at least ts, with topStep to spare if it changes. It is for reads that are recorded elsewhere.
func (c *Cache) RaiseTop(ts hlc.Timestamp) {
	for old := c.top.Load(); old < uint64(ts) && !c.top.CompareAndSwap(old, uint64(ts.Add(topStep))); {
		old = c.top.Load()
	}
}

// Raise raises the low-water mark to low, unless it is higher already, and evicts the records that it
// replaces. It visits all records, which takes up to a millisecond.
func (c *Cache) Raise(low hlc.Timestamp) {
	c.raiseLow(low)
	c.points.evict(low)
	c.spans.mu.Lock()
	defer c.spans.mu.Unlock()
	c.spans.evict(low)
}

// raiseLow raises the low-water mark without evicting records.
func (c *Cache) raiseLow(low hlc.Timestamp) { raise(&c.low, low) }

// raise makes a bound at least ts.
func raise(bound *atomic.Uint64, ts hlc.Timestamp) {
	for old := bound.Load(); old < uint64(ts) && !bound.CompareAndSwap(old, uint64(ts)); {
		old = bound.Load()
	}
}
