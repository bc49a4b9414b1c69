package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft sends followers a new commit index at once, in appends without entries, and each costs a
// response. In a closed loop the next command follows a moment later and its append carries the
// same index. These messages therefore wait for the end of the pass, or, if the pass woke clients,
// for the end of the next one. An append with entries replaces them. To Raft a dropped message
// looks lost, and the later one says more.

// deferredCommits holds the commit messages that a leader has not yet sent.
type deferredCommits struct {
	messages  []addressedMessage // at most one per replica
	sincePass uint64             // the pass since which the oldest waits, 0: none does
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
	r.deferredCommits.messages = slices.DeleteFunc(r.deferredCommits.messages, func(a addressedMessage) bool { return a.m.GetTo() == to })
}

// broadcastCommit runs at the end of a drain. It sends the deferred messages or, if this pass woke
// clients, leaves them to the end of the next pass. It does not mark the replica dirty for that
// pass, which would propose a batch too early.
func (r *replica) broadcastCommit() {
	switch n := &r.deferredCommits; {
	case len(n.messages) == 0 || n.sincePass > 0:
	case r.completedPass == r.worker.passes:
		n.sincePass = r.worker.passes
		r.worker.commitDeferrers = append(r.worker.commitDeferrers, r)
	default:
		r.sendDeferredCommits()
	}
}

// sendDeferredCommits sends the deferred messages.
func (r *replica) sendDeferredCommits() {
	for _, a := range r.deferredCommits.messages {
		r.post(a.to, a.m)
	}
	clear(r.deferredCommits.messages)
	r.deferredCommits.messages = r.deferredCommits.messages[:0]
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
