package server

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
)

// A shardHandler serves a request at the leaseholder of its shard.
type shardHandler func(context.Context, *Leaseholder, *cluster.Request) ([]byte, error)

// replicating returns a handler that counts its round of replication in the request's cluster.Meter.
func replicating(h shardHandler) shardHandler {
	return func(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
		meter := cluster.MeterOf(ctx)
		before := meter.Cost()
		b, err := h(ctx, s, q)
		if err == nil {
			s.CountReplication(meter, before)
		}
		return b, err
	}
}

// CountReplication counts a round of replication, unless the shard has no other replica.
func (s *Leaseholder) CountReplication(meter *cluster.Meter, before cluster.Cost) {
	if meter == nil {
		return
	}
	view, _ := s.p.node.Load().View()
	if sh, ok := view.Shard(s.r.Shard()); !ok || len(sh.Members) > 1 {
		meter.Add(before, cluster.Cost{RoundTrips: 1})
	}
}

// throttled returns a handler for writes that waits while the node's compactions are behind. It holds no latch meanwhile.
func throttled(h shardHandler) shardHandler {
	return func(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
		if e := s.p.engine.Load(); e.Throttled() {
			wait := account.Begin(ctx)
			err := e.AwaitWrite(ctx, len(q.Body))
			wait.End(account.Admission)
			if err != nil {
				return nil, fmt.Errorf("txn: %w: writes wait for compactions: %w", consensus.ErrRejected, err)
			}
		}
		return h(ctx, s, q)
	}
}
