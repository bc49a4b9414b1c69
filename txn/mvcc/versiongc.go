package mvcc

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A sweep is the progress of a store's garbage collection of versions.
type sweep struct {
	running    bool          // a call of Sweep is running
	generation uint64        // generation of the store to which the progress applies
	key        string        // where the next call continues
	threshold  hlc.Timestamp // GC threshold at the start of the present pass
	complete   bool          // the pass has reached the end, so there is no garbage below threshold
}

// A removal is a batch of rows that a sweep removes.
type removal struct {
	generation uint64 // generation of the store when the rows were read
	batch      batch
	removed    int
	garbage    garbage
	// aborted and preventedIntents are the store's counts when the rows were read. left has the actual numbers that
	// remain, by table.
	aborted, preventedIntents int
	left                      [tableEnd]int
}

// Sweep visits about limit versions, and removes those that no reader at or above the GC threshold can see.
// After the last version it removes the Aborted records and prevented intents of transactions that began at or
// below the threshold. It continues where the last call stopped, and reports whether it has reached the end.
// It does nothing while another call is running.
//
// Each replica sweeps independently. If the store's contents were replaced during a call, the call removes
// nothing and the next one starts over. A complete pass is repeated only when the threshold has risen and
// there may be new garbage. After a pass, Sweep has the files compacted in the background if much of them is garbage.
//
// Sweep stays in the span that within returns, which it calls after it has read the threshold. The store may
// still have rows of a shard that was split off, and that shard may have a lower threshold.
func (s *Store) Sweep(limit int, within func() meta.Span) (removed int, ended bool, err error) {
	if err := s.e.enter(); err != nil {
		return 0, false, err
	}
	defer s.e.leave()
	s.mu.Lock()
	open, last := s.open, s.sweepState
	generation, threshold := s.generation, s.State().Threshold
	s.sweepState.running = true
	replaced, others := s.latestReplacing, s.aborted+s.preventedIntents
	s.mu.Unlock()
	if last.running {
		return 0, false, nil
	}
	if last.generation != generation {
		last = sweep{generation: generation}
	}
	// If the last pass covered the latest version that replaced another one, a higher threshold yields no garbage either.
	idle := last.complete && (last.threshold == threshold || last.threshold >= replaced && others == 0)
	if last.key == "" && !idle {
		last.threshold = threshold
	}
	next := sweep{generation: generation, threshold: last.threshold, complete: idle}
	defer func() {
		s.mu.Lock()
		s.sweepState = next
		s.mu.Unlock()
	}()
	if !open {
		return 0, false, fmt.Errorf("mvcc: shard %d: sweep: %w", s.id, ErrClosed)
	}
	if idle {
		s.reclaimSpace()
		return 0, true, nil
	}
	span := within()
	r, to, err := s.collectVersions(generation, meta.Span{Start: max(last.key, span.Start), End: span.End}, threshold, limit)
	ok, err := s.applyRemoval(r, err)
	if !ok {
		return 0, false, err
	}
	if next.key = to; to != "" {
		return r.removed, false, nil
	}
	rows, err := s.collectAbortedRows(generation, span, threshold)
	if ok, err = s.applyRemoval(rows, err); !ok {
		return r.removed, false, err
	}
	next.complete = true
	s.reclaimSpace()
	return r.removed + rows.removed, true, nil
}

// applyRemoval commits a removal, unless err is set or the store's contents were replaced since the rows were
// read. In that case a version may no longer have a later one: the new contents can come from a replica that
// has swept less. It always closes the removal's batch, and reports whether it has committed it.
func (s *Store) applyRemoval(r *removal, err error) (ok bool, _ error) {
	if err == nil {
		ok, err = s.commitRemoval(r)
	}
	if err = errors.Join(err, r.batch.Close()); err != nil {
		return false, fmt.Errorf("mvcc: shard %d: sweep: %w", s.id, err)
	}
	return ok, nil
}

