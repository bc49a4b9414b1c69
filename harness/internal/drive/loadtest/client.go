package loadtest

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// A client runs one operation at a time.
type client struct {
	*run
	id        int
	random    *rand.Rand
	queue     *queue
	idleSince time.Duration // when its last operation ended

	phase     *phaseState // the phase of its current operations, to which the recorders belong
	recorders []*measure.Recorder
	lag       *measure.Recorder
}

// newClient returns a client in the run's current phase, with a random source from the seed and id.
func (r *run) newClient(id int, q *queue) *client {
	c := &client{run: r, id: id, random: rand.New(rand.NewPCG(r.Seed, uint64(r.FirstClient+id))), queue: q}
	c.switchPhase(r.current)
	return c
}

// switchPhase directs the client's recorders to a phase.
func (c *client) switchPhase(p *phaseState) {
	if c.phase == p {
		return
	}
	c.flush()
	c.phase, c.lag, c.recorders = p, p.lag.Recorder(), nil
	for _, pool := range p.kinds {
		c.recorders = append(c.recorders, pool.Recorder())
	}
}

// flush publishes the buffered values of the client's recorders to their phase.
func (c *client) flush() {
	if c.phase == nil {
		return
	}
	c.lag.Flush()
	for _, r := range c.recorders {
		r.Flush()
	}
}

// runClosedLoop runs one random operation after another, until the run's clock reaches length, it has run PerClient, or ctx ends.
func (c *client) runClosedLoop(ctx context.Context, length time.Duration) {
	defer c.flush()
	// On a busy machine a client can begin after the end of a short phase. Without any operation, that would look like a failure.
	for n, now := int64(0), c.clock.Now(); (now < length || (n == 0 && length > 0)) && ctx.Err() == nil; now = c.clock.Now() {
		kind := c.Mix.Pick(c.random)
		c.recordOperation(now, now, kind, c.Do(ctx, c.id, kind))
		if n++; n == c.PerClient {
			return
		}
	}
}

// runOpenLoop runs the operations of the queue until it is closed.
func (c *client) runOpenLoop(ctx context.Context) {
	defer c.flush()
	for {
		a, ok := c.queue.pop()
		if !ok {
			return
		}
		if c.givesUp(ctx, a) {
			c.countDropped(append([]arrival{a}, c.queue.close(true)...))
			return
		}
		c.waiting.Add(-1)
		c.switchPhase(a.phase)
		now := c.awaitDue(a.due)
		// Of the delay since the due time, only the time in which no client was free is the system's. The rest is the generator's.
		c.lag.Record(a.offered - a.due + now - max(a.offered, c.idleSince))
		switch {
		case c.SkipAfter > 0 && now-a.due > c.SkipAfter:
			a.phase.skipped.Add(1)
			c.skipped.Add(1)
		case a.step != nil:
			c.recordOperation(a.due, now, a.step.Kind, a.step.Do(ctx))
		case a.terminal != nil:
			c.Attach(c.id, a.terminal.number)
			c.recordOperation(a.due, now, a.terminal.kind, c.Do(ctx, c.id, a.terminal.kind))
			a.terminal.responded <- struct{}{}
		default:
			kind := c.Mix.Pick(c.random)
			c.recordOperation(a.due, now, kind, c.Do(ctx, c.id, kind))
		}
		a.phase.pending.Add(-1)
		c.idleSince = c.clock.Now()
	}
}

// givesUp reports whether to drop an operation and all after it, and records why. Until the schedule has ended, the generator decides that.
func (c *client) givesUp(ctx context.Context, a arrival) bool {
	switch {
	case !c.scheduleEnded.Load():
		return false
	case ctx.Err() != nil:
		a.phase.interruptedLate.Store(true)
	case c.EndsOnTime && c.clock.Now() >= c.end:
	case c.clock.Now()-a.due > c.maxWait():
		a.phase.overloadedLate.Store(true)
	default:
		return false
	}
	return true
}

// recordOperation records the latency or the error of a finished operation, and passes the operation to Workload.Ended.
func (c *client) recordOperation(due, began time.Duration, kind int, err error) {
	now := c.clock.Now()
	c.phase.lastEvent.Store(int64(now)) // clients end nearly in the order of their clocks
	if c.Ended != nil {
		c.Ended(due, now, err)
	}
	switch {
	case kind >= pooledKinds:
		c.phase.sparse.kinds[kind-pooledKinds].record(now-due, err)
	case err == nil:
		c.recorders[kind].Record(now - due)
	default:
		c.recorders[kind].Fail()
	}
	if err == nil {
		if began > due {
			delay := int64(began - due)
			c.delay.Add(delay)
			for most := c.maxDelay.Load(); delay > most && !c.maxDelay.CompareAndSwap(most, delay); {
				most = c.maxDelay.Load()
			}
		}
		return
	}
	c.phase.mu.Lock()
	defer c.phase.mu.Unlock()
	c.phase.errors.Add(err)
}
