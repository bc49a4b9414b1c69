package saga

import (
	"time"
)

// A job is the next piece of work for one step. It takes at most one transaction.
type job struct {
	step    int // -1: the job only writes the header
	undo    bool
	kind    jobKind
	base    record // the step's record before the job
	record  record // the record that a writeRecord job stores
	attempt int
	// isRetry marks a call that failed before. Since the intention to call was stored, the saga may have begun to
	// compensate, or another orchestrator may have taken it over.
	isRetry bool
	outputs [][]byte
	input   []byte
	at      []string // key prefix of each step's row, nil if all are at home

	token         uint64  // the transaction fails unless the stored header has this token
	expectedState State   // and this state
	start         bool    // the job creates the header, and fails if there is one
	finish        bool    // the saga ends with this job
	header        *header // if not nil, the transaction also writes this header
}

// A jobKind says what a job does.
type jobKind byte

const (
	runAction    jobKind = iota // execute Do or Undo
	checkOutcome                // ask the step's check for the outcome of a call
	writeRecord                 // store a record or the header
)

// maxWait is how long a run waits if it expects no event.
const maxWait = time.Hour

// planJobs returns the jobs that can start now, and marks their steps as busy. wait is how long to wait for an event
// before the next call. busy is the number of running jobs. over reports that the run has nothing more to do: it has
// failed, the saga has ended, or the orchestrator is closing.
func (r *run) planJobs(busy int) (jobs []*job, wait time.Duration, over bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil || r.h.ended != 0 || r.o.ctx.Err() != nil {
		return nil, maxWait, true
	}
	select {
	case <-r.o.stop:
		over = true // except for records that are not stored yet
	default:
	}
	now := time.Now()
	wait = maxWait
	clean := r.withoutEffects(-1)
	for i := range r.steps {
		p := &r.steps[i]
		if r.retryNow {
			p.nextAttempt = time.Time{}
		}
		if p.busy || over && p.unsaved == nil {
			continue
		}
		j := r.nextJob(i, clean)
		if p.state == Parked || p.state == Stuck {
			wait = min(wait, r.refreshInterval())
		}
		if j == nil {
			continue
		}
		if over = false; p.nextAttempt.After(now) {
			wait = min(wait, p.nextAttempt.Sub(now), r.refreshInterval())
			continue
		}
		jobs = append(jobs, j)
	}
	r.retryNow = false
	if over {
		return nil, maxWait, true
	}
	if len(jobs) == 0 && busy == 0 && r.headerDue(clean) {
		if d := r.headerRetryAt.Sub(now); d > 0 {
			return nil, d, false
		}
		jobs = append(jobs, &job{step: -1, kind: writeRecord})
	}
	return r.prepareJobs(jobs, busy, clean), wait, false
}

// nextJob returns the next job of a step, nil if the step has to wait. clean comes from withoutEffects.
func (r *run) nextJob(i int, clean []bool) *job {
	p, s := &r.steps[i], &r.g.steps[i]
	undo := p.undo || p.state == Finished
	action := &s.Do
	if undo {
		action = &s.Undo
	}
	j := &job{step: i, undo: undo}
	switch {
	case p.unsaved != nil:
		j.kind, j.record, j.undo = writeRecord, *p.unsaved, p.unsaved.undo
		return j
	case p.state == Called || p.state == Parked:
		if action.check != nil {
			j.kind = checkOutcome
			return j
		}
		if p.state == Called {
			j.kind, j.record = writeRecord, p.record
			j.record.state, j.record.note = Parked, "its answer was lost"
			return j
		}
		return nil
	case undo && !r.canCompensate(i, clean), !undo && !r.canStart(i):
		return nil
	case action.call != nil && !(p.callRecorded && undo == p.undo):
		j.kind, j.record = writeRecord, p.record
		j.record.undo, j.record.state = undo, Called
		if !p.undo && undo {
			j.record.attempts = 0
		}
	}
	return j
}

// canStart reports whether a step can be executed: the saga is not compensating, and all predecessors are
// done.
func (r *run) canStart(i int) bool {
	if r.h.state != Running || r.steps[i].state != Pending {
		return false
	}
	for _, j := range r.g.predecessors[i] {
		if !r.isDone(j) {
			return false
		}
	}
	return true
}

// canCompensate reports whether a step's Undo can start: the saga compensates, the step is done and has an Undo, and no
// successor has effects left.
func (r *run) canCompensate(i int, clean []bool) bool {
	p := &r.steps[i]
	if r.h.state != Compensating || r.g.steps[i].NoUndo || p.undo != (p.state == Pending) {
		return false
	}
	for _, j := range r.g.successors[i] {
		if !clean[j] {
			return false
		}
	}
	return true
}

// isDone reports whether a step is done and its compensation has not begun.
func (r *run) isDone(i int) bool { return !r.steps[i].undo && r.steps[i].state == Finished }

