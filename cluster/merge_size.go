package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A TooLargeError is the error of a merge whose right shard exceeds Options.MaxMergeBytes on some
// node.
type TooLargeError struct {
	Shard meta.ShardID
	Node  consensus.NodeID // node of the replica
	// Bytes is a lower bound of the size.
	Bytes, Limit int64
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("cluster: shard %d is too large to merge: at least %[3]d bytes on node %[2]d, expected at most %[4]d", e.Shard, e.Node, e.Bytes, e.Limit)
}

// checkMergeSize asks the replicas of a shard whether it is small enough for a merge, and returns a
// *TooLargeError if one says no. It ignores replicas that do not answer in time: they are asked
// again before and after the shard is frozen.
func (n *Node) checkMergeSize(ctx context.Context, timeout time.Duration, sh *meta.Shard) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found := make(chan *TooLargeError, len(sh.Members))
	for _, m := range sh.Members {
		go func() {
			reply, _ := n.requestNode(ctx, m.Node, shardRequest{Shard: sh.ID, CheckSize: true}) // an error counts as no answer
			found <- reply.TooLarge
		}()
	}
	for range sh.Members {
		if large := <-found; large != nil {
			return large
		}
	}
	return nil
}

// mergeSizeError returns a *TooLargeError if the shard of r exceeds this node's MaxMergeBytes.
func (n *Node) mergeSizeError(r *Replica) (*TooLargeError, error) {
	limit := n.o.MaxMergeBytes
	size, err := r.m.SizeUpTo(limit + 1)
	if err != nil || size <= limit {
		return nil, err
	}
	return &TooLargeError{Shard: r.id, Node: n.id.Node, Bytes: size, Limit: limit}, nil
}

// tooLargeError returns the first *TooLargeError among replies, or nil.
func tooLargeError(replies []shardReply) error {
	for _, reply := range replies {
		if reply.TooLarge != nil {
			return reply.TooLarge
		}
	}
	return nil
}
