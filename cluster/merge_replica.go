package cluster

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// removeMergedReplica removes this node's replica of a shard that was merged into its neighbour. It
// returns true when nothing is left to do.
func (n *Node) removeMergedReplica(g consensus.GroupID) bool {
	if n.isNeededByMerge(g) {
		return false
	}
	if err := n.host.Destroy(g); err != nil && !errors.Is(err, consensus.ErrNoReplica) {
		n.logger.Warn("cluster: cannot remove the replica of a merged shard; retrying", "shard", uint64(g), "err", err)
		return false
	}
	n.machines.Delete(meta.ShardID(g)) // or thawExpired would find it frozen for ever
	return true
}

// isNeededByMerge reports whether the replica of a frozen shard must stay because the left
// neighbour's replica has yet to copy its data, or might copy it again after a crash. To rule out
// the latter it flushes the neighbour's header. The frozen shard's own header names that neighbour,
// which may have been split or moved since.
func (n *Node) isNeededByMerge(g consensus.GroupID) bool {
	r, err := n.Replica(meta.ShardID(g))
	if err != nil {
		return false
	}
	h := r.Header()
	if h.Frozen == 0 {
		return false
	}
	into, err := n.Replica(h.Into)
	if err != nil {
		return false // there is no such replica here, or it was merged as well
	}
	switch by := into.Header(); {
	case by.Over < h.By:
		sometimes("merged replica waits for its neighbour")
		return true
	case by.Carried < h.By:
		return false // the merge was given up, and this replica was removed before it applied the Thaw
	}
	// Reconciling the other replicas waits for this one.
	ctx, cancel := context.WithTimeout(n.ctx, retryDelay)
	defer cancel()
	if err := into.m.FlushHeader(ctx); err != nil {
		n.logger.Debug("cluster: replica of a merged shard is still needed", "shard", uint64(g), "err", err)
		return true
	}
	return false
}
