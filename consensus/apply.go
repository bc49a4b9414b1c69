package consensus

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// An applyTask is a list of committed entries to apply to the machine.
type applyTask struct {
	r          *replica
	entries    []*pb.Entry
	ownBatches []*batch // ownBatches[i] is the replica's own batch of entries[i], or nil
	configRows []Row    // the new configuration, if it changes
	responses  []*pb.Message
	err        error

	batch       Batch     // for the machine
	oneOwnBatch [1]*batch // the usual memory of ownBatches
}

// An applier runs the apply tasks of a host: an inlineApplier, or an applyPool with
// Options.AsyncApply.
type applier interface {
	// submit is called on the replica's worker. It runs t, now or later, and then has the worker
	// call applyDone.
	submit(t *applyTask)
}

// An inlineApplier runs each task at once, on the replica's worker.
type inlineApplier struct{}

func (inlineApplier) submit(t *applyTask) {
	t.run(&t.r.worker.applyScratch)
	t.r.applyDone(t)
}

// apply handles a MsgStorageApply. Configuration changes and lost batches are handled here, on the
// worker. The host's applier applies the commands to the machine. While an earlier task runs, m waits in r.applyBacklog. It
// drops m if the replica or host is stopping. An invalid configuration change stops the replica.
func (r *replica) apply(m *pb.Message) {
	if parts := splitAtStandalone(m); parts != nil {
		for _, part := range parts {
			r.apply(part)
		}
		return
	}
	if r.applying {
		r.applyBacklog = append(r.applyBacklog, m)
		return
	}
	if r.stopped || r.host.stopping.Load() || r.host.dead.Load() {
		return // the log keeps the entries, and failPending completes the batches
	}
	t := &applyTask{r: r, entries: m.GetEntries(), responses: m.GetResponses()}
	r.noteCommitted(t.entries[len(t.entries)-1].GetIndex())
	if len(r.inflight) > 0 {
		t.ownBatches = slices.Grow(t.oneOwnBatch[:0], len(t.entries))[:len(t.entries)]
	}
	for i, e := range t.entries {
		if b := r.resolveInflight(e); b != nil {
			t.ownBatches[i] = b
		}
		if e.GetType() != pb.EntryNormal {
			if err := r.applyConfChange(t, e); err != nil {
				t.failBatches(err)
				r.fail(fmt.Errorf("apply index %d: %w", e.GetIndex(), err))
				return
			}
		}
	}
	r.host.applier.submit(t)
}

// splitAtStandalone splits m before and after each standalone command. It returns nil if there is
// nothing to split.
func splitAtStandalone(m *pb.Message) []*pb.Message {
	list := m.GetEntries()
	if len(list) == 1 {
		return nil
	}
	var parts []*pb.Message
	from := 0
	cut := func(to int) {
		if to > from {
			parts = append(parts, &pb.Message{Type: m.Type, Entries: list[from:to]})
			from = to
		}
	}
	for i, e := range list {
		if isStandalone(e) {
			cut(i)
			cut(i + 1)
		}
	}
	if parts == nil {
		return nil
	}
	cut(len(list))
	parts[len(parts)-1].Responses = m.GetResponses()
	return parts
}

// applyDone follows up on applied entries: it advances the applied index, sends the responses to Raft, completes reads and
// a membership change, truncates the log, and checks for the replica's removal. The first entry of its own term makes a
// leader ready and starts its fortification. If the task failed, applyDone stops the replica.
func (r *replica) applyDone(t *applyTask) {
	if t.err != nil {
		t.failBatches(t.err)
		r.fail(fmt.Errorf("apply: %w", t.err))
		return
	}
	last := t.entries[len(t.entries)-1]
	r.applied.Store(last.GetIndex())
	if t.ownBatches != nil {
		r.countWokenClients(t.ownBatches)
	}
	r.sendResponses(t.responses)
	r.releaseReads()
	if r.role == raft.StateLeader && !r.leaderReady && last.GetTerm() == r.term {
		r.leaderReady = true
		r.emitEvent(EventReady)
		r.fortify()
	}
	r.finishChange()
	r.compactLog()
	r.checkRemoval()
}

// failBatches completes the batches of a task that was not applied as unknown. A membership change
// among them may be complete already.
func (t *applyTask) failBatches(why error) {
	for _, b := range t.ownBatches {
		if b != nil && !b.isDone() {
			t.r.finishBatch(b, unknown(t.r.group, why))
		}
	}
}

// ignoreWritten is a raftlog.Completion that does nothing. The log syncs writes with a Completion
// soon.
type ignoreWritten struct{}

func (ignoreWritten) Written(error) {}

// run applies the task's commands to the machine and wakes their clients. It leaves an error in
// t.err, and uses a as scratch space.
func (t *applyTask) run(a *applyBatch) {
	r := t.r
	a.reset(t)
	for i, e := range t.entries {
		if e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
			continue
		}
		if err := a.addEntry(e, t.ownBatch(i)); err != nil {
			t.err = fmt.Errorf("index %d: %w", e.GetIndex(), err)
			return
		}
	}
	last := t.entries[len(t.entries)-1]
	rows := t.configRows
	if len(a.rows) > 0 {
		rows = append(rows, a.rows...)
	}
	b := &t.batch
	*b = Batch{Index: last.GetIndex(), Term: last.GetTerm(), Commands: a.commands, Rows: rows, Alone: isStandalone(t.entries[0])}
	began := r.host.opts.Clock.Mono()
	if t.err = a.apply(r.sm, b); t.err != nil {
		return
	}
	took := r.host.opts.Clock.Mono() - began
	r.host.latency.recordApply(took)
	r.machineApplied.Store(last.GetIndex())
	for _, own := range t.ownBatches {
		if own != nil && own.count > 0 {
			if own.times != nil {
				own.times.apply = took
			}
			r.finishBatch(own, nil)
		}
	}
	r.appliedCommands.Add(uint64(len(a.commands)))
	r.host.stats.applied.Add(uint64(len(a.commands)))
}

// ownBatch returns the batch that this replica proposed as entries[i], or nil.
func (t *applyTask) ownBatch(i int) *batch {
	if t.ownBatches == nil {
		return nil
	}
	return t.ownBatches[i]
}
