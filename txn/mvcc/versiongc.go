package mvcc

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A sweep is the state of a store's garbage collection that is not stored.
type sweep struct {
	running bool // a call of Sweep is running
	// avoidsRanges says that the last removal has failed, because a key was written into one of its ranges.
	avoidsRanges bool
	// The rows of aborted transactions were last collected at this generation and GC threshold.
	generation uint64
	threshold  hlc.Timestamp
}

// A removal is the result of one call of Sweep. It is prepared without the store's mu.
type removal struct {
	// The state of the store before the rows were read.
	generation, index uint64
	claim             *claim
	threshold         hlc.Timestamp
	avoidsRanges      bool

	passes  []pass // those that remain
	batch   batch
	ranges  []deletedRange
	removed int
	bytes   int64
	work    int          // of passes that remove: see collector
	found   changedSpans // by a census

	// With hasAbortedRows, aborted and preventedIntents are the store's counts when the rows were read. left has the actual
	// numbers that remain, by table.
	hasAbortedRows            bool
	aborted, preventedIntents int
	left                      [tableEnd]int
}

// Sweep visits about limit versions, and removes those that no reader at or above the GC threshold can see. It looks only at keys
// whose changes the threshold has passed since the last round. After these it removes the Aborted records and prevented intents of
// transactions that began at or below the threshold. It continues where the last call stopped, and reports whether nothing more is
// due. It does nothing while another call is running.
//
// Each replica sweeps independently. If the store's contents were replaced during a call, the call removes nothing. After a round,
// Sweep has the files compacted in the background if much of them is garbage.
//
// Sweep stays in the span that within returns, which it calls after it has read the threshold. The store may
// still have rows of a shard that was split off, and that shard may have a lower threshold.
func (s *Store) Sweep(limit int, within func() meta.Span) (removed int, ended bool, err error) {
	if err := s.e.enter(); err != nil {
		return 0, false, err
	}
	defer s.e.leave()
	g, ended, err := s.beginRemoval()
	if g != nil {
		removed, ended, err = s.endRemoval(g, s.collect(g, within(), max(limit, 1)))
	}
	if err != nil {
		return 0, false, fmt.Errorf("mvcc: shard %d: sweep: %w", s.id, err)
	}
	hasRoundEnded := ended || (g != nil && !hasRound(g.passes))
	if hasRoundEnded {
		s.reclaimSpace()
	}
	s.e.flushTombstones(hasRoundEnded)
	return removed, ended, nil
}

// isSweepDue reports whether Sweep has work. The caller holds mu.
func (s *Store) isSweepDue() bool {
	threshold, last := s.State().Threshold, &s.sweepState
	hasAbortedRows := s.aborted+s.preventedIntents > 0 && (last.generation != s.generation || last.threshold != threshold)
	return !s.claim.Load().isAbsorbed() && (len(s.stats.passes) > 0 || s.stats.isDue(threshold) || hasAbortedRows)
}

// beginRemoval returns an empty removal for endRemoval, or nil if the store is idle or another one has begun.
func (s *Store) beginRemoval() (g *removal, isIdle bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st, claim := s.State(), s.claim.Load()
	switch {
	case s.sweepState.running:
		return nil, false, nil
	case !s.open:
		return nil, false, ErrClosed
	case s.isSaveDue():
		err = s.saveStats()
	}
	if err != nil || !s.isSweepDue() {
		return nil, true, err
	}
	if !hasRound(s.stats.passes) && s.stats.isDue(st.Threshold) {
		s.stats.beginRound(st)
	}
	s.sweepState.running = true
	return &removal{
		generation: s.generation, index: s.applied.Load(), claim: claim, threshold: st.Threshold, avoidsRanges: s.sweepState.avoidsRanges,
		passes: slices.Clone(s.stats.passes), batch: dbOf(s.e).pebble.NewBatch(),
	}, false, nil
}

