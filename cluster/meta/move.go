package meta

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
)

// A MoveKind says what a Move changes.
type MoveKind uint8

// The kinds of Move.
const (
	MoveAdd    MoveKind = iota + 1 // adds a replica on To
	MoveRemove                     // removes the replica on From
	MoveSwap                       // replaces the replica on From by one on To
	MoveSplit                      // moves the keys from Key on to the new shard Other
	MoveMerge                      // merges the right neighbour Other into the shard
)

func (k MoveKind) String() string {
	if k < MoveAdd || k > MoveMerge {
		return fmt.Sprintf("move %d", uint8(k))
	}
	return [...]string{"add", "remove", "swap", "split", "merge"}[k-1]
}

// Requested is the Why of a split or a merge that a user has asked for: see Shard.Pinned.
const Requested = "requested"

// A Move is a change of a shard's members or span that is under way.
type Move struct {
	ID       uint64
	Shard    ShardID
	Kind     MoveKind
	From, To consensus.NodeID
	Replica  consensus.ReplicaID // id of the new replica, 0 if there is none
	Key      string
	Other    ShardID
	Why      string // the reason, for operators
}

// String leaves out Key, which has values of a row.
func (m *Move) String() string {
	switch m.Kind {
	case MoveSplit:
		return fmt.Sprintf("move %d: shard %d: split into %d (%s)", m.ID, m.Shard, m.Other, m.Why)
	case MoveMerge:
		return fmt.Sprintf("move %d: shard %d: merge %d into it (%s)", m.ID, m.Shard, m.Other, m.Why)
	}
	return fmt.Sprintf("move %d: shard %d: %v %d -> %d (%s)", m.ID, m.Shard, m.Kind, m.From, m.To, m.Why)
}
