package cluster

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// attainableReplicas returns how many replicas a shard can have: the number that it wants, or the
// number of eligible nodes if that is less. It returns 0 for a shard that is being split or merged,
// which gets no more replicas.
func attainableReplicas(state *meta.State, id meta.ShardID) int {
	sh, ok := state.Shard(id)
	if !ok || changesSpan(state, sh) {
		return 0
	}
	nodes := 0
	for _, n := range state.Nodes() {
		if n.Condition != meta.Joining && n.Condition != meta.Dead && mayHost(n, sh) {
			nodes++
		}
	}
	return min(sh.Want, nodes)
}

// promoteLearners starts to promote learners that were kept waiting for another replica, so that
// the number of voters stays odd, if that replica will not come: its node has died or left, or the
// shard is being split or merged. It skips shards with a replica move under way.
func (r *rebalancer) promoteLearners(state *meta.State) {
	for _, sh := range state.Shards() {
		learners := 0
		for _, m := range sh.Members {
			if m.Learner {
				learners++
			}
		}
		if learners == 0 {
			continue
		}
		m, moving := state.Move(sh.ID)
		if moving && m.Kind != meta.MoveMerge && m.Kind != meta.MoveSplit || promotableLearners(len(sh.Members)-learners, learners, attainableReplicas(state, sh.ID)) == 0 {
			continue
		}
		r.mu.Lock()
		busy := r.promoting[sh.ID]
		r.promoting[sh.ID] = true
		r.mu.Unlock()
		if busy {
			continue
		}
		r.work.Go(func() {
			r.promoteLearnersOf(sh.ID)
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(r.promoting, sh.ID)
		})
	}
}

// promoteLearnersOf makes one attempt to promote the learners of a shard that have caught up. The
// next round makes another one if learners are left.
func (r *rebalancer) promoteLearnersOf(id meta.ShardID) {
	before, err := r.requestLeader(r.n.ctx, shardRequest{Shard: id})
	if err != nil {
		return
	}
	now, err := r.requestLeader(r.n.ctx, shardRequest{Shard: id})
	if err != nil || now.Status.Joint {
		return
	}
	state := r.moveState(&meta.Move{Shard: id}, *now.Status, before.Status.Commit)
	step := state.promotionStep(consensus.NodeID(0))
	if step.request.Shard == 0 {
		return
	}
	if _, err := r.requestLeader(r.n.ctx, step.request); err != nil {
		r.n.logger.Debug("cluster: learners not promoted; retrying", "shard", uint64(id), "err", err)
	}
}

func isVoter(sh *meta.Shard, n consensus.NodeID) bool {
	m, ok := sh.On(n)
	return ok && !m.Learner
}

// mayHost reports whether a node may get a replica of a shard.
func mayHost(n *meta.Node, sh *meta.Shard) bool {
	return !n.Draining && !slices.ContainsFunc(sh.Require, func(domain string) bool { return !slices.Contains(n.Locality, domain) })
}
