package admission_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/state/admission"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A crowd runs transactions through a gate, in virtual time.
type crowd struct {
	admission.Gate
	running, done, refused atomic.Int64
	clients                sync.WaitGroup
}

// transact runs a transaction of a kind. work returns the time that it has lost to conflicts.
func (c *crowd) transact(ctx context.Context, kind uint64, timeout time.Duration, work func(context.Context) time.Duration) {
	var t admission.Ticket
	if !c.TryEnter(&t, kind) {
		if err := c.Enter(ctx, &t, timeout); err != nil {
			if sqlstate.Of(err) == sqlstate.InsufficientResources {
				c.refused.Add(1)
			}
			return
		}
	}
	c.running.Add(1)
	t.AddConflicts(work(ctx))
	c.running.Add(-1)
	if c.Leave(&t, ctx.Err() != nil); ctx.Err() == nil {
		c.done.Add(1)
	}
}

// loop starts clients that run transactions until ctx ends.
func (c *crowd) loop(ctx context.Context, clients int, kind uint64, timeout time.Duration, work func(context.Context) time.Duration) {
	for range clients {
		c.clients.Go(func() {
			for ctx.Err() == nil {
				c.transact(ctx, kind, timeout, work)
			}
		})
	}
}

// rate returns the transactions per second during the next seconds.
func (c *crowd) rate(seconds int64) int64 {
	before := c.done.Load()
	time.Sleep(time.Duration(seconds) * time.Second) // virtual time, in which the clients work
	return (c.done.Load() - before) / seconds
}

func startCrowd(t *testing.T) (*crowd, context.Context) {
	c := new(crowd)
	t.Cleanup(func() {
		c.clients.Wait()
		time.Sleep(time.Second) // virtual time, for the gate's timer to end
		require.Zero(t, c.Stats().Waiting)
	})
	return c, t.Context()
}

// hotRow returns work that holds one lock for some time.
func hotRow(hold time.Duration) func(context.Context) time.Duration {
	row := make(chan struct{}, 1)
	return func(context.Context) time.Duration {
		began := time.Now()
		row <- struct{}{}
		waited := time.Since(began)
		time.Sleep(hold) // virtual time: the work under the lock
		<-row
		return waited
	}
}

func sleeps(d time.Duration) func(context.Context) time.Duration {
	return func(context.Context) time.Duration {
		time.Sleep(d) // virtual time: a distant node, or a client that thinks
		return 0
	}
}

func TestAdmissionContendedKindWaitsAtGateAndOthersPass(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		c.loop(ctx, 500, 1, 0, hotRow(time.Millisecond))
		c.rate(2)
		require.InDelta(t, 1000, c.rate(2), 10)
		require.LessOrEqual(t, c.running.Load(), int64(10))
		began := time.Now()
		c.transact(ctx, 1+64, 0, sleeps(time.Millisecond)) // another kind with the same lane
		require.Equal(t, time.Millisecond, time.Since(began))
		c.transact(ctx, 1, 50*time.Millisecond, sleeps(0))
		require.EqualValues(t, 1, c.refused.Load())
	})
}

func TestAdmissionLongTransactionsAreNotLimited(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		c.loop(ctx, 500, 1, 0, sleeps(50*time.Millisecond))
		c.loop(ctx, 100, 1, 0, hotRow(50*time.Millisecond)) // a few of the kind meet at one row
		require.Greater(t, c.rate(5), int64(9900))
		require.Zero(t, c.Stats().Queued)
	})
}

// Transactions that never end must not keep out the one for which they wait.
func TestAdmissionBlockedTransactionsGiveUpTheirPlaces(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		work, unblock := hotRow(time.Millisecond), make(chan struct{})
		var blocks atomic.Bool
		c.loop(ctx, 40, 1, 0, func(ctx context.Context) time.Duration {
			if blocks.Load() {
				<-unblock
			}
			return work(ctx)
		})
		c.rate(1)
		require.Positive(t, c.Stats().Waiting)
		blocks.Store(true)
		c.transact(ctx, 1, 2*time.Second, sleeps(0))
		close(unblock)
		require.Zero(t, c.refused.Load())
	})
}

// A server that shares its time among all transactions finishes none before its deadline at three times its capacity. Behind the gate it
// does, and the limit is gone soon after the spike.
func TestAdmissionGoodputSurvivesDeadlines(t *testing.T) {
	for _, deadline := range []time.Duration{100 * time.Millisecond, 250 * time.Millisecond, time.Second} {
		virtualtime.Run(t, deadline.String(), func(t *testing.T) {
			const capacity, slices = 500, 4
			c, ctx := startCrowd(t)
			cpu := make(chan struct{}, 1)
			work := func(ctx context.Context) time.Duration {
				for range slices {
					select {
					case cpu <- struct{}{}:
						time.Sleep(time.Second / capacity / slices) // virtual time: one slice of the CPU
						<-cpu
					case <-ctx.Done():
					}
				}
				return 0
			}
			var offered atomic.Int64
			offered.Store(3 * capacity)
			c.clients.Go(func() {
				for r := rand.New(rand.NewPCG(1, 0)); ctx.Err() == nil; time.Sleep(time.Duration(r.ExpFloat64() * 1e9 / float64(offered.Load()))) {
					c.clients.Go(func() {
						ctx, cancel := context.WithTimeout(ctx, deadline)
						defer cancel()
						c.transact(ctx, 1, 0, work)
					})
				}
			})
			c.rate(3)
			require.Greater(t, c.rate(10), int64(capacity*8/10))
			offered.Store(capacity / 2)
			c.rate(5)
			queued := c.Stats().Queued
			require.InDelta(t, capacity/2, c.rate(4), 25)
			require.Equal(t, queued, c.Stats().Queued)
		})
	}
}

func TestAdmissionOpenGateAllocatesNothing(t *testing.T) {
	var g admission.Gate
	var ticket admission.Ticket
	require.Zero(t, testing.AllocsPerRun(100, func() {
		g.TryEnter(&ticket, 7)
		g.Leave(&ticket, false)
	}))
}

// After an outage in which all clients gave up, transactions that take half of their deadline by nature get their rate back.
func TestAdmissionLimitEndsAfterOutage(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		began := time.Now()
		for range 300 {
			c.clients.Go(func() {
				for ctx.Err() == nil {
					try, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
					c.transact(try, 1, 0, func(try context.Context) time.Duration {
						if time.Since(began) < 2*time.Second {
							<-try.Done()
							return 0
						}
						return sleeps(100 * time.Millisecond)(try)
					})
					cancel()
				}
			})
		}
		c.rate(2 + 8)
		require.Greater(t, c.rate(2), int64(2700))
	})
}

// A burst is inside before the limit begins. While it queues at a lock, others do not take its places there.
func TestAdmissionQueueAtLockDrains(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		c.loop(ctx, 300, 1, 0, hotRow(10*time.Millisecond))
		c.rate(4)
		require.LessOrEqual(t, c.running.Load(), int64(16))
		require.InDelta(t, 100, c.rate(2), 5)
	})
}

// A fifth of the transactions time out on a shard that is lost. The others are fast, and are not held up.
func TestAdmissionTimeoutsOfOtherCausesLimitNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ctx := startCrowd(t)
		c.loop(ctx, 20, 1, 0, sleeps(10*time.Millisecond))
		for range 250 {
			c.clients.Go(func() {
				for ctx.Err() == nil {
					try, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
					c.transact(try, 1, 0, sleeps(501*time.Millisecond))
					cancel()
				}
			})
		}
		c.rate(5)
		require.Zero(t, c.Stats().Queued)
	})
}
