package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// splitReplicas counts the replicas of new shards that are being created from a split.
type splitReplicas struct {
	mu      sync.Mutex
	pending map[meta.ShardID]int // guarded by mu
	ended   []meta.ShardID       // guarded by mu; see takeEnded
}

// adjust adds n to the number of attempts to create the replica of a shard.
func (f *splitReplicas) adjust(id meta.ShardID, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil {
		f.pending = map[meta.ShardID]int{}
	}
	if f.pending[id] += n; f.pending[id] == 0 {
		delete(f.pending, id)
		f.ended = append(f.ended, id)
	}
}

// takeEnded returns the shards whose attempts have ended since the last call.
func (f *splitReplicas) takeEnded() []meta.ShardID {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := f.ended
	f.ended = nil
	return list
}

// count returns the number of shards whose replicas are being created.
func (f *splitReplicas) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.pending)
}

// isPending reports whether a split is still creating a replica of the shard on this node.
func (f *splitReplicas) isPending(id meta.ShardID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pending[id] > 0
}

// localMachine returns the machine of this node's replica of a shard. Unlike Host.Machine it works
// before the Host runs.
func (n *Node) localMachine(id meta.ShardID) (*shard.Machine, error) {
	if m, ok := n.machines.Load(id); ok {
		return m.(*shard.Machine), nil
	}
	return nil, fmt.Errorf("cluster: node %d has no replica of shard %d", n.id.Node, id)
}

// forkReplica creates, in the background, this node's replica of a shard that was split from parent, and calls release
// once the new shard has committed an entry. If this node leads parent, it also reports parent and campaigns for the
// new shard. It is called on a worker when the split is applied, and before the Host runs if the node crashed before
// the new shard had committed an entry.
func (n *Node) forkReplica(parent, child meta.ShardID, f *consensus.Fork, release func()) {
	n.splitReplicas.adjust(child, 1)
	n.background.Go(func() {
		select {
		case <-n.opened:
		case <-n.ctx.Done():
			return
		}
		n.createForkedReplica(child, f)
		_ = f.View.Close()
		n.splitReplicas.adjust(child, -1)
		if n.ctx.Err() != nil {
			return
		}
		if n.host.Leader(consensus.GroupID(parent)).Node == n.id.Node {
			n.reportQueue.add(consensus.GroupID(parent))
			n.campaignForNewShard(consensus.GroupID(child))
		}
		// If the node stops first, the split is offered again after the next start.
		if n.awaitFirstCommit(child, f.Index) {
			release()
		}
	})
}

// createForkedReplica creates this node's replica of a split-off shard from f. It retries until the
// replica exists, or has existed. It does nothing if the node is not a member.
func (n *Node) createForkedReplica(child meta.ShardID, f *consensus.Fork) {
	g := consensus.GroupID(child)
	members, err := consensus.MembershipIn(f.View)
	if err != nil {
		n.logger.Error("cluster: cannot create a replica after a split: its member list is malformed", "shard", uint64(child), "err", err)
		return
	}
	m, ok := memberOn(slices.Concat(members.Voters, members.Learners), n.id.Node)
	if !ok {
		return // the node is no longer a member
	}
	if rarely("copy the data of a split") {
		f.View = struct{ consensus.View }{f.View} // hides the method by which it would share its data
	}
	for n.ctx.Err() == nil {
		if _, err := n.host.Status(g); err == nil {
			return
		}
		err := n.host.Create(g, m.Replica, consensus.Initial{Fork: f})
		var exists *raftlog.ExistsError
		if err == nil || errors.As(err, &exists) { // the replica has existed and was removed
			return
		}
		n.logger.Warn("cluster: cannot create a replica after a split; retrying", "shard", uint64(child), "err", err)
		sleep(n.ctx, retryDelay)
	}
}

// awaitFirstCommit waits until the new shard has committed an entry above index, that of the split,
// so that a majority has its initial data, or until it has no replica here. It returns false if the
// node stops first.
func (n *Node) awaitFirstCommit(child meta.ShardID, index uint64) bool {
	for delay := time.Millisecond; n.ctx.Err() == nil; delay = min(2*delay, retryDelay) {
		st, err := n.host.Status(consensus.GroupID(child))
		if err == nil && st.Applied > index || errors.Is(err, consensus.ErrNoReplica) {
			return true
		}
		sleep(n.ctx, delay)
	}
	return false
}

// mayStartEmpty reports whether this node's replica of a split-off shard may be created without
// data. It may not if the parent's replica here has yet to apply the split: the empty replica would
// take the place of one that has the data.
func (n *Node) mayStartEmpty(sh *meta.Shard) bool {
	if sh.Parent == 0 {
		return true
	}
	if n.splitReplicas.isPending(sh.ID) {
		return false
	}
	parent, err := n.Replica(sh.Parent)
	return err != nil || parent.Header().Generation >= sh.Born
}
