package consensus

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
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
// meanwhile. The error wraps ErrRejected if this node remains leader, and ErrUnknown if that is not
// certain, because the other replica may still campaign. Transfer takes at most three election
// timeouts, whatever nodes are down.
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
	case r.transfer != nil:
		t.finish(rejected(r.group, errors.New("another transfer is in progress")))
	default:
		r.wake()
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
	case r.role == raft.StateLeader && r.rn.BasicStatus().LeadTransferee == 0 && r.fortification.leaseEndedTerm == r.term:
		// MsgTimeoutNow was sent in this term and may still arrive.
		t.finish(unknown(r.group, fmt.Errorf("transfer to replica %d timed out", t.to)))
	case r.role == raft.StateLeader && r.rn.BasicStatus().LeadTransferee == 0:
		t.finish(rejected(r.group, fmt.Errorf("transfer to replica %d timed out", t.to)))
	case t.leaderlessTicks > maxLeaderlessTimeouts*r.host.opts.ElectionTicks:
		t.finish(unknown(r.group, fmt.Errorf("transfer to replica %d: the group has no leader", t.to)))
	default:
		return
	}
	r.transfer = nil
}
