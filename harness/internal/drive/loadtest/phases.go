package loadtest

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Phase is a part of a run with its own schedule.
type Phase struct {
	Schedule load.Schedule
	Length   time.Duration
}

// RunPhases runs consecutive phases without a pause: operations that are still queued at the end of a phase add to the load of the next.
// Each phase that began has a result, with the operations that were due in it.
func (w *Workload) RunPhases(ctx context.Context, phases ...Phase) []*Result {
	r := w.newRun("a client")
	for _, phase := range phases {
		r.end += phase.Length
	}
	r.beginPhase(0)
	r.startClients(ctx)
	begin := time.Duration(0)
	for i, phase := range phases {
		if i > 0 {
			r.beginPhase(begin)
		}
		if !r.generateArrivals(ctx, phase, w.Seed+uint64(i)) {
			break
		}
		begin += phase.Length
	}
	r.countDropped(r.queue.close(ctx.Err() != nil || r.dropsQueued))
	return r.finish()
}

// startClients starts the clients of the run's queue.
func (r *run) startClients(ctx context.Context) {
	for id := range r.Clients {
		c := r.newClient(id, r.queue)
		r.clients.Go(func() { c.runOpenLoop(ctx) })
	}
}

// A phaseState has the measurements of a phase.
type phaseState struct {
	begin        time.Duration   // on the run's clock
	kinds        []*measure.Pool // watched
	sparse       sparseKinds
	lag          measure.Pool
	result       *Result      // owned by the generator until the run ends
	pending      atomic.Int64 // operations that are due and not over
	lastEvent    atomic.Int64 // the time at which one was over, or the last was due
	isGenerating atomic.Bool  // more operations will be due
	dropped      atomic.Int64
	skipped      atomic.Int64
	// Why operations were dropped after the schedule had ended.
	interruptedLate, overloadedLate atomic.Bool

	// Owned by the goroutine that cuts slices.
	slices   []Slice
	sliceEnd time.Duration // the end of the last slice
	isFinal  bool          // no slice will follow

	mu     sync.Mutex
	errors errorkinds.Counts // guarded by mu
}

// beginPhase makes a new phase the current one. begin is its start on the run's clock. The first call starts the
// goroutine that cuts slices.
func (r *run) beginPhase(begin time.Duration) {
	p := &phaseState{begin: begin, sliceEnd: begin, result: &Result{}}
	p.sparse.kinds = make([]sparseKind, max(r.Mix.Len()-pooledKinds, 0))
	for range min(r.Mix.Len(), pooledKinds) {
		pool := new(measure.Pool)
		pool.Watch()
		p.kinds = append(p.kinds, pool)
	}
	p.isGenerating.Store(true)
	if r.current == nil {
		r.slicer.Go(r.cutSlices)
	} else {
		r.current.isGenerating.Store(false)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phases, r.current = append(r.phases, p), p
}

// generateArrivals puts the operations of a phase on the queue when they are due, and then checks the backlog. It
// returns false if ctx has ended, or if an operation has waited longer than MaxWait.
func (r *run) generateArrivals(ctx context.Context, phase Phase, seed uint64) bool {
	p, next := r.current, phase.Schedule.Starts(phase.Length, seed)
	isComplete := func() bool { return r.PerClient > 0 && p.result.Offered == r.PerClient*int64(r.Clients) }
	for due := next(); due < phase.Length && !isComplete(); due = next() {
		a, ok := r.awaitArrival(ctx, p.begin+due)
		if !ok {
			break
		}
		if !r.enqueue(r.queue, a) {
			return false
		}
	}
	if p.result.Interrupted = ctx.Err() != nil; !p.result.Interrupted && !isComplete() {
		p.result.Scheduled = phase.Length
	}
	// The backlog at the last arrival shows whether the clients have kept up.
	waiting, oldest := r.queue.waiting()
	r.checkBacklog(int64(waiting), int64(r.Clients), r.clock.Now()-oldest)
	return !p.result.Interrupted
}

// enqueue puts an operation on a queue. If the oldest one there has waited longer than MaxWait, it records an overload
// instead and returns false.
func (r *run) enqueue(q *queue, a arrival) bool {
	result := r.current.result
	result.Scheduled = a.due - r.current.begin
	if n, oldest := q.waiting(); n > 0 && a.offered-oldest > r.maxWait() {
		result.Overloaded = fmt.Sprintf("after %v an operation had waited %v for %s, and %d others with it",
			a.offered.Round(time.Millisecond), (a.offered - oldest).Round(time.Millisecond), r.waitsFor, r.waiting.Load()-1)
		r.dropsQueued = true
		return false
	}
	r.offer(q, a)
	return true
}

// offer puts an operation on a queue, and counts it in the current phase.
func (r *run) offer(q *queue, a arrival) {
	result := r.current.result
	a.phase = r.current
	a.phase.pending.Add(1)
	a.phase.lastEvent.Store(int64(a.offered))
	result.Offered++
	result.MaxWaiting = max(result.MaxWaiting, r.waiting.Add(1))
	q.push(a)
}

// defaultMaxWait is the longest wait for a client in a system that is not overloaded.
const defaultMaxWait = 10 * time.Second

func (w *Workload) maxWait() time.Duration { return cmp.Or(w.MaxWait, defaultMaxWait) }

// checkBacklog records an overload in the current phase's result if too many operations are queued at its end. If the
// oldest has waited longer than defaultMaxWait, the queued ones are dropped when the run ends.
func (r *run) checkBacklog(waiting, clients int64, longest time.Duration) {
	result := r.current.result
	r.dropsQueued = false
	if waiting > clients && float64(waiting) > maxBacklogShare*float64(result.Offered) {
		result.Overloaded = fmt.Sprintf("%d of %d operations were waiting for %s at the end, the oldest for %v", waiting, result.Offered, r.waitsFor, longest.Round(time.Millisecond))
		r.dropsQueued = longest > defaultMaxWait
	}
}

// maxBacklogShare is the share of all operations that may be queued when the last one is due.
const maxBacklogShare = 0.05

// countDropped counts operations that no client will begin.
func (r *run) countDropped(all []arrival) {
	for _, a := range all {
		a.phase.dropped.Add(1)
		a.phase.pending.Add(-1)
		r.waiting.Add(-1)
	}
}
