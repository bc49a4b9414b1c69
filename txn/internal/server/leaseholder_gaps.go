package server

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Bulk loads write dense key ranges that are still empty: one gap between existing keys for each bucket of the table. For
// these one span latch replaces a latch and a lock per key, and one seek proves that no key has a version. It takes less
// than half of the CPU time per row.

const (
	// GapKeys is the minimum average number of keys per gap; below it point latches are cheaper.
	GapKeys = 16
	// MaxGaps bounds the gaps of one request: each span latch is compared with all others, which is quadratic.
	MaxGaps = 32
	// gapPause is after how many small commits one looks for gaps again, once that has failed. A few rows with some indexes have enough keys
	// for a gap, but are scattered, and the seeks that show it cost more than their latches.
	gapPause = 16
)

// findGaps returns the gaps between stored keys that contain the sorted keys, each from its first key to its last.
// absent is false if the keys are too few, if one has a version, or if there is an intent between the first and
// the last. If there are too many gaps, absent is false too, unless allowMerged is set: the list is then one span
// over all keys, whose latch delays other writes between them.
func (s *Leaseholder) findGaps(ctx context.Context, keys []string, allowMerged bool) (list []meta.Span, absent bool, err error) {
	if len(keys) < shortcut.GapLatches.Limit(GapKeys) || !slices.IsSorted(keys) || s.hasIntents(keys) {
		return nil, false, nil
	}
	r, err := s.store.ReaderFor(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	limit := min(shortcut.GapLatches.Limit(MaxGaps), len(keys)/shortcut.GapLatches.Limit(GapKeys))
	for left := keys; len(left) > 0; {
		n, err := r.LeadingAbsent(left)
		if n == 0 || err != nil || len(list) == limit && !allowMerged {
			return nil, false, err
		}
		if len(list) <= limit {
			list = append(list, meta.Span{Start: left[0], End: left[n-1] + "\x00"})
		}
		left = left[n:]
	}
	if len(list) > limit {
		list = []meta.Span{{Start: keys[0], End: keys[len(keys)-1] + "\x00"}}
	}
	return list, true, nil
}

// hasIntents reports whether there is an intent between the first key and the last.
func (s *Leaseholder) hasIntents(keys []string) (some bool) {
	s.store.IntentsIn(keys[0], keys[len(keys)-1]+"\x00", func(*mvcc.Intent) bool {
		some = true
		return false
	})
	return some
}

// latchGaps acquires span latches on the gaps around the keys, and the latches in others. It returns no gaps, and
// holds no latch, unless findGaps reports the keys as absent both before and after the latches are acquired.
func (s *Leaseholder) latchGaps(ctx context.Context, keys []string, allowMerged bool, mode latch.Mode, others []latch.Want) (latch.Guard, []meta.Span, error) {
	list, absent, err := s.findGaps(ctx, keys, allowMerged)
	if !absent || err != nil {
		return latch.Guard{}, nil, err
	}
	for _, gap := range list {
		others = append(others, latch.Span(gap.Start, gap.End, mode))
	}
	guard, err := s.latches.Acquire(ctx, others)
	if err != nil {
		return guard, nil, err
	}
	// A writer that held latches before may have filled a gap.
	again, absent, err := s.findGaps(ctx, keys, allowMerged)
	if !absent || err != nil || !slices.Equal(again, list) {
		guard.Release()
		return latch.Guard{}, nil, err
	}
	return guard, list, nil
}

// absentInGaps reports whether all requested keys lie in empty gaps, and then records the read of the gaps at the
// transaction's timestamp. False does not mean that a key exists: see findGaps.
func (s *Leaseholder) absentInGaps(ctx context.Context, q *protocol.ExistRequest) (bool, error) {
	if !shortcut.GapLatches.On() {
		return false, nil
	}
	guard, list, err := s.latchGaps(ctx, q.Keys, false, latch.Read, nil)
	if !shortcut.GapLatches.Count(list != nil && err == nil) {
		return false, err
	}
	defer guard.Release()
	r, err := s.reader(ctx, q.At) // fails below the GC threshold
	if err != nil {
		return false, err
	}
	for _, gap := range list {
		s.noteRead(gap, q.At, q.Txn)
	}
	return true, r.Close()
}

// acquireGaps latches a write request by gap instead of by key, if it only puts new, unlocked keys. Otherwise it
// returns nil, and the caller uses acquire. It removes the reads of written keys from w.spans: an empty gap proves
// that they have not changed.
func (s *Leaseholder) acquireGaps(ctx context.Context, w *protocol.WriteRequest) (*requestLocks, error) {
	if len(w.Writes) < shortcut.GapLatches.Limit(GapKeys) || !shortcut.GapLatches.On() || len(w.Dependencies) > 0 ||
		slices.ContainsFunc(w.Writes, func(wr mvcc.Write) bool { return wr.Kind != mvcc.Put }) {
		return nil, nil
	}
	isSmall := len(w.Writes) < protocol.ManyWrites
	if isSmall && s.gapPause.Add(-1) > 0 {
		return nil, nil
	}
	keys := w.Keys()
	written := func(key string) bool {
		_, is := slices.BinarySearch(keys, key)
		return is
	}
	rest := slices.DeleteFunc(slices.Clone(w.Spans), func(sp meta.Span) bool { return protocol.IsPoint(sp) && written(sp.Start) })
	want := wantTicketLatch(w.Receipt, wantReads(wantReads(nil, rest), protocol.GuardSpans(w.Guards)))
	if anchor := w.Txn.Anchor; s.span.Contains(anchor) && !written(anchor) {
		want = append(want, latch.Point(anchor, latch.Write))
	}
	guard, list, err := s.latchGaps(ctx, keys, false, latch.Write, want)
	s.gapPause.Store(0)
	if !shortcut.GapLatches.Count(list != nil && err == nil) {
		s.gapPause.Store(gapPause)
		return nil, err
	}
	// acquire waits for lock holders, and fails a transaction that has lost its locks.
	if !s.locks.Unlocked(keys) || s.locks.Check(w.Txn.Key) != nil {
		guard.Release()
		return nil, nil
	}
	w.Spans = rest
	return &requestLocks{s: s, guard: guard, txn: w.Txn.Key}, nil
}
