package harness

import (
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// upTo returns a phase's next for n operations, and how often it was asked.
func upTo(n int) (next func() bool, asked *int) {
	asked = new(int)
	return func() bool { *asked++; return *asked <= n }, asked
}

func newRuns(clients int) *runs { return &runs{perClient: make([]atomic.Int64, clients)} }

// On one processor a client that never waits would do all of it before another
// begins.
func TestClientsThatNeverWaitShare(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const clients, count = 16, 20_000
	r := newRuns(clients)
	c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, r.op)
	defer c.stop()
	next, _ := upTo(count)
	c.runPhase(&loopPhase{clients: clients, next: next})
	ops, sum := r.all()
	require.EqualValues(t, count, sum)
	require.LessOrEqual(t, slices.Max(ops), int64(2*count/clients), "%v", ops)
	require.GreaterOrEqual(t, slices.Min(ops), int64(count/clients/2), "%v", ops)
}

// A phase requests few operations in advance: those that have not started are bounded, and so
// are those under way. b.Loop counts an operation as done once it is requested.
func TestPhaseRequestsFewOperationsAhead(t *testing.T) {
	for _, clients := range []int{2, 16, 64, 256} {
		var begun atomic.Int64
		c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, func(*Client) error { begun.Add(1); return nil })
		asked, ahead := 0, int64(0)
		c.runPhase(&loopPhase{clients: clients, next: func() bool {
			// One of each client may be among them: given to it, and not begun.
			ahead = max(ahead, int64(asked)-begun.Load())
			asked++
			return asked <= 10_000
		}})
		c.stop()
		require.EqualValues(t, 10_000, begun.Load())
		require.LessOrEqual(t, ahead, int64(clients+max(clients/8, 1)), "%d clients", clients)
	}
}

// Every worker runs in every phase, even if the first one finishes before the last one is woken.
func TestEveryWorkerRunsInEveryPhase(t *testing.T) {
	const clients, phases = 8, 2000
	r := newRuns(clients)
	c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, r.op)
	defer c.stop()
	for n := range phases {
		next, asked := upTo(0)
		c.runPhase(&loopPhase{clients: clients, minPerClient: 1, next: next})
		require.Equal(t, 1, *asked, "next is not called again after it has returned false")
		ops, _ := r.all()
		for id, done := range ops {
			require.EqualValues(t, n+1, done, "client %d of %v", id, ops)
		}
	}
}

// The size of a batch depends on how many operations were issued and how many have completed.
func TestPhaseCountsCompletedOperations(t *testing.T) {
	const clients, count = 4, 50_000
	r := newRuns(clients)
	c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, r.op)
	defer c.stop()
	var known int
	next, _ := upTo(count)
	c.runPhase(&loopPhase{clients: clients, next: next, batch: func(given, done int, elapsed time.Duration) int {
		_, begun := r.all()
		assert.LessOrEqual(t, done, int(begun), "of %d given", given)
		assert.GreaterOrEqual(t, done, known, "what is done stays done")
		assert.LessOrEqual(t, given, count)
		assert.Positive(t, elapsed)
		known = done
		return 100
	}})
	_, sum := r.all()
	require.EqualValues(t, count, sum)
	require.Greater(t, known, count-clients*200, "nearly all of it was reported")
}

// A client whose goroutine ends inside its operation ends the phase, and later
// ones do not wait for it.
func TestLostClientEndsThePhase(t *testing.T) {
	const clients = 4
	var ops atomic.Int64
	c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, func(c *Client) error {
		if ops.Add(1); c.ID == 2 && c.Iter == 100 {
			runtime.Goexit()
		}
		return nil
	})
	defer c.stop()
	next, asked := upTo(50_000_000)
	c.runPhase(&loopPhase{clients: clients, next: next})
	require.Less(t, *asked, 10_000_000)
	require.True(t, c.hasLostWorker())
	ops.Store(0)
	next, _ = upTo(100)
	c.runPhase(&loopPhase{clients: clients, minPerClient: 1, next: next})
	require.GreaterOrEqual(t, ops.Load(), int64(clients-1), "those that are left did their first")
}

// b.Loop ends the goroutine that asks when its benchmark's timer was stopped.
func TestNextMayEndTheGoroutine(t *testing.T) {
	const clients = 4
	c := newClientPool(t.Context(), Spec{Clients: clients, Seed: 1}, func(*Client) error { return nil })
	defer c.stop()
	next, asked := upTo(1000)
	c.runPhase(&loopPhase{clients: clients, next: func() bool {
		if *asked == 50 {
			runtime.Goexit()
		}
		return next()
	}})
	require.Equal(t, 50, *asked)
	require.True(t, c.hasLostWorker())
}
