package placement

import (
	"fmt"
	"slices"
)

// A NodeID identifies a node. 0 is no node.
type NodeID uint64

// A ShardID identifies a shard. 0 is no shard.
type ShardID uint64

// A Condition says which replicas a node may have.
type Condition int

// The conditions of a Node.
const (
	Live     Condition = iota // may get replicas
	Suspect                   // keeps its replicas and gets no more
	Draining                  // its replicas have to move away
	Dead                      // its replicas are lost
)

func (c Condition) String() string {
	return [...]string{"live", "suspect", "draining", "dead"}[c]
}

// A Node is a node that can have replicas.
type Node struct {
	ID        NodeID
	Condition Condition
	// Locality names the node's failure domains from the widest to the narrowest, such as region,
	// zone and rack. Two nodes share a domain if all names up to it are equal.
	Locality []string
	// Capacity is the node's share of the load relative to other nodes. Default: 1.
	Capacity float64
}

// Load is the load that a shard causes, averaged over the same time for all shards.
type Load struct {
	Ops         float64 // operations per second served by the leader
	LeaderCPU   float64 // processor seconds per second on the leader's node
	FollowerCPU float64 // the same on each follower's node
	Bytes       float64 // stored on each replica's node
}

// A Shard is a shard with its replicas.
type Shard struct {
	ID       ShardID
	Replicas []NodeID // on distinct nodes
	Leader   NodeID   // one of Replicas, or 0 if none is known
	Load     Load
	// Near is the node that sends most of the shard's requests, 0 if none does.
	Near NodeID
	// Want is the number of replicas that the shard should have. Default: 3.
	Want int
	// Require names failure domains. Every replica's node must be in all of them.
	Require []string
	// Anchored keeps balance from moving the replica of the leader.
	Anchored bool
	// Tables are the table in which the shard begins, and the one in which it ends if that is another. 0 is none.
	Tables [2]uint64
}

// State is the input of a plan.
type State struct {
	Nodes  []Node
	Shards []Shard
	// Pending are the moves under way, oldest first. Plan treats them as done and plans no further
	// move of their shards.
	Pending []Move
	// NewTables are spread even with Options.OnlyReplicas. SplittingTables are not spread: Shards may lack some of theirs.
	NewTables, SplittingTables []uint64
}

// Check returns an error for the first invalid value: an id that is zero or not unique, a replica
// on an unknown node, two replicas on one node, a leader without a replica, or a load or capacity
// that is negative or not a number.
func (s State) Check() error {
	nodes := make(map[NodeID]bool, len(s.Nodes))
	for _, n := range s.Nodes {
		switch {
		case n.ID == 0 || nodes[n.ID]:
			return fmt.Errorf("placement: node id %d: expected a unique id above 0", n.ID)
		case n.Condition < Live || n.Condition > Dead:
			return fmt.Errorf("placement: node %d: condition %d: expected %d to %d", n.ID, int(n.Condition), int(Live), int(Dead))
		case !(n.Capacity >= 0 && n.Capacity <= maxValue):
			return fmt.Errorf("placement: node %d: capacity %v: expected 0 to %g", n.ID, n.Capacity, float64(maxValue))
		}
		nodes[n.ID] = true
	}
	shards := make(map[ShardID]bool, len(s.Shards))
	for i := range s.Shards {
		sh := &s.Shards[i]
		if sh.ID == 0 || shards[sh.ID] {
			return fmt.Errorf("placement: shard id %d: expected a unique id above 0", sh.ID)
		}
		shards[sh.ID] = true
		if err := sh.check(nodes); err != nil {
			return fmt.Errorf("placement: shard %d: %w", sh.ID, err)
		}
	}
	return nil
}

// maxValue bounds loads and capacities, so that sums of their squares stay finite.
const maxValue = 1e30

// check returns an error if the shard's replicas, leader, Want or load are invalid. nodes are the
// known nodes.
func (s *Shard) check(nodes map[NodeID]bool) error {
	for i, n := range s.Replicas {
		if !nodes[n] {
			return fmt.Errorf("replica on unknown node %d", n)
		}
		if slices.Contains(s.Replicas[:i], n) {
			return fmt.Errorf("two replicas on node %d", n)
		}
	}
	if s.Leader != 0 && !slices.Contains(s.Replicas, s.Leader) {
		return fmt.Errorf("leader on node %d, which has no replica", s.Leader)
	}
	if s.Want < 0 {
		return fmt.Errorf("replicas wanted: %d, expected 0 or more", s.Want)
	}
	for _, v := range []float64{s.Load.Ops, s.Load.LeaderCPU, s.Load.FollowerCPU, s.Load.Bytes} {
		if !(v >= 0 && v <= maxValue) {
			return fmt.Errorf("a load of %v: expected 0 to %g", v, float64(maxValue))
		}
	}
	return nil
}

// defaultReplicas is the default of Shard.Want.
const defaultReplicas = 3

// replicationFactor returns how many replicas the shard should have: Want, or defaultReplicas if that is 0.
func (s *Shard) replicationFactor() int {
	if s.Want == 0 {
		return defaultReplicas
	}
	return s.Want
}
