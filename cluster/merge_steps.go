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
// If a node is lost meanwhile, the merge is given up: a Fence in the left shard's log prevents it, and then the right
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
// then the Subsume by the left one. Before each it makes the right shard's voters flush, and waits for them. It abandons the
// merge if the right shard is too large.
func (r *rebalancer) nextSubsumeStep(ctx context.Context, m *meta.Move, left, right shardReply) moveStep {
	var tooLarge *TooLargeError
	isFlushed := func(reply shardReply) bool {
		tooLarge = cmp.Or(tooLarge, reply.TooLarge)
		return reply.Header != nil
	}
	exists := func(reply shardReply) bool { return reply.Status != nil }
	switch rightHeader := right.Header; {
	case rightHeader.Frozen == 0 && !r.allVotersAccept(ctx, attemptTimeout, right, shardRequest{StatusOnly: true}, exists):
		return waitStep("all replicas of the right shard are reachable")
	case rightHeader.Frozen == 0 && !r.allVotersAccept(ctx, attemptTimeout, left, shardRequest{StatusOnly: true}, exists):
		// A node that has yet to apply the left shard's split would remove its right replica before the Subsume copies it: see
		// isNeededByMerge.
		return waitStep("all replicas of the left shard exist")
	case rightHeader.Frozen == 0 && !r.allVotersAccept(ctx, flushTimeout, right, shardRequest{Flush: true}, isFlushed):
		// Flush while the shard still accepts writes, so that little is left to flush while it is
		// frozen.
		return waitStep("all replicas of the right shard are durable")
	case rightHeader.Frozen == 0 && tooLarge == nil:
		return moveStep{request: shardRequest{Shard: m.Other, Control: &shard.Control{
			Kind: shard.Freeze, Generation: rightHeader.Generation, Move: m.ID, Other: m.Shard,
		}}}
	case tooLarge == nil && !r.allVotersAccept(ctx, shardRequestTimeout, right, shardRequest{Flush: true}, func(reply shardReply) bool {
		return isFlushed(reply) && reply.Header.Frozen != 0 && reply.Header.Generation == rightHeader.Generation
	}):
		return waitStep("all replicas of the right shard are frozen")
	case tooLarge != nil: // large before, or because of the last commands before the freeze
		r.n.logger.Warn("cluster: merge aborted: the shard is too large", "move", m.String(), "err", tooLarge)
		return r.abandonMerge(ctx, m, left.Header, rightHeader)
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

// allVotersAccept sends a request to every voter that reply lists, one after the other, and reports
// whether accept is true for all their replies.
func (r *rebalancer) allVotersAccept(ctx context.Context, timeout time.Duration, reply shardReply, request shardRequest, accept func(shardReply) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request.Shard = meta.ShardID(reply.Status.Group)
	for _, m := range reply.Status.Voters {
		answer, err := r.n.requestNode(ctx, m.Node, request)
		if err != nil || !accept(answer) {
			return false
		}
	}
	return true
}

// flushTimeout is how long the replicas of a shard may take to become durable before it is frozen.
const flushTimeout = 20 * time.Second
