package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// Decommission starts to move all replicas off a node, so that it can be removed. It returns when
// the cluster has recorded that; [meta.State] shows the progress. It is refused if the other nodes
// are too few for the replicas of some shard.
func (n *Node) Decommission(ctx context.Context, id consensus.NodeID) error {
	return n.proposeDrain(ctx, id, false)
}

// Recommission cancels a Decommission. Replicas that have moved do not return, but the node gets
// its share again.
func (n *Node) Recommission(ctx context.Context, id consensus.NodeID) error {
	return n.proposeDrain(ctx, id, true)
}

// proposeDrain proposes a meta.Drain that starts to decommission a node or, if off is set, cancels
// that.
func (n *Node) proposeDrain(ctx context.Context, id consensus.NodeID, off bool) error {
	s, err := n.Latest(ctx)
	if err != nil {
		return err
	}
	c := &meta.Drain{Node: id, Off: off}
	if node, ok := s.Node(id); ok {
		c.Turn = node.Turns
	}
	if _, err = n.Propose(ctx, c); errors.Is(err, meta.ErrChanged) {
		// The flag has had both values during this call, so the call took effect, and a later one undid it. That effect may be of
		// its own attempt whose answer was lost: proposing again would apply it twice.
		return nil
	}
	return err
}

// Remove removes a node for good, dead or alive. The node must be decommissioned and without
// replicas. Its id is never reused.
func (n *Node) Remove(ctx context.Context, id consensus.NodeID) error {
	_, err := n.Propose(ctx, &meta.Remove{Node: id})
	return err
}

// removedError returns the error of this node after its removal.
func (n *Node) removedError() error {
	return fmt.Errorf("cluster: node %d: %w: its data directory %s cannot be used again; start with an empty directory to join as a new node",
		n.id.Node, meta.ErrRemoved, n.o.Dir)
}
