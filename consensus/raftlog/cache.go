package raftlog

import "time"

// A cachedBatch is a sequence of entries in the cache.
type cachedBatch struct {
	g     *Group
	first uint64
	n     int
	bytes int64
	last  position // position of the last entry
}

// A cache tracks which entries are in memory, oldest first. Truncated entries count until their
// turn comes, which bounds the queue too.
type cache struct {
	queue []cachedBatch
	head  int
	bytes int64

	// Entries expire in two generations, so that an append reads no clock: those before expired are older than
	// Options.CacheTime, and those before marked will be when that time has passed since markedAt.
	expired, marked position
	markedAt        time.Time
}

// cachedOverhead is the memory of a cached entry besides its data.
const cachedOverhead = 128

// push appends a batch of entries. It reuses the space of evicted ones when they take more than half of the
// queue.
func (c *cache) push(b cachedBatch) {
	if c.head > 1024 && c.head*2 > len(c.queue) {
		n := copy(c.queue, c.queue[c.head:])
		clear(c.queue[n:])
		c.queue, c.head = c.queue[:n], 0
	}
	c.queue = append(c.queue, b)
	c.bytes += b.bytes
}

// rotate begins a new generation of cached entries at written, if the present one is at least age old. The generation before
// the present one then expires: evictCache may drop its entries.
func (c *cache) rotate(age time.Duration, written position) {
	if now := time.Now(); now.Sub(c.markedAt) >= age {
		c.expired, c.marked, c.markedAt = c.marked, written, now
	}
}

// pop removes the oldest batch if it ends before a position.
func (c *cache) pop(before position) (b cachedBatch, ok bool) {
	if c.head == len(c.queue) || !c.queue[c.head].last.before(before) {
		return b, false
	}
	b = c.queue[c.head]
	c.queue[c.head] = cachedBatch{}
	c.head++
	c.bytes -= b.bytes
	return b, true
}

// maxExpiredPerFlush bounds the expired batches that one flush evicts, because the next flush waits meanwhile.
const maxExpiredPerFlush = 256

// evictCache drops the oldest written entries until the cache is within its limit, and some of those that have expired.
func (d *Disk) evictCache() {
	for n := 0; ; n++ {
		d.mu.Lock()
		written := d.written
		if n == 0 && d.opts.CacheTime > 0 {
			d.cache.rotate(d.opts.CacheTime, written)
		}
		var before position
		if d.cache.bytes > d.opts.CacheBytes {
			before = written
		} else if n < maxExpiredPerFlush {
			before = d.cache.expired
		}
		b, ok := d.cache.pop(before)
		d.mu.Unlock()
		if !ok {
			return
		}
		b.g.evict(b, written)
	}
}

// evict drops a batch from memory, except newer entries at its indexes that are not yet written.
func (g *Group) evict(b cachedBatch, written position) {
	g.mu.Lock()
	defer g.mu.Unlock()
	from, to := max(b.first, g.index.first), min(b.first+uint64(b.n), g.index.end())
	for i := from; i < to; i++ {
		if e := g.index.get(i); e.pos.before(written) {
			e.cached = nil
		}
	}
}
