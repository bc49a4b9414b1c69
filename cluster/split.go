package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// Split splits a shard at key and returns the new shard, which starts there, when it has a leader.
// If a shard starts at key already, Split returns that one. The error is an *UnavailableError
// if the shard or the meta group has lost its majority; the split may then still happen when that returns.
// The boundary is pinned: it stays until Merge removes it.
func (n *Node) Split(ctx context.Context, key string) (meta.ShardID, error) {
	return n.split(ctx, key, meta.Requested)
}

// SplitUnpinned is Split for a boundary that the cluster may remove again when the shards are small, if the rules of SplitByLoad permit.
func (n *Node) SplitUnpinned(ctx context.Context, key string) (meta.ShardID, error) {
	return n.split(ctx, key, "layout")
}

// split is Split with the reason of its move.
func (n *Node) split(ctx context.Context, key, why string) (meta.ShardID, error) {
	ctx, cancel := n.whileAvailable(ctx, meta.MetaShard)
	defer cancel()
	var refused error
	var tried *meta.Shard
	for {
		s, err := n.Latest(ctx)
		if err != nil {
			return 0, fmt.Errorf("cluster: split at %q: %w", key, err)
		}
		sh, ok := s.Locate(key)
		if !ok {
			return 0, fmt.Errorf("cluster: split at %q: %w: no shard contains that key", key, meta.ErrNoShard)
		}
		at := sh.ID
		// A boundary that is being merged away is made again afterwards. For one that lacks its pin, the Begin below adds that.
		lacksPin := why == meta.Requested && !sh.Pinned
		exists := sh.Span.Start == key && sh.Into == 0 && !lacksPin
		if exists {
			if _, parentMoving := s.Move(sh.Parent); !parentMoving {
				return sh.ID, nil
			}
			at = sh.Parent
		} else if refused != nil && sh.ID == tried.ID && sh.Generation == tried.Generation {
			return 0, refused // and not because of another split or a merge
		}
		if _, err := n.awaitShard(ctx, at, func(view *meta.State) bool {
			sh, ok := view.Shard(at)
			_, moving := view.Move(at)
			// The view follows s after a delay, and may not have the move yet.
			return view.Index >= s.Index && (!ok || !moving && sh.Into == 0 && sh.Generation > 0)
		}); err != nil {
			return 0, fmt.Errorf("cluster: split at %q: %w", key, err)
		}
		if exists || sh.Into != 0 {
			continue
		}
		tried = sh
		_, refused = n.Propose(ctx, &meta.Begin{Shard: at, Kind: meta.MoveSplit, Key: key, Why: why})
		if errors.Is(refused, meta.ErrMoving) {
			refused = nil
		}
	}
}

// nextSplitStep returns the next step of a split, which is done when the shard's log has applied it
// and the new shard has a leader. It also reports an applied split to the meta group.
func (r *rebalancer) nextSplitStep(ctx context.Context, m *meta.Move, reply shardReply) moveStep {
	h := reply.Header
	switch {
	case reply.Status.Joint:
		return waitStep("joint configuration")
	case h.Generation == 0:
		return waitStep("the shard has a leader")
	case h.Span.End != m.Key:
		r.prepareSplit(ctx, m.Shard, reply.Status.Voters)
		return moveStep{request: shardRequest{Shard: m.Shard, Control: &shard.Control{
			Kind: shard.Split, Generation: h.Generation, Move: m.ID, Key: m.Key, Other: m.Other,
		}}}
	}
	if _, ok := r.n.view.state.Load().Shard(m.Other); !ok {
		r.propose(newReport(reply))
		return waitStep("the new shard is recorded")
	}
	right, err := r.requestLeader(ctx, shardRequest{Shard: m.Other})
	if err != nil {
		return waitStep("the new shard has a leader")
	}
	r.observeLeaderIn(right.Status)
	return moveStep{done: true}
}

// prepareSplit waits until a majority of voters has flushed, or for attemptTimeout. The new shard serves nothing until a majority has
// flushed again, and then little is left to write.
func (r *rebalancer) prepareSplit(ctx context.Context, id meta.ShardID, voters []consensus.Member) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	ended := make(chan struct{}, len(voters))
	for _, voter := range voters {
		r.work.Go(func() {
			_, _ = r.n.requestNode(ctx, voter.Node, shardRequest{Shard: id, StatusOnly: true, BeforeSplit: true}) // the split is safe without it
			ended <- struct{}{}
		})
	}
	for range len(voters)/2 + 1 {
		<-ended
	}
}

// minEntriesToFlush saves flushBeforeSplit for a shard that was itself just split off.
const minEntriesToFlush = 16

func (n *Node) flushBeforeSplit(ctx context.Context, id meta.ShardID) {
	r, err := n.Replica(id)
	if err != nil {
		return
	}
	if st, err := n.host.Status(consensus.GroupID(id)); err == nil && st.Applied >= r.m.Durable()+minEntriesToFlush {
		_ = r.m.Flush(ctx, st.Applied) // the split's own flush reports an error that lasts
	}
}
