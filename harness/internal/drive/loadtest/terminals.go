package loadtest

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/load"
)

// Terminals are emulated users, as in clause 5.2 of TPC-C. Each chooses an operation, keys it in, waits for the response, and thinks.
type Terminals struct {
	// First is the number of the first terminal among those of all processes, from 0 on.
	First, Count int
	// Waits are in the order of the mix.
	Waits []Wait
}

// A Wait has a terminal's times around one kind of operation.
type Wait struct {
	Keying    time.Duration // before it; constant
	MeanThink time.Duration // after it; exponentially distributed
}

const (
	// maxThinkFactor truncates a think time at a multiple of its mean (clause 5.2.5.4).
	maxThinkFactor = 10
	// settlingCycles is the number of cycles after which terminals no longer act in step.
	settlingCycles = 20
	// terminalLag is the generator's lag that is valid whatever its share of the latency. People's limits are seconds, and terminals
	// sleep on ordinary timers.
	terminalLag = 100 * time.Millisecond
)

func (w Wait) thinkTime(random *rand.Rand) time.Duration {
	return time.Duration(min(random.ExpFloat64(), maxThinkFactor) * float64(w.MeanThink))
}

// meanCycle returns the mean time between two operations of a terminal if responses take no time, and the sum of the weights.
func (t *Terminals) meanCycle(mix load.Mix) (seconds, weights float64) {
	for i, w := range t.Waits {
		weight := float64(mix.Kind(i).Weight)
		seconds += weight * (w.Keying + w.MeanThink).Seconds()
		weights += weight
	}
	return seconds / weights, weights
}

// Ceiling returns the mean number of operations of a kind per second if responses take no time.
func (t *Terminals) Ceiling(mix load.Mix, kind int) float64 {
	seconds, weights := t.meanCycle(mix)
	return float64(t.Count) / seconds * float64(mix.Kind(kind).Weight) / weights
}

// A terminal has one operation at a time.
type terminal struct {
	number    int
	kind      int           // of its operation
	responded chan struct{} // gets a value when the operation has ended
}

// RunTerminals runs the operations of terminals for a time. They share the clients, and a latency includes the wait for one.
func (w *Workload) RunTerminals(ctx context.Context, all Terminals, length time.Duration) *Result {
	r := w.newRun("a client")
	r.end = length
	r.harmlessLag = terminalLag
	r.beginPhase(0)
	r.startClients(ctx)
	running, stop := context.WithTimeout(ctx, length)
	defer stop()
	var terminals sync.WaitGroup
	for i := range all.Count {
		terminals.Go(func() { r.runTerminal(running, &all, all.First+i) })
	}
	<-running.Done()
	terminals.Wait()
	r.current.result.Scheduled = min(r.clock.Now(), length)
	r.current.result.Interrupted = ctx.Err() != nil
	r.countDropped(r.queue.close(ctx.Err() != nil))
	return r.finish()[0]
}

// runTerminal queues the operations of one terminal until ctx ends.
func (r *run) runTerminal(ctx context.Context, all *Terminals, number int) {
	t := &terminal{number: number, responded: make(chan struct{}, 1)}
	random := rand.New(rand.NewPCG(r.Seed, uint64(number)))
	// The terminal begins in the past, and omits the operations before the start. So the first second has the steady rate and mix.
	cycle, _ := all.meanCycle(r.Mix)
	at := -time.Duration((settlingCycles + random.Float64()) * cycle * float64(time.Second))
	for {
		t.kind = r.Mix.Pick(random)
		wait := all.Waits[t.kind]
		at += wait.Keying
		if at >= 0 {
			if !pace.Sleep(ctx, at-r.clock.Now()) {
				return
			}
			r.mu.Lock() // each terminal is a generator
			r.offer(r.queue, arrival{due: at, offered: max(r.clock.Now(), at), terminal: t})
			r.mu.Unlock()
			select {
			case <-t.responded:
			case <-ctx.Done():
				return
			}
			at = r.clock.Now()
		}
		at += wait.thinkTime(random)
	}
}
