package cluster

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A moveStep is the next request to the shard of a move.
type moveStep struct {
	request shardRequest // its Shard is 0 if there is nothing to do now
	done    bool         // the move has ended, or was given up without any change
	why     string       // what the move waits for
}

// addsReplica reports whether the step adds a new replica.
func (step *moveStep) addsReplica() bool {
	return len(step.request.Steps) > 0 && step.request.Steps[0].Kind == consensus.AddLearner
}

// waitStep returns a step that does nothing yet. why names what the move waits for.
func waitStep(why string) moveStep { return moveStep{why: why} }

// A replicaMoveState is what the next step of a replica move depends on.
type replicaMoveState struct {
	status consensus.Status // as reported by the shard's leader
	// committedBefore is the commit index of the previous check. A learner that has it has almost
	// caught up.
	committedBefore uint64
	isLive          func(consensus.Member) bool
	// lost are the voters that will not return: see rebalancer.isLost.
	lost []consensus.Member
	// attainable is how many replicas the shard can have now.
	attainable int
	// abandoned is true if the target node may no longer get replicas, or its learner will not catch up.
	abandoned bool
}

func (state *replicaMoveState) voterOn(n consensus.NodeID) (consensus.Member, bool) {
	return memberOn(state.status.Voters, n)
}

func (state *replicaMoveState) learnerOn(n consensus.NodeID) (consensus.Member, bool) {
	return memberOn(state.status.Learners, n)
}

// memberOn returns the member of list that is on node n, and false if there is none.
func memberOn(list []consensus.Member, n consensus.NodeID) (consensus.Member, bool) {
	i := slices.IndexFunc(list, func(m consensus.Member) bool { return m.Node == n })
	if i < 0 {
		return consensus.Member{}, false
	}
	return list[i], true
}

// nextReplicaStep returns the next step of a replica move. It depends only on the shard's current
// members, so it does not matter which node took the earlier steps, or how often.
//
// A new replica starts as a learner. When it has caught up, one joint change promotes it and
// demotes the replica that it replaces, which is removed afterwards. A replica that comes in addition
// stays a learner while that keeps the number of voters odd. No step leaves the live voters without a
// majority.
func nextReplicaStep(m *meta.Move, state replicaMoveState) moveStep {
	if state.status.Joint {
		return waitStep("joint configuration")
	}
	if m.Kind == meta.MoveRemove {
		return state.removalStep(m.From)
	}
	if _, votes := state.voterOn(m.To); votes {
		if m.Kind == meta.MoveSwap {
			return state.removalStep(m.From)
		}
		return moveStep{done: true}
	}
	learner, learns := state.learnerOn(m.To)
	switch {
	case learns && (state.abandoned || learner.Replica < m.Replica): // lower: a late step of an earlier move added it, and its node has replaced it with this move's
		return state.memberChangeStep(consensus.Remove, learner)
	case state.abandoned, !learns && state.status.Highest >= m.Replica: // Highest: an earlier attempt added the replica and removed it again
		return moveStep{done: true}
	case !learns:
		return state.memberChangeStep(consensus.AddLearner, consensus.Member{Replica: m.Replica, Node: m.To})
	case !state.hasCaughtUp(learner):
		return waitStep("the new replica catches up")
	}
	old, votes := state.voterOn(m.From)
	if !votes {
		return state.promotionStep(m.From)
	}
	steps := []consensus.ChangeStep{{Kind: consensus.Promote, Member: learner}}
	if len(state.status.Voters) > 1 { // a leader that is demoted first transfers its leadership, which requires another voter
		steps = append(steps, consensus.ChangeStep{Kind: consensus.Demote, Member: old})
	}
	return state.stepIfQuorumRemains(steps)
}

