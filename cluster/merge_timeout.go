package cluster

import (
	"context"
	"maps"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// maxFreezeTime is how long a shard stays frozen before its leader gives the merge up.
const maxFreezeTime = 5 * time.Second

// abandonExpiredMerges calls thawExpired periodically until the node stops.
func (n *Node) abandonExpiredMerges() {
	t := time.NewTicker(maxFreezeTime / 5)
	defer t.Stop()
	for since := map[meta.ShardID]time.Time{}; ; {
		select {
		case <-t.C:
			n.thawExpired(since)
		case <-n.ctx.Done():
			return
		}
	}
}

// thawExpired thaws the shards that this node leads and that were frozen for too long. That happens
// if a replica is unreachable, or if the meta group is down and no rebalancer carries the merge
// out. since is when each shard was first seen frozen.
func (n *Node) thawExpired(since map[meta.ShardID]time.Time) {
	frozen := map[meta.ShardID]bool{}
	for _, g := range n.host.Groups() {
		r, err := n.Replica(meta.ShardID(g))
		if err != nil || r.Header().Frozen == 0 || !r.Leads() {
			continue
		}
		id := r.Shard()
		frozen[id] = true
		if since[id].IsZero() {
			since[id] = time.Now()
		}
		if time.Since(since[id]) < maxFreezeTime {
			continue
		}
		if err := n.thawShard(r); err != nil && n.ctx.Err() == nil {
			n.logger.Warn("cluster: cannot abort a merge, the shard stays frozen; retrying", "shard", uint64(id), "header", r.Header().String(), "err", err)
		}
	}
	maps.DeleteFunc(since, func(id meta.ShardID, _ time.Time) bool { return !frozen[id] })
}

// thawShard gives up the merge of a frozen shard that this node leads: it fences the left neighbour
// and thaws the shard. It does nothing if the merge was carried out.
func (n *Node) thawShard(r *Replica) error {
	ctx, cancel := context.WithTimeout(n.ctx, shardRequestTimeout)
	defer cancel()
	h := r.Header()
	reply, err := n.requestLeader(ctx, shardRequest{Shard: h.Into})
	if err != nil {
		return err
	}
	if reply.Header.Carried >= h.By {
		return nil // the meta group will record the merge
	}
	if reply.Header.Over < h.By {
		if _, err := n.requestLeader(ctx, shardRequest{Shard: h.Into, Control: newFence(reply.Header, h.By)}); err != nil {
			return err
		}
	}
	if _, err := n.proposeControl(ctx, consensus.GroupID(r.id), newThaw(h, h.By)); err != nil {
		return err
	}
	n.logger.Warn("cluster: merge aborted: timed out", "shard", uint64(r.id), "into", uint64(h.Into), "move", h.By)
	return nil
}
