package backup

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// A Node runs commands of this package on a node of the cluster. It must be safe for concurrent use. It
// retries errors that another node may not have; running a command twice does no harm. A query.Engine
// is a Node that only uses its own node.
type Node interface {
	Backup(ctx context.Context, command string, message []byte) ([]byte, error)
}

// call sends a command with a header and data. It decodes the response's header into answer, and returns its data.
func call(ctx context.Context, n Node, command string, header any, data []byte, answer any) ([]byte, error) {
	message, err := archive.Encode(header, data)
	if err != nil {
		return nil, err
	}
	b, err := n.Backup(ctx, command, message)
	if err != nil {
		return nil, err
	}
	return archive.Decode(b, answer)
}
