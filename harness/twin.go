package harness

import (
	"context"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Twin measures a fixed list of operations in the virtual time of testing/synctest, so that their costs repeat on a busy
// machine. It runs the list once, whatever -benchtime and the parameters are, on one processor and without the garbage collector.
//
// start runs in the bubble. It starts the system with the Context and Cleanup of its argument, and returns the operation
// and a Spec, of which Twin uses Clients, Mix, Seed, Counters and Warmup (default: none). The clients take turns, and an operation is due
// in each interval. An error fails b. The Context ends after a minute of virtual time.
//
// The line has the Counters, mallocs/op, and the mean latency as virtual-ns/op. The counts and ns/op, which is real time,
// include all work during ops intervals and 10 ms more. If that is a whole number of the system's ticks, their phase hardly matters.
func Twin(b *testing.B, ops int, interval time.Duration, start func(testing.TB) (Spec, func(*Client) error)) {
	b.Helper()
	Begin(b)
	newClockedLoop(b).finish(ops) // after a b.Loop, package testing does not call the benchmark again with a larger b.N
	b.ResetTimer()
	defer disturbances.pause()()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC() // the second one, after that of package testing, empties each sync.Pool

	runBubble(b, func(tb *bubble) {
		spec, op := start(tb)
		l := newTwinLoad(tb, spec, op, interval)
		time.Sleep(time.Until(time.Now().Round(time.Second).Add(twinStart)))
		l.run(spec.Warmup)

		var from, to reading
		var before, after runtime.MemStats
		from.counters = l.counters()
		tb.outside(reportProgress)
		runtime.ReadMemStats(&before)
		startCallgrind()
		tb.outside(b.StartTimer)
		latency := l.run(ops)
		tb.outside(b.StopTimer)
		runtime.ReadMemStats(&after)
		to.counters = l.counters()

		reportCosts(b, ops, from, to)
		b.ReportMetric(float64(after.Mallocs-before.Mallocs)/float64(ops), "mallocs/op")
		b.ReportMetric(float64(latency)/float64(ops), "virtual-ns/op")
	})
}

const (
	// twinStart is when the warm-up starts within a second, so that the length of the set-up does not decide which periodic work
	// is measured. The odd part avoids the ticks: timers of the same instant fire in random order.
	twinStart = 500*time.Millisecond + 500_009*time.Nanosecond
	// twinDrain is the time for the work that follows the last answer.
	twinDrain = 10 * time.Millisecond
	// twinTimeout ends a twin that hangs. Ticks would otherwise fill the memory before the watchdog fires.
	twinTimeout = time.Minute
)

// pause blocks the polls, which follow the real clock: on a slower machine a twin would execute more instructions.
func (d *disturbanceDetector) pause() (resume func()) {
	d.mu.Lock()
	return func() {
		defer d.mu.Unlock()
		if !d.last.at.IsZero() {
			d.last = d.read()
		}
	}
}

// A twinLoad starts operations at fixed times.
type twinLoad struct {
	tb       testing.TB
	spec     Spec
	op       func(*Client) error
	interval time.Duration
	clients  []Client
}

func newTwinLoad(tb testing.TB, spec Spec, op func(*Client) error, interval time.Duration) *twinLoad {
	l := &twinLoad{tb: tb, spec: spec, op: op, interval: interval}
	for id := range max(spec.Clients, 1) {
		l.clients = append(l.clients, Client{ID: id, Rand: rand.New(rand.NewPCG(spec.Seed, uint64(id))), Context: tb.Context()})
	}
	return l
}

func (l *twinLoad) counters() Counters {
	if l.spec.Counters == nil {
		return Counters{}
	}
	return l.spec.Counters()
}

// run runs the next operations, waits until the system is at rest, and returns the sum of their latencies.
func (l *twinLoad) run(ops int) time.Duration {
	began := time.Now()
	sleepUntilDue := func(op int) { time.Sleep(time.Until(began.Add(time.Duration(op) * l.interval))) }
	var latency atomic.Int64
	var work sync.WaitGroup
	for id := range l.clients {
		work.Go(func() {
			c := &l.clients[id]
			for i := id; i < ops; i += len(l.clients) {
				sleepUntilDue(i)
				if l.spec.Mix.Len() > 0 {
					c.Kind = l.spec.Mix.Pick(c.Rand)
				}
				started := time.Now()
				if err := l.op(c); err != nil {
					l.tb.Errorf("harness: operation %d of client %d: %v", c.Iter, id, err)
					return
				}
				latency.Add(int64(time.Since(started)))
				c.Iter++
			}
		})
	}
	work.Wait()
	if l.tb.Failed() {
		l.tb.FailNow()
	}
	sleepUntilDue(ops)
	time.Sleep(twinDrain)
	synctest.Wait()
	return time.Duration(latency.Load())
}

// A bubble is a benchmark inside a synctest bubble. Failures and logs go to the benchmark.
type bubble struct {
	testing.TB
	t   *testing.T
	ctx context.Context
	// These channels are made outside the bubble, so its clock stands still while a goroutine waits for them.
	calls    chan func()
	returned chan struct{}
}

// runBubble runs body in a bubble, and ends b if it fails.
func runBubble(b *testing.B, body func(*bubble)) {
	tb := &bubble{TB: b, calls: make(chan func()), returned: make(chan struct{})}
	go func() {
		defer close(tb.calls)
		// synctest.Test only needs a parent for the T that it makes. testing.RunTests would give a real one, but it obeys
		// -count, -cpu and -skip, and prints between the results.
		synctest.Test(new(testing.T), func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(twinTimeout, cancel).Stop()
			tb.t = t
			tb.ctx = ctx
			onOwnGoroutine(func() { body(tb) })
		})
	}()
	for f := range tb.calls {
		f()
		tb.returned <- struct{}{}
	}
	if b.Failed() {
		b.FailNow()
	}
}

// onOwnGoroutine calls f. The benchmark's FailNow then ends only f, and not the T of the bubble, which would panic.
func onOwnGoroutine(f func()) {
	var work sync.WaitGroup
	work.Go(f)
	work.Wait()
}

// outside calls f on the benchmark's goroutine, which has the real clock.
func (b *bubble) outside(f func()) {
	b.calls <- f
	<-b.returned
}

func (b *bubble) Context() context.Context { return b.ctx }
func (b *bubble) Cleanup(f func())         { b.t.Cleanup(func() { onOwnGoroutine(f) }) }
