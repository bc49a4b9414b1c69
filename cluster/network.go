package cluster

import (
	"context"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A Wire connects a node to the others.
type Wire interface {
	// Who returns the cluster and id of the node at an address.
	Who(ctx context.Context, addr string) (cluster uint64, node consensus.NodeID, err error)
	// Open opens the transport of a node. resolve returns the addresses of other nodes. The
	// returned address is the one at which others reach this node.
	Open(cluster uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error)
}