// collect fills a removal from the keys in a span.
func (s *Store) collect(g *removal, span meta.Span, limit int) error {
	r, err := s.Reader()
	if err != nil {
		return err
	}
	c := collector{removal: g, r: r, budget: limit}
	for len(g.passes) > 0 && c.budget > 0 && err == nil {
		p := &g.passes[0]
		goesOn := true
		if !p.isCensus() { // which removes nothing. After a merge, the span may not have its keys yet
			p.span, goesOn = intersect(p.span, span)
		}
		if goesOn {
			goesOn, err = c.runPass(p)
		}
		if !goesOn {
			g.passes = g.passes[1:]
		}
	}
	if err = errors.Join(err, r.Close()); err != nil || len(g.passes) > 0 {
		return err
	}
	return s.collectAbortedRows(g, span)
}

// endRemoval commits a removal unless failure is set, and returns the results of Sweep.
func (s *Store) endRemoval(g *removal, failure error) (removed int, ended bool, err error) {
	defer func() { err = errors.Join(err, g.batch.Close()) }()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweepState.running = false
	if failure != nil {
		return 0, false, failure
	}
	if ok, err := s.commitRemoval(g); !ok {
		return 0, false, err
	}
	s.e.tombstones.add(g.removed, len(g.ranges))
	stats := &s.stats
	stats.removedBytes += g.bytes
	stats.work += g.work
	stats.removed += g.removed
	for _, c := range g.found.list {
		stats.changed.add(c)
	}
	if hasRound(stats.passes) && !hasRound(g.passes) {
		stats.endRound(g.threshold)
	}
	stats.passes = g.passes
	if g.hasAbortedRows {
		s.aborted += g.left[tableRecords] - g.aborted
		s.preventedIntents += g.left[tablePreventedIntents] - g.preventedIntents
		s.sweepState.generation, s.sweepState.threshold = g.generation, g.threshold
	}
	stats.savedIndex = 0
	return g.removed, !s.isSweepDue(), s.saveStats()
}

// commitRemoval writes a removal's batch to Pebble without a sync, if it is still safe. The caller holds mu.
func (s *Store) commitRemoval(g *removal) (ok bool, err error) {
	if !s.e.claims.mu.TryRLock() { // a merge may copy rows under it, and this shard's commands must not wait for that
		return false, nil
	}
	defer s.e.claims.mu.RUnlock()
	// New contents can come from a replica that has swept less, so a tombstone may hide versions again. With another claim, another
	// store may write the keys.
	if s.generation != g.generation || s.claim.Load() != g.claim {
		return false, nil
	}
	s.sweepState.avoidsRanges = false
	if s.applied.Load() != g.index {
		if ok, err := s.areUnchanged(g); !ok {
			s.sweepState.avoidsRanges = true
			return false, err
		}
	}
	if g.removed > 0 {
		if g.threshold > s.removals.countedThreshold {
			s.stageRemoved(g.batch, g.bytes)
		}
		if err = s.e.Err(); err == nil {
			err = asBatch(g.batch).Commit(pebble.NoSync)
		}
	}
	return err == nil, err
}

// collectAbortedRows collects the Aborted records and prevented intents of old transactions in a span.
func (s *Store) collectAbortedRows(g *removal, span meta.Span) (err error) {
	lower, _ := bounds(s.shard, tableRecords, "", "")
	_, upper := bounds(s.shard, tablePreventedIntents, "", "")
	g.hasAbortedRows = true
	s.mu.Lock()
	g.aborted, g.preventedIntents = s.aborted, s.preventedIntents
	var it *pebble.Iterator
	if g.aborted+g.preventedIntents > 0 {
		it, err = dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	}
	s.mu.Unlock()
	if it == nil || err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var t table
		var start hlc.Timestamp
		var counted bool
		t, start, counted, err = parseAbortedRow(it)
		switch {
		case err != nil || !counted:
		case start <= g.threshold && span.Contains(keyOf(it.Key())):
			g.removed++
			_ = asBatch(g.batch).Delete(it.Key(), nil) // fails only on a committed batch
		default:
			g.left[t]++
		}
	}
	return errors.Join(err, it.Error(), it.Close())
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
