package cluster

import (
	"context"

	"github.com/phantomdb/phantomdb/consensus"
)

// Ask is CallNode.
//
// Deprecated: Use CallNode.
func (n *Node) Ask(ctx context.Context, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	return n.CallNode(ctx, to, service, req)
}
