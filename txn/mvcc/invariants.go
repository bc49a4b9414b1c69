package mvcc

import (
	"bytes"
	"maps"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// assertAdvances asserts that the state after a batch takes back no promise of the present state.
func (s *Store) assertAdvances(next *State) {
	last := s.State()
	invariant.Always(next.Closed >= last.Closed, "shard %d: the closed timestamp falls from %v to %v", s.id, last.Closed, next.Closed)
	invariant.Always(next.Lease >= last.Lease, "shard %d: the lease falls from %d to %d", s.id, last.Lease, next.Lease)
	invariant.Always(last.Threshold <= next.Threshold && next.Threshold <= next.Closed,
		"shard %d: the GC threshold moves from %v to %v, and %v is closed", s.id, last.Threshold, next.Threshold, next.Closed)
}

// betweenBatches calls check with a reader whose reads are not counted. It does nothing while a batch is being applied, because the
// caches then lag behind Pebble.
func (s *Store) betweenBatches(check func(*Reader, uint64)) {
	if !s.mu.TryRLock() {
		return
	}
	defer s.mu.RUnlock()
	if !s.open || s.claim.Load().isAbsorbed() {
		return
	}
	r, err := s.Reader()
	if err != nil {
		return
	}
	defer r.Close()
	check(r, s.cacheEpoch.Load())
	r.reads = stats.Reads{}
}

// assertCached asserts that the row cache has the newest version of a key, if it has any. It may keep a tombstone that is collected.
func (s *Store) assertCached(key string) {
	s.betweenBatches(func(r *Reader, _ uint64) {
		cached, isCached := s.cachedVersion(key, nil, 0)
		stored, isCommitted, err := r.newest(key)
		if !isCached || err != nil || !r.claim.span.Contains(key) {
			return
		}
		// Below the GC threshold, the store forgets the commit timestamps of provisional versions.
		sameTime := cached.TS == stored.TS || max(cached.TS, stored.TS) <= s.State().Threshold
		agree := cached.Exists() == stored.Exists() && (!stored.Exists() || (sameTime && bytes.Equal(cached.Value, stored.Value)))
		if !isCommitted || !agree { // the arguments cost more than the check
			invariant.Always(false, "shard %d: key %q: the row cache has %+v, the store %+v (committed: %t)", s.id, key, cached, stored, isCommitted)
		}
	})
}

// assertScanned asserts that a scan of the row cache has the rows of the store, unless a batch has changed these since writes.
func (s *Store) assertScanned(scan *rowcache.Scan, writes uint64) {
	s.betweenBatches(func(r *Reader, _ uint64) {
		start, end, cached := scan.Start, scan.End, map[string]string{}
		for i := range scan.Len() {
			key, row := scan.Row(i)
			cached[key] = string(CachedValue(row))
			if i+1 == scan.Rows && scan.Backward {
				start = key
			} else if i+1 == scan.Rows {
				end = key + "\x00"
			}
		}
		stored := map[string]string{}
		err := r.Last(start, end, func(key string, v *Version) bool {
			if v.Exists() {
				stored[key] = string(v.Value)
			}
			return true
		})
		if err == nil && s.cache.Writes() == writes && r.claim.span.Contains(end) && !maps.Equal(cached, stored) {
			invariant.Always(false, "shard %d: [%q, %q): the row cache has %q, the store %q", s.id, start, end, cached, stored)
		}
	})
}

// assertDead asserts that a scan at a timestamp misses no row in the dead spans from a key on.
func (s *Store) assertDead(key string, at hlc.Timestamp) {
	s.betweenBatches(func(r *Reader, epoch uint64) {
		_ = r.Last(key, s.dead.skip(epoch, key, at), func(found string, v *Version) bool {
			invariant.Always(v.Deleted && v.TS <= at, "shard %d: key %q is in a dead span at %v, and was written at %v", s.id, found, at, v.TS)
			return true
		})
	})
}

// assertFilled asserts that a filled span has exactly the rows of its block.
func (r *Reader) assertFilled(f filledSpan) {
	counted, rows := r.reads, 0
	err := r.Last(f.Start, f.End, func(key string, v *Version) bool {
		invariant.Always(!v.Deleted && v.Writer == f.writer, "shard %d: key %q has changed in a filled span", r.s.id, key)
		rows++
		return true
	})
	invariant.Always(err != nil || rows == f.rows, "shard %d: a filled span of %d rows has %d", r.s.id, f.rows, rows)
	r.reads = counted
}
