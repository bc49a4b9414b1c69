package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A timestampSource is a ClientOptions.Source with the rules that depend on its kind.
type timestampSource interface {
	hlc.Source
	// validate returns an error if a transaction must not begin at a timestamp of this source.
	validate(ts hlc.Timestamp) error
	// isNodeClock reports whether the node's clock provides the timestamps. Only then do strict
	// transactions have an uncertainty interval.
	isNodeClock() bool
	// commitWait makes a commit at ts visible to later transactions on other nodes, as far as the
	// level and the source guarantee that.
	commitWait(ctx context.Context, level Level, ts hlc.Timestamp) error
}

// newTimestampSource wraps source in the rules for its kind: the node's clock, a timestamp oracle, or any other.
func newTimestampSource(p *participant, source hlc.Source) timestampSource {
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
	p *participant
}

// Timestamp does not advance a clock that is not confirmed. If that is an hour ahead, the whole cluster would have to skip that hour
// once the clock is corrected.
func (s *clockSource) Timestamp(context.Context) (hlc.Timestamp, error) {
	if !s.p.clockMonitor.isConfirmed() {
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
	p *participant
}

// validate rejects a timestamp that is too far ahead of the node's clock.
func (s *externalSource) validate(ts hlc.Timestamp) error {
	wall, most := hlc.At(s.p.clock.Wall()), 2*s.p.clock.Bound()
	if ahead := ts.Sub(wall); ahead > most {
		return fmt.Errorf("txn: timestamp %v: %w: it is %v ahead of %v, expected at most %v", ts, ErrFuture, ahead, wall, most)
	}
	return nil
}

func (*externalSource) isNodeClock() bool { return false }
