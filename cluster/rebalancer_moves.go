package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// startMove carries out a move in the background, unless this rebalancer already runs it. It wakes rebalance when the move stops.
func (r *rebalancer) startMove(m *meta.Move) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[m.ID] != nil {
		return
	}
	ctx, stop := context.WithCancel(r.n.ctx)
	r.running[m.ID] = stop
	r.work.Go(func() {
		r.runMove(ctx, m)
		stop()
		r.mu.Lock()
		delete(r.running, m.ID)
		r.mu.Unlock()
		r.wake() // a stopped move has to start again, or another one waited for these nodes
	})
}

// runMove polls the shard's leader, sends it one step of a move after another, and ends the move in the meta group. It retries
// failed steps. It returns when the move has ended, or with ctx when this node no longer leads the meta group.
func (r *rebalancer) runMove(ctx context.Context, m *meta.Move) {
	var progress moveProgress
	waits := 0
	for delay := firstPollInterval; ctx.Err() == nil; sleep(ctx, delay) {
		if r.hasEnded(m) {
			return
		}
		reply, err := r.requestLeader(ctx, shardRequest{Shard: m.Shard})
		if err != nil {
			r.n.logger.Debug("cluster: step of a move failed; retrying", "move", m.String(), "err", err)
			delay = min(2*max(delay, pollInterval), time.Second)
			continue
		}
		delay = min(2*delay, pollInterval)
		var next moveStep
		switch m.Kind {
		case meta.MoveSplit:
			next = r.nextSplitStep(ctx, m, reply)
		case meta.MoveMerge:
			next = r.nextMergeStep(ctx, m, reply)
		default:
			next = r.nextTimedStep(ctx, m, *reply.Status, &progress)
		}
		switch {
		case next.done:
			r.observeLeaderIn(reply.Status)
			if r.endMove(ctx, m, reply) {
				return
			}
		case len(next.request.Steps) > 0 && !r.isCurrent(ctx, m): // the next round returns, or asks again
		case next.request.Shard != 0:
			if _, err := r.requestLeader(ctx, next.request); err != nil {
				r.n.logger.Debug("cluster: step of a move failed; retrying", "move", m.String(), "err", err)
			} else {
				delay = firstPollInterval
			}
		default:
			if waits++; waits > 100 { // poll less often: this takes longer
				delay = 10 * pollInterval
			}
			r.n.logger.Debug("cluster: move is waiting", "move", m.String(), "for", next.why)
		}
	}
}

// A moveProgress is what runMove remembers of a replica move between two polls.
type moveProgress struct {
	commit       uint64     // of the shard, at the last poll
	missingSince time.Time  // when the new replica was first found missing
	match        uint64     // of the learner
	matchSince   time.Time  // when match last changed
	swap         *meta.Move // what a removal has turned into: see removalAsSwap
}

// nextTimedStep is nextReplicaStep with time limits. It gives the move up if the target does not create its replica within
// createReplicaTimeout, or if the learner makes no progress for Node.catchUpTimeout: its node may be live, and cut off
// from the shard's leader.
func (r *rebalancer) nextTimedStep(ctx context.Context, m *meta.Move, st consensus.Status, p *moveProgress) moveStep {
	state := r.moveState(m, st, p.commit)
	if p.swap = cmp.Or(p.swap, state.removalAsSwap(m)); p.swap != nil {
		m, state = p.swap, r.moveState(p.swap, st, p.commit)
	}
	p.commit = st.Commit
	if _, learns := state.learnerOn(m.To); learns {
		if match := st.Match[m.Replica]; match != p.match || p.matchSince.IsZero() {
			p.match, p.matchSince = match, time.Now()
		}
		state.abandoned = state.abandoned || time.Since(p.matchSince) > r.n.catchUpTimeout
	}
	next := nextReplicaStep(m, state)
	if !next.addsReplica() || r.replicaExists(ctx, m) {
		return next
	}
	if p.missingSince.IsZero() {
		p.missingSince = time.Now()
	}
	if time.Since(p.missingSince) > createReplicaTimeout {
		return moveStep{done: true} // nothing has changed yet, and another node may be able to create it
	}
	return waitStep("the node creates its replica")
}

