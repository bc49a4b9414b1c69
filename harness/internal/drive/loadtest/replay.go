package loadtest

import (
	"context"
	"sync"
	"time"
)

// A Step is an operation of a recorded session.
type Step struct {
	// Session is its number. The steps of a session follow each other.
	Session int
	// Due is its intended start. It also waits for the previous step of its session.
	Due time.Duration
	// Kind is its index in the mix.
	Kind int
	// Do runs the step.
	Do func(ctx context.Context) error
	// IsLast says that no step of the session follows.
	IsLast bool
}

// Replay runs the steps of sessions, which next returns in the order in which they are due until it returns nil. Sessions do not
// wait for each other. Clients and Do of the workload have no effect, nor have the weights of its mix. Replay ends early if
// ctx ends, or with an overload if a step has waited longer than MaxWait. It returns when the running steps have ended.
func (w *Workload) Replay(ctx context.Context, next func() *Step) *Result {
	r := &replay{run: w.newRun("those before in the session"), queues: map[int]*queue{}}
	r.backlog = r.waitingSteps
	r.beginPhase(0)
	inTime := true
	for s := next(); s != nil && inTime; s = next() {
		q := r.queueOf(ctx, s.Session)
		a, ok := r.awaitArrival(ctx, s.Due)
		if !ok {
			break
		}
		a.step = s
		inTime = r.enqueue(q, a)
		if s.IsLast {
			q.close(false)
		}
	}
	r.current.result.Interrupted = ctx.Err() != nil
	open := r.openQueues()
	if waiting, due := r.backlog(); inTime && waiting > 0 && r.clock.Now()-due > maxFinalLag {
		r.checkBacklog(int64(waiting), int64(len(open)), r.clock.Now()-due)
	}
	for _, q := range open {
		r.countDropped(q.close(ctx.Err() != nil || r.dropsQueued))
	}
	return r.finish()[0]
}

// maxFinalLag is the maximum time by which queued operations may lag at the end of a recording, which can end at any moment.
const maxFinalLag = time.Second

// A replay has a queue and a client for each session.
type replay struct {
	*run
	mu     sync.Mutex
	queues map[int]*queue // of the sessions that are not over; guarded by mu
	idle   []*client      // whose sessions are over; guarded by mu. Each has buffers, and a log may have a session for each statement
}

// queueOf returns the queue of a session. For a new session it creates one, and starts a client's goroutine on it.
func (r *replay) queueOf(ctx context.Context, session int) *queue {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.queues[session]
	if q != nil {
		return q
	}
	q = newQueue()
	r.queues[session] = q
	var c *client
	if n := len(r.idle); n > 0 {
		c, r.idle = r.idle[n-1], r.idle[:n-1]
		c.queue = q
	} else {
		c = r.newClient(session, q)
	}
	r.clients.Go(func() {
		c.runOpenLoop(ctx)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.queues, session)
		r.idle = append(r.idle, c)
	})
	return q
}

// openQueues returns the queues of the sessions that are not over.
func (r *replay) openQueues() (all []*queue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range r.queues {
		all = append(all, q)
	}
	return all
}

// waitingSteps returns how many steps wait for those before them in their sessions, and when the first was due.
func (r *replay) waitingSteps() (waiting int, due time.Duration) {
	for _, q := range r.openQueues() {
		if n, first := q.waiting(); n > 0 {
			if waiting == 0 || first < due {
				due = first
			}
			waiting += n
		}
	}
	return waiting, due
}
