package account

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

// measure returns the parts of some work on node 1, in virtual time.
func measure(t *testing.T, work func(ctx context.Context)) (parts Parts) {
	synctest.Test(t, func(t *testing.T) {
		m, began := NewMeter(t.Context(), 1), Now()
		m.Start()
		work(m.Context())
		parts = m.Stop(Now()-began, nil)
	})
	return parts
}

func wait(ctx context.Context, state State, node uint64, d time.Duration) {
	defer Begin(ctx).EndAt(state, node)
	time.Sleep(d) // virtual time
}

func TestAWaitGetsWhatItsInnerWaitsLeave(t *testing.T) {
	require.ElementsMatch(t, Parts{{LogSync, 2, 5 * ms}, {Locks, 1, 2 * ms}, {Running, 1, ms}}, measure(t, func(ctx context.Context) {
		time.Sleep(ms) // virtual time
		outer := Begin(ctx)
		wait(ctx, LogSync, 2, 5*ms)
		wait(Without(ctx), Clock, 3, 2*ms)
		outer.End(Locks)
	}))
}

func TestConcurrentWaitsCountOnce(t *testing.T) {
	require.ElementsMatch(t, Parts{{OtherNodes, 2, ms}, {LogSync, 3, 99 * ms}}, measure(t, func(ctx context.Context) {
		var calls sync.WaitGroup
		calls.Go(func() { wait(ctx, OtherNodes, 2, ms) })
		calls.Go(func() { wait(ctx, LogSync, 3, 100*ms) })
		calls.Wait()
	}))
}

func TestAWaitThatOutlivesItsIntervalIsNotCounted(t *testing.T) {
	require.Equal(t, Parts{{Running, 1, 2 * ms}}, measure(t, func(ctx context.Context) {
		late := Begin(ctx)
		Of(ctx).Start()
		time.Sleep(2 * ms) // virtual time
		late.End(Locks)
	}))
}

// However waits nest and overlap, and whatever other nodes claim, the parts add up to the interval.
func TestPartsAddUp(t *testing.T) {
	for seed := range uint64(200) {
		var length time.Duration
		parts := measure(t, func(ctx context.Context) {
			began := Now()
			var work func(seed uint64, depth int)
			work = func(seed uint64, depth int) {
				random := rand.New(rand.NewPCG(seed, 1))
				w := Begin(ctx)
				var inner sync.WaitGroup
				for range random.IntN(depth + 1) {
					time.Sleep(time.Duration(random.IntN(3)) * ms) // virtual time
					next := random.Uint64()
					inner.Go(func() { work(next, depth-1) })
				}
				time.Sleep(time.Duration(random.IntN(9)) * ms) // virtual time
				inner.Wait()
				w.EndDivided(Now(), Parts{{LogSync, 2, time.Duration(random.IntN(20)) * ms}}, State(random.IntN(int(States))), 3)
			}
			work(seed, 3)
			length = Now() - began
		})
		require.InDelta(t, length, parts.Total(), float64(time.Microsecond), "seed %d: %v", seed, parts)
	}
}

func TestRequestsShareTheCPUTimeOfTheProcess(t *testing.T) {
	const s = time.Second
	var alone history
	alone.add(0, 0)
	require.Equal(t, s, alone.claim(s, 2*s, s, s), "more CPU time than it needs")
	require.Equal(t, s/5, alone.claim(2*s, 2*s+s/5, s, s), "other programs have had the rest")

	// Eight requests of a second on two CPUs, among short ones that fill the history.
	var shared history
	var running time.Duration
	for now := time.Duration(0); now <= 30*s; now += 25 * ms {
		shared.claim(now, 2*now, time.Nanosecond, time.Nanosecond)
		if now >= s && now%(s/8) == 0 {
			running = shared.claim(now, 2*now, s, s)
		}
	}
	require.InEpsilon(t, s/4, running, 0.15)
	require.LessOrEqual(t, len(shared.readings), maxReadings)
}

func TestLinkTellsAPausedNodeFromTheNetwork(t *testing.T) {
	var l Link
	for range 20 {
		l.Divide(10*ms, Backlog{}, Backlog{})
	}
	// Later messages have hidden when the first one arrived at a node that was paused.
	here, there := l.Divide(900*ms, Backlog{Slack: 900 * ms}, Backlog{Least: 5 * ms, Slack: 2000 * ms})
	require.Zero(t, here)
	require.InDelta(t, 880*ms, there, float64(ms))
	// It was paused before it could respond, and then all its responses came at once.
	here, _ = l.Divide(900*ms, Backlog{Least: ms, Slack: 900 * ms}, Backlog{})
	require.Equal(t, ms, here)
	// The node has read its socket all the time, so the message was on its way.
	here, there = l.Divide(900*ms, Backlog{}, Backlog{Slack: ms})
	require.Equal(t, ms, here+there)
}

func TestPartsSurviveTheirEncoding(t *testing.T) {
	parts := Parts{{Running, 1, 5 * time.Microsecond}, {LogSync, 1 << 40, time.Hour}}
	b := append(parts.Append(nil), "rest"...)
	got, rest, ok := Parts(nil).Decode(b)
	require.True(t, ok)
	require.Equal(t, parts, got)
	require.Equal(t, "rest", string(rest))
	for n := range len(b) - len("rest") {
		_, _, ok := Parts(nil).Decode(b[:n])
		require.False(t, ok, n)
	}
	got, _, _ = Parts(nil).Decode(Parts{{States + 3, 2, ms}}.Append(nil))
	require.Equal(t, Parts{{OtherNodes, 2, ms}}, got, "a state of a later version")
}
