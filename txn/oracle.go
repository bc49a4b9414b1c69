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
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// NewOracle returns a timestamp oracle for use as ClientOptions.Source. The leaseholder of the
// shard that contains key hands out the timestamps, from windows that it has reserved in the
// shard's log. All clients in the cluster must use the same key. The oracle survives crashes,
// rebalancing, splits and merges of the shard. All clients on a node should share one OracleClient,
// so that they share requests.
func NewOracle(n *cluster.Node, key string) *hlc.OracleClient {
	return hlc.NewOracleClient(func(ctx context.Context, count int) (hlc.Timestamp, error) {
		q := protocol.TimestampsRequest(count).Encode()
		for {
			b, err := n.Call(ctx, protocol.ServiceTimestamps, key, q)
			if errors.Is(err, consensus.ErrUnknown) && ctx.Err() == nil {
				tasks.Sleep(ctx, time.Millisecond)
				continue // the lost timestamps remain unused
			}
			if err != nil {
				return 0, fmt.Errorf("txn: oracle at %q: %w", key, err)
			}
			return protocol.ParseTimestampReply(b, protocol.ServiceTimestamps)
		}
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
		clock.Raise(&s.lastIssued, ts)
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
			tasks.Sleep(ctx, ts.Sub(at))
		}
	}
	return nil
}
