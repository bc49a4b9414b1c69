package harness

import (
	"context"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
)

// A trial is the measured part of a Run. It is repeated once if it fails the consistency checks.
type trial struct {
	b       *testing.B
	spec    *Spec
	clients *clientPool
	account *accountant   // nil without a CPU profile
	cancel  func()        // ends the context of the clients
	count   int           // operations to measure; 0 means length
	length  time.Duration // to measure for

	// Of the last pass.
	ops      int
	meter    *meter
	openPass openPass
	elapsed  time.Duration
	invalid  string
}

// newTrial waits until the system is ready and creates the clients. s must be valid. It calls Begin, and fails b if
// Spec.Ready returns an error.
func newTrial(b *testing.B, s *Spec, op Op) *trial {
	b.Helper()
	Begin(b)
	ctx, cancel := context.WithCancel(b.Context())
	if s.Ready != nil {
		if err := s.Ready(ctx); err != nil {
			cancel()
			b.Fatalf("harness: ready: %v", err)
		}
	}
	t := &trial{b: b, spec: s, account: newAccountant(ctx, s), cancel: cancel}
	t.clients = newClientPool(ctx, *s, t.account.metered(op))
	t.count, t.length = benchtime()
	return t
}

// stopClients ends the clients' goroutines, flushes their latencies and cancels their context. It may be called twice.
func (t *trial) stopClients() {
	t.clients.stop()
	t.cancel()
}

// warmUp runs the operations before the measurement. In an open loop their number follows from the arrival rate. It fails
// the benchmark if all of them fail.
func (t *trial) warmUp() {
	c, asked, count, length := t.clients, t.spec.Warmup, t.count, t.length
	if s := t.spec.Schedule; s != nil && count == 0 {
		count, length = max(int(s.Rate()*length.Seconds()), 1), 0
	}
	c.warmUp(asked, count, length)
	// A system may refuse all operations for a moment after a disturbance. Only a lasting failure is its own.
	if c.allFailed() && disturbances.spoiling(time.Now(), true) != "" {
		disturbances.awaitCalm()
		c.reset()
		c.warmUp(asked, count, length)
	}
	if c.allFailed() {
		t.b.Fatalf("harness: warm-up: all %d operations failed: %v", c.totalOps(), c.firstError())
	}
}

// failIfBroken fails the benchmark if all operations failed on an undisturbed machine, or if one ended its goroutine.
func (t *trial) failIfBroken() {
	t.b.Helper()
	if t.clients.hasLostWorker() {
		t.b.Fatal("harness: a client's goroutine ended inside its operation: an Op must return")
	}
	if t.clients.allFailed() && t.invalid == "" {
		t.b.Fatalf("harness: all %d operations failed: %v", t.clients.totalOps(), t.clients.firstError())
	}
}

// start starts a pass: it discards earlier measurements, calls Spec.Start and starts the meter.
func (t *trial) start() {
	t.clients.reset()
	t.account.reset()
	if t.spec.Start != nil {
		t.spec.Start()
	}
	t.meter = startMeter(t.b, t.spec, t.clients.tracks(t.spec.Mix)...)
}

// stop ends a pass: it stops the meter, flushes the latencies, and sets t.invalid to the reason if the machine was disturbed
// or the measurements are inconsistent. It skips the latter check if all operations failed or a worker was lost.
func (t *trial) stop() {
	t.meter.stop()
	t.elapsed = t.meter.elapsed
	if w := t.meter.watcher; w != nil {
		w.account = t.account.sum(t.meter)
	}
	t.clients.flushLatencies()
	t.invalid = disturbances.spoiling(t.meter.began, t.clients.totalErrors() > 0)
	if t.invalid == "" && !t.clients.allFailed() && !t.clients.hasLostWorker() {
		t.invalid = t.passStats().contradiction()
	}
}

// mustRepeat reports whether the pass is invalid. If all its operations have failed, it first waits until the same disturbance
// cannot excuse the next one.
func (t *trial) mustRepeat() bool {
	if t.invalid != "" && t.clients.allFailed() {
		disturbances.awaitCalm()
	}
	return t.invalid != ""
}

// runClosedLoop measures a closed loop, and a second pass if the first is invalid. b.Loop cannot run twice, so the
// second pass runs without it.
func (t *trial) runClosedLoop() {
	l := newClockedLoop(t.b)
	t.start()
	t.ops = t.clients.runClocked(l)
	t.stop()
	l.finish(t.ops)
	if !t.mustRepeat() {
		return
	}
	t.start()
	if l.count > 0 {
		t.clients.repeatLoop(t.ops, t.elapsed)
	} else { // a suspended first pass may have ended after one operation
		t.ops = t.clients.runClocked(&clockedLoop{length: l.length})
	}
	t.stop()
	l.finish(t.ops)
}

// runOpenLoop measures an open loop. All arrivals are within the first iteration of b.Loop. Otherwise b.Loop
// would predict their number from a constant rate, which a ramp or a spike does not have. If the first pass is inconsistent,
// it measures a second one.
func (t *trial) runOpenLoop() {
	done := false
	for t.b.Loop() {
		if done {
			continue
		}
		done = true
		t.runPass()
		if t.mustRepeat() {
			t.runPass()
		}
	}
	t.b.N = t.ops //nolint:staticcheck // the loop is over: from here on it is the number on the line
}

// runPass measures one pass of an open loop. With a requested length, it stops offering operations after twice
// that length and a second.
func (t *trial) runPass() {
	length, stop := t.length, func(now, _ time.Duration) bool { return now > 2*t.length+time.Second }
	if t.count > 0 {
		length, stop = load.Length(t.spec.Schedule, t.count), nil
	}
	t.start()
	t.openPass = t.clients.generateArrivals(t.spec.Schedule, t.spec.Seed, t.count, length, stop)
	t.ops = t.openPass.offered
	t.stop()
	t.elapsed = t.openPass.elapsed
}

// result returns the measurements of the last pass.
func (t *trial) result() Result {
	r := Result{
		Ops: t.ops, Errors: t.clients.totalErrors(), Elapsed: t.elapsed, Latency: t.clients.pool.Histogram(),
		Kinds: t.clients.kindResults(), Invalid: t.invalid,
	}
	if t.spec.Schedule != nil {
		r.Lag = t.clients.lag.Histogram()
	}
	return r
}
