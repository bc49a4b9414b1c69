package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// maxFreezeTime is how long a shard stays frozen before its leader gives the merge up.
const maxFreezeTime = 5 * time.Second

// abandonExpiredMerges calls thawExpired periodically until the node stops.
func (n *Node) abandonExpiredMerges() {
	t := time.NewTimer(consensus.UntilPulse(maxFreezeTime / 5))
	defer t.Stop()
	for since := map[uint64]time.Time{}; ; {
		select {
		case <-t.C:
			n.thawExpired(since)
			t.Reset(consensus.UntilPulse(maxFreezeTime / 5))
		case <-n.ctx.Done():
			return
		}
	}
}

// thawExpired thaws the frozen shards that this node leads if their merge cannot go on, or if they were frozen for too long. The rebalancer
// gives up sooner, but the meta group may be down, or its leader may be the node that has stalled.
// since is when this node first saw each merge freeze its shard, also as a follower: a new leader does not wait anew.
func (n *Node) thawExpired(since map[uint64]time.Time) {
	freezing := map[uint64]bool{}
	var frozen []meta.ShardID
	for _, m := range n.machines.Range {
		if h := m.(*shard.Machine).Header(); h != nil && h.Frozen != 0 {
			frozen = append(frozen, h.Shard)
		}
	}
	slices.Sort(frozen)
	for _, id := range frozen {
		r, err := n.Replica(id)
		if err != nil || r.Header().Frozen == 0 {
			continue
		}
		move := r.Header().By
		if freezing[move] = true; since[move].IsZero() {
			since[move] = time.Now()
		}
		if !r.Leads() || (!rarely("give up a merge early") && n.mayStillMerge(r.Header(), time.Since(since[move]))) {
			continue
		}
		if err := n.thawShard(r); err != nil && n.ctx.Err() == nil {
			n.logger.Warn("cluster: cannot abort a merge, the shard stays frozen; retrying", "shard", uint64(id), "header", r.Header().String(), "err", err)
		}
	}
	maps.DeleteFunc(since, func(move uint64, _ time.Time) bool { return !freezing[move] })
}

// mayStillMerge reports whether the merge of a shard that this node leads is worth waiting for: the left neighbour is not known to be
// fenced, no voter has long lacked the Freeze, and no replica is on a node that has gone silent.
func (n *Node) mayStillMerge(frozen *shard.Header, frozenFor time.Duration) bool {
	if frozenFor >= maxFreezeTime {
		return false
	}
	if st, err := n.host.Status(consensus.GroupID(frozen.Shard)); err == nil && frozenFor > frozenPatience.straggler {
		if slices.ContainsFunc(st.Voters, func(m consensus.Member) bool { return st.Match[m.Replica] < frozen.Frozen }) {
			return false
		}
	}
	if left, err := n.Replica(frozen.Into); err == nil && left.Header().Over >= frozen.By && left.Header().Carried < frozen.By {
		return false
	}
	sh, ok := n.view.state.Load().Shard(frozen.Shard)
	return !ok || !slices.ContainsFunc(sh.Members, func(m meta.Member) bool {
		_, _, silent := n.host.Silence(m.Node)
		return silent
	})
}

// thawShard gives up the merge of a frozen shard that this node leads: it fences the left neighbour
// and thaws the shard. It does nothing if the merge was carried out.
func (n *Node) thawShard(r *Replica) error {
	ctx, cancel := context.WithTimeout(n.ctx, shardRequestTimeout)
	defer cancel()
	h := r.Header()
	if fenced, err := n.fenceMerge(ctx, h); !fenced {
		return err
	}
	if _, err := n.proposeControl(ctx, consensus.GroupID(r.id), newThaw(h, h.By)); err != nil {
		return err
	}
	sometimes("frozen shard thaws itself")
	n.logger.Warn("cluster: merge aborted: it has timed out or cannot go on", "shard", uint64(r.id), "into", uint64(h.Into), "move", h.By)
	return nil
}

// isMergeAbandoned reports whether the meta group has ended the merge that froze a shard, and kept the shard. The left
// neighbour was fenced then. Its header no longer shows that once it has been split or merged.
func (n *Node) isMergeAbandoned(frozen *shard.Header) bool {
	s := n.view.state.Load()
	sh, ok := s.Shard(frozen.Shard)
	if !ok || sh.Generation < frozen.Generation {
		return false // merged, or the view may predate the move
	}
	m, moving := s.Move(frozen.Into)
	return !moving || m.ID != frozen.By
}

// fenceMerge makes sure that the left neighbour of a frozen shard never subsumes it. It returns false and no error if the
// neighbour may have done so, which the meta group will then record.
func (n *Node) fenceMerge(ctx context.Context, frozen *shard.Header) (bool, error) {
	if n.view.state.Load().Merged(frozen.Into) {
		return n.isMergeAbandoned(frozen), nil
	}
	reply, err := n.requestLeader(ctx, shardRequest{Shard: frozen.Into})
	switch {
	case err != nil || reply.Header.Carried == frozen.By:
		return false, err
	case reply.Header.Carried > frozen.By:
		return n.isMergeAbandoned(frozen), nil
	case reply.Header.Over < frozen.By:
		_, err = n.requestLeader(ctx, shardRequest{Shard: frozen.Into, Control: newFence(reply.Header, frozen.By)})
	}
	return err == nil, err
}