// isLost reports whether a member of a shard will not return: its node is dead or removed, or the replica has stopped
// after an error or was lost with its folder.
func (r *rebalancer) isLost(state *meta.State, id meta.ShardID, m consensus.Member) bool {
	node, ok := state.Node(m.Node)
	return !ok || node.Condition == meta.Dead || r.n.monitor.loads.isStopped(id, m)
}

// hasEnded reports whether the move is no longer in the State: another rebalancer ended it, or its
// shard is gone. It also returns true if this node has no replica of the meta group.
func (r *rebalancer) hasEnded(m *meta.Move) bool {
	machine, ok := r.n.metaMachine()
	if !ok {
		return true
	}
	now, ok := machine.State().Move(m.Shard)
	return !ok || now.ID != m.ID
}

// isCurrent reports whether the move is certainly still under way. A node that was stalled may not know that it has ended, and
// would remove a replica that a later move has put on the same node.
func (r *rebalancer) isCurrent(ctx context.Context, m *meta.Move) bool {
	ctx, cancel := context.WithTimeout(ctx, shardRequestTimeout)
	defer cancel()
	return r.n.host.ReadIndex(ctx, metaGroup) == nil && !r.hasEnded(m)
}

// replicaExists reports whether the node has created the new replica of a move. A learner is added
// only then, because messages to a missing replica are lost, and are not repeated before the next
// tick.
func (r *rebalancer) replicaExists(ctx context.Context, m *meta.Move) bool {
	ctx, cancel := context.WithTimeout(ctx, shardRequestTimeout)
	defer cancel()
	reply, err := r.n.requestNode(ctx, m.To, shardRequest{Shard: m.Shard, StatusOnly: true})
	return err == nil && reply.Status != nil && reply.Status.Replica == m.Replica
}

// requestLeader sends a request to the leader of a shard, with a time limit.
func (r *rebalancer) requestLeader(ctx context.Context, request shardRequest) (shardReply, error) {
	ctx, cancel := context.WithTimeout(ctx, shardRequestTimeout)
	defer cancel()
	return r.n.requestLeader(ctx, request)
}

// moveState collects the inputs of nextReplicaStep: the Raft status st of the shard's leader, its
// commit index at the previous poll, which members are live or lost, and whether the new replica is lost
// or its node is draining.
func (r *rebalancer) moveState(m *meta.Move, st consensus.Status, committedBefore uint64) replicaMoveState {
	state := r.n.view.state.Load()
	moveState := replicaMoveState{status: st, committedBefore: committedBefore, attainable: attainableReplicas(state, m.Shard), isLive: func(member consensus.Member) bool {
		n, ok := state.Node(member.Node)
		return ok && n.Condition == meta.Live && !r.n.monitor.loads.isStopped(m.Shard, member)
	}}
	if to, ok := state.Node(m.To); m.To != 0 {
		moveState.abandoned = ok && to.Draining || r.isLost(state, m.Shard, consensus.Member{Replica: m.Replica, Node: m.To})
	}
	for _, voter := range st.Voters {
		if r.isLost(state, m.Shard, voter) {
			moveState.lost = append(moveState.lost, voter)
		}
	}
	return moveState
}

// endMove reports the shard's new members and span to the meta group, and ends the move. It returns
// false if it has to be repeated.
func (r *rebalancer) endMove(ctx context.Context, m *meta.Move, reply shardReply) bool {
	for _, c := range []meta.Command{newReport(reply), &meta.End{Shard: m.Shard, Move: m.ID}} {
		ctx, cancel := context.WithTimeout(ctx, shardRequestTimeout)
		_, err := r.n.Propose(ctx, c)
		cancel()
		var refused *meta.RefusedError
		if err != nil && !errors.As(err, &refused) {
			return false
		}
		if err != nil {
			r.n.logger.Error("cluster: meta group refused to finish a replica move", "move", m.String(), "err", err)
		}
	}
	return true
}
