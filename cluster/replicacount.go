package cluster

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// defaultReplicas is the number of replicas of a shard until SetReplicas is called.
const defaultReplicas = 3

// maxResizesPerRound bounds the shards whose number of replicas one round of the rebalancer changes.
const maxResizesPerRound = 16

// SetReplicas sets the number of replicas of all shards, also of later ones, to 3 or 5. Existing shards follow in the background, once
// there are enough nodes.
func (n *Node) SetReplicas(ctx context.Context, replicas int) error {
	_, err := n.Propose(ctx, &meta.SetReplicas{Replicas: replicas})
	return err
}

// replicasOfNewShard returns the default of ShardSpec.Want.
func replicasOfNewShard(s *meta.State) int { return cmp.Or(s.Replicas, defaultReplicas) }

// resizeShards makes the shards want as many replicas as SetReplicas has asked for.
func (r *rebalancer) resizeShards(state *meta.State) {
	if state.Replicas == 0 {
		return
	}
	nodes, resized := 0, 0
	for _, node := range state.Nodes() {
		if node.Condition == meta.Live && !node.Draining {
			nodes++
		}
	}
	for _, sh := range state.Shards() {
		if sh.ID == meta.MetaShard || sh.Want == state.Replicas || sh.Want < state.Replicas && nodes < state.Replicas {
			continue
		}
		r.propose(&meta.Want{Shard: sh.ID, Want: state.Replicas, Require: sh.Require})
		if resized++; resized == maxResizesPerRound {
			return
		}
	}
}
