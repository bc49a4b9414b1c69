package tscache

import (
	"sort"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// intervalsPerLookup is how many intervals can be visited in order in the time of one search of the tree.
const intervalsPerLookup = 8

// minWindowKeys is the number of lookups from which a Window can be faster than Max.
const minWindowKeys = 64

// A Window answers Max if only the reads from some timestamp on matter. Those are few, so for many keys it copies them once instead of
// searching all intervals for each key. It may miss reads that are recorded after it was made. The zero Window is not usable.
type Window struct {
	cache  *Cache
	except id.Key
	from   hlc.Timestamp
	copied bool
	spans  []interval // in order
	points bool       // single keys may have been read at or above from
}

// Window returns a Window for that many lookups of the reads of other transactions than except, at or above from.
func (c *Cache) Window(lookups int, from hlc.Timestamp, except id.Key) Window {
	w := Window{cache: c, except: except, from: from}
	if lookups < minWindowKeys || from == 0 {
		return w
	}
	c.spans.mu.RLock()
	defer c.spans.mu.RUnlock()
	if treeOf(&c.spans).Len() > intervalsPerLookup*lookups {
		return w
	}
	w.copied, w.points = true, c.Top() >= from
	var spans []interval
	treeOf(&c.spans).Scan(func(_ string, iv interval) bool {
		if iv.maxExcept(except) >= from {
			spans = append(spans, iv)
		}
		return true
	})
	w.spans = spans
	return w
}

// Max returns what Cache.Max does if that is at or above the window's timestamp. Otherwise it returns an upper bound below that timestamp.
func (w *Window) Max(key string) hlc.Timestamp {
	if !w.copied {
		return w.cache.maxFrom(key, w.except, w.from)
	}
	ts := w.from.Prev()
	if i := sort.Search(len(w.spans), func(i int) bool { return beforeEnd(key, w.spans[i].end) }); i < len(w.spans) && w.spans[i].start <= key {
		ts = w.spans[i].maxExcept(w.except)
	}
	if w.points {
		ts = max(ts, w.cache.points.maxExcept(key, w.except, w.from))
	}
	return max(ts, w.cache.Low()) // last, as in Cache.Max
}
