package consensus

import (
	"fmt"

	"go.etcd.io/raft/v3"
)

// proposeBatches proposes the queued batches, each as one entry. A batch waits until the replica's previous batch is
// durable locally, so the latency of the log sets the size of the batches, and a slow network is filled with as many
// batches as the log can write in a round trip. Full batches do not wait: they cannot grow, and a disk writes several
// at once in little more time than one. delayBatch and awaitsQuorum make exceptions. A replica that is not the leader rejects
// its queue instead.
func (r *replica) proposeBatches() {
	if r.role != raft.StateLeader {
		r.batchDelay = batchDelay{}
		r.rejectQueue()
		return
	}
	if r.delayBatch() {
		return
	}
	r.lingerForCommands()
	for r.canPropose() {
		hasProposed := r.proposeNext()
		r.times.isBlocked = false
		if !hasProposed {
			return
		}
	}
	r.times.isBlocked = true
}

// proposeNext gives the oldest queued batch to Raft. It returns false if there is none.
func (r *replica) proposeNext() bool {
	b := r.dequeue()
	if b == nil {
		return false
	}
	r.resumeTicking()
	r.idleTicks = 0
	if b.times != nil {
		r.noteProposed(b.times)
	}
	if err := r.rn.Propose(b.seal()); err != nil {
		r.finishBatch(b, rejected(r.group, fmt.Errorf("raft: %w", err)))
		return true
	}
	r.proposed = append(r.proposed, b)
	r.recycleBuffer(b) // Raft has copied it
	r.handleReady()
	return true
}

// flushQueue gives the batches that are queued now to Raft, without waiting for the log.
func (r *replica) flushQueue() {
	r.mu.Lock()
	n := len(r.queue)
	r.mu.Unlock()
	for ; n > 0 && r.proposeNext(); n-- {
	}
}

// maxUnstable bounds the batches not yet durable locally if all but the last are full. With batches
// of 256 KiB it matches what the log puts into one of its frames.
const maxUnstable = 4

// canPropose reports whether the oldest queued batch may be proposed: no earlier one waits for the local log or a near quorum, or it
// is full and fewer than maxUnstable wait.
func (r *replica) canPropose() bool {
	n := r.unstable + len(r.proposed)
	if n == 0 && !r.awaitsQuorum() {
		return true
	}
	if n >= maxUnstable {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.queue) > 1 // the oldest is full, or it would be the only one
}

// countWokenClients adds the commands of the applied batches to the number of clients woken in this
// pass, for delayBatch.
func (r *replica) countWokenClients(own []*batch) {
	if r.completedPass != r.worker.passes {
		r.completedPass, r.batchDelay.woken = r.worker.passes, 0
	}
	for _, b := range own {
		if b != nil {
			r.batchDelay.woken += int32(b.count)
		}
	}
}

// maxDelayPasses bounds the passes for which a batch is delayed.
const maxDelayPasses = 8

// A batchDelay delays a batch for some passes so that more commands join it.
type batchDelay struct {
	lastPass uint64 // the latest pass of the delay
	passes   int32  // number of passes so far, 0: no delay
	waiting  int32  // commands queued in lastPass
	target   int32  // number of commands to wait for
	woken    int32  // commands completed in replica.completedPass, 0: the delay is over
}

// delayBatch reports whether the queued commands wait for the next pass, and schedules that pass.
// They wait while the clients that the last batch woke are expected to propose again. In a closed
// loop they do so at once, but would miss this batch; the clients would split into groups that take
// turns, each with smaller entries. The delay ends when all of them have proposed, when a pass
// brings no further command, or after maxDelayPasses: if batches complete in every pass, waiting
// longer would drain the pipeline.
func (r *replica) delayBatch() bool {
	now, d := r.worker.passes, &r.batchDelay
	if d.woken == 0 || d.passes == 0 && now-r.completedPass > maxDelayPasses {
		return false
	}
	r.mu.Lock()
	n := int32(0)
	if len(r.queue) > 0 {
		n = int32(r.queue[0].count)
		r.queued = true // the next pass drains this replica anyway
	}
	r.mu.Unlock()
	if n == 0 {
		return false
	}
	if d.passes == 0 {
		d.target = d.woken
		if now == r.completedPass {
			d.target += n // these were queued before
		}
	}
	if n >= d.target || d.passes == maxDelayPasses || d.passes > 0 && d.lastPass == now-1 && n <= d.waiting {
		d.woken, d.passes = 0, 0
		return false
	}
	d.passes, d.lastPass, d.waiting = d.passes+1, now, n
	r.worker.nextPass = append(r.worker.nextPass, r)
	return true
}

// dequeue takes the oldest batch. If there is none, the next command wakes the worker again.
func (r *replica) dequeue() *batch {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		r.queued = false
		return nil
	}
	b := r.queue[0]
	r.queue = withoutFirst(r.queue)
	return b
}

// maxSpareBatch bounds the buffer that an idle replica keeps.
const maxSpareBatch = 64 << 10

// recycleBuffer keeps the buffer of a proposed batch for the next one, unless it is too large.
func (r *replica) recycleBuffer(b *batch) {
	buf := b.buf
	b.buf = nil
	if cap(buf) > maxSpareBatch {
		return
	}
	r.mu.Lock()
	r.spareBatch = buf
	r.mu.Unlock()
}

// rejectQueue rejects the queued batches, which never reached Raft.
func (r *replica) rejectQueue() {
	for b := r.dequeue(); b != nil; b = r.dequeue() {
		r.finishBatch(b, r.notLeaderError())
	}
}
