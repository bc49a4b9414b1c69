package consensus

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// handleReady handles what Raft has ready: messages, log writes, entries to apply and changes of
// its state.
func (r *replica) handleReady() {
	for !r.stopped && r.rn.HasReady() {
		r.readAhead.forApply = true
		rd := r.rn.Ready()
		r.readAhead.forApply = false
		if rd.HardState == nil && rd.SoftState == nil && len(rd.ReadStates)+len(rd.Messages) == 0 {
			return // the entries to apply are being read from disk
		}
		if rd.HardState != nil {
			r.term = rd.GetTerm()
			r.committed.Store(rd.HardState.GetCommit())
		}
		if rd.SoftState != nil {
			r.roleChanged(rd.SoftState)
		}
		if r.fortification.peer != nil && r.lead != 0 && r.term > r.fortification.term {
			r.withdrawSupport() // another leader was elected, so the old one has no lease
		}
		for _, rs := range rd.ReadStates {
			r.readConfirmed(rs)
		}
		for _, m := range rd.Messages {
			switch m.GetType() {
			case pb.MsgStorageAppend:
				r.appendLog(m)
			case pb.MsgStorageApply:
				r.applyOrDelay(m)
			default:
				r.send(m)
			}
		}
		if r.mustApplyNow() {
			r.applyDelayed()
		}
	}
}

// roleChanged records Raft's new role and leader, starts or ends this replica's leadership, and
// emits the events.
func (r *replica) roleChanged(s *raft.SoftState) {
	r.lead = ReplicaID(s.Lead)
	r.leader.Store(s.Lead)
	if r.lead != 0 {
		r.campaignIn = 0
	}
	was := r.role
	r.role = s.RaftState
	r.askNewLeaderForRead()
	if was != r.role {
		r.wake()
	}
	if was == raft.StateLeader && r.role != raft.StateLeader {
		r.stepDown()
	}
	switch r.role {
	case raft.StateLeader:
		if was != raft.StateLeader {
			r.leaderReady, r.unstable, r.lastLeaderTerm, r.reads.earlyForwarded = false, 0, r.term, 0
			r.leading.Store(true)
			r.emitEvent(EventLeader)
			r.host.stats.elections.Add(1)
		}
	case raft.StateCandidate, raft.StatePreCandidate:
		if was == raft.StateFollower {
			r.emitEvent(EventCampaign)
		}
	}
	r.checkTransfer()
}

// stepDown drops the state that only a leader has, including the lease, and releases the followers
// from their support. Batches in flight keep waiting: the entries applied at their indexes decide
// their outcome.
func (r *replica) stepDown() {
	r.dropReadAhead()
	r.leaseSupport.Store(nil)
	r.leading.Store(false)
	r.leaderReady, r.unstable = false, 0
	r.releaseFollowers()
	r.emitEvent(EventStepDown)
}
