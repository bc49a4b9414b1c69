package consensus

import (
	"fmt"

	"go.etcd.io/raft/v3"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// destroy stops the replica, fails its pending calls and writes a tombstone to the log. done is
// called when the tombstone is durable. The machine is deleted afterwards. If the replica is already destroyed or closed,
// done gets ErrNoReplica at once.
func (r *replica) destroy(done raftlog.Completion) {
	if r.destroyed || (r.stopped && r.failed.Load() == nil) {
		done.Written(rejected(r.group, ErrNoReplica))
		return
	}
	r.host.destroying.Store(r.group, struct{}{})
	r.hostWorker.removeReplica(r)
	r.failPending(ErrClosed, true)
	r.hostWorker.destroying[r] = struct{}{}
	r.destroyed = true
	r.machineUsers++
	r.log.Destroy(&tombstone{r: r, done: done})
	r.hostWorker.scheduleLogFlush()
}

// fail logs err, stops the replica and fails its pending calls, after an error of its machine or a message that contradicts
// its state. A failed call of the machine cannot be repeated, because it is unknown which part of the batch took effect. The
// node's other groups continue. Log and machine stay as they are, so a restart after the cause is fixed resumes from what
// the machine has stored. It does nothing if the replica has stopped already.
func (r *replica) fail(err error) {
	if r.stopped {
		return
	}
	err = fmt.Errorf("consensus: group %d: %w", r.group, err)
	r.host.logger.Error("consensus: replica stopped; fix the cause and restart the node, or replace the replica", "group", uint64(r.group), "err", err)
	r.host.stats.failures.Add(1)
	r.failed.Store(&err)
	r.halt()
	r.failPending(fmt.Errorf("%w: %w", ErrClosed, err), true)
}

// halt stops the replica: a leader steps down, and read-ahead windows and an unsent snapshot view
// are released. The group's configuration does not change.
func (r *replica) halt() {
	if r.stopped {
		return
	}
	if r.quiesced.Swap(false) {
		r.emitQuiesceEvent(EventWake)
	}
	if r.role == raft.StateLeader {
		r.stepDown() // a quiesced group would not notice
	}
	r.leader.Store(0)
	r.dropReadAhead()
	if v := r.releaseView(); v != nil {
		r.runInBackground("close view", v.Close, nil)
	}
	r.stopped = true
}

// A tombstone is the log write that destroys a replica. The machine is removed after it. In the
// other order a power failure in between would leave a truncated log without the state that was
// truncated.
type tombstone struct {
	r    *replica
	done raftlog.Completion
}

// Written implements raftlog.Completion. It lets the machine be deleted, or fails the host if the write failed, and
// then calls t.done.
func (t *tombstone) Written(err error) {
	r := t.r
	r.runOnWorker(func() {
		if err != nil {
			r.host.fail(fmt.Errorf("consensus: group %d: write tombstone: %w", r.group, err))
			return
		}
		r.releaseMachine()
	})
	t.done.Written(err)
}

// beginStaging reserves the replica for receiving a snapshot, and keeps its machine open until
// releaseMachine. It returns false if the replica has stopped or is receiving another snapshot. It
// must not be called on the worker.
func (r *replica) beginStaging() bool {
	ok := false
	c := &call{done: make(chan struct{}), fn: func() {
		if ok = !r.stopped && !r.staging; ok {
			r.staging = true
			r.machineUsers++
		}
	}}
	r.worker.post(input{kind: inputCall, h: r.host, msg: c})
	select {
	case <-c.done:
		return ok
	case <-r.host.ctx.Done():
		return false
	}
}

// releaseMachine ends one background use of the machine. After the last one, the machine of a
// destroyed replica is deleted.
func (r *replica) releaseMachine() {
	r.machineUsers--
	if r.destroyed && r.machineUsers == 0 {
		r.scheduleMachineDestroy()
	}
}

// runOnWorker runs fn on the worker without waiting, even if the replica has stopped.
func (r *replica) runOnWorker(fn func()) {
	r.worker.postDeferred(input{kind: inputCall, h: r.host, msg: &call{fn: fn, done: make(chan struct{})}})
}

// runInBackground calls work, which uses the machine and may wait for a disk, on a new goroutine, and logs its error
// under the name what. The callback then, if not nil, runs afterwards on the worker. The machine stays open until
// work is done. If the host is stopping, Host.stop calls work, and the callback is dropped.
func (r *replica) runInBackground(what string, work func() error, then func()) {
	do := func() error {
		if err := work(); err != nil {
			r.host.logger.Warn("consensus: "+what+" failed", "group", uint64(r.group), "err", err)
		}
		return nil
	}
	if r.host.stopping.Load() {
		r.hostWorker.stopTasks = append(r.hostWorker.stopTasks, do)
		return
	}
	r.machineUsers++
	r.host.wg.Go(func() {
		_ = do()
		r.runOnWorker(func() {
			if then != nil {
				then()
			}
			r.releaseMachine()
		})
	})
}

// scheduleMachineDestroy destroys the machine in the background, because the worker must not wait
// for a disk. If the host is stopping, Host.stop does it. A manual host does it at once.
func (r *replica) scheduleMachineDestroy() {
	if r.host.stopping.Load() {
		return
	}
	delete(r.hostWorker.destroying, r)
	if r.host.opts.Manual {
		r.destroyMachine()
		return
	}
	r.host.wg.Go(r.destroyMachine)
}

// destroyMachine deletes the machine and allows a new replica of the group on this node. It only
// logs a failure.
func (r *replica) destroyMachine() {
	if err := r.sm.Destroy(); err != nil {
		// The tombstone is durable; the next Create removes the rest.
		r.host.logger.Error("consensus: deleting a removed replica's state machine failed; the group's next replica on this node deletes it", "group", uint64(r.group), "err", err)
	}
	r.host.destroying.Delete(r.group)
}

// close stops the replica because the host stops, and fails its pending calls. It returns the functions that close its
// snapshot view and its machine, for the caller to run.
func (r *replica) close() []func() error {
	var rest []func() error
	if v := r.releaseView(); v != nil {
		rest = append(rest, v.Close)
	}
	r.stopped = true
	r.failPending(ErrClosed, true)
	return append(rest, r.sm.Close)
}

// failPending completes all calls that clients wait for with the cause why: as rejected if they never reached Raft,
// else as unknown. It also gives up the lease. onWorker says that the caller is the worker, or that the worker has
// stopped; otherwise failWorkerPending is posted to the worker.
func (r *replica) failPending(why error, onWorker bool) {
	r.mu.Lock()
	r.stopErr = why
	queue, reads := r.queue, r.nextRead
	r.queue, r.nextRead = nil, nil
	r.mu.Unlock()
	for _, b := range queue {
		r.finishBatch(b, rejected(r.group, why))
	}
	if reads != nil {
		reads.finish(rejected(r.group, why))
	}
	r.leaseSupport.Store(nil)
	r.leading.Store(false)
	if onWorker {
		r.failWorkerPending(why)
		return
	}
	r.runOnWorker(func() { r.failWorkerPending(why) })
}

// failWorkerPending is the part of failPending for the worker's state: batches and reads in progress,
// the membership change and the leadership transfer.
func (r *replica) failWorkerPending(why error) {
	r.leader.Store(0) // it no longer hears of a leader, and may have been the leader
	for _, list := range [][]*batch{r.proposed, r.inflight} {
		for _, b := range list {
			r.finishBatch(b, unknown(r.group, why))
		}
	}
	r.proposed, r.inflight = nil, nil
	if r.reads.round != nil {
		r.reads.round.finish(rejected(r.group, why))
		r.reads.round = nil
	}
	for _, round := range r.reads.waitingForApply {
		round.finish(rejected(r.group, why))
	}
	r.reads.waitingForApply = nil
	if r.change != nil && !r.change.batch.isDone() { // its entry was given to an applyTask
		r.change.batch.finish(unknown(r.group, why))
	}
	r.change = nil
	if r.transfer != nil {
		r.transfer.finish(unknown(r.group, why))
		r.transfer = nil
	}
}
