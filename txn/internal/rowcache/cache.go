package rowcache

import (
	"sync"
	"sync/atomic"
)

const (
	// MinBytes is the size of the smallest cache.
	MinBytes = 1 << 10
	// maxPageBytes is the size of a page, unless the cache would have fewer than minPages. Larger pages would keep longer rows, and share a
	// record of scans among more of them.
	maxPageBytes = 16 << 10
	minPages     = 4
	// leafHeapBytes is about what a leaf takes in Go's heap, with its key and its place in the index.
	leafHeapBytes = 320
	// clockSteps bounds the leaves that one eviction spares because they were used.
	clockSteps = 64
)

// A Cache has the memory of all trees. Use New. The trees of a nil Cache are empty and stay so.
type Cache struct {
	memory    []byte
	pageBytes int
	isFull    atomic.Bool // it has no free page

	rowReads, absentReads keySketch // of keys with a row, and of others

	mu     sync.Mutex // after that of a tree
	leaves []*leaf    // guarded by mu; by page, nil for a free one. Later pages were never used
	free   []int      // guarded by mu
	hand   int        // guarded by mu
	closed bool       // guarded by mu
}

// New returns a cache that takes at most the given memory, which must be MinBytes or more.
func New(bytes int64) (*Cache, error) {
	pageBytes := min(bytes/minPages, maxPageBytes) &^ (slotBytes - 1)
	rowReads, absentReads := newKeySketch(bytes), newKeySketch(bytes)
	memory, err := allocate(int(max((bytes-rowReads.bytes()-absentReads.bytes())/(pageBytes+leafHeapBytes), minPages) * pageBytes))
	if err != nil {
		return nil, err
	}
	preferHugePages(memory)
	return &Cache{memory: memory, pageBytes: int(pageBytes), rowReads: rowReads, absentReads: absentReads}, nil
}

// Close frees the memory. All trees are empty from then on. It must be called once.
func (c *Cache) Close() error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	c.closed = true
	var trees []*Tree
	for _, l := range c.leaves {
		if l != nil && (trees == nil || trees[len(trees)-1] != l.tree) {
			trees = append(trees, l.tree)
		}
	}
	c.mu.Unlock()
	for _, t := range trees {
		t.Clear()
	}
	return free(c.memory)
}

// HasRoom reports whether the cache can take more entries without evicting others.
func (c *Cache) HasRoom() bool { return c != nil && !c.isFull.Load() }

// newLeaf returns an empty leaf for a tree, whose lock the caller holds. It never evicts keep. It returns nil if it finds no page.
func (c *Cache) newLeaf(t *Tree, low string, keep *leaf) *leaf {
	c.mu.Lock()
	defer c.mu.Unlock()
	number, pages := len(c.leaves), len(c.memory)/c.pageBytes
	switch last := len(c.free) - 1; {
	case c.closed:
		return nil
	case last >= 0:
		number, c.free = c.free[last], c.free[:last]
	case number < pages:
		c.leaves = append(c.leaves, nil)
	default:
		if number = c.evict(t, keep); number < 0 {
			return nil
		}
	}
	c.isFull.Store(len(c.leaves) == pages && len(c.free) == 0)
	l := &leaf{tree: t, low: low, number: number, page: c.memory[number*c.pageBytes:][:c.pageBytes]}
	l.clear()
	c.leaves[number] = l
	return l
}

// evict removes a leaf from its tree, and returns its page, or -1. It skips busy trees: waiting for one could deadlock.
func (c *Cache) evict(locked *Tree, keep *leaf) int {
	for step := range 2 * clockSteps {
		c.hand = (c.hand + 1) % len(c.leaves)
		l := c.leaves[c.hand]
		switch {
		case l == keep || (l.isUsed.Swap(false) && step < clockSteps):
		case l.tree == locked:
			locked.remove(l)
			return l.number
		case l.tree.mu.TryLock():
			l.tree.remove(l)
			l.tree.mu.Unlock()
			return l.number
		}
	}
	return -1
}

// release frees the page of a leaf that is in no tree any more.
func (c *Cache) release(l *leaf) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaves[l.number], c.free = nil, append(c.free, l.number)
	c.isFull.Store(false)
}
