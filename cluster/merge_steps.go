package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// nextMergeStep returns the next step of a merge, from the state of both shards. The right shard's replicas first move to
// the nodes of the left one's. Then it is frozen, and when all its replicas have applied that, the left one subsumes it.
// If a node is lost or lags, the merge is given up: a Fence in the left shard's log prevents it, and then the right
// shard is thawed.
func (r *rebalancer) nextMergeStep(ctx context.Context, m *meta.Move, left shardReply) moveStep {
	leftHeader := left.Header
	state := r.n.view.state.Load()
	_, ok := state.Shard(m.Other)
	switch {
	case !ok, leftHeader.Carried >= m.ID: // done; the meta group has recorded that or soon will
		return moveStep{done: true}
	case left.Status.Joint:
		return waitStep("joint configuration")
	}
	abandoned := leftHeader.Over >= m.ID || r.hasLostMember(state, left) || hasDrainingVoter(state, left)
	right, err := r.requestLeader(ctx, shardRequest{Shard: m.Other})
	switch {
	case err != nil && abandoned && r.fenceLeft(ctx, m, leftHeader):
		return moveStep{done: true} // the right shard's next leader will thaw it
	case err != nil:
		return waitStep("the right shard has a leader")
	}
	_, moving := state.Move(m.Other)
	colocated := sameNodes(left.Status.Voters, right.Status.Voters) && len(left.Status.Learners)+len(right.Status.Learners) == 0
	switch rightHeader := right.Header; {
	case rightHeader.Over >= m.ID: // the merge was given up
		return moveStep{done: true}
	case rightHeader.Frozen != 0 && rightHeader.By != m.ID:
		return waitStep("the right shard is thawed after an earlier merge")
	case abandoned || r.hasLostMember(state, right) || !colocated && rightHeader.Frozen != 0:
		return r.abandonMerge(ctx, m, leftHeader, rightHeader)
	case !colocated:
		return r.colocate(state, m)
	case moving:
		return waitStep("the move of the right shard's replica ends")
	}
	return r.nextSubsumeStep(ctx, m, left, right)
}

// nextSubsumeStep returns the next step of a merge whose replicas are on the same nodes: the Freeze of the right shard, and
// then the Subsume by the left one. It abandons the merge if a voter lags or the right shard is too large.
func (r *rebalancer) nextSubsumeStep(ctx context.Context, m *meta.Move, left, right shardReply) moveStep {
	var err error
	if right.Header.Frozen == 0 {
		err = r.prepareFreeze(ctx, m, right)
	} else {
		err = r.awaitFrozen(ctx, right)
	}
	switch {
	case ctx.Err() != nil:
		return waitStep("another node leads the meta group")
	case err != nil:
		sometimes("a merge is given up for one replica")
		r.n.logger.Warn("cluster: merge aborted", "move", m.String(), "was_frozen", right.Header.Frozen != 0, "err", err)
		return r.abandonMerge(ctx, m, left.Header, right.Header)
	case right.Header.Frozen == 0:
		return moveStep{request: shardRequest{Shard: m.Other, Control: &shard.Control{
			Kind: shard.Freeze, Generation: right.Header.Generation, Move: m.ID, Other: m.Shard,
		}}}
	}
	if rarely("give up a merge early") {
		sleep(ctx, maxFreezeTime+time.Second) // as if this node had stalled: the frozen shard's leader gives up, and the Subsume comes late
	}
	// The members must not have changed during the checks.
	if current, err := r.requestLeader(ctx, shardRequest{Shard: m.Other}); err != nil || current.Status.ConfigIndex != right.Status.ConfigIndex {
		return waitStep("the members of the right shard stop changing")
	}
	return moveStep{request: shardRequest{Shard: m.Shard, Control: &shard.Control{
		Kind: shard.Subsume, Generation: left.Header.Generation, Move: m.ID, Other: m.Other, Span: right.Header.Span, Right: right.Header.Right,
		OtherGeneration: right.Header.Generation, Members: left.Status.ConfigIndex,
	}}}
}

// prepareFreeze returns nil if the right shard can be expected to stay frozen only briefly.
func (r *rebalancer) prepareFreeze(ctx context.Context, m *meta.Move, right shardReply) error {
	// 1. Flush while the shard still accepts writes, so that little is left to flush later.
	replies, err := r.n.awaitVoters(ctx, flushPatience, right.Status, shardRequest{Flush: true}, func(shardReply) bool { return true })
	if err = cmp.Or(err, tooLargeError(replies)); err != nil {
		return err
	}
	// 2. Rehearse the Subsume. That also proves that all replicas of the left shard exist. A node that has yet to apply the left
	// shard's split would remove its right replica before the Subsume copies it: see isNeededByMerge.
	if _, err := r.n.rehearse(ctx, m.Shard, shardRequest{StatusOnly: true}); err != nil {
		return err
	}
	// 3. Rehearse the Freeze.
	replies, err = r.n.rehearse(ctx, m.Other, shardRequest{Flush: true})
	return cmp.Or(err, tooLargeError(replies))
}

