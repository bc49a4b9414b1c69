package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Merge merges the right neighbour of a shard into it. The neighbour's replicas first move to the
// nodes of left's, and client sessions with it end. If the neighbour is larger than
// Options.MaxMergeBytes, nothing changes and Merge returns a *TooLargeError.
func (n *Node) Merge(ctx context.Context, left meta.ShardID) error {
	return n.merge(ctx, left, "", meta.Requested)
}

// mergeAt merges the shards that end and start at key. It does nothing if there are no such shards, or the boundary is pinned.
func (n *Node) mergeAt(ctx context.Context, key, why string) error {
	for {
		s, err := n.Latest(ctx)
		if err != nil {
			return fmt.Errorf("cluster: merge at %q: %w", key, err)
		}
		upTo := s.In(meta.Span{End: key + "\x00"})
		if len(upTo) < 2 || upTo[len(upTo)-1].Span.Start != key || upTo[len(upTo)-2].Span.End != key || upTo[len(upTo)-1].Pinned {
			return nil
		}
		if err := n.merge(ctx, upTo[len(upTo)-2].ID, key, why); err != nil {
			return err
		}
	}
}

// merge is Merge with the reason of its move. If end is not empty, it does nothing once left ends elsewhere, or that boundary is pinned.
func (n *Node) merge(ctx context.Context, left meta.ShardID, end, why string) error {
	ctx, cancel := n.whileAvailable(ctx, meta.MetaShard)
	defer cancel()
	ctx, cancelLeft := n.whileAvailable(ctx, left)
	defer cancelLeft()
	var right meta.ShardID
	for timeout := attemptTimeout; ; timeout = min(2*timeout, flushTimeout) {
		s, err := n.Latest(ctx)
		if err != nil {
			return fmt.Errorf("cluster: merge into shard %d: %w", left, err)
		}
		if right != 0 && s.Merged(right) {
			return nil
		}
		r, err := rightNeighbour(s, left)
		if err != nil {
			return err
		}
		if end != "" && (r.Span.Start != end || r.Pinned) {
			return nil
		}
		right = r.ID
		if s, err = n.awaitShard(ctx, right, func(s *meta.State) bool {
			return s.Merged(right) || isIdle(s, left) && isIdle(s, right)
		}); err != nil {
			return fmt.Errorf("cluster: merge shard %d into shard %d: %w", right, left, err)
		}
		if s.Merged(right) {
			return nil
		}
		if large := n.checkMergeSize(ctx, timeout, r); large != nil {
			return large
		}
		_, err = n.Propose(ctx, &meta.Begin{Shard: left, Kind: meta.MoveMerge, Other: right, Why: why})
		if err != nil && !errors.Is(err, meta.ErrMoving) && !errors.Is(err, meta.ErrInvalid) && !errors.Is(err, meta.ErrNoShard) {
			return fmt.Errorf("cluster: merge shard %d into shard %d: %w", right, left, err)
		}
		sleep(ctx, pollInterval)
	}
}

// isIdle reports whether a shard has its span and no move, or no longer exists.
func isIdle(s *meta.State, id meta.ShardID) bool {
	sh, ok := s.Shard(id)
	_, moving := s.Move(id)
	return !ok || !moving && sh.Generation > 0
}

// rightNeighbour returns the shard that starts where another one ends.
func rightNeighbour(s *meta.State, left meta.ShardID) (*meta.Shard, error) {
	l, ok := s.Shard(left)
	if !ok || left == meta.MetaShard {
		return nil, fmt.Errorf("cluster: merge into shard %d: %w", left, meta.ErrNoShard)
	}
	r, ok := s.Locate(l.Span.End)
	if l.Span.End == "" || !ok {
		return nil, fmt.Errorf("cluster: merge into shard %d, %v: it has no right neighbour", left, l.Span)
	}
	return r, nil
}
