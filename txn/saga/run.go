package saga

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/txn"
)

// A run is the execution of a saga by this orchestrator. The goroutine of loop decides what to do next;
// concurrent steps have goroutines of their own.
type run struct {
	o  *Orchestrator
	id ID
	g  *graph

	stored   chan struct{} // closed when the saga is durable
	released chan struct{} // closed when the run has ended
	wake     chan struct{} // receives when the saga's rows have changed, or pauses are to end

	// mu guards the fields below. Only loop writes most of them, so it reads them without mu.
	mu    sync.Mutex
	h     *header // as last read or written; steps has newer records
	steps []stepProgress
	// unstored says that the saga has no header yet; the first step's transaction writes it. storeEarly says that the
	// first step has failed, so that the header is written without it.
	unstored, storeEarly bool
	// compensationUnsaved says that the saga compensates, but that the stored header still says Running.
	compensationUnsaved bool
	headerWriting       bool      // a running job writes the header
	retryNow            bool      // planJobs is to end all pauses
	err                 error     // why the run has ended before the saga
	txFailures          int       // failures in a row that are not due to a step
	headerRetryAt       time.Time // when to try again to write the header
	refreshedAt         time.Time // when the rows were last read
	idleRefreshes       int       // refreshes since the last notification

	waits bool // the run counts towards Options.Waiting, not Options.Limit; only loop uses it
}

// stepProgress is the state of a step in memory. Its record may be ahead of the stored one.
type stepProgress struct {
	record
	dirty           bool       // the record has a failed attempt that is not stored
	busy            bool       // a job of the step is running
	callRecorded    bool       // the stored state is Called or Parked; if state is Pending, the call had no effect yet
	unsaved         *record    // the next job must store this record
	deferredFailure *jobResult // the failure to handle when unsaved is stored
	failures        int        // in a row
	checks          int        // number of times that the outcome remained unknown
	firstAttempt    time.Time
	nextAttempt     time.Time // earliest time of the next job
}

func (o *Orchestrator) newRun(id ID, g *graph) *run {
	return &run{o: o, id: id, g: g, stored: make(chan struct{}), released: make(chan struct{}), wake: make(chan struct{}, 1)}
}

// loop runs the saga until it ends, another orchestrator takes it over, or this one is closed.
func (r *run) loop() {
	defer r.release()
	results := make(chan jobResult)
	var closing <-chan struct{} = r.o.stop
	for busy := 0; ; {
		jobs, wait, over := r.planJobs(busy)
		if over && busy == 0 {
			return
		}
		if len(jobs) > 0 && !r.acquireSlot() {
			for _, j := range jobs {
				r.handleResult(jobResult{job: j, outcome: retryLater, err: r.o.closeReason()})
			}
			continue
		}
		if busy == 0 && len(jobs) == 0 && wait >= minSlotlessWait {
			r.releaseSlot()
		}
		if len(jobs) == 1 && busy == 0 && wait == maxWait && r.isTransaction(jobs[0]) {
			r.handleResult(r.runJob(jobs[0])) // no event can require other work meanwhile, so no goroutine is needed
			continue
		}
		for _, j := range jobs {
			busy++
			go func() { results <- r.runJob(j) }()
		}
		stop, swap := closing, r.o.slotSwap
		if busy > 0 {
			stop = nil
		}
		if busy > 0 || r.waits {
			swap = nil
		}
		timer := time.NewTimer(wait)
		select {
		case res := <-results:
			busy--
			r.handleResult(res)
		case <-r.wake:
			r.idleRefreshes = 0
			r.refreshIfStored()
		case <-swap:
			r.waits = true
		case <-timer.C:
			r.refreshIfWaiting()
		case <-stop:
			closing = r.o.ctx.Done() // a record that is not stored yet may wait for its next attempt
		}
		timer.Stop()
	}
}

// release ends the run and frees its slot.
func (r *run) release() {
	r.mu.Lock()
	if r.err == nil && (r.unstored || !r.h.state.Finished()) {
		r.err = r.o.closeReason()
	}
	r.mu.Unlock()
	r.o.mu.Lock()
	delete(r.o.runs, r.id)
	r.o.mu.Unlock()
	if r.waits {
		<-r.o.waiting
	} else {
		<-r.o.slots
	}
	close(r.released)
}

// minSlotlessWait is the shortest wait for which a run gives up its slot.
const minSlotlessWait = 100 * time.Millisecond

