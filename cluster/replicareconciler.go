package cluster

import (
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// retryDelay is the delay before a failed step is repeated, reportInterval the longest time between
// two checks of the reportQueue.
const (
	retryDelay     = 100 * time.Millisecond
	reportInterval = time.Second
)

// reconcileReplicas creates and removes this node's replicas as the State of the meta group
// requires. It runs after each change of the State, until the node closes.
func (n *Node) reconcileReplicas() {
	r := replicaReconciler{n: n, pending: map[meta.ShardID]bool{}}
	for n.ctx.Err() == nil {
		changed := n.view.nextChange()
		r.reconcile(n.view.state.Load())
		delay := consensus.UntilPulse(reportInterval) // for replicas that splits create
		if len(r.pending) > 0 {
			delay = retryDelay
		}
		wait(n.ctx, changed, delay)
	}
}

// A replicaReconciler makes a node's replicas match one State after another.
type replicaReconciler struct {
	n         *Node
	lastState *meta.State           // the last State that was processed
	pending   map[meta.ShardID]bool // shards whose replica does not match yet
}

// reconcile creates or removes the replicas of the shards that changed since the last State or are
// still pending. Shards that are not done stay pending.
func (r *replicaReconciler) reconcile(s *meta.State) {
	if r.n.isSuperseded(s) { // the State describes the replicas of another folder
		return
	}
	r.markChanged(s)
	// The shard may have been moved or merged since its split, and no State that this node sees need have it.
	for _, id := range r.n.splitReplicas.takeEnded() {
		r.pending[id] = true
	}
	for id := range r.pending {
		if r.n.ctx.Err() == nil && r.n.reconcileShard(s, id) {
			delete(r.pending, id)
		}
	}
}

// markChanged marks the shards that differ between the last State and s as pending. Records that
// did not change are identical pointers.
func (r *replicaReconciler) markChanged(s *meta.State) {
	last := r.lastState
	if r.lastState = s; last == nil {
		last = new(meta.State)
		for _, g := range r.n.host.Groups() {
			r.pending[meta.ShardID(g)] = true
		}
	}
	if last.Placed == s.Placed {
		return
	}
	r.markChangedShards(last.Shards(), s.Shards())
	for _, m := range s.Moves() {
		if old, ok := last.Move(m.Shard); !ok || old != m {
			r.pending[m.Shard] = true
		}
	}
	for _, m := range last.Moves() {
		if _, ok := s.Move(m.Shard); !ok {
			r.pending[m.Shard] = true
		}
	}
}

// markChangedShards marks the shards that were added, changed or removed. Every node does this after each change, so it merges the
// lists, which are sorted by id, instead of looking up each shard.
func (r *replicaReconciler) markChangedShards(before, now []*meta.Shard) {
	for len(before) > 0 || len(now) > 0 {
		switch {
		case len(before) > 0 && len(now) > 0 && before[0] == now[0]:
			before, now = before[1:], now[1:]
		case len(now) == 0 || len(before) > 0 && before[0].ID <= now[0].ID:
			r.pending[before[0].ID], before = true, before[1:]
		default:
			r.pending[now[0].ID], now = true, now[1:]
		}
	}
}

// reconcileShard creates the replica that s requires on this node, or removes one that it does not,
// and returns true when nothing is left to do.
func (n *Node) reconcileShard(s *meta.State, id meta.ShardID) bool {
	g := consensus.GroupID(id)
	sh, ok := s.Shard(id)
	if !ok {
		if s.Merged(id) {
			return n.removeMergedReplica(g)
		}
		// s predates the shard. If there is a replica, the shard stays pending: the next State may
		// be from after its merge, and then only the replica shows that something has to be removed.
		_, err := n.host.Status(g)
		return err != nil
	}
	done := true
	m, member := sh.On(n.id.Node)
	switch {
	case member && n.lost.includesReplica(sh, m.Replica): // the cluster replaces it
	case !member || id == meta.MetaShard && sh.Version == 0:
	case sh.Version == 0:
		done = n.createReplica(g, m.Replica, consensus.Initial{Voters: votingMembers(sh)})
	case !n.mayStartEmpty(sh):
		_, err := n.host.Status(g)
		done = err == nil
	default:
		// The other members have started without this node. Their leader sends a snapshot, so the
		// initial members do not matter.
		done = n.createReplica(g, m.Replica, consensus.Initial{})
	}
	if m, ok := s.Move(id); ok && m.To == n.id.Node && !n.lost.includesReplica(sh, m.Replica) {
		done = n.createReplica(g, m.Replica, consensus.Initial{}) && done
	}
	return n.removeStaleReplica(s, sh) && done
}

// createReplica creates a replica unless the node has one of the group, and reports whether replica
// id exists now, or never will. The first voter of a new shard also campaigns.
func (n *Node) createReplica(g consensus.GroupID, id consensus.ReplicaID, init consensus.Initial) bool {
	if st, err := n.host.Status(g); err == nil {
		return st.Replica == id // else the node still has an earlier replica
	}
	err := n.host.Create(g, id, init)
	if exists, ok := errors.AsType[*raftlog.ExistsError](err); ok && exists.Destroyed {
		// Its move was given up, and the shard has added it all the same. Or the view is outdated, and the report does no harm.
		n.destroyedReplicas.Store(g, id)
		return true
	}
	if err != nil {
		if !errors.Is(err, consensus.ErrLeaving) { // which is usual if a shard soon moves back
			n.logger.Warn("cluster: cannot create a replica; retrying", "shard", uint64(g), "replica", uint64(id), "err", err)
		}
		return false
	}
	if len(init.Voters) > 0 && init.Voters[0].Replica == id {
		n.background.Go(func() { n.campaignForNewShard(g) })
	}
	return true
}

// removeStaleReplica starts to remove this node's replica of a shard if s does not list it. It returns true if there is
// nothing to remove. It keeps a replica that a merge still needs, and returns false.
//
// A replica that its shard never heard of, because its move was given up, or that stopped after an
// error is destroyed at once. Any other unknown replica asks the shard's members whether it was
// removed: the State alone does not prove that, and the members that the replica knows may all have
// left while this node was down.
func (n *Node) removeStaleReplica(s *meta.State, sh *meta.Shard) bool {
	g := consensus.GroupID(sh.ID)
	st, err := n.host.Status(g)
	if err != nil {
		return true
	}
	if m, ok := sh.On(n.id.Node); ok && m.Replica == st.Replica {
		return true
	}
	if m, ok := s.Move(sh.ID); ok && m.To == n.id.Node && m.Replica == st.Replica {
		return true
	}
	if st.Replica > sh.Replicas {
		return true // s predates the replica
	}
	if n.isNeededByMerge(g) {
		return false
	}
	if st.ConfigIndex == 0 || st.Err != nil { // or it stopped after an error and cannot ask
		sometimes("replica of an abandoned move is destroyed")
		err = n.host.Destroy(g)
	} else {
		err = n.host.AskRemoved(g, votingMembers(sh))
	}
	if err != nil {
		n.logger.Warn("cluster: cannot remove an orphaned replica; retrying", "group", uint64(g), "replica", uint64(st.Replica), "err", err)
	}
	return false
}

// votingMembers returns the members of a shard that are no learners.
func votingMembers(sh *meta.Shard) []consensus.Member {
	var list []consensus.Member
	for _, m := range sh.Members {
		if !m.Learner {
			list = append(list, m.Member)
		}
	}
	return list
}

// firstCampaignTimeout is how long the first leader of a new shard waits for its followers. Then the election timeout does as well.
const firstCampaignTimeout = 2 * time.Second

// campaignForNewShard makes this node the first leader of a new shard without waiting for an
// election timeout. It repeats the campaign, since the other nodes may not have created their
// replicas yet: on a busy disk that takes hundreds of milliseconds.
func (n *Node) campaignForNewShard(g consensus.GroupID) {
	for began, delay := time.Now(), time.Millisecond; time.Since(began) < firstCampaignTimeout && n.ctx.Err() == nil; delay = min(2*delay, retryDelay/2) {
		st, err := n.host.Status(g)
		if err != nil || n.host.Leader(g).Node != 0 {
			return
		}
		// A candidate has reached its followers. Another campaign would drop the votes that they are storing.
		if st.Role != "candidate" && n.host.Campaign(g) != nil {
			return
		}
		sleep(n.ctx, delay)
	}
}
