package txn

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serviceTimestamps requests timestamps from a shard's leaseholder. See NewOracle.
const serviceTimestamps = "txn.timestamps"

// NewOracle returns a timestamp oracle for use as ClientOptions.Source. The leaseholder of the
// shard that contains key hands out the timestamps, from windows that it has reserved in the
// shard's log. All clients in the cluster must use the same key. The oracle survives crashes,
// rebalancing, splits and merges of the shard. All clients on a node should share one OracleClient,
// so that they share requests.
func NewOracle(n *cluster.Node, key string) *hlc.OracleClient {
	return hlc.NewOracleClient(func(ctx context.Context, count int) (hlc.Timestamp, error) {
		q := timestampsRequest(count).encode()
		for {
			b, err := n.Call(ctx, serviceTimestamps, key, q)
			if errors.Is(err, consensus.ErrUnknown) && ctx.Err() == nil {
				sleep(ctx, time.Millisecond)
				continue // the lost timestamps remain unused
			}
			if err != nil {
				return 0, fmt.Errorf("txn: oracle at %q: %w", key, err)
			}
			return parseTimestampReply(b, serviceTimestamps)
		}
	})
}

// serveTimestamps allocates the requested number of timestamps from the leaseholder's oracle, and
// replies with the first.
func (p *participant) serveTimestamps(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	count, err := parseTimestamps(q.Body)
	if err != nil {
		return nil, err
	}
	o, err := s.oracle()
	if err != nil {
		return nil, err
	}
	first, err := o.Allocate(ctx, count)
	if err != nil {
		return nil, err
	}
	return timestampReply(first).encode(), nil
}

// newOracle creates the oracle of this leaseholder. It reserves a window by recording a read at its
// end; the next leaseholder begins above that.
func (s *leaseholder) newOracle() (*hlc.Oracle, error) {
	return hlc.NewOracle(hlc.OracleOptions{
		Floor: s.store.State().Reads,
		Lease: s.confirmLease,
		Wall:  s.p.clock.Wall,
		Reserve: func(_ context.Context, upTo hlc.Timestamp) error {
			h := s.header()
			h.Reads = upTo
			a, err := s.propose(mvcc.AppendHeader(nil, &h))
			if err == nil {
				err = verdictError(a, nil)
			}
			return err
		},
	})
}

// An oracleSource is a client of the one oracle that provides the timestamps of all nodes.
type oracleSource struct {
	externalSource
	lastIssued atomic.Uint64 // the highest timestamp that the oracle has returned to this client
}

// Timestamp requests a timestamp from the oracle.
func (s *oracleSource) Timestamp(ctx context.Context) (hlc.Timestamp, error) {
	ts, err := s.Source.Timestamp(ctx)
	if err == nil {
		raise(&s.lastIssued, ts)
	}
	return ts, err
}

// commitWait waits, whatever the isolation level, until the oracle has passed ts.
func (s *oracleSource) commitWait(ctx context.Context, _ Level, ts hlc.Timestamp) error {
	for ts > hlc.Timestamp(s.lastIssued.Load()) {
		at, err := s.Timestamp(ctx)
		if err != nil {
			return fmt.Errorf("txn: timestamp: %w", err)
		}
		if ts > at {
			sleep(ctx, ts.Sub(at))
		}
	}
	return nil
}