// withoutEffects returns, by step, whether neither the step nor any that depends on it has effects left to
// compensate. It assumes that the compensation of step compensated is complete, unless that is -1.
func (r *run) withoutEffects(compensated int) []bool {
	clean := make([]bool, len(r.steps))
	for n := len(r.g.order) - 1; n >= 0; n-- {
		i := r.g.order[n]
		p := &r.steps[i]
		switch {
		case i == compensated:
			clean[i] = true
		case p.busy || p.unsaved != nil:
		case p.undo:
			clean[i] = p.state == Finished
		case p.state == Pending || p.state == Failed:
			clean[i] = true
		case p.state == Finished && r.g.steps[i].NoUndo:
			clean[i] = true
			for _, j := range r.g.successors[i] {
				clean[i] = clean[i] && clean[j]
			}
		}
	}
	return clean
}

// completeAfter reports whether the saga has no steps left to execute or compensate once the given one
// succeeds; -1 stands for the present state.
func (r *run) completeAfter(step int, clean []bool) bool {
	if r.h.state == Compensating {
		if step >= 0 {
			clean = r.withoutEffects(step)
		}
		for _, ok := range clean {
			if !ok {
				return false
			}
		}
		return true
	}
	for i := range r.steps {
		if i != step && !r.isDone(i) {
			return false
		}
	}
	return true
}

// headerDue reports whether the header needs a transaction of its own: to store that the saga compensates, to store a
// new saga early, or to end the saga.
func (r *run) headerDue(clean []bool) bool {
	return r.compensationUnsaved || r.unstored && r.storeEarly || r.completeAfter(-1, clean)
}

// prepareJobs fills in the jobs that can start now, including the header that one of them may have to write, and
// marks their steps as busy. It returns those jobs. After one that writes the header it leaves out further transactions, and
// it returns none while an earlier job still writes the header.
func (r *run) prepareJobs(jobs []*job, busy int, clean []bool) []*job {
	if r.headerWriting {
		return nil
	}
	alone := len(jobs) == 1 && busy == 0
	out := jobs[:0]
	for _, j := range jobs {
		commits := r.isTransaction(j)
		if commits && r.headerWriting {
			continue
		}
		// A step that completes while the saga compensates must still be compensated, so it does not end the saga.
		ends := (j.kind == runAction || j.record.state == Finished) && j.undo == (r.h.state == Compensating)
		j.finish = alone && commits && (j.step < 0 || ends) && r.completeAfter(j.step, clean)
		j.token, j.expectedState, j.start = r.h.token, r.h.state, r.unstored
		if r.compensationUnsaved {
			j.expectedState = Running
		}
		if commits && (r.unstored || r.compensationUnsaved || j.finish || j.step < 0) {
			j.header = r.nextHeader(j.finish)
			r.headerWriting = true
		}
		r.fillJob(j)
		out = append(out, j)
	}
	return out
}

// isTransaction reports whether a job runs a transaction rather than a call or a check.
func (r *run) isTransaction(j *job) bool {
	return j.kind == writeRecord || j.kind == runAction && r.action(j).data != nil
}

// action returns the action that a job executes.
func (r *run) action(j *job) *Action {
	if j.undo {
		return &r.g.steps[j.step].Undo
	}
	return &r.g.steps[j.step].Do
}

// fillJob copies to a job what it needs of the saga, and marks its step as busy.
func (r *run) fillJob(j *job) {
	j.input, j.at = r.h.input, r.h.at
	if j.step < 0 {
		return
	}
	p := &r.steps[j.step]
	p.busy, j.base, j.attempt, j.isRetry = true, p.record, p.attempts+1, p.failures > 0
	if j.undo && !p.undo {
		j.attempt = 1
	}
	if j.kind == writeRecord {
		return
	}
	if p.firstAttempt.IsZero() {
		p.firstAttempt = time.Now()
	}
	j.outputs = make([][]byte, len(r.steps))
	for i := range r.steps {
		if i == j.step || r.g.ancestors[j.step][i] {
			j.outputs[i] = r.steps[i].output
		}
	}
}

// nextHeader returns a copy of the header with the latest records of all steps. With finish, its state is Done or
// Compensated.
func (r *run) nextHeader(finish bool) *header {
	h := *r.h
	h.steps = make([]record, len(r.steps))
	for i := range r.steps {
		p := &r.steps[i]
		h.steps[i] = p.record
		switch open := p.busy || p.unsaved != nil; {
		case open && p.callRecorded && p.state == Pending:
			h.steps[i].state = Called // the intention to call may be stored in the header alone
		case p.dirty && !open:
			h.steps[i].rev++
		}
	}
	if finish {
		h.state = Done
		if r.h.state == Compensating {
			h.state = Compensated
		}
	}
	return &h
}
