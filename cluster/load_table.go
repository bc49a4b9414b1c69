package cluster

import (
	"maps"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
)

// A loadTable has the loads of all nodes, on the leader of the meta group.
type loadTable struct {
	mu    sync.Mutex
	nodes map[consensus.NodeID]*nodeLoads // guarded by mu
}

// nodeLoads are the loads of one node as of its last frame. They are only valid for its epoch,
// because a restarted node numbers its frames from 1 again.
type nodeLoads struct {
	epoch, number uint64
	shards        map[meta.ShardID]shardLoad
}

// apply applies a frame to the loads of a node. It returns frameApplied, or frameGap if the frame
// does not follow the last one.
func (t *loadTable) apply(from consensus.NodeID, epoch uint64, f *loadFrame) byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[from]
	switch {
	case f.from == 0:
		n = &nodeLoads{epoch: epoch, shards: map[meta.ShardID]shardLoad{}}
		if t.nodes == nil {
			t.nodes = map[consensus.NodeID]*nodeLoads{}
		}
		t.nodes[from] = n
	case n == nil || n.epoch != epoch || n.number != f.from:
		return frameGap
	}
	n.number = f.number
	maps.Copy(n.shards, f.changed)
	for _, id := range f.removed {
		delete(n.shards, id)
	}
	return frameApplied
}

// has reports whether the table has the loads of a node in an epoch.
func (t *loadTable) has(node consensus.NodeID, epoch uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[node]
	return n != nil && n.epoch == epoch
}

// reset clears the table when the node does not lead the meta group, or leads it in a new term.
func (t *loadTable) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.nodes)
}

// shardsWithStoppedReplicas returns the shards, by id, of which a node reports a replica that has stopped after an error.
func (t *loadTable) shardsWithStoppedReplicas() (ids []meta.ShardID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, n := range t.nodes {
		for id, l := range n.shards {
			if l.stopped != 0 {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// isStopped reports whether a replica has stopped after an error.
func (t *loadTable) isStopped(id meta.ShardID, m consensus.Member) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	at, ok := t.nodes[m.Node]
	return ok && m.Replica != 0 && at.shards[id].stopped == m.Replica
}

// Loads with a lower mean per node do not justify a move. The CPU time of a nearly idle replica is mostly that of its wake-ups, which varies
// twofold.
const (
	minOps   = 100      // per second
	minCPU   = 0.1      // processors
	minBytes = 16 << 20 // on a node
)

// isComplete reports whether the loads of all live nodes and of 90 % of the leaders are known.
// Partial loads would look unbalanced.
func (t *loadTable) isComplete(s *meta.State) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	led := 0
	for _, n := range s.Nodes() {
		at, ok := t.nodes[n.ID]
		if !ok && n.Condition == meta.Live {
			return false
		}
		if ok {
			for _, l := range at.shards {
				if l.leads {
					led++
				}
			}
		}
	}
	return led >= len(s.Shards())*9/10
}

// addTo sets the load, leader and main client of each shard in the input of a plan. It zeroes a
// kind of load whose mean per node is too low to justify a move. Operations that justify a split, by splitRate, also
// justify moving its parts.
func (t *loadTable) addTo(p *placement.State, splitRate float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var sum placement.Load
	for i := range p.Shards {
		sh := &p.Shards[i]
		sh.Leader, sh.Near, sh.Load = t.loadOf(meta.ShardID(sh.ID), sh.Replicas)
		copies := float64(len(sh.Replicas))
		sum.Ops += sh.Load.Ops
		sum.LeaderCPU += sh.Load.LeaderCPU + (copies-1)*sh.Load.FollowerCPU
		sum.Bytes += copies * sh.Load.Bytes
	}
	nodes := float64(max(1, len(p.Nodes)))
	for i := range p.Shards {
		l := &p.Shards[i].Load
		if sum.Ops < min(minOps*nodes, splitRate/2) {
			l.Ops = 0
		}
		if sum.LeaderCPU < minCPU*nodes {
			l.LeaderCPU, l.FollowerCPU = 0, 0
		}
		if sum.Bytes < minBytes*nodes {
			l.Bytes = 0
		}
	}
}

// shardLoads returns all shards but the meta group, by start, with their leaders and loads.
func (t *loadTable) shardLoads(s *meta.State) (list []loadsplit.Shard) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, sh := range s.In(meta.Span{}) {
		var on []placement.NodeID
		for _, m := range sh.Members {
			on = append(on, placement.NodeID(m.Node))
		}
		leader, _, load := t.loadOf(sh.ID, on)
		_, moving := s.Move(sh.ID)
		list = append(list, loadsplit.Shard{
			ID: sh.ID, Span: sh.Span, Leader: consensus.NodeID(leader), Rate: load.Ops, CPU: load.LeaderCPU, Bytes: int64(load.Bytes), Moving: moving,
		})
	}
	return list
}

// bytesOf returns the size of a shard with replicas on the given nodes.
func (t *loadTable) bytesOf(id meta.ShardID, on []placement.NodeID) float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, _, l := t.loadOf(id, on)
	return l.Bytes
}

// loadOf returns the leader, the main client's node and the load of a shard with replicas on the
// given nodes. The meta shard is reported without a leader and a load, so that no plan moves it for those. mu must be held.
func (t *loadTable) loadOf(id meta.ShardID, on []placement.NodeID) (leader, near placement.NodeID, l placement.Load) {
	if id == meta.MetaShard {
		return 0, 0, l
	}
	followers := 0
	for _, at := range on {
		n := t.nodes[consensus.NodeID(at)]
		if n == nil {
			continue
		}
		r, ok := n.shards[id]
		if !ok {
			continue
		}
		l.Bytes = max(l.Bytes, r.bytes.value())
		if r.leads {
			leader, near, l.Ops, l.LeaderCPU = at, placement.NodeID(r.client), r.ops.value(), r.cpu.value()/1e6
			continue
		}
		followers++
		l.FollowerCPU += r.cpu.value() / 1e6
	}
	if followers > 0 {
		l.FollowerCPU /= float64(followers)
	}
	return leader, near, l
}
