package phantomdb

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
)

// Ready returns nil if the node can serve clients, otherwise the reason: the node is stopping, its disk hangs, its
// clock is wrong, or it cannot serve logins. It reads the roles and the catalog from their leaseholder, which takes a
// round trip, or up to a second during an election; ctx bounds it. It is meant for load balancers: a node that is not
// ready keeps running, can serve follower reads, and becomes ready again by itself.
func (n *Node) Ready(ctx context.Context) error {
	if err := n.Err(); err != nil {
		return err
	}
	select {
	case <-n.Done():
		return fmt.Errorf("phantomdb: node %d is shutting down: %w", n.cluster.ID(), consensus.ErrClosed)
	default:
	}
	if n.cluster.Host().Stalled() {
		return fmt.Errorf("phantomdb: node %d: Raft log or disk stalled", n.cluster.ID())
	}
	return n.engine.Ready(ctx)
}
