package consensus

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A proposal waits for the later of two paths: the leader's own write, and the round trip to the follower that completes the quorum. The
// account of a batch follows that path:
//
//	queued -> proposed -> own write ---------------------------------------------> committed -> applied -> client runs
//	                   \-> network -> backlog -> follower's write -> network -> backlog -/
//
// A follower reports its part in its acknowledgement, in fields that Raft does not use there, and that older nodes ignore.

// A batchTimes has the instants of a batch that has a metered command.
type batchTimes struct {
	isMetered  bool
	wasBlocked bool   // by an earlier batch, until it was proposed
	acks       int8   // of followers, up to those that a quorum needs
	follower   NodeID // whose acknowledgement counted last

	proposed  account.Instant
	committed account.Instant // the end of the later path so far
	apply     time.Duration

	// The later path so far. It is the leader's own write if via is 0.
	via     NodeID
	sync    time.Duration
	backlog [2]time.Duration // of the leader and of the follower

	writeTime time.Duration // the disk's when it was proposed
}

// A replicationTimes is a replica's state for the accounts of proposals. It is owned by the worker.
type replicationTimes struct {
	isBlocked bool              // the next batch has had to wait for an earlier one
	appended  transport.Arrival // of the first entries that the follower is yet to write
}

// noteProposed follows the proposal of a batch to Raft.
func (r *replica) noteProposed(b *batch) {
	if t := &b.times; t.isMetered {
		t.proposed, t.wasBlocked = account.Now(), r.times.isBlocked
		t.writeTime = r.host.log.Disk().WriteTime(t.proposed)
	}
}

// timeWrite prepares the write of some entries: on the leader if a batch among them is metered, and on a follower of a node that reports.
func (r *replica) timeWrite(w *logWrite, entries []*pb.Entry) {
	arrival := r.times.appended
	r.times.appended = transport.Arrival{}
	switch {
	case w.ownBatches > 0:
		w.isTimed = slices.ContainsFunc(r.inflight[len(r.inflight)-w.ownBatches:], func(b *batch) bool { return b.times.isMetered })
		w.first, w.last = entries[0].GetIndex(), entries[len(entries)-1].GetIndex()
	case len(entries) > 0 && r.role != raft.StateLeader && r.host.checksHealth():
		now := account.Now()
		if arrival.At == 0 {
			arrival.At = now
		}
		w.isTimed, w.arrival, w.writeTimeBefore = true, arrival, r.host.log.Disk().WriteTime(now)
	}
}

// noteWritten follows the leader's write of its entries up to an index.
func (r *replica) noteWritten(w *logWrite) {
	var now account.Instant
	for _, b := range r.inflight {
		if t := &b.times; t.isMetered && w.first <= b.index && b.index <= w.last {
			if now == 0 {
				now = account.Now()
			}
			t.committed, t.via, t.sync = now, 0, w.writeTime-t.writeTime
		}
	}
}

// noteAcknowledged follows a follower's acknowledgement of entries.
func (r *replica) noteAcknowledged(m *pb.Message, from NodeID, arrival transport.Arrival) {
	var now account.Instant
	for _, b := range r.inflight {
		t := &b.times
		if b.index > m.GetIndex() || m.GetReject() {
			return
		}
		voters := r.config.state.GetVoters()
		if !t.isMetered || t.follower == from || int(t.acks) >= len(voters)/2 || !slices.Contains(voters, m.GetFrom()) {
			continue
		}
		if now == 0 {
			now = account.Now()
		}
		t.acks++
		t.committed, t.follower, t.via, t.sync = now, from, from, reported(m.GetCommit())
		there := account.Backlog{Least: reported(m.GetVote()), Slack: reported(m.GetLogTerm())}
		t.backlog[0], t.backlog[1] = r.host.peers.find(from).link.Divide(now-t.proposed-t.sync, arrival.Backlog(now), there)
	}
}

// reported converts the microseconds in an acknowledgement.
func reported(micros uint64) time.Duration {
	return time.Duration(min(micros, 1<<40)) * time.Microsecond
}

// minReported is the time below which a follower saves the bytes of a report.
const minReported = 20 * time.Microsecond

// reportWrite adds a follower's times to its acknowledgements.
func (w *logWrite) reportWrite() {
	sync := w.writeTime - w.writeTimeBefore
	backlog := w.arrival.Backlog(account.Now() - sync)
	if sync+backlog.Least < minReported {
		return
	}
	w.report = [...]uint64{uint64(sync.Microseconds()), uint64(backlog.Least.Microseconds()), uint64(backlog.Slack.Microseconds())}
	for _, m := range w.responses {
		if m.GetType() == pb.MsgAppResp && !m.GetReject() {
			m.Commit, m.Vote, m.LogTerm = &w.report[0], &w.report[1], &w.report[2]
		}
	}
}

// endWait ends the wait of a command whose batch is applied.
func (t *batchTimes) endWait(wait account.Wait, self NodeID) {
	queued, _ := wait.Began()
	own, path := uint64(self), t.committed-t.proposed
	parts := make(account.Parts, 0, 8).Add(account.Running, own, t.apply)
	if t.committed != 0 && path > 0 {
		scale := 1.0
		if t.wasBlocked { // behind an earlier batch a command waits for the same causes as on its own path
			scale = float64(t.committed-queued) / float64(path)
		}
		add := func(state account.State, node uint64, d time.Duration) {
			d = max(0, min(d, path))
			parts, path = parts.Add(state, node, time.Duration(float64(d)*scale)), path-d
		}
		if via := uint64(t.via); via == 0 {
			add(account.LogSync, own, t.sync)
		} else {
			add(account.LogSync, via, t.sync)
			add(account.CPUWait, own, t.backlog[0])
			add(account.CPUWait, via, t.backlog[1])
			add(account.OtherNodes, via, path)
		}
	}
	// In the rest of the time the command was ready for the worker, the applier or its own goroutine.
	wait.EndDivided(account.Now(), parts, account.CPUWait, own)
}
