package mvcc

import (
	"errors"
	"slices"
	"sort"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// An insert first reads its key, which the row cache cannot know if it is new. But most tables grow at their end, so the key is
// in the same empty span as that of the last insert, and one search proves them all absent.

const (
	// maxEmptySpans is enough for the ends of 64 tables of 16 buckets.
	maxEmptySpans = 1 << 10
	// maxEmptySpanKeyBytes bounds their memory.
	maxEmptySpanKeyBytes = 128
	// The search for a span cannot use Pebble's filters, and with random keys the span is never used. So a search adds searchPrice
	// to a debt of at most maxDebt. A miss of an absent key repays 1, and a hit a whole search.
	searchPrice = 32
	maxDebt     = 64 * searchPrice
)

// emptySpans are spans in which a store has no version. It is a cache, and safe for concurrent use.
type emptySpans struct {
	mu        sync.Mutex
	owner     rowcache.Owner // guarded by mu; the list is valid as long as the store has it
	list      []emptySpan    // guarded by mu; sorted and disjoint
	batches   uint64         // guarded by mu; applied ones with writes
	debt      int            // guarded by mu
	inserting bool           // guarded by mu; the last miss found no key
}

// An emptySpan has no key between after and before, both excluded. An empty before means no upper bound.
type emptySpan struct {
	after  []byte // rises with each write to the span
	before string
}

// find returns the position of the first span that ends above a key, and whether it contains the key. mu must be held.
func (e *emptySpans) find(key string) (at int, contains bool) {
	at = sort.Search(len(e.list), func(i int) bool { return e.list[i].before == "" || e.list[i].before > key })
	return at, at < len(e.list) && string(e.list[at].after) < key
}

// contain reports whether a key is in one of the spans. It also returns what add needs for a read that begins afterwards.
func (e *emptySpans) contain(owner rowcache.Owner, key string) (contains bool, batches uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, contains = e.find(key); contains && e.owner == owner {
		e.debt = max(0, e.debt-searchPrice)
		return true, e.batches
	}
	return false, e.batches
}

// paySearch reports whether a miss should search for a span: the last one found no key, and the debt permits it.
func (e *emptySpans) paySearch() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.inserting || e.debt+searchPrice > maxDebt || !shortcut.EmptySpans.On() {
		return false
	}
	e.debt += searchPrice
	return true
}

// noteMiss records whether the key of a miss was absent.
func (e *emptySpans) noteMiss(absent bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.inserting = absent; absent {
		e.debt = max(0, e.debt-1)
	}
}

// add adds a span, unless a batch may have written there since contain has returned batches.
func (e *emptySpans) add(owner rowcache.Owner, batches uint64, after, before string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.batches != batches || owner < e.owner || max(len(after), len(before)) > maxEmptySpanKeyBytes {
		return
	}
	if e.owner != owner || len(e.list) >= shortcut.EmptySpans.Limit(maxEmptySpans) {
		e.owner, e.list = owner, nil
	}
	from, _ := e.find(after)
	to := from
	for to < len(e.list) && (before == "" || string(e.list[to].after) < before) {
		to++
	}
	e.list = slices.Replace(e.list, from, to, emptySpan{[]byte(after), before})
}

// update cuts the keys of an applied batch out of the spans, and keeps the parts above them.
func (e *emptySpans) update(a *applier) {
	if len(a.staged)+len(a.blocks) == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.batches++; len(a.blocks) > 0 {
		e.list = nil
	}
	for i := 0; i < len(a.staged) && len(e.list) > 0; i++ {
		key := a.staged[i].key
		switch at, contains := e.find(key); {
		case !contains:
		case len(key) > maxEmptySpanKeyBytes:
			e.list = slices.Delete(e.list, at, at+1)
		default:
			e.list[at].after = append(e.list[at].after[:0], key...)
		}
	}
}

// searchLimit returns the end of the keys that differ from a key only in its last three bytes, or "". Without a limit, a search would
// pass the tombstones of all deleted tables after it.
func searchLimit(key string) string {
	prefix := []byte(key[:max(0, len(key)-3)])
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i]++; prefix[i] != 0 {
			return string(prefix[:i+1])
		}
	}
	return ""
}

// nextKey returns the first key from key on that has a version, or else its searchLimit.
func (r *Reader) nextKey(key string) (string, error) {
	r.reads.Keys++
	var end []byte
	next := searchLimit(key)
	r.key, end = r.claim.bounds(key, next)
	if asIterator(r.it).SetBounds(r.key, end); asIterator(r.it).First() {
		next = keyOf(asIterator(r.it).Key())
	}
	return next, asIterator(r.it).Error()
}

// newestOrSpan is Reader.newest. If the key is absent, it may add the empty span after it.
func (r *Reader) newestOrSpan(owner rowcache.Owner, batches uint64, key string) (v Version, ok bool, err error) {
	e := &r.s.empty
	if r.s.e.rows != nil && e.paySearch() {
		next, err := r.nextKey(key)
		if err != nil {
			return v, false, err
		}
		if next != key {
			e.add(owner, batches, key, next)
			return v, true, nil
		}
	}
	v, ok, err = r.newest(key)
	e.noteMiss(ok && v.TS == 0)
	return v, ok, err
}

// A probe of an index reads a short span, or one in each bucket. While the table is being filled, or at the end of an index, these
// are in the same empty spans each time.

// KnowsEmpty reports whether the store is known to have no version in some bounded spans. It costs no read.
func (s *Store) KnowsEmpty(spans []meta.Span) bool {
	e := &s.emptyProbes
	for i := 0; invariant.Enabled && i < len(spans); i++ {
		s.assertEmpty(e, spans[i].Start)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.owner != rowcache.Owner(s.cacheOwner.Load()) {
		return false
	}
	for _, sp := range spans {
		at, contains := e.find(sp.Start)
		if !contains || e.list[at].before != "" && e.list[at].before < sp.End {
			return false
		}
	}
	e.debt = max(0, e.debt-searchPrice)
	return shortcut.EmptySpans.Take(true)
}

// LearnEmpty searches for the empty spans around spans in which a scan has found no row, as often as that has paid.
func (s *Store) LearnEmpty(spans []meta.Span) error {
	e, owner := &s.emptyProbes, rowcache.Owner(s.cacheOwner.Load())
	if e.noteMiss(true); s.e.rows == nil || !e.paySearch() {
		return nil
	}
	_, batches := e.contain(owner, "")
	r, err := s.Reader()
	if err != nil {
		return err
	}
	for i := 0; i < len(spans) && err == nil; i++ {
		start, next := spans[i].Start, ""
		if next, err = r.nextKey(start); err == nil && next != start {
			e.add(owner, batches, start, next)
		}
	}
	return errors.Join(err, r.Close())
}
