package mvcc

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A miss of the row cache adds the interval that it has read. While the cache has room, that includes the following keys, as a page cache
// has the neighbours of a row: a step costs a small fraction of a seek. Otherwise each row of a table that fits in memory would miss once.

const (
	// neighbourKeys is how many further keys a load reads while the cache has room.
	neighbourKeys = 256
	// maxLoadBytes ends a load of long rows early.
	maxLoadBytes = 256 << 10
)

// A cacheLoad reads an interval into the row cache.
type cacheLoad struct {
	rowcache.Load
	r     *Reader
	next  string // see rowcache.Tree.BeginLoad
	end   string // of the interval so far, as for Commit
	value []byte
	bytes int
}

var idleLoads = sync.Pool{New: func() any { return new(cacheLoad) }}

// beginLoad begins a load at a key. The caller must commit it.
func (s *Store) beginLoad(ctx context.Context, start string) (_ *cacheLoad, err error) {
	l := idleLoads.Get().(*cacheLoad) //nolint:forcetypeassert // the pool has no others
	l.next, l.end, l.bytes = s.cache.BeginLoad(&l.Load, start), "", 0
	if l.r, err = s.ReaderFor(ctx); err != nil {
		l.Commit("")
		return nil, err
	}
	return l, nil
}

// commit ends the load, and returns the error of its reader. After a failure it adds only the keys that were read.
func (l *cacheLoad) commit(failure error) error {
	if failure != nil {
		l.end = ""
	}
	l.Commit(l.end)
	err := l.r.Close()
	l.r = nil
	if cap(l.value) <= keptBytes {
		idleLoads.Put(l)
	}
	return err
}

func (l *cacheLoad) add(key string, v *Version) {
	var kind rowcache.Kind
	kind, l.value = cachedForm(l.value[:0], v)
	l.Add(key, kind, uint64(v.TS), l.value)
	l.bytes += len(l.value)
}

// newest is Store.Newest for the first key of the load. It also adds what follows that key, as far as that pays.
func (l *cacheLoad) newest(key string, buf []byte) (v Version, ok bool, err error) {
	s := l.r.s
	if common, wasAbsent := s.gaps.compareWithLast(key); wasAbsent && s.e.rows != nil && s.gaps.pays() {
		if _, err := l.walk(key, searchLimit(key, common), 0); err != nil || l.end != key {
			return v, err == nil, err
		}
		l.end = ""
	}
	if v, ok, err = l.r.newest(key); !ok || err != nil {
		return v, ok, err
	}
	v.Value = append(buf[:0], v.Value...)
	l.add(key, &v)
	s.gaps.noteMiss(key, v.TS == 0)
	if v.Exists() && s.e.rows.HasRoom() {
		_, err = l.walk(key+"\x00", "", shortcut.RowCache.Limit(neighbourKeys))
	}
	return v, err == nil, err
}

// walk adds at most n keys in [start, end), and the gap after them. An empty end means no upper bound. It returns how many keys it has added.
func (l *cacheLoad) walk(start, end string, n int) (added int, _ error) {
	if end == "" || (l.next != "" && l.next < end) {
		end = l.next
	}
	if end != "" && end <= start {
		l.end = end
		return 0, nil
	}
	r, it := l.r, asIterator(l.r.it)
	var upper []byte
	r.key, upper = r.claim.bounds(start, end)
	it.SetBounds(r.key, upper)
	r.reads.Keys++
	for more := it.First(); more; more = it.NextPrefix() {
		if added == n || l.bytes > maxLoadBytes {
			l.end = keyOf(it.Key())
			return added, nil
		}
		added++
		r.reads.Keys++
		v, err := r.version()
		if err != nil {
			return added, err
		}
		if key := borrowedKeyOf(it.Key()); r.table.resolveTimestamp(key, &v, id.Key{}) {
			l.add(key, &v)
		} else {
			l.Add(key, rowcache.Unknown, 0, nil)
		}
	}
	l.end = end
	return added, it.Error()
}