// removalAsSwap returns the swap that takes the place of a removal, or nil. The planner counts learners as replicas, so it may
// find a voter in surplus that the shard cannot spare. The learner then gets that vote first, or is itself removed.
func (state *replicaMoveState) removalAsSwap(m *meta.Move) *meta.Move {
	st := &state.status
	if _, votes := state.voterOn(m.From); m.Kind != meta.MoveRemove || !votes || st.Joint || len(st.Learners) == 0 || len(st.Voters) > state.attainable {
		return nil
	}
	return &meta.Move{ID: m.ID, Shard: m.Shard, Kind: meta.MoveSwap, From: m.From, To: st.Learners[0].Node, Replica: st.Learners[0].Replica}
}

// hasCaughtUp reports whether a learner is live and has all entries that were committed at the
// previous check.
func (state *replicaMoveState) hasCaughtUp(learner consensus.Member) bool {
	return state.committedBefore > 0 && state.status.Match[learner.Replica] >= state.committedBefore && state.isLive(learner)
}

// promotionStep returns the step that promotes the learners that have caught up, or else the one that removes the replica
// on the node that is being replaced. It leaves one learner out if promotableLearners says so.
func (state *replicaMoveState) promotionStep(replaced consensus.NodeID) moveStep {
	var steps []consensus.ChangeStep
	for _, l := range state.status.Learners {
		if l.Node != replaced && state.hasCaughtUp(l) {
			steps = append(steps, consensus.ChangeStep{Kind: consensus.Promote, Member: l})
		}
	}
	steps = steps[:promotableLearners(len(state.status.Voters), len(steps), state.attainable)]
	if len(steps) == 0 {
		return state.removalStep(replaced)
	}
	return state.stepIfQuorumRemains(steps)
}

// promotableLearners returns how many learners become voters. An even number of voters survives no
// more failures than one voter less, and any of them can be the failure: of two voters, both must
// run. So the number stays odd while another replica is to come.
func promotableLearners(voters, learners, attainable int) int {
	if all := voters + learners; learners > 0 && all%2 == 0 && all < attainable {
		return learners - 1
	}
	return learners
}

// removalStep returns the next step to remove the replica on a node: it demotes a voter, removes a
// learner, and is done if there is neither.
func (state *replicaMoveState) removalStep(n consensus.NodeID) moveStep {
	if m, votes := state.voterOn(n); votes {
		return state.memberChangeStep(consensus.Demote, m)
	}
	if m, learns := state.learnerOn(n); learns {
		return state.memberChangeStep(consensus.Remove, m)
	}
	return moveStep{done: true}
}

// memberChangeStep returns the step that changes one member, see stepIfQuorumRemains.
func (state *replicaMoveState) memberChangeStep(kind consensus.ChangeKind, m consensus.Member) moveStep {
	return state.stepIfQuorumRemains([]consensus.ChangeStep{{Kind: kind, Member: m}})
}

// stepIfQuorumRemains returns the step that makes the membership change if a majority of the voters
// is live afterwards, else one that waits. Without a majority now, no change could commit anyway.
// If it would wait for a lost voter, the move is given up, so that the next one can replace that.
func (state *replicaMoveState) stepIfQuorumRemains(steps []consensus.ChangeStep) moveStep {
	voters := slices.Clone(state.status.Voters)
	for _, c := range steps {
		switch c.Kind {
		case consensus.Promote, consensus.AddVoter:
			voters = append(voters, c.Member)
		case consensus.Demote, consensus.Remove:
			voters = slices.DeleteFunc(voters, func(m consensus.Member) bool { return m.Replica == c.Member.Replica })
		}
	}
	live := 0
	for _, m := range voters {
		if state.isLive(m) {
			live++
		}
	}
	if live <= len(voters)/2 {
		if slices.ContainsFunc(voters, func(m consensus.Member) bool { return slices.Contains(state.lost, m) }) {
			return moveStep{done: true}
		}
		return waitStep("a quorum of the new voters is live")
	}
	return moveStep{request: shardRequest{Shard: meta.ShardID(state.status.Group), Steps: steps}}
}
