package txn

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// quietTime is how long ago a replica must have had its last write for ComputeHere. A busy follower lags by up to 100 ms, so it would
// not have reached its barrier. And a barrier pushes the writers of the whole shard.
const quietTime = 200 * time.Millisecond

// ComputeHere is Compute on this node's replicas, for calls in several shards that have few rows. They run one after the other, and
// the program gets ctx. Concurrent transactions share its only requests, which are for read barriers.
//
// It returns nil, and adds nothing to the read set, unless the node has replicas of all spans without recent or open writes, and the
// program succeeds. The caller then uses Compute.
func (t *Tx) ComputeHere(ctx context.Context, program string, calls []Call) ([][]byte, error) {
	run := t.c.p.Config().Programs[program]
	if err := t.checkOpen("compute"); err != nil || run == nil || !shortcut.QuietReplicas.On() {
		return nil, err
	}
	shards := t.quietShards(calls)
	if shards == nil {
		shortcut.QuietReplicas.Count(false)
		return nil, nil
	}
	if err := t.observeRound(ctx, len(calls), func(i int) string { return calls[i].Start }); err != nil {
		return nil, err
	}
	answers := t.computeAtBarriers(ctx, run, calls, t.c.sharedBarriers(ctx, shards, protocol.ReadView{Txn: t.id.Key, At: t.at}))
	if !shortcut.QuietReplicas.Count(answers != nil) {
		return nil, nil
	}
	sometimes("replicas answer at shared barriers")
	return answers, t.noteAnswers(calls, answers, true)
}

// quietShards returns the shards of some calls if ComputeHere applies to them, and otherwise nil.
func (t *Tx) quietShards(calls []Call) (shards []shardAt) {
	// A version in the uncertainty interval may follow the barrier.
	if t.horizon != 0 || t.readsFollowers {
		return nil
	}
	n := t.c.n
	quietSince, isRemote := t.c.p.Monitor().Wall().Add(-quietTime), false
	for i := range calls {
		c := &calls[i]
		route, _ := n.Locate(c.Start)
		isMember := slices.ContainsFunc(route.Members, func(m meta.Member) bool { return m.Node == n.ID() })
		if !isMember || !isInside(protocol.CallSpan(c), route.Span) || t.Wrote(c.Start, c.End) {
			return nil
		}
		if i > 0 && shards[len(shards)-1].id == route.Shard {
			continue
		}
		r, err := n.Replica(route.Shard)
		if err != nil {
			return nil
		}
		if store, ok := r.Store().(*mvcc.Store); !ok || (store.LatestWrite() > quietSince && !shortcut.QuietReplicas.IsEager()) {
			return nil
		}
		leader, _ := n.LeaderOf(c.Start)
		isRemote = isRemote || leader != n.ID()
		shards = append(slices.Grow(shards, len(calls)-i), shardAt{route.Shard, leader})
	}
	if !isRemote || len(shards) < 2 || len(shards) > protocol.MaxBatchedCalls {
		return nil
	}
	return shards
}

// computeAtBarriers returns the answer of each call with its protocol.ReadLog, or nil.
func (t *Tx) computeAtBarriers(ctx context.Context, program Program, calls []Call, barriers []protocol.ReadBarrier) [][]byte {
	if barriers == nil {
		return nil
	}
	answers, rows := make([][]byte, len(calls)), new(Rows)
	for i := range calls {
		// A wrong barrier, as after a split, is never reached.
		if route, _ := t.c.n.Locate(calls[i].Start); route.Shard != barriers[0].Shard && len(barriers) > 1 {
			barriers = barriers[1:]
		}
		server.ResetRows(rows, protocol.CallSpan(&calls[i]), protocol.ReadView{Txn: t.id.Key, At: t.at}, nil, 0)
		answers[i] = t.c.p.RunAtBarrier(ctx, program, calls[i].Arg, rows, &barriers[0])
		if answers[i] == nil {
			return nil
		}
	}
	return answers
}
