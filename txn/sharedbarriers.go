package txn

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A read barrier holds for all timestamps up to its own. So the transactions of a node that need barriers of the same shards share a
// round of requests, one to each leaseholder's node, as reads share a round of ReadIndex.

// maxRoundDelay is how long a round waits for the one ahead, and so for further transactions. On a slow network they overlap instead.
const maxRoundDelay = 2 * time.Millisecond

// A shardAt is a shard with the node that seems to lead it.
type shardAt struct {
	id   meta.ShardID
	node NodeID
}

type barrierRound struct {
	shards []shardAt
	// Guarded by the mutex of barrierRounds, and fixed once isSent is set.
	at       hlc.Timestamp // the latest read timestamp
	earliest hlc.Timestamp // of the transactions, for CheckBegunInTime
	isSent   bool
	joined   *account.Meter // of a read that has joined; nil if none of them is metered

	ended    chan struct{}
	barriers []protocol.ReadBarrier // by shard; set before ended is closed, unless one is missing
	parts    account.Parts          // of the requests of a shared round; set before ended is closed
}

// barrierRounds has the rounds that have not ended.
type barrierRounds struct {
	mu   sync.Mutex
	open []*barrierRound // guarded by mu
}

// join returns a round that covers a read. If it is new, the caller must run it. ahead is then the latest other one, or nil.
func (b *barrierRounds) join(shards []shardAt, v protocol.ReadView, meter *account.Meter) (round, ahead *barrierRound, isNew bool) {
	began := max(v.Txn.Start, v.At)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.open {
		switch {
		case !slices.Equal(r.shards, shards):
		case r.isSent: // its barriers may be below the read
			ahead = r
		default:
			r.at, r.earliest = max(r.at, v.At), min(r.earliest, began)
			r.joined = cmp.Or(r.joined, meter)
			return r, nil, false
		}
	}
	round = &barrierRound{shards: shards, at: v.At, earliest: began, ended: make(chan struct{})}
	b.open = append(b.open, round)
	return round, ahead, true
}

func (b *barrierRounds) seal(r *barrierRound) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r.isSent = true
}

func (b *barrierRounds) end(r *barrierRound) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.open, r)
	b.open = slices.Delete(b.open, i, i+1)
	close(r.ended)
}

// sharedBarriers returns a barrier of each shard for a read, or nil if one cannot be had at once.
func (c *Client) sharedBarriers(ctx context.Context, shards []shardAt, v protocol.ReadView) []protocol.ReadBarrier {
	own := account.Of(ctx)
	r, ahead, isNew := c.shared.barriers.join(shards, v, own)
	if !isNew {
		sometimes("reads share a round of barriers")
		meter := cluster.MeterOf(ctx)
		meter.Add(meter.Cost(), cluster.Cost{RoundTrips: 1})
		wait := own.Begin()
		select {
		case <-r.ended:
			wait.EndLike(r.parts)
			return r.barriers
		case <-ctx.Done():
			wait.End(account.OtherNodes)
			return nil
		}
	}
	defer c.shared.barriers.end(r)
	if ahead != nil {
		timer := time.NewTimer(maxRoundDelay)
		select {
		case <-ahead.ended:
		case <-timer.C:
		}
		timer.Stop()
	}
	c.shared.barriers.seal(r)
	if r.joined != nil {
		var stop func() account.Parts
		ctx, stop = account.Share(ctx, r.joined)
		defer func() { r.parts = stop() }()
	}
	return c.sendRound(ctx, r)
}

// sendRound asks the leaseholders for the barriers of a round.
func (c *Client) sendRound(ctx context.Context, r *barrierRound) []protocol.ReadBarrier {
	shards := r.shards
	var nodes []NodeID
	for _, s := range shards {
		if !slices.Contains(nodes, s.node) {
			nodes = protocol.AppendFew(nodes, s.node)
		}
	}
	barriers := make([]protocol.ReadBarrier, len(shards))
	c.p.Parallel().ForEach(len(nodes), func(i int) { c.requestBarriers(ctx, r, nodes[i], barriers) })
	if !slices.Contains(barriers, protocol.ReadBarrier{}) {
		r.barriers = barriers
	}
	return r.barriers
}

// requestBarriers sets the barriers of a round's shards at one node, unless that fails.
func (c *Client) requestBarriers(ctx context.Context, r *barrierRound, node NodeID, barriers []protocol.ReadBarrier) {
	q := protocol.BarriersRequest{At: r.at, Earliest: r.earliest, Shards: make([]meta.ShardID, 0, protocol.MaxBatchedCalls)}
	for _, s := range r.shards {
		if s.node == node {
			q.Shards = append(q.Shards, s.id)
		}
	}
	reply, err := c.n.CallNode(ctx, node, protocol.ServiceBarriers, q.Encode())
	if err != nil {
		return
	}
	rest := protocol.BarriersReply(reply)
	for i, s := range r.shards {
		if s.node == node {
			barriers[i], rest = rest.Cut()
		}
	}
}
