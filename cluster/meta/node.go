package meta

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/consensus"
)

// A Condition is the liveness of a node, as recorded by the cluster.
type Condition uint8

// The conditions of a Node.
const (
	Joining Condition = iota // has an id but never started
	Live
	Suspect // no heartbeats, and no prober reaches it
	Dead    // for the rest of its epoch
)

func (c Condition) String() string {
	if c > Dead {
		return fmt.Sprintf("condition %d", uint8(c))
	}
	return [...]string{"joining", "live", "suspect", "dead"}[c]
}

// A Node is the record of a node.
type Node struct {
	ID        consensus.NodeID
	Address   string // empty before the first start
	Epoch     uint64 // its incarnation: the epoch of the latest start, 0 before the first
	Nonce     uint64 // of the latest start, see Start
	Condition Condition
	// Told is the version of Condition: it counts the changes by Declare, for a compare-and-swap with Declare.Turn.
	Told     uint64
	Draining bool // its replicas are being moved away, so that it can be removed
	// Turns is the version of Draining, for a compare-and-swap with Drain.Turn.
	Turns uint64
	Profile
	// Request identifies the Join or Rejoin that created the node's folder.
	Request uint64
}

// acceptsReplicas reports whether the node may get new replicas.
func (n *Node) acceptsReplicas() bool { return n.Condition == Live && !n.Draining }

// String returns the main facts of the node.
func (n *Node) String() string {
	text := fmt.Sprintf("node %d %v epoch=%d", n.ID, n.Condition, n.Epoch)
	if n.Draining {
		text += " draining"
	}
	if n.Address != "" {
		text += " at " + n.Address
	}
	if len(n.Locality) > 0 {
		text += " in " + strings.Join(n.Locality, "/")
	}
	return text
}

// A Profile is what a node reports about itself.
type Profile struct {
	// Locality names the node's failure domains, from the widest to the narrowest.
	Locality []string
	// Weight is the node's share of the load relative to other nodes, in percent. 0 means 100.
	Weight uint64
	// Formats are the cluster formats that the node's program supports.
	Formats Range
}

// A Range is an inclusive range of formats.
type Range struct{ Min, Max uint64 }

// Contains reports whether a format is in the range.
func (r Range) Contains(format uint64) bool { return r.Min <= format && format <= r.Max }
