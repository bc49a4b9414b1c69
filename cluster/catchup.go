package cluster

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// CatchUp returns when every replica of this node has applied all entries that its shard had
// committed before the call. After a restart that means that the next node may be stopped. If the
// node rejoined with an empty folder, CatchUp also waits until its lost replicas were replaced. It
// ignores replicas that were removed or stopped after an error, and shards that have lost their majority
// while the meta group has one. CatchUp retries until ctx ends.
func (n *Node) CatchUp(ctx context.Context) error {
	for id := n.unreplacedShard(); id != 0; id = n.unreplacedShard() {
		if sleep(ctx, pollInterval); ctx.Err() != nil {
			return fmt.Errorf("cluster: node %d: the lost replica of shard %d is not replaced: %w", n.id.Node, id, context.Cause(ctx))
		}
	}
	for _, g := range n.host.Groups() {
		for {
			try, cancel := context.WithTimeout(ctx, attemptTimeout)
			err := n.host.ReadIndex(try, g)
			cancel()
			if err == nil || !n.hasWorkingReplica(g) || n.isLostAlone(meta.ShardID(g)) {
				break
			}
			if sleep(ctx, pollInterval); ctx.Err() != nil {
				return fmt.Errorf("cluster: node %d: shard %d has not caught up: %w: %w", n.id.Node, g, context.Cause(ctx), err)
			}
		}
	}
	return nil
}

// unreplacedShard returns a shard whose lost replica on this node can still be replaced, or 0. It checks all shards that lack a
// voter and may get one here, because the lost replica may be removed already.
func (n *Node) unreplacedShard() meta.ShardID {
	s := n.view.state.Load()
	self, ok := s.Node(n.id.Node)
	if !ok || len(n.lost.Replicas) == 0 {
		return 0
	}
	for _, sh := range s.Shards() {
		if _, on := sh.On(self.ID); (on || mayHost(self, sh)) && !n.isReplaced(sh) && !n.isLostAlone(sh.ID) {
			return sh.ID
		}
	}
	return 0
}

// isLostAlone reports whether a shard has lost its majority while the meta group has one. If that has none either, the
// other nodes are probably about to start too, or this one is cut off. So the view must have been confirmed well after
// the shard's nodes fell silent.
func (n *Node) isLostAlone(id meta.ShardID) bool {
	n.monitorShard(id)
	if n.checkShardAvailable(id) == nil {
		return false
	}
	n.ConfirmView(n.ctx, unavailableAfter/4)
	_, age := n.View()
	return age >= 0 && age < unavailableAfter/3
}

// hasWorkingReplica reports whether the node has a replica of the group that is a member and has
// not stopped.
func (n *Node) hasWorkingReplica(g consensus.GroupID) bool {
	if st, err := n.host.Status(g); err != nil || st.Err != nil {
		return false
	}
	sh, ok := n.view.state.Load().Shard(meta.ShardID(g))
	if !ok {
		return false
	}
	_, on := sh.On(n.id.Node)
	return on
}

// isReplaced reports whether this node's lost replica of a shard was replaced: the shard has a new
// voter here, or as many voters as it wants.
func (n *Node) isReplaced(sh *meta.Shard) bool {
	voters := 0
	for _, m := range sh.Members {
		if m.Learner || m.Node == n.id.Node && n.lost.includesReplica(sh, m.Replica) {
			continue
		}
		if voters++; m.Node == n.id.Node {
			return true
		}
	}
	return voters >= sh.Want
}
