package consensus

import (
	"fmt"
	"runtime/debug"
)

// A proposal passes from its client to the worker, the log's flusher, the worker and the client again. On a node that is not busy each of
// these steps wakes a thread, which costs more than its work. So the client of a group without followers takes the steps itself, like a
// backend in PostgreSQL's XLogFlush. Those who propose meanwhile share the next batch, which the worker drives.
//
// A group with followers gains little, since its messages wake threads anyway. And its clients must not wait for a stalled disk while
// another replica takes over.

// A driveState says whether a pass runs on a proposer's goroutine, which can flush the log afterwards.
type driveState uint8

const (
	notDriven driveState = iota
	canFlush
	mustFlush // a write has not woken the flusher
)

// wakeForProposal makes the replica propose its queue. It may wait for the log and apply the batch.
func (r *replica) wakeForProposal() {
	w, in, disk := r.worker, input{kind: inputPropose, h: r.host, r: r}, r.host.log.Disk()
	if !r.mayBeDriven() {
		w.post(in)
		return
	}
	w.postQuietly(in)
	if w.passFor(r, canFlush) == mustFlush {
		_ = disk.Flush() // the write gets the error too
		w.passFor(r, notDriven)
	}
}

func (r *replica) mayBeDriven() bool {
	if !r.waitsOnlyForLog() {
		return false
	}
	_, isFlushing := r.host.log.Disk().Progress()
	return !isFlushing && !rarely("leave a proposal to the worker")
}

// waitsOnlyForLog reports whether Options.ProposersFlush applies to the replica.
func (r *replica) waitsOnlyForLog() bool {
	pool := &r.worker.pool.opts
	return r.host.opts.ProposersFlush && !pool.Manual && pool.Charge == nil && !r.host.log.Disk().Inline() &&
		len(r.publishedConfig.Load().members) == 1
}

// lingerForCommands lets further commands join a batch that is about to be proposed. Without followers that is the only time at which they
// can: the group's next batch waits for the sync of this one. One group of a pass lingers for all.
func (r *replica) lingerForCommands() {
	w := r.worker
	if w.lingeredIn != w.passes && r.waitsOnlyForLog() && r.canPropose() && r.queuedCommands() > 0 {
		w.lingeredIn = w.passes
		w.lingering.Wait(r.queuedCommands)
	}
}

func (r *replica) queuedCommands() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.queue {
		n += b.count
	}
	return n
}

// postQuietly adds an input, for which the caller or the proposer of its write calls passFor.
func (w *worker) postQuietly(in input) {
	w.mu.Lock()
	w.inbox = append(w.inbox, in)
	w.mu.Unlock()
}

// passFor runs a pass on the caller's goroutine, if all of the worker's work is one input of r: the caller must not wait for other
// groups. Otherwise it wakes the worker. It returns the state after the pass.
func (w *worker) passFor(r *replica, state driveState) driveState {
	w.mu.Lock()
	isIdle := w.turn == nobodysTurn && len(w.inbox) > 0
	isAlone := isIdle && len(w.inbox) == 1 && w.inbox[0].r == r && !w.hasLaterWork()
	var in []input
	if isAlone {
		w.turn, in = proposersTurn, w.swapInbox()
		w.passes++
	}
	w.mu.Unlock()
	if !isAlone {
		if isIdle {
			w.signal()
		}
		return notDriven
	}
	defer crashOnPanic()
	w.drive = state
	w.passOver(in)
	state, w.drive = w.drive, notDriven
	w.endTurn()
	return state
}

// endTurn leaves the remaining work to the worker's goroutine.
func (w *worker) endTurn() {
	w.mu.Lock()
	hasWork := len(w.inbox) > 0 || w.hasLaterWork()
	w.turn = nobodysTurn
	w.mu.Unlock()
	if hasWork {
		w.signal()
	}
}

// crashOnPanic ends the process, as a panic of the worker's goroutine does. A proposer might recover, and leave a batch half applied.
func crashOnPanic() {
	if p := recover(); p != nil {
		text := fmt.Sprintf("%v\n\n%s", p, debug.Stack())
		go panic(text)
		select {}
	}
}
