package mvcc

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Removing a version only writes a tombstone. Pebble frees the space when a compaction merges the two, and it compacts only
// as writes arrive. So the engine compacts by itself where much has been removed.
const (
	// minReclaimBytes is the least garbage that is worth a compaction.
	minReclaimBytes = 1 << 20
	// minReclaimSpanBytes is that for a span, whose compaction rewrites little else, and for a shard that will have no more garbage.
	minReclaimSpanBytes = 128 << 10
	// A shard is compacted when its garbage is 1/reclaimDivisor of its size. That bounds the bytes written for a byte that is freed.
	reclaimDivisor = 3
)

// A garbage is what a store has removed besides garbageStats.removedBytes.
type garbage struct {
	ranges []pebble.KeyRange // removed as a whole, and not yet in removedBytes
}

// reclaimSpace requests compactions for the store's garbage: of each large span that was removed as a whole, and of the shard if
// the rest is a large part of it. Only Sweep calls it.
func (s *Store) reclaimSpace() {
	s.mu.Lock()
	ranges, before := s.garbage.ranges, s.stats.removedBytes
	s.garbage.ranges = nil
	least := int64(minReclaimBytes)
	if len(s.stats.changed.list) == 0 && len(s.stats.passes) == 0 {
		least = minReclaimSpanBytes
	}
	s.mu.Unlock()
	bytes := before
	for _, r := range ranges {
		if size := s.e.sizeOf(r.Start, r.End); size < minReclaimSpanBytes {
			bytes += size
		} else {
			s.e.requestCompaction(r.Start, r.End)
		}
	}
	if bytes >= least && bytes >= s.SizeBytes()/reclaimDivisor {
		for _, t := range versionTables {
			if lower, upper := s.claim.Load().boundsIn(t, "", ""); t == tableVersions || s.e.sizeOf(lower, upper) >= minReclaimSpanBytes {
				s.e.requestCompaction(lower, upper)
			}
		}
		bytes = 0
	}
	if bytes != before {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stats.removedBytes += bytes - before
		s.stats.savedIndex = 0
	}
}

// requestCompaction queues a compaction of the keys in [lower, upper), unless one is queued already.
func (e *Engine) requestCompaction(lower, upper []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.toCompact {
		if string(r.Start) == string(lower) && string(r.End) == string(upper) {
			return
		}
	}
	e.toCompact = append(e.toCompact, pebble.KeyRange{Start: lower, End: upper})
	select {
	case e.compactionRequested <- struct{}{}:
	default:
	}
}

// compactRequested runs the queued compactions. The caller keeps the engine open.
func (e *Engine) compactRequested(ctx context.Context) error {
	e.mu.Lock()
	list := e.toCompact
	e.toCompact = nil
	e.mu.Unlock()
	defer e.tombstones.restAfter(time.Now())
	var errs []error
	for _, r := range list {
		if ctx.Err() == nil && e.Err() == nil {
			e.cuts.add(r.Start, r.End)
			errs = append(errs, dbOf(e).pebble.Compact(ctx, r.Start, r.End, true)) // in parts, between which L0 gets its turn
		}
	}
	return errors.Join(errs...)
}
