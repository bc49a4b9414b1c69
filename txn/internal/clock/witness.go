package clock

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// HasClockWitness reports whether this node's clock may be trusted with a lease. A node that starts serves even if no peer
// answers, but one command that is an hour ahead makes the cluster skip that hour. A lease needs answers of the shard's other voters
// anyway, so until the node has compared its clock, one of theirs must agree.
func (k *Monitor) HasClockWitness(ctx context.Context, r *cluster.Replica) bool {
	if k.anchored.Load() {
		return true
	}
	status, err := r.Node().Host().Status(consensus.GroupID(r.Shard()))
	if err != nil {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(status.Voters), func(m consensus.Member) bool { return m.Node == r.Node().ID() })
	ctx, cancel := context.WithTimeout(ctx, maxStatusTimeout)
	defer cancel()
	var agreed atomic.Bool
	k.host.Parallel.ForEach(len(others), func(i int) {
		if k.clockAgreesWith(ctx, others[i].Node) {
			agreed.Store(true)
			cancel()
		}
	})
	if len(others) == 0 || agreed.Load() {
		k.anchored.Store(true)
		return true
	}
	k.host.Logger.Info("txn: no lease yet: no other replica's clock is known to agree with this node's", "shard", uint64(r.Shard()))
	return false
}

// clockAgreesWith reports whether a peer answers with a time that is within the bound of this node's, as far as the round trip tells.
// The reading is not kept, because it may be too coarse for the verdict.
func (k *Monitor) clockAgreesWith(ctx context.Context, peer consensus.NodeID) bool {
	began := time.Now()
	shown, _, err := k.readClock(ctx, peer, nil)
	if err != nil {
		return false
	}
	half := time.Since(began) / 2
	offset := hlc.Offset{Ahead: shown.Add(half).Sub(k.hybrid.Wall()), Error: half}
	return offset.AtLeast() <= k.hybrid.Bound()
}