// commitRemoval writes a removal's batch to Pebble without a sync, and updates the store's counts of Aborted records and
// prevented intents. It returns false and does nothing if the store's generation has changed since the rows were read.
func (s *Store) commitRemoval(r *removal) (ok bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.generation != r.generation {
		return false, nil
	}
	if r.removed > 0 {
		if err := s.e.Err(); err != nil {
			return false, err
		}
		if err := asBatch(r.batch).Commit(pebble.NoSync); err != nil {
			return false, err
		}
	}
	s.garbage.bytes += r.garbage.bytes
	s.aborted += r.left[tableRecords] - r.aborted
	s.preventedIntents += r.left[tablePreventedIntents] - r.preventedIntents
	return true, nil
}

// collectVersions collects the garbage versions of the keys in a span. It returns the key at which to
// continue, empty at the end. All garbage versions of a key are removed together: otherwise a tombstone could
// disappear before the versions that it hides.
func (s *Store) collectVersions(generation uint64, span meta.Span, threshold hlc.Timestamp, limit int) (g *removal, next string, err error) {
	g = &removal{generation: generation, batch: dbOf(s.e).NewBatch()}
	r, err := s.Reader()
	if err != nil {
		return g, "", err
	}
	r.withReplaced = true   // a replaced version would become visible once the one that replaces it is removed
	seen, below := 0, false // below: a version of this key at or below the threshold was visited
	// Keys without such a version count too, or one call would read all rows that were loaded recently.
	beginKey := func(k string) hlc.Timestamp {
		if seen >= max(limit, 1) {
			next = cmp.Or(next, k)
			return hlc.Max // any version is visited, which ends the walk
		}
		seen, below = seen+1, false
		return threshold
	}
	err = r.walkVersions(span.Start, span.End, beginKey, func(k string, v *Version) (versionCursor, error) {
		if next != "" {
			return done, nil
		}
		if below {
			seen++
		}
		if below || v.Deleted {
			g.removed++
			g.garbage.addVersion(k, v)
			_ = asBatch(g.batch).Delete(appendVersion(nil, s.shard, k, r.storedAt), nil) // fails only on a committed batch
		}
		below = true
		return nextVersion, nil
	})
	return g, next, errors.Join(err, r.Close())
}

// collectAbortedRows collects the Aborted records and prevented intents of old transactions in a span.
func (s *Store) collectAbortedRows(generation uint64, span meta.Span, threshold hlc.Timestamp) (g *removal, err error) {
	g = &removal{generation: generation, batch: dbOf(s.e).NewBatch()}
	lower, _ := bounds(s.shard, tableRecords, "", "")
	_, upper := bounds(s.shard, tablePreventedIntents, "", "")
	s.mu.Lock()
	g.aborted, g.preventedIntents = s.aborted, s.preventedIntents
	var it *pebble.Iterator
	if g.aborted+g.preventedIntents > 0 {
		it, err = dbOf(s.e).NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	}
	s.mu.Unlock()
	if it == nil || err != nil {
		return g, err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var t table
		var start hlc.Timestamp
		var counted bool
		t, start, counted, err = parseAbortedRow(it)
		switch {
		case err != nil || !counted:
		case start <= threshold && span.Contains(keyOf(it.Key())):
			g.removed++
			_ = asBatch(g.batch).Delete(it.Key(), nil) // fails only on a committed batch
		default:
			g.left[t]++
		}
	}
	return g, errors.Join(err, it.Error(), it.Close())
}

// parseAbortedRow returns the start timestamp of the transaction of a record or a prevented intent. counted is
// false for records that are not Aborted.
func parseAbortedRow(it *pebble.Iterator) (t table, start hlc.Timestamp, counted bool, err error) {
	t, _, suffix, err := cutKey(it.Key())
	if err != nil {
		return t, 0, false, err
	}
	r := read(suffix)
	start = r.txnKey().Start
	if r.Bad {
		return t, 0, false, fmt.Errorf("mvcc: key %x is %w", it.Key(), errMalformed)
	}
	if t == tableRecords {
		rec, err := parseRecord(it.Value())
		return t, start, err == nil && rec.Status == Aborted, err
	}
	return t, start, true, nil
}

// HasGarbageUpTo reports whether Sweep may find more to remove if the GC threshold rises to ts. It reads only memory.
func (s *Store) HasGarbageUpTo(ts hlc.Timestamp) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	threshold := s.State().Threshold
	return ts > threshold && max(s.latestReplacing, s.youngestAborted) > threshold
}
