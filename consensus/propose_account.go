package consensus

import (
	"slices"
	"sync/atomic"
	"time"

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
// An append with a metered batch has a Vote. The follower then reports its part in the Commit, Vote and LogTerm of its acknowledgement. Raft
// does not use these fields in these messages, and older nodes ignore them.

// A batchTimes has the instants of a batch that has a metered command.
type batchTimes struct {
	wasBlocked bool // by an earlier batch, until it was proposed
	acks       int8 // of followers, up to those that a quorum needs

	proposed  account.Instant
	committed account.Instant // the end of the later path so far
	apply     time.Duration

	follower NodeID // whose acknowledgement counted last

	// The later path so far. It is the leader's own write if via is 0.
	via     NodeID
	sync    time.Duration
	backlog [2]time.Duration // of the leader and of the follower

	syncTime time.Duration // the disk's when it was proposed
}

// A writeTimes has the instants of a write with a metered batch.
type writeTimes struct {
	first, last              uint64            // the indexes of a leader's entries
	arrival                  transport.Arrival // of a follower's
	syncTimeBefore, syncTime time.Duration     // of the disk
	report                   [3]uint64
}

// A replicationTimes is a replica's state for the accounts of proposals. The worker owns it, except for arrival.
type replicationTimes struct {
	isBlocked  bool // the next batch has had to wait for an earlier one
	isWriteDue bool // the next write has a metered batch
	// meteredUpTo is the index of the leader's last metered batch, 0 if all are applied.
	meteredUpTo uint64
	// arrival is that of the first message about a metered batch that the worker has not handled.
	arrival  atomic.Pointer[transport.Arrival]
	appended transport.Arrival // of the metered entries that the follower is yet to write
}

// ReceiveAt is Receive for messages whose arrival is known. It implements transport.ArrivalReceiver.
func (h *Host) ReceiveAt(from NodeID, msgs []transport.Message, arrival transport.Arrival) {
	for i := range msgs {
		if m := &msgs[i]; m.Kind == kindRaft && m.Group != 0 && isAboutMeteredBatch(m.Raft) {
			if r, err := h.replica(m.Group); err == nil {
				r.times.arrival.CompareAndSwap(nil, new(arrival))
			}
		}
	}
	h.Receive(from, msgs)
}

func isAboutMeteredBatch(m *pb.Message) bool {
	return m != nil && m.Vote != nil && (m.GetType() == pb.MsgApp || m.GetType() == pb.MsgAppResp)
}

// takeArrival returns when the message that the worker handles has arrived. Without a known arrival that is now.
func (r *replica) takeArrival(now account.Instant) transport.Arrival {
	a := r.times.arrival.Load()
	if a == nil {
		return transport.Arrival{At: now}
	}
	r.times.arrival.Store(nil)
	return *a
}

// noteProposed follows the proposal of a metered batch to Raft.
func (r *replica) noteProposed(t *batchTimes) {
	t.proposed, t.wasBlocked = account.Now(), r.times.isBlocked
	t.syncTime = r.host.log.Disk().SyncTime()
	last, _ := r.log.LastIndex() // after an error no follower reports
	r.times.isWriteDue, r.times.meteredUpTo = true, last+uint64(len(r.proposed))+1
}

var wantsReport = new(uint64(1))

// askForReport marks a leader's append if it may have a metered batch.
func (r *replica) askForReport(m *pb.Message) {
	if r.applied.Load() >= r.times.meteredUpTo {
		r.times.meteredUpTo = 0
	} else if m.GetIndex() < r.times.meteredUpTo {
		m.Vote = wantsReport
	}
}

// noteMeteredAppend precedes a follower's step of a marked append.
func (r *replica) noteMeteredAppend() {
	if arrival := r.takeArrival(account.Now()); !r.times.isWriteDue {
		r.times.isWriteDue, r.times.appended = true, arrival
	}
}

// timeWrite prepares a write that has a metered batch.
func (r *replica) timeWrite(w *logWrite, entries []*pb.Entry) {
	r.times.isWriteDue = false
	if len(entries) > 0 {
		w.times = &writeTimes{
			first: entries[0].GetIndex(), last: entries[len(entries)-1].GetIndex(),
			arrival: r.times.appended, syncTimeBefore: r.host.log.Disk().SyncTime(),
		}
	}
}

// noteWritten follows such a write.
func (r *replica) noteWritten(w *logWrite) {
	now := account.Now()
	if w.ownBatches == 0 {
		w.times.addReport(w.responses, now)
		return
	}
	for _, b := range r.inflight {
		if t := b.times; t != nil && w.times.first <= b.index && b.index <= w.times.last {
			t.committed, t.via, t.sync = now, 0, w.times.syncTime-t.syncTime
		}
	}
}

// addReport adds a follower's times to its acknowledgements.
func (t *writeTimes) addReport(responses []*pb.Message, now account.Instant) {
	sync := t.syncTime - t.syncTimeBefore
	backlog := t.arrival.Backlog(now - sync)
	t.report = [...]uint64{uint64(sync.Microseconds()), uint64(backlog.Least.Microseconds()), uint64(backlog.Slack.Microseconds())}
	for _, m := range responses {
		if m.GetType() == pb.MsgAppResp && !m.GetReject() {
			m.Commit, m.Vote, m.LogTerm = &t.report[0], &t.report[1], &t.report[2]
		}
	}
}

// noteAcknowledged follows a follower's acknowledgement of entries.
func (r *replica) noteAcknowledged(m *pb.Message, from NodeID) {
	if r.applied.Load() >= r.times.meteredUpTo {
		r.times.meteredUpTo = 0
	}
	now, voters := account.Now(), r.config.state.GetVoters()
	var here account.Backlog
	if m.Vote != nil {
		here = r.takeArrival(now).Backlog(now)
	}
	for _, b := range r.inflight {
		if b.index > m.GetIndex() || m.GetReject() {
			return
		}
		t := b.times
		if t == nil || t.follower == from || int(t.acks) >= len(voters)/2 || !slices.Contains(voters, m.GetFrom()) {
			continue
		}
		t.acks++
		t.committed, t.follower, t.via, t.sync = now, from, from, reported(m.GetCommit())
		there := account.Backlog{Least: reported(m.GetVote()), Slack: reported(m.GetLogTerm())}
		t.backlog[0], t.backlog[1] = r.host.peers.find(from).link.Divide(now-t.proposed-t.sync, here, there)
	}
}

// reported converts the microseconds in an acknowledgement.
func reported(micros uint64) time.Duration {
	return time.Duration(min(micros, 1<<40)) * time.Microsecond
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
