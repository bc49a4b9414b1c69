package cluster

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// The values of ShardStatus.Unavailable.
const (
	reasonNoLeader = "no leader"
	reasonNoLease  = "its leader has no lease"
	reasonFrozen   = "frozen for a merge"
	reasonNoSpan   = "not initialized"
	reasonSplit    = "blocked by a split"
)

// servingTimeout is how long a leader that cannot serve is watched before it is reported. Elections, transfers, splits
// and merges take less, unless they are stuck. It is well below attemptTimeout, within which the report must arrive.
const servingTimeout = 400 * time.Millisecond

// awaitServing waits until this node can serve a shard that it leads, and returns "". It returns the reason if ctx ends
// first, and reasonNoLeader if the node no longer leads.
func (n *Node) awaitServing(ctx context.Context, id meta.ShardID) string {
	for {
		reason := n.whyNotServing(ctx, id)
		if reason == "" || reason == reasonNoLeader || ctx.Err() != nil {
			return reason
		}
		sleep(ctx, pollInterval)
	}
}

// whyNotServing returns why this node cannot serve a shard as its leader now, or "" if it can.
func (n *Node) whyNotServing(ctx context.Context, id meta.ShardID) string {
	g := consensus.GroupID(id)
	if n.host.Leader(g).Node != n.id.Node {
		return reasonNoLeader
	}
	// A lease that has expired on a busy machine does not stop requests, as long as a quorum confirms the leader.
	if lease, holds := n.host.Holds(g); lease.Term == 0 || !holds && n.host.ReadIndex(ctx, g) != nil {
		return reasonNoLease
	}
	if id == meta.MetaShard {
		return ""
	}
	r, err := n.Replica(id)
	if err != nil {
		return reasonNoLeader
	}
	switch h := r.Header(); {
	case h.Covers(h.Span):
		return ""
	case h.Generation == 0:
		return reasonNoSpan
	case h.Frozen == 0:
		return reasonSplit
	default:
		if left, err := n.Replica(h.Into); err == nil && left.Header().Carried == h.By {
			return "" // the left neighbour serves its keys, and the meta group has yet to record that
		}
		return reasonFrozen
	}
}
