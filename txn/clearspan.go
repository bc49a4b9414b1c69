package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serviceClear removes all keys in a span.
const serviceClear = "txn.clear"

// clearWithin is how long after knownAt Clear may remove rows.
const clearWithin = 500 * time.Millisecond

// Clear removes all rows in [start, end) at a cost that does not depend on their number. The caller
// knows, as of the timestamp knownAt, that no transaction with a read timestamp of dropped or above
// uses the span. Clear returns false, and may have removed only a part, if that knowledge is too
// old (see AwaitClears) or if transactions may still read below dropped (see Options.Retention). It
// needs cluster format 2 or later.
func (c *Client) Clear(ctx context.Context, start, end string, dropped, knownAt hlc.Timestamp) (bool, error) {
	body := clearRequest{dropped: dropped, until: knownAt.Add(clearWithin)}.encode()
	for at, done := start, true; ; {
		parts := c.n.Parts(meta.Span{Start: at, End: end})
		if len(parts) == 0 {
			return done, nil
		}
		span := parts[0].Span
		b, err := c.callRead(ctx, serviceClear, span, body) // repeating it does no harm
		if errors.Is(err, cluster.ErrSplit) {
			continue
		}
		isCleared, ok := parseFlagReply(b)
		if err != nil || !ok {
			return false, err
		}
		done = done && isCleared // the other shards learn of the drop anyway
		if at = span.End; at == "" || end != "" && at >= end {
			return done, nil
		}
	}
}

// AwaitClears returns when no earlier call of Clear, on any node, can still remove rows. Rows
// written to the cleared spans from then on remain.
func (c *Client) AwaitClears(ctx context.Context) error {
	now, err := c.now(ctx)
	if err != nil {
		return err
	}
	return c.p.clockMonitor.awaitClock(ctx, now.Add(clearWithin+2*c.p.clock.Bound()))
}

// serveClear replies whether it has removed the span: see clear.
func (p *participant) serveClear(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	c, err := parseClear(q.Body)
	if err != nil {
		return nil, err
	}
	done, err := s.clear(ctx, q.Span, c.dropped, c.until)
	return flagReply(done).encode(), err
}

// clear removes the versions in a dropped span, and reports whether it did. While the GC threshold is below dropped,
// it only closes that timestamp, so that the threshold can rise. It removes nothing once cluster time has reached
// until. The span has no intents, because the GC threshold stays below the oldest one.
func (s *leaseholder) clear(ctx context.Context, span meta.Span, dropped, until hlc.Timestamp) (bool, error) {
	if s.store.State().Threshold < dropped {
		s.store.ResetObservers(span.Start, span.End) // copies of the rows need not wait
		s.closeTimestamp(dropped)                    // without writes the threshold would not rise
		return false, nil
	}
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Span(span.Start, span.End, latch.Write)})
	if err != nil {
		return false, err
	}
	defer guard.Release()
	if s.p.clockMonitor.wall() >= until {
		return false, nil
	}
	h := s.header()
	b := mvcc.AppendClear(mvcc.AppendHeader(nil, &h), span.Start, span.End, dropped)
	a, err := s.decodeProposalResult(s.r.Propose(s.leadership, s.generation, consensus.Command{Data: b, Format: meta.FormatFill}))
	switch {
	case err != nil:
		return false, err
	case a.Verdict != mvcc.Done:
		return false, fmt.Errorf("txn: shard %d: removal of a dropped span was %v", s.r.Shard(), a.Verdict)
	}
	return true, nil
}
