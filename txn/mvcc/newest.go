package mvcc

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// Most reads want the newest versions of one key or a short range. The row cache answers them without a search of Pebble's memtables and
// levels. It never has a key with an open provisional version, so the outcome of a large transaction does not concern it.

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
	if v, ok := s.Cached(key, buf); ok || IsAttachment(key) {
		return v, ok, nil
	}
	l, err := s.beginLoad(ctx, key)
	if err != nil {
		return v, false, err
	}
	v, ok, err = l.newest(key, buf)
	return v, ok, errors.Join(err, l.commit(err))
}

// Cached is Newest without a search: ok is false if the cache does not have the key.
func (s *Store) Cached(key string, buf []byte) (v Version, ok bool) {
	return s.ReadCached(key, buf, 0)
}

// ReadCached is Cached for a transaction that reads at a timestamp. After a hit, LastCachedRead returns that timestamp or a later one.
func (s *Store) ReadCached(key string, buf []byte, at hlc.Timestamp) (v Version, ok bool) {
	v, ok = s.cachedVersion(key, buf, at)
	if invariant.Enabled && ok {
		s.assertCached(key)
	}
	return v, shortcut.RowCache.Take(ok)
}

// LastCachedRead returns an upper bound of the timestamps at which ReadCached, or ScanCached for other transactions than except, has read a key.
// isNew says that the key has no version, which makes the bound tighter.
func (s *Store) LastCachedRead(key string, except id.Key, isNew bool) hlc.Timestamp {
	return s.cache.LastRead(key, except, isNew)
}

// CacheWrites returns a number that rises before Intents, State or Applied show a batch that has changed versions.
func (s *Store) CacheWrites() uint64 { return s.cache.Writes() }

// cachedVersion returns the newest version of a key if the cache has it. The value may use the memory of buf.
func (s *Store) cachedVersion(key string, buf []byte, at hlc.Timestamp) (v Version, ok bool) {
	if IsAttachment(key) { // its gaps know only the owners
		return v, false
	}
	kind, ts, b := s.cache.Get(key, buf[:0], at)
	if kind < rowcache.Absent || ts == 0 {
		if kind == rowcache.Absent && b == nil {
			s.gaps.repay(gapPrice)
		}
		return v, kind == rowcache.Absent
	}
	// Version.decode would make buf escape to the heap. The cache has only puts and tombstones of one writer.
	writer, value, err := id.DecodeKey(b)
	return Version{TS: hlc.Timestamp(ts), Writer: writer, Deleted: kind == rowcache.Absent, Value: value}, err == nil
}

// cachedForm returns the kind and the value of a version's entry in the cache, and appends that to b. The cache leaves out counters,
// whose additions can rewrite versions in any order.
func cachedForm(b []byte, v *Version) (rowcache.Kind, []byte) {
	switch {
	case v.Added || len(v.Others) > 0:
		return rowcache.Uncached, b
	case v.TS == 0:
		return rowcache.Absent, b
	case v.Deleted:
		return rowcache.Absent, v.Writer.Append(b)
	}
	return rowcache.Present, append(v.Writer.Append(b), v.Value...)
}

// maxScanLoads is how many unknown parts of its range a scan loads into the cache. Between them are parts that it has.
const maxScanLoads = 8

// ScanCached reads the rows of a scan from the cache, into which it loads what is missing. It returns false if the scan needs a Reader:
// see rowcache.Unfit. The values of its rows need CachedValue. writes is CacheWrites before the rows were read.
func (s *Store) ScanCached(ctx context.Context, scan *rowcache.Scan) (writes uint64, ok bool, err error) {
	if s.e.rows == nil || !shortcut.RowCache.On() {
		return 0, false, nil
	}
	for loads, last := 0, ""; ; loads++ {
		writes = s.cache.Writes()
		outcome, from := s.cache.Scan(scan)
		if outcome != rowcache.Missing || loads == maxScanLoads || (loads > 0 && from == last) {
			if invariant.Enabled && outcome == rowcache.Complete {
				s.assertScanned(scan, writes)
			}
			return writes, shortcut.RowCache.Count(outcome == rowcache.Complete), nil
		}
		last = from
		if scan.Backward {
			err = s.loadTail(ctx, scan)
		} else {
			err = s.loadRange(ctx, from, scan.End, scan.Rows-scan.Len())
		}
		if err != nil {
			return 0, false, err
		}
	}
}

// CachedValue returns the value in a row of ScanCached.
func CachedValue(row []byte) []byte {
	_, value, _ := id.DecodeKey(row) // cachedForm has encoded it
	return value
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

// updateCache brings the row cache and the dead spans up to date. It runs after Pebble has committed the batch. In the other
// order, a load that began in between would read the old version, and cache it for good.
func (a *applier) updateCache() {
	s := a.s
	if invariant.Enabled && s.applied.Load() >= a.index {
		// A reader that finds the batch applied trusts the cache, and would miss an acknowledged write.
		invariant.Always(false, "shard %d: index %d is published before the row cache has it", s.id, a.index)
	}
	if s.e.rows == nil {
		// A store without a row cache records no dead spans either.
		return
	}

	// 1. Drop everything if the batch does not list the keys that it changes. After a merge, a known gap could reach beyond the
	// old end of the shard, and hide absorbed rows. After a range deletion, the cache would return removed rows.
	if a.absorbed || a.deletesRange {
		s.dropCache()
		return
	}

	// 2. Scans skip a dead span, so they would miss a new row in it.
	s.dead.update(a)
	if len(a.blocks)+len(a.staged) == 0 {
		// No cached version has changed. Readers look for intents elsewhere, and the cache has no version at the keys of a
		// large transaction that ends here. A Writer would only make the cursors give up their reads.
		return
	}

	// 3. Report the keys under one lock, so that a scan of the cache sees all of the batch or none. Each report also cuts short
	// the loads in progress, which may have read the older version.
	w := s.cache.Write()
	defer w.Close()
	for _, b := range a.blocks {
		// The keys of a block are not in a.staged, and its versions may be provisional, which no reader may see yet. The gaps
		// between them go too, because they would report the new keys as absent.
		if len(b.keys) > 0 {
			w.Forget(slices.Min(b.keys), slices.Max(b.keys))
		}
	}
	for i := range a.staged {
		staged := &a.staged[i]
		if IsAttachment(staged.key) {
			// Attachments are in another table, which loads do not read. In a known gap, one would appear to scans as a row.
			continue
		}
		// A version that the cache cannot keep is reported too, as Uncached. Otherwise its predecessor would pass for the newest.
		var kind rowcache.Kind
		kind, a.value = cachedForm(a.value[:0], &staged.v)
		w.Update(staged.key, kind, uint64(staged.v.TS), a.value)
	}
}

// dropCache removes the store's keys from the cache, after its contents have changed. Reads that began before load in vain.
func (s *Store) dropCache() {
	s.cacheEpoch.Add(1)
	s.cache.Clear()
}
