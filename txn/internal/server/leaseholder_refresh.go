package server

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveRefresh replies with a refusal if another transaction has written where a transaction has read: see refresh.
func (p *Participant) serveRefresh(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	c, err := protocol.ParseRefresh(q.Body)
	if err != nil {
		return nil, err
	}
	return protocol.EncodeRefusal(protocol.Ack{}.Encode(), s.Refresh(ctx, &c))
}

// Refresh validates the reads and guards of a transaction at a later timestamp, under latches, and records them in the
// timestamp cache.
func (s *Leaseholder) Refresh(ctx context.Context, c *protocol.RefreshRequest) error {
	if err := s.PrepareRead(ctx, c.At); err != nil {
		return err
	}
	s.pushed.releaseIfInWay(c)
	var few [fewLatches]latch.Want
	guard, err := s.latches.Acquire(ctx, wantGuards(wantReads(few[:0], c.Spans), c.Guards))
	if err != nil {
		return err
	}
	defer guard.Release()
	if err := s.validateReads(ctx, c.Txn, c.Spans, c.After, c.At); err != nil {
		return err
	}
	if err := s.validateGuards(ctx, c.Txn, c.Guards, c.At); err != nil {
		return err
	}
	return s.confirmLease(ctx)
}

// noteRead records a read in the timestamp cache, which prevents later writes at or below its
// timestamp.
func (s *Leaseholder) noteRead(sp meta.Span, at hlc.Timestamp, by id.Key) {
	if protocol.IsPoint(sp) {
		s.reads.Read(sp.Start, at, by)
		return
	}
	s.reads.ReadSpan(sp.Start, sp.End, at, by)
}

// noteReads is noteRead for several spans. For many it records fewer, wider ones, as these would only evict each other.
func (s *Leaseholder) noteReads(spans []meta.Span, at hlc.Timestamp, by id.Key) {
	if len(spans) >= protocol.ManyReads {
		var keys []string
		keys, spans = coverReads(spans)
		for _, key := range keys {
			s.reads.Read(key, at, by)
		}
	}
	for _, sp := range spans {
		s.noteRead(sp, at, by)
	}
}

// validateReads returns a Refusal if another transaction has written in spans in (after, at], or has open writes there and
// cannot be pushed above at. It also refuses if the check needs versions below the GC threshold. It records the read at
// the timestamp at, so that a successful check remains true. The caller has latches on the spans.
func (s *Leaseholder) validateReads(ctx context.Context, txn id.Key, spans []meta.Span, after, at hlc.Timestamp) error {
	if len(spans) == 0 {
		return nil
	}
	passed := []id.Key{txn} // transactions whose intents do not conflict
	for _, sp := range spans {
		for {
			var conflicting *mvcc.Intent
			known := false
			s.store.IntentsIn(sp.Start, sp.End, func(i *mvcc.Intent) bool {
				if i.TS <= at && !slices.Contains(passed, i.Txn.Key) {
					// The transaction has read writes that were committed at or below after.
					var ts hlc.Timestamp
					if ts, known = s.knownCommit(i.Txn.Key); !known || after < ts && ts <= at {
						conflicting = i
					}
				}
				return conflicting == nil
			})
			if conflicting == nil {
				p, certain, err := s.conflictingProvisional(sp, after, at, passed, len(spans) <= maxExactReads)
				if err != nil {
					return err
				}
				if p != nil {
					conflicting, known = &mvcc.Intent{Txn: p.Txn, TS: p.First, Write: mvcc.Write{Key: sp.Start}}, certain
				}
			}
			if conflicting == nil {
				break
			}
			if known || !s.commitsAbove(conflicting.Txn.Key, at) {
				return &protocol.Refusal{Reason: protocol.Conflict, Key: conflicting.Write.Key, By: conflicting.Txn.Key, TS: conflicting.TS}
			}
			passed = append(passed, conflicting.Txn.Key)
		}
	}
	s.noteReads(spans, at, txn)
	return s.checkUnchanged(ctx, txn, spans, after, at)
}