// releaseSlot makes the run count towards Options.Waiting instead of Options.Limit, if the former is not exhausted.
func (r *run) releaseSlot() {
	if r.waits {
		return
	}
	select {
	case r.o.waiting <- struct{}{}:
		<-r.o.slots
		r.waits = true
	default:
	}
}

// acquireSlot waits until the run counts towards Options.Limit again. It returns false if the orchestrator is
// closing and no slot is free. If there is no free slot, it can swap with a run that has one but only waits. Without this
// swap, sagas could deadlock: those with slots may wait for a lock that this one holds.
func (r *run) acquireSlot() bool {
	if !r.waits {
		return true
	}
	select {
	case r.o.slots <- struct{}{}:
		<-r.o.waiting
	case r.o.slotSwap <- struct{}{}:
	case <-r.o.stop:
		select {
		case r.o.slots <- struct{}{}: // for a record that is not stored yet
			<-r.o.waiting
		default:
			return false
		}
	}
	r.waits = false
	return true
}

// notify makes loop read the saga's rows, and with retryNow end all pauses.
func (r *run) notify(retryNow bool) {
	r.mu.Lock()
	r.retryNow = r.retryNow || retryNow
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// refreshIfWaiting reads the saga's rows if a step is parked, stuck, or in a long pause. An operator may have
// resolved the step or aborted the saga through another orchestrator.
func (r *run) refreshIfWaiting() {
	for i := range r.steps {
		if p := &r.steps[i]; (p.state == Parked || p.state == Stuck || time.Until(p.nextAttempt) > 0) && time.Since(r.refreshedAt) >= r.refreshInterval() {
			r.refreshIfStored()
			r.idleRefreshes++
			return
		}
	}
}

// refreshIfStored refreshes the run unless the saga has no rows yet. A header found then could be one that a
// job of this run has just written.
func (r *run) refreshIfStored() {
	if !r.unstored {
		r.refresh()
	}
}

// refreshInterval returns the interval between two reads of the saga's rows. It doubles with each read since
// the last notification, up to 16 times Options.Scan.
func (r *run) refreshInterval() time.Duration {
	d := r.o.opts.Scan
	if d <= 0 {
		d = r.o.opts.Lease
	}
	return d << min(r.idleRefreshes, 4)
}

// A jobOutcome says how a job ended.
type jobOutcome byte

const (
	committed  jobOutcome = iota // the transaction has committed
	answered                     // the call has happened; its result is not stored yet
	unknown                      // the outcome of the call is unknown
	failed                       // the action has failed without effect
	retryLater                   // the job has failed without effect, for a reason other than its action
	stale                        // the job had no effect, because the saga's rows have changed
	inDoubt                      // it is unknown whether the transaction has committed
)

// A jobResult is the outcome of a job.
type jobResult struct {
	*job
	outcome jobOutcome
	record  record
	written *header // nil if the transaction did not write the header
	err     error
}

// handleResult updates the progress of a step with the result of its job, and schedules retries. After a stale result it reads
// the saga's rows again, and it resolves a transaction that is in doubt.
func (r *run) handleResult(res jobResult) {
	r.mu.Lock()
	var p *stepProgress
	if res.step >= 0 {
		p = &r.steps[res.step]
		p.busy = false
	}
	if res.header != nil {
		r.headerWriting = false
	}
	now := time.Now()
	end := res.outcome
	if p != nil && p.rev != res.base.rev && (end == answered || end == unknown || end == failed) {
		end = stale // an operator has changed the step in the meantime
	}
	switch end {
	case committed:
		r.handleCommitted(p, &res, now)
	case answered:
		p.unsaved = &res.record
	case unknown:
		p.note, p.checks = errorNote(res.err), p.checks+1
		p.nextAttempt = now.Add(r.retryPolicy(res.step, res.undo).backoff(p.checks, rand.Float64()))
		if p.state != Parked {
			p.unsaved = &record{undo: res.undo, state: Parked, attempts: res.attempt, note: p.note, output: p.output, locks: p.locks}
			p.nextAttempt = now
		}
	case failed:
		if res.kind != checkOutcome || res.base.state != Parked {
			r.handleFailure(p, &res, now)
			break
		}
		// An operator can resolve the step until the new record is stored, so the failure is handled after that.
		p.nextAttempt, p.deferredFailure = now, &res
		p.unsaved = &record{undo: res.undo, state: Pending, attempts: res.attempt, note: errorNote(res.err), output: p.output, locks: p.locks}
	case retryLater:
		r.o.opts.Logger.Info("saga: attempt failed, will retry", "saga", r.id, "error", res.err)
		r.txFailures++
		pause := now.Add((&Retry{Initial: time.Millisecond, Max: time.Second}).backoff(r.txFailures, rand.Float64()))
		r.headerRetryAt = pause
		if p != nil {
			p.nextAttempt = pause
		}
	}
	r.mu.Unlock()
	switch end {
	case stale:
		r.refresh()
	case inDoubt:
		r.resolveInDoubt(res.err)
		r.clearUnsentCall(&res)
	}
}

// clearUnsentCall makes a step Pending again if the transaction in doubt was the one that records the
// intention to call. This run knows that it has not made the call, so the outcome of the call is not in
// doubt.
func (r *run) clearUnsentCall(res *jobResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if res.kind != writeRecord || res.job.record.state != Called || r.err != nil {
		return
	}
	if p := &r.steps[res.step]; p.state == Called && p.rev == res.base.rev+1 {
		p.state = Pending
	}
}

// handleCommitted adopts the step record and the header that a job has committed, and handles a deferred failure. p is
// nil for a job without a step. The first header closes r.stored.
func (r *run) handleCommitted(p *stepProgress, res *jobResult, now time.Time) {
	r.txFailures = 0
	if p != nil {
		if no := p.deferredFailure; no != nil {
			defer r.handleFailure(p, no, now)
		}
		*p = stepProgress{record: res.record, callRecorded: p.callRecorded, failures: p.failures, firstAttempt: p.firstAttempt}
		switch res.record.state {
		case Pending:
			p.callRecorded = false
		case Called:
			p.state, p.callRecorded = Pending, true // the next job makes the call
		case Parked:
			p.nextAttempt = now.Add(r.retryPolicy(res.step, res.undo).backoff(1, rand.Float64()))
		case Finished:
			*p = stepProgress{record: res.record}
		}
	}
	if res.written == nil || res.written.token != r.h.token {
		return // the header was not written, or resolveInDoubt has read a newer one
	}
	for i := range r.steps {
		if q := &r.steps[i]; q != p && q.dirty && q.rev+1 == res.written.steps[i].rev {
			q.rev, q.dirty = q.rev+1, false
		}
	}
	r.h, r.compensationUnsaved = res.written, false
	if r.unstored {
		r.unstored = false
		close(r.stored)
	}
}

// handleFailure schedules the retry of a failed step. If the failure is final, the saga compensates, or the
// step is stuck if it must be done.
func (r *run) handleFailure(p *stepProgress, res *jobResult, now time.Time) {
	if p.failures++; p.firstAttempt.IsZero() {
		p.firstAttempt = now
	}
	p.attempts, p.note, p.dirty, p.undo, p.state = res.attempt, errorNote(res.err), true, res.undo, Pending
	r.storeEarly = true
	retry := r.retryPolicy(res.step, res.undo)
	var forever permanent
	switch {
	case !errors.As(res.err, &forever) && !isPermanent(res.err) &&
		(retry.Attempts == 0 || p.failures < retry.Attempts) && (retry.Deadline == 0 || now.Sub(p.firstAttempt) < retry.Deadline):
		p.nextAttempt = now.Add(retry.backoff(p.failures, rand.Float64()))
	case res.undo || r.g.fromPivot[res.step] && res.step != r.g.pivot:
		p.unsaved = &record{undo: res.undo, state: Stuck, attempts: p.attempts, note: p.note, output: p.output, locks: p.locks}
		r.o.opts.Logger.Warn("saga: step is stuck until Retry", "saga", r.id, "step", r.g.steps[res.step].Name, "error", res.err)
	default:
		p.state = Failed
		if r.h.state == Running {
			h := *r.h
			h.state, h.cause, h.failed = Compensating, p.note, r.g.steps[res.step].Name
			r.h, r.compensationUnsaved = &h, true
		}
	}
}

// isPermanent reports whether an error would recur in every retry.
func isPermanent(err error) bool {
	var a *txn.AbortedError
	var in *InputError
	return errors.As(err, &a) && !a.Retry() || errors.As(err, &in) || errors.Is(err, txn.ErrTooLarge)
}

// retryPolicy returns the Retry of a step or of its compensation.
func (r *run) retryPolicy(step int, undo bool) *Retry {
	if undo {
		return &r.g.steps[step].UndoRetry
	}
	return &r.g.steps[step].Retry
}