// loadRange loads about the first n rows of [start, end), as far as the cache has none of their keys.
func (s *Store) loadRange(ctx context.Context, start, end string, n int) error {
	l, err := s.beginLoad(ctx, start)
	if err != nil {
		return err
	}
	// Beyond the range it only reads on after a key: an empty part of the store can be full of Pebble's tombstones.
	added, err := l.walk(start, end, n+rowcache.MaxTombstones)
	switch {
	case err != nil || l.end != end:
	case added > 0 && s.e.rows.HasRoom():
		_, err = l.walk(end, "", shortcut.RowCache.Limit(neighbourKeys))
		if l.end == "" && l.Last() < end {
			l.end = end
		}
	case added == 0 && searchLimit(start, 0) > end && s.gaps.pays():
		_, err = l.walk(end, searchLimit(start, 0), 0)
	}
	return errors.Join(err, l.commit(err))
}

// loadTail loads the last rows of a backward scan.
func (s *Store) loadTail(ctx context.Context, scan *rowcache.Scan) error {
	r, err := s.ReaderFor(ctx)
	if err != nil {
		return err
	}
	from, err := r.TailStart(scan.Start, scan.End, scan.Rows)
	err = errors.Join(err, r.Close())
	for loads := 0; err == nil && loads < maxScanLoads; loads++ {
		outcome, missing := s.cache.Scan(&rowcache.Scan{Start: from, End: scan.End, Rows: scan.Rows + 1, MaxBytes: scan.MaxBytes, Read: scan.Read})
		if outcome != rowcache.Missing {
			break
		}
		err = s.loadRange(ctx, missing, scan.End, scan.Rows)
	}
	return err
}

// An insert first reads its key, and a probe of an index its range, which are often empty. Most tables grow at their end, so the next one
// is in the same gap. But the search for the end of a gap cannot use Pebble's filters, and with random keys the gap is never used. So a
// search adds gapPrice to a debt of at most maxGapDebt. A search that is left out repays 1, and a hit in a gap a whole search.
const (
	gapPrice   = 32
	maxGapDebt = 64 * gapPrice
)

// A gapDebt decides whether a miss searches for the end of its gap. Races only blur the count.
type gapDebt struct {
	atomic.Int32

	mu     sync.Mutex
	absent []byte // guarded by mu; the start of the last miss's key, if that has found none
}

func (d *gapDebt) noteMiss(key string, isAbsent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absent = d.absent[:0]
	if isAbsent {
		d.absent = append(d.absent, key[:min(len(key), 128)]...)
	}
}

// compareWithLast reports whether the last miss of a key has found none, and then how many of its first bytes this key has too.
func (d *gapDebt) compareWithLast(key string) (common int, wasAbsent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for common < min(len(key), len(d.absent)) && key[common] == d.absent[common] {
		common++
	}
	return common, len(d.absent) > 0
}

func (d *gapDebt) pays() bool {
	if d.Load()+gapPrice > maxGapDebt {
		d.repay(1)
		return false
	}
	d.Add(gapPrice)
	return true
}

func (d *gapDebt) repay(n int32) {
	if debt := d.Load(); debt > 0 {
		d.Store(max(0, debt-n))
	}
}

// groupBytes is how many first bytes keys share if they belong together, like those of one index of SQL. It only affects the cost.
const groupBytes = 13

// searchLimit returns the end of the keys that differ from a key only in its last three bytes, or "". Without a limit, a search would
// pass the tombstones of all deleted tables after it. What grows is not always the last column, so within a group the keys may also differ
// from the byte before that in which the last absent key has.
func searchLimit(key string, common int) string {
	fixed := max(0, len(key)-3)
	if common >= groupBytes {
		fixed = min(fixed, max(common-1, groupBytes))
	}
	prefix := []byte(key[:fixed])
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i]++; prefix[i] != 0 {
			return string(prefix[:i+1])
		}
	}
	return ""
}