// checkUnchanged returns a Refusal if another transaction has a version in spans in (after, at]. It reads the store only where
// the leaseholder's memory of writes cannot rule that out.
func (s *Leaseholder) checkUnchanged(ctx context.Context, txn id.Key, spans []meta.Span, after, at hlc.Timestamp) error {
	if len(spans) >= spansPerRun && after >= s.store.State().Threshold {
		var err error
		if spans, err = s.withoutUnchangedRuns(ctx, txn, spans, after, at); err != nil {
			return err
		}
	}
	var unknown []meta.Span
	for i, sp := range spans {
		if protocol.IsPoint(sp) && s.isUnchangedSince(ctx, txn, sp.Start, after) {
			continue
		}
		if unknown == nil {
			unknown = make([]meta.Span, 0, len(spans)-i)
		}
		unknown = append(unknown, sp)
	}
	if len(unknown) > 0 && after >= s.store.State().Threshold {
		unknown = s.recent.mayHaveChanged(unknown, after, at)
	}
	if len(unknown) == 0 {
		if invariant.Enabled {
			s.auditUnchanged(ctx, txn, spans, after, at)
		}
		return nil
	}
	r, err := s.reader(ctx, after) // the GC threshold has removed tombstones below it
	if err != nil {
		return RefusalOf(err)
	}
	for _, sp := range unknown {
		ts, err := r.Changed(sp.Start, sp.End, after, at, txn)
		if err == nil && ts != 0 {
			err = &protocol.Refusal{Reason: protocol.Conflict, Key: sp.Start, TS: ts}
		}
		if err != nil {
			return errors.Join(err, r.Close())
		}
	}
	return r.Close()
}

// spansPerRun is the number of neighbouring spans that withoutUnchangedRuns checks together.
const spansPerRun = 256

// withoutUnchangedRuns returns spans without those runs of them in which nothing has changed, also between the spans. The keys of a large
// statement are often dense, and one scan then replaces a seek for each. Beside other large statements the caches know none of them.
func (s *Leaseholder) withoutUnchangedRuns(ctx context.Context, txn id.Key, spans []meta.Span, after, at hlc.Timestamp) (rest []meta.Span, err error) {
	var r *mvcc.Reader
	for run := range slices.Chunk(spans, spansPerRun) {
		isUnchanged := false
		if first := run[0].Start; s.writes.Max(first, txn) > after && !slices.ContainsFunc(run, func(sp meta.Span) bool { return !protocol.IsPoint(sp) || sp.Start < first }) {
			if r == nil {
				if r, err = s.reader(ctx, after); err != nil {
					return nil, RefusalOf(err)
				}
			}
			last := slices.MaxFunc(run, func(a, b meta.Span) int { return strings.Compare(a.End, b.End) })
			if isUnchanged, err = r.IsUnchanged(first, last.End, after, at, txn, 2*spansPerRun); err != nil {
				break
			}
		}
		if !isUnchanged {
			rest = append(rest, run...)
		}
	}
	if r != nil {
		err = errors.Join(err, r.Close())
	}
	return rest, err
}

// isUnchangedSince reports whether the caches show that no other transaction has written a key after a timestamp.
func (s *Leaseholder) isUnchangedSince(ctx context.Context, txn id.Key, key string, after hlc.Timestamp) bool {
	if s.writes.Max(key, txn) <= after {
		return true
	}
	var buf [256]byte
	v, ok, err := s.store.NewestFor(ctx, key, buf[:0])
	return err == nil && ok && v.TS <= after && after >= s.store.State().Threshold
}

// validateGuards returns a Refusal if a guarded span has changed between its own since timestamp and at, or if
// a lock was lost.
func (s *Leaseholder) validateGuards(ctx context.Context, txn id.Key, guards []protocol.GuardedSpans, at hlc.Timestamp) error {
	for _, g := range guards {
		var err error
		if g.Grant != 0 {
			err = s.validateLocks(txn, g.Spans, g.Grant, at)
		} else {
			err = s.validateReads(ctx, txn, g.Spans, g.Since, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// validate returns a Refusal if the read set or a guard of a request has changed up to the commit timestamp at, or if a
// lock was lost. It records those reads in the timestamp cache at that timestamp.
func (s *Leaseholder) validate(ctx context.Context, w *protocol.WriteRequest, at hlc.Timestamp) error {
	if err := s.validateWriteLocks(w); err != nil {
		return err
	}
	if err := s.validateReads(ctx, w.Txn.Key, w.Spans, w.Read, at); err != nil {
		return err
	}
	return s.validateGuards(ctx, w.Txn.Key, w.Guards, at)
}
