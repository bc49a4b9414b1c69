package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// The releases 0.1.0 and 0.2.0 have two defects as leaders, which a caller of this release makes up for during an
// upgrade. It recognizes them by the texts of their errors, which can no longer change.

// oldRejections end the errors that those releases report as failures, although the request had no effect and another
// try may succeed: the node is stopping, or too many requests wait.
var oldRejections = []string{"txn: participant: closed", "mvcc: not open", " requests wait already"}

// isOldRejection reports whether the failure of a request is one of oldRejections.
func isOldRejection(err error) bool {
	return slices.ContainsFunc(oldRejections, func(text string) bool { return strings.HasSuffix(err.Error(), text) })
}

const (
	// lastLeaselessFormat is the format of the last release whose leader stays without a lease after a failed transfer.
	lastLeaselessFormat = 2
	// maxLeaselessWait is how long a request waits for such a leader before it has the leadership transferred again. It is
	// longer than a transfer or an election.
	maxLeaselessWait = 2 * time.Second
)

// isLeaselessOldLeader reports whether err is the rejection by a leader of an old release that has no lease.
func (n *Node) isLeaselessOldLeader(leader consensus.NodeID, err error) bool {
	node, ok := n.view.state.Load().Node(leader)
	return ok && node.Formats.Max <= lastLeaselessFormat && err != nil && strings.HasSuffix(err.Error(), ": no lease: rejected")
}

// replaceLeader asks the leader of a shard to transfer its leadership to a voter that is up.
func (n *Node) replaceLeader(ctx context.Context, route Route, leader consensus.NodeID) {
	i := slices.IndexFunc(route.Members, func(m meta.Member) bool { return !m.Learner && m.Node == n.id.Node })
	if i < 0 {
		i = slices.IndexFunc(route.Members, func(m meta.Member) bool {
			node, ok := n.view.state.Load().Node(m.Node)
			return !m.Learner && m.Node != leader && ok && node.Condition == meta.Live
		})
	}
	if i < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	reply, err := n.requestNode(ctx, leader, shardRequest{Shard: route.Shard, Transfer: route.Members[i].Node})
	n.logger.Debug("cluster: asked a leader without a lease to transfer its leadership", "shard", uint64(route.Shard), "peer", uint64(leader), "err", err, "reply", reply.Err)
}
