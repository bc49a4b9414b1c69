package loadtest

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Workload defines the operations of the clients. Do, Clients and Mix have no default.
type Workload struct {
	// Clients is the maximum number of concurrent operations.
	Clients int
	// Mix draws the kind of each operation.
	Mix load.Mix
	// Do runs one operation of a client, from 0 to Clients-1.
	Do func(ctx context.Context, client, kind int) error
	// Attach precedes Do for the operation of a terminal. Only RunTerminals needs it.
	Attach func(client, terminal int)
	// Seed determines all random choices.
	Seed uint64
	// FirstClient is the number of client 0 among those of all processes, which have different random choices. Default: 0.
	FirstClient int
	// PerClient ends a run after so many operations for each client. Default: only time ends it.
	PerClient int64
	// SkipAfter makes clients skip an operation that is later than this. Default: none is skipped.
	SkipAfter time.Duration
	// EndsOnTime drops the operations that still wait when the last phase is over. They count only after an overload. Default: they run.
	EndsOnTime bool
	// MaxWait is how long an operation may wait for a client before the system counts as overloaded. Default: 10 s.
	MaxWait time.Duration
	// LagShare is the maximum share of the mean latency that the load generator may add in a valid run. Default: 0.1. From that
	// default on, a mean lag of up to 250 us is valid too.
	LagShare float64
	// Slice is the length of the intervals with separate measurements. Default: 1 s.
	Slice time.Duration
	// Retries returns the number of retries so far, and that of the operations that had one. Default: none.
	Retries func() (retries, retried int64)
	// Ended is called with each operation, from many goroutines: its due time, its end time and its error. Default: nothing.
	Ended func(due, end time.Duration, err error)
	// Watch is called at the end of each slice, with that slice. Default: nothing.
	Watch func(Slice)
}

// Run runs operations for a time: in an open loop with the schedule, or in a closed loop without one. It returns when all operations have
// ended. ctx ends the run earlier.
func (w *Workload) Run(ctx context.Context, s load.Schedule, length time.Duration) *Result {
	if s != nil {
		return w.RunPhases(ctx, Phase{s, length})[0]
	}
	r := w.newRun("")
	r.beginPhase(0)
	for id := range w.Clients {
		c := r.newClient(id, nil)
		r.clients.Go(func() { c.runClosedLoop(ctx, length) })
	}
	result := r.finish()[0]
	result.Interrupted = ctx.Err() != nil && result.Elapsed < length
	return result
}

// A run is one pass of a workload.
type run struct {
	*Workload
	clock       measure.Clock
	waitsFor    string // what queued operations wait for, in overload messages; "" marks a closed loop
	queue       *queue
	handover    handover
	clients     sync.WaitGroup
	waiting     atomic.Int64                            // operations that wait for a client
	backlog     func() (waiting int, due time.Duration) // how many these are, and when the first was due
	dropsQueued bool                                    // queued operations are dropped at the end
	current     *phaseState                             // the last one
	// scheduleEnded says that no more operations will be due.
	scheduleEnded atomic.Bool
	end           time.Duration // of the last phase
	harmlessLag   time.Duration // a run whose p99 of the lag is below it is valid
	// Since the last slice. Slice describes them.
	skipped, delay, maxDelay atomic.Int64

	mu     sync.Mutex
	phases []*phaseState // guarded by mu

	stop   chan struct{}
	slicer sync.WaitGroup
}

// newRun returns a run whose clock has started. It has no phase and no goroutine until beginPhase.
func (w *Workload) newRun(waitsFor string) *run {
	r := &run{Workload: w, waitsFor: waitsFor, queue: newQueue(), clock: measure.StartClock(), stop: make(chan struct{})}
	r.backlog, r.handover.waiter = r.queue.waiting, pace.NewSharing(r.clock)
	return r
}

// finish waits until all clients have returned, stops cutSlices after a last interval, and returns a result for each phase.
func (r *run) finish() (all []*Result) {
	r.scheduleEnded.Store(true)
	r.clients.Wait()
	r.current.isGenerating.Store(false)
	r.current.lastEvent.Store(int64(r.clock.Now()))
	close(r.stop)
	r.slicer.Wait()
	for _, p := range r.phases {
		all = append(all, r.phaseResult(p))
	}
	return all
}

