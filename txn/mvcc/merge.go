package mvcc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// Absorb implements shard.Store: it applies b, and with it merges the state and the rows in [start, end) of the
// right neighbour's view into this store. Unless the stores share a space, it stages all absorbed rows in one batch in memory.
// Pebble permits 4 GiB; cluster.Options.MaxMergeBytes keeps it far smaller.
func (s *Store) Absorb(b *consensus.Batch, from consensus.View, start, end string) error {
	f, ok := from.(*snapshotView)
	if !ok {
		return fmt.Errorf("mvcc: shard %d: absorb a %T: expected a view of another store of this package", s.id, from)
	}
	unlock := func() {}
	defer func() { unlock() }() // after the commit
	return s.applyBatch(b, func(a *applier) error {
		if s.claim.Load().isStored {
			s.e.claims.mu.Lock()
			unlock = s.e.claims.mu.Unlock
		}
		a.beginCheckpoint()
		theirs := *f.state
		theirs.table = theirs.table.restrictTo(start, end)
		a.restrictProvisional("", start) // absorbed keys follow those of the store
		a.state.merge(&theirs)
		a.setLockTables(append(a.state.LockTables(meta.Span{End: start}), theirs.LockTables(meta.Span{Start: start, End: end})...))
		a.changed, a.absorbed = true, true
		s.generation++
		a.setSize(s.size.join(&f.size, end))
		s.removals.countedThreshold = 0
		s.stageRemoved(a.batch, f.uncountedBytes)
		s.stats.removedBytes += f.unreclaimedBytes
		s.stats.addCensus(meta.Span{Start: start, End: end}, 0)
		a.stageSet(s.statsKey(), s.encodeStats(b.Index))
		clear(s.counters)
		a.state.eachRow(a.stageOwnRow)
		if err := f.withSnapshot(func(snap *pebble.Snapshot) error { return absorb(a, f, snap, start, end) }); err != nil {
			return err
		}
		if b.ResultRows != nil {
			return a.stageHostRows(b.ResultRows(nil))
		}
		return nil
	})
}

// absorb stages the rows of a view with keys in [start, end), and loads their intents and records into memory.
func absorb(a *applier, f *snapshotView, snap *pebble.Snapshot, start, end string) error {
	hasVersions, err := extendClaim(a, f, meta.Span{Start: start, End: end})
	for t := tableIntents; t < tableVersions && err == nil; t++ {
		err = f.eachEntry(snap, t, start, end, func(key string, it *pebble.Iterator) error {
			a.stageSet(append(appendShard(a.buf[:0], a.s.shard), it.Key()[8:]...), it.Value())
			_, _, suffix, err := cutKey(it.Key())
			if err == nil {
				_, err = a.s.loadRow(nil, nil, t, key, suffix, it.Value())
			}
			return err
		})
	}
	if hasVersions || err != nil {
		return err
	}
	stage := func(_ string, it *pebble.Iterator) error {
		a.stageSet(append(appendShard(a.buf[:0], a.space), it.Key()[8:]...), it.Value())
		return nil
	}
	return errors.Join(f.eachEntry(snap, tableVersions, start, end, stage), f.eachEntry(snap, tableAttachments, start, end, stage))
}

// extendClaim claims the span of the right neighbour. Afterwards that has either the neighbour's versions, or none.
func extendClaim(a *applier, right *snapshotView, span meta.Span) (hasVersions bool, err error) {
	s, own, theirs := a.s, a.s.claim.Load(), right.s.claim.Load()
	switch {
	case !own.isStored:
		return false, nil
	case right.s.e == s.e && right.claim.space == own.space && theirs.space == own.space && theirs.isStored && theirs.keeps(span):
		// The neighbour is frozen. Without its claim it also collects no garbage, and sends no snapshot with this store's writes.
		// It keeps what it has split off: this node may have yet to make that shard's replica.
		sometimes("merge copies no version")
		s.stageClaim(a.batch, own.with(span))
		right.s.stageClaim(a.batch, &claim{space: own.space, span: theirs.span, kept: subtract(theirs.kept, span), isStored: true})
		return true, nil
	case slices.ContainsFunc(s.e.claims.keptIn(own.space, s.shard), span.Overlaps):
		// A replica that is about to be removed still has older versions of these keys, and may read or write them.
		return false, a.moveToFreshSpace(own.with(span))
	}
	s.stageClaim(a.batch, own.with(span))
	return false, a.stageClear(span.Start, span.End) // ingested rows outlive a crash that undoes the claim on them
}

// moveToFreshSpace copies the store's versions to a fresh space, and claims that like next.
func (a *applier) moveToFreshSpace(next *claim) (err error) {
	s, own := a.s, a.s.claim.Load()
	next.space = s.e.claims.lastSpace.Add(1)
	files := newStagedTables(s.e, next.space)
	defer func() { err = errors.Join(err, files.discard()) }()
	kept := slices.Clone(own.kept)
	slices.SortFunc(kept, func(a, b meta.Span) int { return cmp.Compare(a.Start, b.Start) })
	for _, t := range versionTables {
		for _, span := range kept {
			lower, upper := bounds(own.space, t, span.Start, span.End)
			it, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
			if err != nil {
				return err
			}
			for ok := it.First(); ok && err == nil; ok = it.Next() {
				a.buf = append(appendShard(a.buf[:0], next.space), it.Key()[8:]...)
				err = files.add(a.buf, it.Value())
			}
			if err := errors.Join(err, it.Close()); err != nil {
				return err
			}
		}
	}
	if err := files.finish(); err != nil {
		return err
	}
	if err := dbOf(s.e).pebble.Ingest(context.Background(), files.names); err != nil {
		return err
	}
	a.space = next.space
	s.garbage.ranges = append(s.garbage.ranges, s.stageClaim(a.batch, next)...)
	return nil
}
