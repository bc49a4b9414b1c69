package txn

import (
	"context"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/server"
)

// A timestampSource is a ClientOptions.Source with the rules that depend on its kind.
type timestampSource interface {
	hlc.Source
	// validate returns an error if a transaction must not begin at a timestamp of this source.
	validate(ts hlc.Timestamp) error
	// isNodeClock reports whether the node's clock provides the timestamps. Only then can
	// transactions have an uncertainty interval.
	isNodeClock() bool
	// commitWait makes a commit at ts visible to later transactions on other nodes, as far as the
	// level and the source guarantee that.
	commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error
}

// newTimestampSource wraps source in the rules for its kind: the node's clock, a timestamp oracle, or any other.
func newTimestampSource(p *server.Participant, source hlc.Source) timestampSource {
	switch source := source.(type) {
	case *hlc.Clock:
		return &clockSource{source, p}
	case *hlc.OracleClient:
		return &oracleSource{externalSource: externalSource{source, p}}
	}
	return &externalSource{source, p}
}

// A clockSource is the node's hybrid logical clock, the default source.
type clockSource struct {
	*hlc.Clock
	p *server.Participant
}

// Timestamp does not advance a clock that is not confirmed. If that is an hour ahead, the whole cluster would have to skip that hour
// once the clock is corrected.
func (s *clockSource) Timestamp(context.Context) (hlc.Timestamp, error) {
	if !s.p.Monitor().IsConfirmed() {
		return max(s.Last(), hlc.At(s.Wall())).Next(), nil
	}
	return s.Now(), nil
}

// validate accepts every timestamp, because the participant monitors the node's clock.
func (*clockSource) validate(hlc.Timestamp) error { return nil }

func (*clockSource) isNodeClock() bool { return true }

// An externalSource is a source other than the node's clock.
type externalSource struct {
	hlc.Source
	p *server.Participant
}

// validate rejects a timestamp that is too far ahead of the node's clock.
func (s *externalSource) validate(ts hlc.Timestamp) error {
	wall, most := hlc.At(s.p.Clock().Wall()), 2*s.p.Clock().Bound()
	if ahead := ts.Sub(wall); ahead > most {
		return fmt.Errorf("txn: timestamp %v: %w: it is %v ahead of %v, expected at most %v", ts, ErrFuture, ahead, wall, most)
	}
	return nil
}

func (*externalSource) isNodeClock() bool { return false }

// uncertaintyLimit returns the end of the uncertainty interval of a transaction that began at start, or 0 if it has none.
func (t *Tx) uncertaintyLimit(start hlc.Timestamp) hlc.Timestamp {
	switch {
	case t.fixedTimestamp || !t.c.source.isNodeClock():
		return 0
	case !t.c.p.Monitor().IsAnchored():
		// The node has started without an answer from a peer, so cluster time may be any distance ahead.
		return hlc.Max
	case t.level == Strict:
		// Another clock may be ahead of this one by the bound, and a new leaseholder writes ahead
		// of its own clock by the bound. Commits after the first try need not be seen, so that a
		// retried transaction whose reads are often overwritten succeeds in the end.
		return start.Add(t.c.MaxUncertainty())
	case !t.c.p.Monitor().IsInStanding(t.at):
		// Commits on other nodes may have returned without waiting for this clock.
		sometimes("a node that is out of touch reads")
		return start.Add(t.c.MaxUncertainty())
	}
	return 0
}

// ClusterTime returns the physical time that timestamps follow. The nodes agree on it within the clock bound, and steps of their wall
// clocks do not affect it. Use it for stored deadlines; it can be far from the wall clock.
func (c *Client) ClusterTime() time.Time { return c.p.Clock().Wall() }

// Time returns the read timestamp as a time of the node's wall clock, for display. See Client.ClusterTime.
func (t *Tx) Time() time.Time { return t.at.Time().Add(-t.c.p.Monitor().Shift()) }

// takeSnapshot moves the read timestamp to a reading of the clock, with the uncertainty interval that it needs.
func (t *Tx) takeSnapshot(now hlc.Timestamp) {
	t.at = max(t.at, now)
	t.horizon = t.uncertaintyLimit(t.at)
}

// standingPoll is how often SettleSnapshot looks whether the node is in standing again.
const standingPoll = 5 * time.Millisecond

// SettleSnapshot makes At cover all commits that were acknowledged before the snapshot, so that plain reads do not move it. It does nothing
// unless the node has lost touch with the others. It then waits until that is over, for at most Client.MaxUncertainty, and moves the
// snapshot like AdvanceSnapshot. A Strict transaction keeps its uncertainty interval.
func (t *Tx) SettleSnapshot(ctx context.Context) error {
	for t.horizon != 0 && t.horizon != hlc.Max && t.level != Strict {
		now, err := t.c.now(ctx)
		if err != nil {
			return err
		}
		if now >= t.horizon || t.c.p.Monitor().IsInStanding(now) {
			t.horizon = 0
			return t.AdvanceSnapshot(ctx)
		}
		if err := t.c.p.Monitor().AwaitClock(ctx, min(t.horizon.Add(time.Microsecond), t.c.p.Monitor().Wall().Add(standingPoll))); err != nil {
			return err
		}
	}
	return nil
}
