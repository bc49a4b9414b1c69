package harness

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/load"
)

// judged runs one pass in virtual time, and returns its accounting. sabotage gets the pool before the pass, and tamper may falsify
// the results after it.
func judged(t *testing.T, s Spec, count int, op Op, sabotage func(c *clientPool)) (k passStats) {
	t.Helper()
	done := false
	inBubble(t, "1x", func(b *testing.B) {
		if done {
			return
		}
		done = true
		require.NoError(b, s.validate())
		tr := &trial{b: b, spec: &s, clients: newClientPool(b.Context(), s, op), count: count}
		defer tr.clients.stop()
		synctest.Wait() // every worker waits for its first permit
		if sabotage != nil {
			sabotage(tr.clients)
		}
		if s.Schedule != nil {
			tr.runPass()
		} else {
			tr.start()
			tr.clients.repeatLoop(count, time.Second)
			tr.ops = count
			tr.stop()
		}
		k = tr.passStats()
	})
	return k
}

var twoClients = Spec{Clients: 2, Schedule: load.Poisson(150), Overload: true}

// Valid passes are accepted: with waits, with failures, and in both kinds of loop.
func TestValidPassesAreAccepted(t *testing.T) {
	fails := errors.New("no")
	var i atomic.Int64
	half := func(*Client) error {
		time.Sleep(20 * time.Millisecond)
		if i.Add(1)%2 == 0 {
			return fails
		}
		return nil
	}
	for _, op := range []Op{lasting(20 * time.Millisecond), lasting(time.Millisecond), half} {
		k := judged(t, twoClients, 500, op, nil)
		require.Empty(t, k.contradiction())
		require.InEpsilon(t, k.inFlightTime+k.lagSum, k.latencySum, 1e-6, "exact in virtual time")
		for _, clients := range []int{1, 2, 37} {
			k = judged(t, Spec{Clients: clients}, 500, op, nil)
			require.Empty(t, k.contradiction())
			require.InEpsilon(t, float64(clients)*float64(k.elapsed)-float64(k.idleTime), k.latencySum, 1e-6, "%d clients", clients)
		}
	}
	k := judged(t, twoClients, 500, lasting(20*time.Millisecond), nil)
	require.Greater(t, k.inFlightTime, 500*25e6, "some waited")
}

// An operation that makes the recorder lose the slow ones: what was held back
// with the last of them is dropped.
func TestDroppedLatenciesAreSeen(t *testing.T) {
	for _, s := range []Spec{twoClients, {Clients: 2}} {
		var members []*worker
		var slow [2]bool
		k := judged(t, s, 500, func(c *Client) error {
			if slow[c.ID] {
				members[c.ID].recorder.Discard()
			}
			slow[c.ID] = c.Rand.IntN(20) == 0
			time.Sleep(time.Millisecond)
			if slow[c.ID] {
				time.Sleep(20 * time.Millisecond)
			}
			return nil
		}, func(c *clientPool) { members = c.workers })
		require.Contains(t, k.contradiction(), " operations were done, and the latencies of ")
		k.recordedOps = k.ops // as if it had counted them
		if s.Schedule != nil {
			require.Contains(t, k.contradiction(), "Little's law: ")
		} else {
			require.Contains(t, k.contradiction(), " clients were in operations for ")
		}
	}
}

// The clients use a wrong due time for their operations.
func TestShiftedStartsAreSeen(t *testing.T) {
	for _, shift := range []time.Duration{-time.Millisecond, time.Millisecond, 0} {
		s := Spec{Clients: 8, Schedule: load.Constant(200)}
		k := judged(t, s, 500, lasting(20*time.Millisecond), func(c *clientPool) {
			served := c.permits
			c.permits = make(chan permit, arrivalBuffer)
			go func(offered <-chan permit) {
				defer close(served)
				for p := range offered {
					p.due.intendedStart += shift
					served <- p
				}
			}(c.permits)
		})
		if shift != 0 {
			require.Contains(t, k.contradiction(), "Little's law: 3.976 operations were in flight by their count, ")
		} else {
			require.Empty(t, k.contradiction())
		}
	}
}

// Coordinated omission: latencies count from the start of an operation instead of its due time.
func TestOmittedWaitsAreSeen(t *testing.T) {
	k := judged(t, twoClients, 500, lasting(20*time.Millisecond), nil)
	k.latencySum = 500 * 20e6
	require.Contains(t, k.contradiction(), "Little's law: ")
}

// A closed loop whose recorders know of a twentieth of the time.
func TestClientsAccountForTheirTime(t *testing.T) {
	s := Spec{Clients: 20}
	var members []*worker
	k := judged(t, s, 2000, func(c *Client) error {
		time.Sleep(20 * time.Millisecond)
		// The end of the last one, moved.
		members[c.ID].failedLatencyNs -= 19e6
		return nil
	}, func(c *clientPool) { members = c.workers })
	require.Equal(t, k.ops, k.recordedOps)
	require.Contains(t, k.contradiction(), "latencies add up to 2s, and 20 clients were in operations for 40s of 40s")
}

// A client records the time between its operations, which does not count as latency.
func TestTimeBetweenOperationsIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		c := newClientPool(t.Context(), Spec{Clients: 1, Seed: 1}, lasting(10*ms))
		defer c.stop()
		m := c.workers[0]
		for range 2 { // the second begin forgets the first
			require.Equal(t, c.clock.Now(), c.beginIdleTime())
			time.Sleep(1 * ms)
			m.runOperations(c.clock, 2)
			time.Sleep(2 * ms)
			m.runOperations(c.clock, 1)
			m.excludeFlushTime(c.clock, c.clock.Now()-4*ms) // handing over took so long
			time.Sleep(8 * ms)
			c.loopEnd = c.clock.Now()
			require.Equal(t, 15*ms, c.idleTime())
		}
	})
}

func TestValidClosedLoopsAreNotRepeated(t *testing.T) {
	for _, benchtime := range []string{"1s", "300x"} {
		for _, clients := range []int{1, 8, 100} {
			var calls atomic.Int64
			var r Result
			inBubble(t, benchtime, func(b *testing.B) {
				calls.Store(0)
				r = Run(b, Spec{Clients: clients, Warmup: -1}, func(*Client) error {
					calls.Add(1)
					time.Sleep(7 * time.Millisecond)
					return nil
				})
			})
			require.Empty(t, r.Invalid)
			require.GreaterOrEqual(t, r.Ops, minCheckedOps)
			require.EqualValues(t, r.Ops, calls.Load(), "%d clients, %s", clients, benchtime)
		}
	}
}
