package meta

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
)

// Limits of the State. Commands beyond them are refused.
const (
	MaxNodes         = 4096
	MaxShards        = 1 << 20
	MaxMembers       = 16
	MaxAddressBytes  = 255
	MaxLocality      = 8
	MaxLocalityBytes = 64
	MaxKeyBytes      = 4 << 10
	MaxWhyBytes      = 200
)

// markPlacementChanged gives Placed a new value, because shards or moves have changed.
func (s *State) markPlacementChanged() { s.Placed = placedCounter.Add(1) }

// A State is everything that the meta group stores, as of an index of its log. It is immutable, as
// are the results of its methods. The zero State is that of a cluster before Init.
type State struct {
	Index   uint64
	Changed uint64 // index of the latest change
	Cluster uint64 // identity of the cluster, 0 before Init
	Format  uint64 // version of what the nodes may send and store
	// Replicas is the number of replicas that all shards should have, except the meta group. It is 0 before SetReplicas.
	Replicas int

	// Placed identifies the contents of shards and moves. Two States of one process with the same
	// Placed have the same shards and moves.
	Placed uint64

	SplitJournal SplitJournal

	lastIDs idCounters
	trees   any // see treesOf
}

// idCounters are the highest ids allocated.
type idCounters struct{ node, shard, move uint64 }

// Node returns the node with an id.
func (s *State) Node(id consensus.NodeID) (*Node, bool) { return treesOf(s).nodes.Get(id) }

// Nodes returns all nodes, by id.
func (s *State) Nodes() []*Node { return treesOf(s).nodes.Values() }

// NodeCount returns the number of Nodes.
func (s *State) NodeCount() int { return treesOf(s).nodes.Len() }

// Removed reports whether id belonged to a node that was removed.
func (s *State) Removed(id consensus.NodeID) bool {
	_, exists := treesOf(s).nodes.Get(id)
	_, _, unused := s.unusedRange(uint64(id))
	return !exists && !unused && id != 0 && uint64(id) <= s.lastIDs.node
}

// RemovedCount returns the number of ids for which Removed is true. It never falls.
func (s *State) RemovedCount() uint64 {
	used := s.lastIDs.node
	treesOf(s).unusedIDs.Scan(func(first, last uint64) bool {
		used -= last - first + 1
		return true
	})
	return used - uint64(s.NodeCount())
}

// IsPlacedAlike reports whether the shards of a span have the same members and moves in another state.
func (s *State) IsPlacedAlike(other *State, span Span) bool {
	return slices.EqualFunc(s.In(span), other.In(span), func(x, y *Shard) bool {
		_, movesHere := s.Move(x.ID)
		_, movesThere := other.Move(y.ID)
		return x.Version == y.Version && movesHere == movesThere
	})
}

// Shard returns the shard with an id.
func (s *State) Shard(id ShardID) (*Shard, bool) { return treesOf(s).shards.Get(id) }

// Shards returns all shards, by id. The first is MetaShard.
func (s *State) Shards() []*Shard { return treesOf(s).shards.Values() }

// Merged reports whether id belonged to a shard that was merged into another one.
func (s *State) Merged(id ShardID) bool {
	if _, ok := treesOf(s).shards.Get(id); ok || id == 0 || uint64(id) > s.lastIDs.shard {
		return false
	}
	merged := true
	treesOf(s).moves.Scan(func(_ ShardID, m *Move) bool { // a split has reserved the id, but its shard is not recorded yet
		merged = m.Kind != MoveSplit || m.Other != id
		return merged
	})
	return merged
}

// Locate returns the shard that contains key.
func (s *State) Locate(key string) (*Shard, bool) {
	var found *Shard
	treesOf(s).shardsByStart.Descend(key, func(_ string, sh *Shard) bool {
		found = sh
		return false
	})
	if found == nil || !found.Span.Contains(key) {
		return nil, false
	}
	return found, true
}

// In returns the shards that overlap span, by start.
func (s *State) In(span Span) []*Shard {
	from := span.Start
	if first, ok := s.Locate(span.Start); ok {
		from = first.Span.Start
	}
	var list []*Shard
	treesOf(s).shardsByStart.Ascend(from, func(start string, sh *Shard) bool {
		if span.End != "" && start >= span.End {
			return false
		}
		list = append(list, sh)
		return true
	})
	return list
}

// Move returns the move of a shard that is under way.
func (s *State) Move(id ShardID) (*Move, bool) { return treesOf(s).moves.Get(id) }

// Moves returns the moves under way, oldest first.
func (s *State) Moves() []*Move {
	list := treesOf(s).moves.Values()
	slices.SortFunc(list, func(a, b *Move) int { return int(a.ID) - int(b.ID) })
	return list
}

// countEligibleNodes returns how many nodes may get new replicas.
func (s *State) countEligibleNodes() (n int) {
	treesOf(s).nodes.Scan(func(_ consensus.NodeID, node *Node) bool {
		if node.acceptsReplicas() {
			n++
		}
		return true
	})
	return n
}

// String returns one line for each node, shard and move.
func (s *State) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster %#x, format %d\n", s.Cluster, s.Format)
	for _, n := range s.Nodes() {
		fmt.Fprintf(&b, "%v\n", n)
	}
	for _, sh := range s.Shards() {
		fmt.Fprintf(&b, "%v\n", sh)
	}
	for _, m := range s.Moves() {
		fmt.Fprintf(&b, "%v\n", m)
	}
	return b.String()
}

// placedCounter is the last value of State.Placed in this process.
var placedCounter atomic.Uint64
