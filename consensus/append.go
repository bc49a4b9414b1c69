package consensus

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A logWrite is a write to the log in progress and the messages to send when it is durable.
type logWrite struct {
	r          *replica
	responses  []*pb.Message
	term       uint64 // term of the leader that proposed ownBatches
	ownBatches int32
	isDriven   bool // see wakeForProposal
	err        error
	times      *writeTimes // nil unless it has a metered batch
}

// Written implements raftlog.Completion. It posts the result of the write to the replica's worker, which runs logWritten.
func (d *logWrite) Written(err error) {
	d.err = err
	if d.times != nil {
		d.times.syncTime = d.r.host.log.Disk().SyncTime()
	}
	in := input{kind: inputLogWritten, h: d.r.host, r: d.r, msg: d}
	if d.isDriven {
		d.r.worker.postQuietly(in)
		return
	}
	d.r.worker.post(in)
}

// CallsFlush tells the log that the proposer of the write flushes it.
func (d *logWrite) CallsFlush() bool { return d.isDriven }

// appendLog starts to write a MsgStorageAppend to the log; logWritten sends its responses. A
// message with a snapshot starts the installation instead, and later messages are queued until that
// ends. It also moves the replica's own batches among the entries to inflight.
func (r *replica) appendLog(m *pb.Message) {
	if m.Snapshot != nil && !raft.IsEmptySnap(m.Snapshot) {
		r.beginInstall(m)
		return
	}
	if r.installing != nil {
		r.installing.queuedAppends = append(r.installing.queuedAppends, m)
		return
	}
	var hs *pb.HardState
	if m.Term != nil {
		hs = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	r.hostWorker.scheduleLogFlush()
	own := r.assignIndexes(m.GetEntries())
	if len(m.GetResponses()) == 0 {
		r.log.Append(hs, m.GetEntries(), nil)
		return
	}
	w := &logWrite{r: r, responses: m.GetResponses(), term: r.term, ownBatches: int32(own), isDriven: r.worker.drive != notDriven}
	if w.isDriven {
		r.worker.drive = mustFlush
	}
	if r.times.isWriteDue {
		r.timeWrite(w, m.GetEntries())
	}
	r.log.Append(hs, m.GetEntries(), w)
}

// logWritten runs on the worker when a log write has completed, and sends the write's responses. A
// failed write stops the host.
func (r *replica) logWritten(d *logWrite) {
	if d.err != nil {
		r.host.fail(fmt.Errorf("consensus: group %d: write log: %w", r.group, d.err))
		return
	}
	if r.role == raft.StateLeader && d.term == r.term {
		r.unstable -= int(d.ownBatches)
		if d.ownBatches > 0 {
			r.noteStable()
		}
	}
	if d.times != nil {
		r.noteWritten(d)
	}
	r.sendResponses(d.responses)
}

// sendResponses sends Raft's responses after the entries that they acknowledge are durable. Raft itself
// processes those to this replica.
func (r *replica) sendResponses(responses []*pb.Message) {
	for _, m := range responses {
		if m.GetTo() == uint64(r.id) {
			_ = r.rn.Step(m) // Raft ignores a late local response
		} else {
			r.send(m)
		}
	}
}
