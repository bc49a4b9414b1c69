package cluster

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
)

// placementOf converts a State to the input of a plan, without loads. It omits nodes that never
// started.
func placementOf(s *meta.State) placement.State {
	var p placement.State
	for _, n := range s.Nodes() {
		if n.Condition == meta.Joining {
			continue
		}
		node := placement.Node{ID: placement.NodeID(n.ID), Condition: placementConditions[n.Condition], Locality: n.Locality, Capacity: float64(n.Weight) / 100}
		if n.Draining && n.Condition != meta.Dead {
			node.Condition = placement.Draining
		}
		p.Nodes = append(p.Nodes, node)
	}
	shards := s.Shards()
	p.Shards = slices.Grow(p.Shards, len(shards))
	for _, sh := range shards {
		at := placement.Shard{ID: placement.ShardID(sh.ID), Want: sh.Want, Require: sh.Require}
		at.Anchored = sh.ID == meta.MetaShard // a new leader there costs every node calls, and forgets the loads
		at.Replicas = slices.Grow(at.Replicas, len(sh.Members))
		for _, m := range sh.Members {
			at.Replicas = append(at.Replicas, placement.NodeID(m.Node))
		}
		if m, moving := s.Move(sh.ID); moving && !changesSpan(s, sh) {
			at.Replicas = replicasBefore(m, at.Replicas)
		}
		p.Shards = append(p.Shards, at)
	}
	for _, m := range s.Moves() {
		if sh, ok := s.Shard(m.Shard); !ok || changesSpan(s, sh) {
			continue
		}
		p.Pending = append(p.Pending, placement.Move{
			Kind: placementMoveKinds[m.Kind], Shard: placement.ShardID(m.Shard), From: placement.NodeID(m.From), To: placement.NodeID(m.To), Why: m.Why,
		})
	}
	return p
}

var placementConditions = map[meta.Condition]placement.Condition{
	meta.Live: placement.Live, meta.Suspect: placement.Suspect, meta.Dead: placement.Dead,
}

// changesSpan reports whether a shard is being split or merged. Its members do not move then.
func changesSpan(s *meta.State, sh *meta.Shard) bool {
	m, moving := s.Move(sh.ID)
	return sh.Into != 0 || moving && (m.Kind == meta.MoveSplit || m.Kind == meta.MoveMerge)
}

// replicasBefore returns a shard's nodes before a move, whatever its progress, since the plan
// treats pending moves as done. It may modify nodes, the shard's present nodes.
func replicasBefore(m *meta.Move, nodes []placement.NodeID) []placement.NodeID {
	from, to := placement.NodeID(m.From), placement.NodeID(m.To)
	nodes = slices.DeleteFunc(nodes, func(id placement.NodeID) bool { return id == to })
	if from != 0 && !slices.Contains(nodes, from) {
		nodes = append(nodes, from)
	}
	return nodes
}

// The kinds of move that the meta group records. Transfers of leadership are not among them.
var metaMoveKinds = map[placement.Kind]meta.MoveKind{
	placement.Add: meta.MoveAdd, placement.Remove: meta.MoveRemove, placement.Swap: meta.MoveSwap,
}

var placementMoveKinds = map[meta.MoveKind]placement.Kind{
	meta.MoveAdd: placement.Add, meta.MoveRemove: placement.Remove, meta.MoveSwap: placement.Swap,
}
