package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Merge merges the right neighbour of a shard into it. The neighbour's replicas first move to the
// nodes of left's, and client sessions with it end. If the neighbour is larger than
// Options.MaxMergeBytes, nothing changes and Merge returns a *TooLargeError. While a replica of either shard
// lags or is down, both keep serving, and Merge tries again at growing intervals.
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

// The pause of Merge after an aborted attempt doubles between these bounds.
const (
	minMergePause = 250 * time.Millisecond
	maxMergePause = 16 * time.Second
)

var errMergeAborted = errors.New("the merge was aborted: the log of the meta group's leader has the reason")

// merge is Merge with the reason of its move. If end is not empty, it does nothing once left ends elsewhere, or that boundary is pinned.
// A merge that no user has requested makes one attempt, and only if all voters keep up: its move holds up splits, and DDL waits for those.
func (n *Node) merge(ctx context.Context, left meta.ShardID, end, why string) error {
	ctx, cancel := n.whileAvailable(ctx, meta.MetaShard)
	defer cancel()
	ctx, cancelLeft := n.whileAvailable(ctx, left)
	defer cancelLeft()
	var right meta.ShardID
	failure := func(err error) error {
		return fmt.Errorf("cluster: merge shard %d into shard %d: %w", right, left, err)
	}
	hasBegun, pause := false, minMergePause
	for timeout := attemptTimeout; ; timeout = min(2*timeout, flushPatience.total) {
		latest, err := n.Latest(ctx)
		if err != nil {
			return fmt.Errorf("cluster: merge into shard %d: %w", left, err)
		}
		if right != 0 && latest.Merged(right) {
			return nil
		}
		r, err := rightNeighbour(latest, left)
		if err != nil {
			return err
		}
		if end != "" && (r.Span.Start != end || r.Pinned) {
			return nil
		}
		right = r.ID
		s, err := n.awaitShard(ctx, right, func(view *meta.State) bool {
			// The view follows latest after a delay, and may not have the move yet.
			return view.Merged(right) || (view.Index >= latest.Index && isIdle(view, left) && isIdle(view, right))
		})
		if err != nil {
			return failure(err)
		}
		if s.Merged(right) {
			return nil
		}
		if why != meta.Requested && !hasBegun {
			if err := n.checkVotersKeepUp(ctx, left, right); err != nil {
				return failure(err)
			}
		}
		if large := n.checkMergeSize(ctx, timeout, r); large != nil {
			return large
		}
		if hasBegun && why != meta.Requested {
			return failure(errMergeAborted)
		}
		if hasBegun {
			sleepForOthers(ctx, pause)
			hasBegun, pause = false, min(2*pause, maxMergePause)
			continue
		}
		_, err = n.Propose(ctx, &meta.Begin{Shard: left, Kind: meta.MoveMerge, Other: right, Why: why})
		if err != nil && !errors.Is(err, meta.ErrMoving) && !errors.Is(err, meta.ErrInvalid) && !errors.Is(err, meta.ErrNoShard) {
			return failure(err)
		}
		hasBegun = err == nil
		sleepForOthers(ctx, pollInterval)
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