// awaitFrozen returns nil when all voters of the right shard have made its Freeze durable, and none has grown too large by the last
// commands before it.
func (r *rebalancer) awaitFrozen(ctx context.Context, right shardReply) error {
	replies, err := r.n.awaitVoters(ctx, frozenPatience, right.Status, shardRequest{Flush: true}, func(reply shardReply) bool {
		return reply.Header.Frozen != 0 && reply.Header.Generation == right.Header.Generation
	})
	return cmp.Or(err, tooLargeError(replies))
}

// abandonMerge gives up a merge: it fences the left shard and returns the step that thaws the right
// one. The Fence comes first, so that no other node can still carry the merge out when the right
// shard is thawed.
func (r *rebalancer) abandonMerge(ctx context.Context, m *meta.Move, left, right *shard.Header) moveStep {
	if !r.fenceLeft(ctx, m, left) {
		return waitStep("the left shard is fenced")
	}
	return moveStep{request: shardRequest{Shard: m.Other, Control: newThaw(right, m.ID)}}
}

// hasLostMember reports whether a voter or learner is lost. The merge would wait for it, and the rebalancer replaces no
// replica during a merge.
func (r *rebalancer) hasLostMember(state *meta.State, reply shardReply) bool {
	return slices.ContainsFunc(slices.Concat(reply.Status.Voters, reply.Status.Learners), func(m consensus.Member) bool {
		return r.isLost(state, meta.ShardID(reply.Status.Group), m)
	})
}

// hasDrainingVoter reports whether a voter is on a node that is being decommissioned.
func hasDrainingVoter(state *meta.State, reply shardReply) bool {
	return slices.ContainsFunc(reply.Status.Voters, func(m consensus.Member) bool {
		node, ok := state.Node(m.Node)
		return ok && node.Draining
	})
}

// colocate proposes the next move of a replica of the right shard towards the nodes of the left
// one. The step that it returns always waits.
func (r *rebalancer) colocate(state *meta.State, m *meta.Move) moveStep {
	if _, moving := state.Move(m.Other); moving {
		return waitStep("a replica of the right shard has moved")
	}
	left, ok := state.Shard(m.Shard)
	right, known := state.Shard(m.Other)
	if !ok || !known {
		return waitStep("both shards are recorded")
	}
	if b, ok := nextColocatingMove(left, right); ok {
		r.propose(b)
	}
	return waitStep("the replicas of both are on the same nodes")
}

// nextColocatingMove returns the next move of r's members towards the nodes of l's. It returns
// false if they are there.
func nextColocatingMove(l, r *meta.Shard) (*meta.Begin, bool) {
	var from, to []consensus.NodeID
	for _, m := range r.Members {
		if _, ok := l.On(m.Node); !ok {
			from = append(from, m.Node)
		}
	}
	for _, m := range l.Members {
		if _, ok := r.On(m.Node); !ok {
			to = append(to, m.Node)
		}
	}
	b := &meta.Begin{Shard: r.ID, Why: "merge"}
	switch {
	case len(from) > 0 && len(to) > 0:
		b.Kind, b.From, b.To = meta.MoveSwap, from[0], to[0]
	case len(to) > 0:
		b.Kind, b.To = meta.MoveAdd, to[0]
	case len(from) > 0:
		b.Kind, b.From = meta.MoveRemove, from[0]
	default:
		return nil, false
	}
	return b, true
}

// sameNodes reports whether two shards have voters on exactly the same nodes.
func sameNodes(a, b []consensus.Member) bool {
	for _, m := range a {
		if _, ok := memberOn(b, m.Node); !ok {
			return false
		}
	}
	return len(a) == len(b)
}

// fenceLeft prevents the merge in the left shard for good, even if another node still tries to
// carry it out. It returns false if the merge was carried out already, or if the shard does not
// answer.
func (r *rebalancer) fenceLeft(ctx context.Context, m *meta.Move, left *shard.Header) bool {
	if left.Over >= m.ID {
		return left.Carried < m.ID
	}
	_, err := r.requestLeader(ctx, shardRequest{Shard: m.Shard, Control: newFence(left, m.ID)})
	return err == nil
}

// newFence returns the command that forbids a merge in its left shard.
func newFence(left *shard.Header, move uint64) *shard.Control {
	return &shard.Control{Kind: shard.Fence, Generation: left.Generation, Move: move}
}

// newThaw returns the command that unfreezes the right shard of a merge that was given up.
func newThaw(h *shard.Header, move uint64) *shard.Control {
	return &shard.Control{Kind: shard.Thaw, Generation: h.Generation, Move: move}
}