// cutSlices ends the current measurement interval of all phases every r.Slice, and passes their sum to Watch. It
// returns after a last interval when stop is closed.
func (r *run) cutSlices() {
	ticks := time.NewTicker(cmp.Or(r.Slice, time.Second))
	defer ticks.Stop()
	total := Slice{}
	retries, retried := r.countRetries()
	for more := true; more; {
		select {
		case <-ticks.C:
		case <-r.stop:
			more = false
		}
		total = Slice{Begin: total.End, End: r.clock.Now(), Kinds: make([]SliceKind, r.Mix.Len())}
		if n, due := r.backlog(); n > 0 {
			total.Waiting, total.Oldest = n, max(total.End-due, 0)
		}
		total.Events = Events{Retries: -retries, Retried: -retried, Skipped: r.skipped.Swap(0), Delay: time.Duration(r.delay.Swap(0)), MaxDelay: time.Duration(r.maxDelay.Swap(0))}
		retries, retried = r.countRetries()
		total.Retries, total.Retried = total.Retries+retries, total.Retried+retried
		r.mu.Lock()
		parts := r.phases
		r.mu.Unlock()
		for i, p := range parts {
			p.cutSlice(&total, i == len(parts)-1)
		}
		if r.Watch != nil {
			r.Watch(total)
		}
	}
}

// countRetries returns the workload's number of retries so far.
func (r *run) countRetries() (retries, retried int64) {
	if r.Retries == nil {
		return 0, 0
	}
	return r.Retries()
}

// cutSlice appends the phase's latencies and failures since the previous call to p.slices, and adds them to total. It does
// nothing after the slice in which the phase's last operation ended.
func (p *phaseState) cutSlice(total *Slice, isCurrent bool) {
	if p.isFinal || total.End <= p.sliceEnd {
		return
	}
	p.isFinal = !p.isGenerating.Load() && p.pending.Load() == 0 // before the figures are read, so that these are the last
	s := Slice{Begin: p.sliceEnd - p.begin, End: total.End - p.begin, Waiting: total.Waiting, Oldest: total.Oldest}
	if isCurrent { // these do not know their phase, and must count once
		s.Events = total.Events
	}
	for _, pool := range p.kinds {
		c, failed := pool.Interval()
		s.Kinds = append(s.Kinds, SliceKind{c, failed})
	}
	s.Kinds = append(s.Kinds, p.sparse.cut()...)
	for i, k := range s.Kinds {
		total.Kinds[i].Merge(k)
	}
	p.sliceEnd = total.End
	p.slices = append(p.slices, s)
}

// phaseResult collects the latencies and errors of a finished phase. In an open loop it marks the result as invalid
// if the load generator lagged by more than LagShare.
func (r *run) phaseResult(p *phaseState) *Result {
	result := p.result
	result.Elapsed, result.Slices = max(time.Duration(p.lastEvent.Load())-p.begin, result.Scheduled), p.slices
	result.Dropped, result.Interrupted = p.dropped.Load(), result.Interrupted || p.interruptedLate.Load()
	if result.Overloaded == "" && p.overloadedLate.Load() {
		result.Overloaded = fmt.Sprintf("after the last operation was due, one had waited more than %v for %s", r.maxWait(), r.waitsFor)
	}
	if r.EndsOnTime && result.Overloaded == "" && !result.Interrupted { // the last few had no time left
		result.Offered, result.Dropped = result.Offered-result.Dropped, 0
	}
	result.Skipped, result.Errors, result.Latency = p.skipped.Load(), p.errors, new(measure.Histogram)
	for i, pool := range p.kinds {
		result.Kinds = append(result.Kinds, KindResult{r.Mix.Kind(i).Name, pool.Histogram(), pool.Failed()})
	}
	p.sparse.cut() // a last slice without length is not cut
	for i := range p.sparse.kinds {
		total := &p.sparse.kinds[i].total
		result.Kinds = append(result.Kinds, KindResult{r.Mix.Kind(pooledKinds + i).Name, total.Histogram(), total.Failed})
	}
	for _, k := range result.Kinds {
		result.Latency.Merge(k.Latency)
	}
	if r.waitsFor == "" {
		result.Offered = result.Latency.Count() + result.Errors.Total()
		return result
	}
	result.Lag = p.lag.Histogram()
	if result.Done() > 0 { // otherwise there is no latency that the lag could distort
		lag, share := paceTimes(result.Lag), cmp.Or(r.LagShare, pace.LagShare)
		if share >= pace.LagShare && lag.Mean <= float64(wakeUpLag) {
			lag.Mean = 0
		}
		if share < pace.LagShare || lag.P99 >= r.harmlessLag {
			result.Invalid = pace.Late(lag, paceTimes(result.Latency), share)
		}
	}
	return result
}

// wakeUpLag is the mean lag that is valid whatever its share. An idle virtual machine needs up to that to wake a thread, also
// pgbench's, and answers a read by key in little more.
const wakeUpLag = 250 * time.Microsecond

func paceTimes(h *measure.Histogram) pace.Times {
	return pace.Times{Count: h.Count(), Mean: h.Mean(), P99: h.Quantile(0.99)}
}
