package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Place chooses nodes for the replicas of a new shard. For each replica it draws two of the nodes
// with the best diversity score and takes the less loaded one. The shard needs no Replicas. The
// first node returned is to lead. Place returns an error if the state is invalid, or has fewer live
// nodes that the shard's constraints permit than it needs.
func Place(s State, shard Shard, r *rand.Rand) ([]NodeID, error) {
	o := Options{PerNode: len(s.Shards) + len(s.Pending) + 1} // no limit per node, since a new shard has nothing to copy
	if err := o.validate(); err != nil {
		return nil, err
	}
	shard.Replicas, shard.Leader = nil, 0
	if err := shard.check(nil); err != nil {
		return nil, fmt.Errorf("placement: new shard: %w", err)
	}
	l, err := newLayout(s, o)
	if err != nil {
		return nil, err
	}
	sh := newLayoutShard(&shard)
	var ids []NodeID
	for len(sh.nodes) < shard.replicationFactor() {
		candidates := l.mostDiverseNodes(&sh)
		if len(candidates) == 0 {
			return nil, fmt.Errorf("placement: new shard: its constraints %v permit %d live nodes, expected %d: add nodes or relax the constraints", shard.Require, len(sh.nodes), shard.replicationFactor())
		}
		v := &sh.followerLoad
		if len(sh.nodes) == 0 {
			v = &sh.leaderLoad
		}
		n := candidates[r.IntN(len(candidates))]
		if second := candidates[r.IntN(len(candidates))]; l.nodes[second].costChange(v, 1) < l.nodes[n].costChange(v, 1) {
			n = second
		}
		sh.nodes = append(sh.nodes, n)
		ids = append(ids, l.nodes[n].ID)
	}
	return ids, nil
}

// mostDiverseNodes returns the permitted live nodes with the best diversity score for another
// replica.
func (l *layout) mostDiverseNodes(sh *layoutShard) (list []int) {
	bestScore := -1.0
	for n := range l.nodes {
		if l.nodes[n].Condition != Live || slices.Contains(sh.nodes, n) || !l.meetsConstraints(sh, n) {
			continue
		}
		score := l.diversityScore(sh, -1, n)
		if score > bestScore+epsilon {
			bestScore, list = score, list[:0]
		}
		if score > bestScore-epsilon {
			list = append(list, n)
		}
	}
	return list
}
