package consensus

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft sends followers a new commit index at once, in appends without entries, and each costs a
// response. In a closed loop the next command follows a moment later and its append carries the
// same index. These messages therefore wait for the end of the pass, or, if the pass woke clients,
// for the end of the next one. An append with entries replaces them. To Raft a dropped message
// looks lost, and the later one says more.
//
// They are half of the messages of a group whose entries do not overlap. If followers may apply late anyway, they therefore wait up to
// commitIntervals times Options.FollowerApplyInterval for the next entry, unless a follower may be waiting for them.

const commitIntervals = 4

// deferredCommits holds the commit messages that a leader has not yet sent.
type deferredCommits struct {
	messages  []addressedMessage // at most one per replica
	sincePass uint64             // the pass since which the oldest waits, 0: none does
	urgent    bool               // a follower may wait for them
	notBefore time.Time          // when others are due; zero if none have waited since the last were sent
	timer     *time.Timer        // makes the worker drain the replica then
	timed     bool               // timer is set to notBefore
}

// An addressedMessage stores the node that its receiver had when Raft created the message. The
// message that tells a replica of its own removal leaves after the configuration has changed.
type addressedMessage struct {
	to NodeID
	m  *pb.Message
}

// deferCommit keeps an append without entries until broadcastCommit. It replaces an earlier one to the same replica.
func (r *replica) deferCommit(m *pb.Message) {
	a := addressedMessage{r.nodeOf(ReplicaID(m.GetTo())), m}
	for i := range r.deferredCommits.messages {
		if r.deferredCommits.messages[i].m.GetTo() == m.GetTo() {
			r.deferredCommits.messages[i] = a
			return
		}
	}
	r.deferredCommits.messages = append(r.deferredCommits.messages, a)
}

// dropDeferredCommit drops the deferred message to a replica that gets an append with entries.
func (r *replica) dropDeferredCommit(to uint64) {
	n, interval := &r.deferredCommits, r.host.opts.FollowerApplyInterval
	had := len(n.messages)
	n.messages = slices.DeleteFunc(n.messages, func(a addressedMessage) bool { return a.m.GetTo() == to })
	// The followers have the commit index now, so the next message is due later. Moving the timer for each entry would cost more.
	if interval > 0 && had > 0 && len(n.messages) == 0 && time.Until(n.notBefore) < commitIntervals*interval/2 {
		n.notBefore, n.timed = time.Now().Add(commitIntervals*interval), false
	}
}

// broadcastCommit runs at the end of a drain. It sends the deferred messages or, if this pass woke
// clients, leaves them to the end of the next pass. It does not mark the replica dirty for that
// pass, which would propose a batch too early.
func (r *replica) broadcastCommit() {
	switch n := &r.deferredCommits; {
	case len(n.messages) == 0:
		n.urgent = false
	case n.sincePass > 0 || r.postponeCommit():
	case r.completedPass == r.worker.passes:
		n.sincePass = r.worker.passes
		r.worker.commitDeferrers = append(r.worker.commitDeferrers, r)
	default:
		r.sendDeferredCommits()
	}
}

// postponeCommit reports whether the deferred messages wait for the next entry, or else for their timer.
func (r *replica) postponeCommit() bool {
	n, interval := &r.deferredCommits, r.host.opts.FollowerApplyInterval
	if interval == 0 || n.urgent || r.role != raft.StateLeader {
		return false
	}
	now := time.Now()
	if n.notBefore.IsZero() {
		n.notBefore, n.timed = now.Add(commitIntervals*interval), false
	}
	if !now.Before(n.notBefore) {
		return false
	}
	switch {
	case n.timer == nil:
		n.timer = time.AfterFunc(n.notBefore.Sub(now), func() { r.worker.post(input{kind: inputPropose, h: r.host, r: r}) })
	case !n.timed:
		n.timer.Reset(n.notBefore.Sub(now))
	}
	n.timed = true
	return true
}

// sendDeferredCommits sends the deferred messages.
func (r *replica) sendDeferredCommits() {
	for _, a := range r.deferredCommits.messages {
		r.post(a.to, a.m)
	}
	clear(r.deferredCommits.messages)
	r.deferredCommits.messages, r.deferredCommits.urgent = r.deferredCommits.messages[:0], false
	r.deferredCommits.notBefore = time.Time{}
}

// sendDeferredCommits runs at the end of a pass. It sends the messages deferred since an earlier
// pass.
func (w *worker) sendDeferredCommits() {
	w.commitDeferrers = slices.DeleteFunc(w.commitDeferrers, func(r *replica) bool {
		if r.deferredCommits.sincePass == w.passes {
			return false
		}
		r.deferredCommits.sincePass = 0
		if !r.stopped {
			r.sendDeferredCommits()
		}
		return true
	})
}
