package consensus

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A pendingTransfer is a leadership transfer in progress.
type pendingTransfer struct {
	to              ReplicaID
	leaderlessTicks int // ticks without a known leader
	done            chan struct{}
	err             error // set before done is closed
}

// maxLeaderlessTimeouts is the number of election timeouts without a leader after which a transfer
// fails. Without a majority there is no leader.
const maxLeaderlessTimeouts = 2

// Transfer hands the leadership of g to another voter, and returns when that one leads. This node
// must lead the group. It gives up its lease for the rest of its term and rejects proposals
// meanwhile. If the other replica does not take over within an election timeout, this one campaigns
// for the next term. The error wraps ErrRejected if this node remains leader or a third one leads,
// and ErrUnknown if no leader was elected. Transfer takes at most three election timeouts, whatever
// nodes are down.
func (h *Host) Transfer(ctx context.Context, g GroupID, to ReplicaID) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	t := &pendingTransfer{to: to, done: make(chan struct{})}
	if !h.runOn(r.worker, func() { r.beginTransfer(t); r.markDirty() }) {
		return rejected(g, ErrClosed)
	}
	select {
	case <-t.done:
		return t.err
	case <-ctx.Done():
		return unknown(g, context.Cause(ctx))
	}
}

// finish sets the result of the transfer, nil for success, and wakes the caller of Transfer.
func (t *pendingTransfer) finish(err error) {
	t.err = err
	close(t.done)
}

// beginTransfer starts a leadership transfer, or fails it if it is impossible now. A transfer to the leader itself succeeds
// at once.
func (r *replica) beginTransfer(t *pendingTransfer) {
	r.handleReady()
	stopped := r.checkRunning()
	switch {
	case stopped != nil:
		t.finish(stopped)
	case r.role != raft.StateLeader:
		t.finish(r.notLeaderError())
	case t.to == r.id:
		t.finish(nil)
	case !r.config.isVoter(t.to):
		t.finish(rejected(r.group, fmt.Errorf("transfer to replica %d: expected a voter", t.to)))
	case r.change != nil || r.config.joint() || !r.leaderReady:
		t.finish(rejected(r.group, ErrReconfiguring)) // Raft does not leave a joint configuration during a transfer
	case r.isLate(t.to):
		t.finish(rejected(r.group, fmt.Errorf("transfer to replica %d: its node sends no heartbeats", t.to)))
	case r.transfer != nil:
		t.finish(rejected(r.group, errors.New("another transfer is in progress")))
	default:
		r.wake()
		r.transferring.Store(true)
		r.flushQueue() // Raft drops proposals during a transfer: see Host.Steady
		if err := r.checkRunning(); err != nil {
			t.finish(err)
			return
		}
		r.transfer = t
		r.rn.TransferLeader(uint64(t.to))
	}
}

// checkTransfer completes the transfer if its outcome is known.
func (r *replica) checkTransfer() {
	t := r.transfer
	if t == nil {
		return
	}
	switch {
	case r.role != raft.StateLeader && r.lead == t.to:
		t.finish(nil)
	case r.role != raft.StateLeader && r.lead != 0:
		t.finish(r.notLeaderError())
	case r.role == raft.StateLeader && r.rn.BasicStatus().LeadTransferee == 0 && r.fortification.leaseEndedTerm != r.term:
		// No MsgTimeoutNow was sent in this term, and those of earlier terms have no effect.
		t.finish(rejected(r.group, fmt.Errorf("transfer to replica %d timed out", t.to)))
	case t.leaderlessTicks > maxLeaderlessTimeouts*r.host.opts.ElectionTicks:
		t.finish(unknown(r.group, fmt.Errorf("transfer to replica %d: the group has no leader", t.to)))
	default:
		return
	}
	r.transfer = nil
	r.transferring.Store(false)
}

// isLate reports whether the node of another replica has sent no heartbeat for the length of a lease.
func (r *replica) isLate(id ReplicaID) bool {
	_, late, _ := r.host.Silence(r.nodeOf(id))
	return late
}

// campaignAfterFailedTransfer makes a leader campaign for the next term if it has given up its lease
// for a transfer that Raft has aborted. The lease cannot resume in this term: the MsgTimeoutNow may
// still arrive, and its receiver gets votes despite the support for this leader.
//
// The leader transfers the leadership to itself, so followers need no new kind of message. It must
// not skip a term: the target may lead the next one already, and a forced vote request for a later
// term would end the support for that leader while its lease lasts.
func (r *replica) campaignAfterFailedTransfer() {
	if r.role != raft.StateLeader || r.fortification.leaseEndedTerm != r.term || r.rn.BasicStatus().LeadTransferee != 0 {
		return
	}
	sometimes("leader campaigns after a failed transfer")
	// Raft has no call to step down. The first check marks all followers as inactive, so the second one fails.
	for range 2 {
		_ = r.rn.Step(&pb.Message{Type: pb.MsgCheckQuorum.Enum(), From: new(raft.LocalAppendThread)})
	}
	r.handleReady()
	if r.stopped || r.replaying() {
		return // the followers are released, and Raft's election timeout finds a leader
	}
	_ = r.rn.Step(&pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: new(uint64(r.id)), Term: new(r.term)})
	r.handleReady()
}
