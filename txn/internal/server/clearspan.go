package server

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveClear replies whether it has removed the span: see clear.
func (p *Participant) serveClear(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	c, err := protocol.ParseClear(q.Body)
	if err != nil {
		return nil, err
	}
	done, err := s.clear(ctx, q.Span, c.Dropped, c.Until)
	return protocol.FlagReply(done).Encode(), err
}

// clear removes the versions in a dropped span, and reports whether it did. The GC threshold must have reached dropped, and
// clear raises it if it can: to maintenance the rows are no garbage. It removes nothing once cluster time has reached
// until. The span has no intents, because the GC threshold stays below the oldest one.
func (s *Leaseholder) clear(ctx context.Context, span meta.Span, dropped, until hlc.Timestamp) (bool, error) {
	// A client that runs out of time begins again with its first shard, and must get further then.
	if s.cleared.Load() == (clearedSpan{span, dropped, s.store.Applied()}) {
		return true, nil
	}
	if now := s.p.monitor.Wall(); s.store.State().Threshold < dropped && s.p.thresholdLimitOf(s.store, s.span, now).at >= dropped {
		if err := s.raiseThreshold(now); err != nil {
			return false, err
		}
	}
	if s.store.State().Threshold < dropped {
		s.store.ResetObservers(span.Start, span.End) // copies of the rows need not wait
		return false, nil
	}
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Span(span.Start, span.End, latch.Write)})
	if err != nil {
		return false, err
	}
	defer guard.Release()
	if s.p.monitor.Wall() >= until {
		return false, nil
	}
	h := s.header()
	b := mvcc.AppendClear(mvcc.AppendHeader(nil, &h), span.Start, span.End, dropped)
	a, err := s.decodeProposalResult(s.r.Propose(s.leadership, s.generation, consensus.Command{Data: b}))
	switch {
	case err != nil:
		return false, err
	case a.Verdict != mvcc.Done:
		return false, fmt.Errorf("txn: shard %d: removal of a dropped span was %v", s.r.Shard(), a.Verdict)
	}
	s.cleared.Store(clearedSpan{span, dropped, s.store.Applied()})
	return true, nil
}

// A clearedSpan is empty as of an applied index.
type clearedSpan struct {
	span    meta.Span
	dropped hlc.Timestamp
	applied uint64
}
