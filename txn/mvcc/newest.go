package mvcc

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// Most reads want the newest version of one key. The row cache answers them without a search of Pebble's memtables and
// levels. It also knows keys without a version. It never has a key with an open provisional version, so the outcome of a large
// transaction does not concern it.

// readAheadKeys is how many of the following keys a miss adds while the cache has room. A step costs a small fraction of a seek.
const readAheadKeys = 64

// Newest returns the newest committed version of a key, which is zero if there is none. The value is a copy, in the
// memory of buf if it fits. ok is false if the key has an open provisional version, or is an attachment: the caller then needs a Reader.
//
// While a batch is being applied, the result may be that from before it, although a Reader sees the batch already. It is up to
// date once Intents, State or Applied show the batch.
func (s *Store) Newest(key string, buf []byte) (v Version, ok bool, err error) {
	return s.NewestFor(context.Background(), key, buf)
}

// NewestFor is Newest for a request, as in ReaderFor.
func (s *Store) NewestFor(ctx context.Context, key string, buf []byte) (v Version, ok bool, err error) {
	if v, ok := s.Cached(key, buf); ok {
		return v, true, nil
	}
	if IsAttachment(key) { // empty spans know only the owners
		return Version{}, false, nil
	}
	owner := rowcache.Owner(s.cacheOwner.Load())
	ticket := s.e.rows.Ticket()
	absent, batches := s.empty.contain(owner, key)
	if shortcut.EmptySpans.Take(absent) {
		if invariant.Enabled {
			s.assertEmpty(&s.empty, key)
		}
		s.e.rows.Fill(ticket, owner, key, 0, nil) // a later insert may cut it out of the span before this one commits
		return Version{}, true, nil
	}
	r, err := s.ReaderFor(ctx)
	if err != nil {
		return v, false, err
	}
	stored, ok, err := r.newestOrSpan(owner, batches, key)
	if ok && err == nil {
		wantsMore := r.fillCache(ticket, owner, key, &stored)
		v = Version{TS: stored.TS, Writer: stored.Writer, Others: stored.Others, Deleted: stored.Deleted, Added: stored.Added, Value: append(buf[:0], stored.Value...)}
		if wantsMore && v.Exists() {
			err = r.readAhead(ticket, owner, key)
		}
	}
	return v, ok, errors.Join(err, r.Close())
}

// Cached is Newest without a search: ok is false if the cache does not have the key.
func (s *Store) Cached(key string, buf []byte) (v Version, ok bool) {
	v, ok = s.cachedVersion(rowcache.Owner(s.cacheOwner.Load()), key, buf)
	if invariant.Enabled && ok {
		s.assertCached(key)
	}
	return v, shortcut.RowCache.Take(ok)
}

// cachedVersion returns the newest version of a key if the cache has it. The value may use the memory of buf.
func (s *Store) cachedVersion(owner rowcache.Owner, key string, buf []byte) (v Version, ok bool) {
	b, ts, ok := s.e.rows.Get(owner, key, buf[:0])
	if !ok || ts == 0 {
		return Version{}, ok
	}
	// Version.decode would make buf escape to the heap. The cache has only puts and tombstones of one writer.
	writer, value, err := id.DecodeKey(b[1:])
	return Version{TS: hlc.Timestamp(ts), Writer: writer, Deleted: Kind(b[0]) == Delete, Value: value}, err == nil
}

// newest is Store.Newest without the cache. The value is valid until the next read.
func (r *Reader) newest(key string) (v Version, ok bool, err error) {
	for more := r.seekKey(key, hlc.Max); more; more = asIterator(r.it).Next() {
		if v, err = r.version(); err != nil || r.isOpen(key, &v) {
			return Version{}, false, err
		}
		if r.table.resolveTimestamp(key, &v, id.Key{}) {
			return v, true, nil
		}
	}
	return Version{}, true, asIterator(r.it).Error()
}

// isOpen reports whether a stored version is a provisional one of an open transaction.
func (r *Reader) isOpen(key string, v *Version) bool {
	if !v.provisional {
		return false
	}
	p := r.table.get(v.Writer)
	return p != nil && p.covers(key) && p.Open()
}

// fillCache adds the newest version of a key to the cache, and reports whether that wants more. It leaves out counters, whose
// additions can rewrite versions in any order.
func (r *Reader) fillCache(t rowcache.Ticket, owner rowcache.Owner, key string, v *Version) bool {
	if v.Added || len(v.Others) > 0 {
		return false
	}
	if r.value = r.value[:0]; v.TS != 0 {
		r.value = appendVersionValue(r.value, v)
	}
	wantsMore := r.s.e.rows.Fill(t, owner, key, uint64(v.TS), r.value)
	if cap(r.value) > keptBytes {
		r.value = nil
	}
	return wantsMore
}

// readAhead adds the keys after a key to the cache, as a page cache has the neighbours of a row. Otherwise each row of a table
// that fits in memory would miss once. It stops at the first key that is cached, deleted or not committed.
func (r *Reader) readAhead(t rowcache.Ticket, owner rowcache.Owner, after string) error {
	var end []byte
	r.key, end = r.claim.bounds(after+"\x00", "")
	asIterator(r.it).SetBounds(r.key, end)
	for n, more := 0, asIterator(r.it).First(); more && n < shortcut.RowCache.Limit(readAheadKeys); n, more = n+1, asIterator(r.it).NextPrefix() {
		r.reads.Keys++
		key := keyOf(asIterator(r.it).Key())
		v, err := r.version()
		if err != nil || v.Deleted || !r.table.resolveTimestamp(key, &v, id.Key{}) || !r.fillCache(t, owner, key, &v) {
			return err
		}
	}
	return asIterator(r.it).Error()
}

// updateCache brings the cache up to date, after Pebble has committed the batch.
func (a *applier) updateCache() {
	s, cache := a.s, a.s.e.rows
	if cache == nil {
		return
	}
	if a.absorbed || a.deletesRange {
		s.dropCache()
		return
	}
	s.dead.update(a)
	s.emptyProbes.update(a)
	s.empty.update(a) // first: a read that still finds a key there has a ticket from before the writes below
	owner := rowcache.Owner(s.cacheOwner.Load())
	for _, b := range a.blocks {
		for _, key := range b.keys {
			cache.Remove(owner, key)
		}
	}
	for i := range a.staged {
		key, v := a.staged[i].key, &a.staged[i].v
		if v.Added || len(v.Others) > 0 {
			cache.Remove(owner, key)
			continue
		}
		a.value = appendVersionValue(a.value[:0], v)
		cache.Update(owner, key, uint64(v.TS), a.value)
	}
}

// dropCache removes the store's keys from the cache, after its contents have changed. Reads that began before fill in vain.
func (s *Store) dropCache() { s.cacheOwner.Store(uint64(s.e.rows.NewOwner())) }
