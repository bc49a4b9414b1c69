package mvcc

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// ApplySplit applies b, which has no commands and ends the shard at a key. The store keeps its part of the size. The other part goes to the
// new shard, through WritePart or Share of an earlier view.
func (s *Store) ApplySplit(b *consensus.Batch, key string) error {
	return s.applyBatch(b, func(a *applier) error {
		left, _ := s.size.divide(key)
		a.setSize(left)
		if b.ResultRows != nil {
			return a.stageHostRows(b.ResultRows(nil))
		}
		return nil
	})
}

// Share makes an empty store the replica of a span that was split off, with the position and the Host's rows of at. It has the effect of
// WritePart and Install, but copies no version and does not flush. The view's store must not have dropped the span yet, and has no keys
// from limit on, unless that is empty. If ok is false nothing has changed, and the caller must copy the span.
func (f *snapshotView) Share(with shard.Store, span meta.Span, limit string, at consensus.State) (ok bool, err error) {
	child, ok := with.(*Store)
	if !ok || child.e != f.s.e {
		return false, nil
	}
	if err := child.e.enter(); err != nil {
		return false, err
	}
	defer child.e.leave()
	rows, err := f.rowsFor(child, span, at)
	if err != nil {
		return false, err
	}
	child.mu.Lock()
	defer child.mu.Unlock()
	f.s.mu.RLock()
	defer f.s.mu.RUnlock()
	err = child.e.changeClaims(func(b batch) {
		parent := f.s.claim.Load()
		// The parent may have been destroyed, merged or moved to another space since the view. A staged snapshot would delete the span.
		ok = f.s.open && f.s.stagedInPlace == 0 && parent.space == f.claim.space && parent.keeps(span)
		if !ok {
			return
		}
		// The parent keeps the span until Drop: if the node crashes before the child has a log, the child is destroyed and made again.
		// The batch follows that of the split, so no crash makes the parent apply a command to the child's keys again.
		f.s.stageClaim(b, parent.splitAt(span.Start, subtract([]meta.Span{{}}, meta.Span{End: limit})...))
		child.stageReplacement(b, &claim{space: parent.space, span: span, kept: []meta.Span{span}, isStored: true}, rows)
	})
	if !ok || err != nil {
		return false, err
	}
	return true, child.reload()
}

// rowsFor returns the Pebble entries with which the replica of a span begins, but for its versions.
func (f *snapshotView) rowsFor(child *Store, span meta.Span, at consensus.State) (rows []consensus.Row, err error) {
	if f.stats != nil {
		rows = append(rows, consensus.Row{Key: child.statsKey(), Value: f.stats}, child.uncountedRow(f.uncountedBytes))
	}
	for _, row := range f.streamRows(span.Start, at) {
		rows = append(rows, consensus.Row{Key: appendKey(nil, child.shard, tableRows, string(row.Key)), Value: row.Value})
	}
	err = f.withSnapshot(func(snap *pebble.Snapshot) (err error) {
		for t := tableIntents; t < tableVersions && err == nil; t++ {
			err = f.eachEntry(snap, t, span.Start, span.End, func(_ string, it *pebble.Iterator) error {
				rows = append(rows, child.ownRow(it.Key(), it.Value()))
				return nil
			})
		}
		return err
	})
	return rows, errors.Join(err, f.readError())
}

// Drop implements shard.Store: it deletes all rows with keys in [start, end), and writes the Host's rows in the
// same batch. Versions stay if the store has shared them.
func (s *Store) Drop(start, end string, rows []consensus.Row) error {
	if err := s.e.enter(); err != nil {
		return err
	}
	defer s.e.leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.open {
		return fmt.Errorf("mvcc: shard %d: drop [%q, %q): %w", s.id, start, end, ErrClosed)
	}
	if err := s.checkpoint(); err != nil {
		return err
	}
	a := s.beginBatch()
	defer a.release()
	err := a.stageHostRows(rows)
	for t := tableIntents; t < tableVersions && err == nil; t++ {
		lower, upper := bounds(s.shard, t, start, end)
		err = asBatch(a.batch).DeleteRange(lower, upper, nil)
	}
	if err == nil {
		err = s.e.Err()
	}
	if err == nil {
		err = a.commitDrop(meta.Span{Start: start, End: end})
	}
	if err != nil {
		_ = a.batch.Close() // it was not committed
		return fmt.Errorf("mvcc: shard %d: drop [%q, %q): %w", s.id, start, end, err)
	}
	s.generation++
	s.dropCache()
	s.dropMemory(start, end)
	s.resetObservers(meta.Span{Start: start, End: end}, s.applied.Load())
	return a.batch.Close()
}

// commitDrop gives up the versions in a span, and commits the batch.
func (a *applier) commitDrop(span meta.Span) error {
	s := a.s
	s.e.claims.mu.Lock()
	defer s.e.claims.mu.Unlock()
	c := s.claim.Load()
	keepsLaterKeys := span.End != "" && c.span.Contains(span.End) // so this is not the end of a split
	if c.isStored && !keepsLaterKeys {
		s.garbage.ranges = append(s.garbage.ranges, s.stageClaim(a.batch, c.splitAt(span.Start, span))...)
	} else if err := a.stageClear(span.Start, span.End); err != nil {
		return err
	}
	return asBatch(a.batch).Commit(pebble.NoSync)
}

// dropMemory removes the intents and records of keys in [start, end) from memory. The caller holds mu.
func (s *Store) dropMemory(start, end string) {
	var out []*Intent
	intentTreeOf(s).Ascend(start, func(key string, list []*Intent) bool {
		if end != "" && key >= end {
			return false
		}
		out = append(out, list...)
		return true
	})
	for _, i := range out {
		s.removeIntent(i)
	}
	for key, r := range s.records {
		if r.Txn.Anchor >= start && (end == "" || r.Txn.Anchor < end) {
			delete(s.records, key)
		}
	}
	clear(s.counters)
}
