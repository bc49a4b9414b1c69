package loadtest_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/load"
)

// An operation belongs to the phase in which it was due, and what a phase leaves undone burdens the next.
func TestPhases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workload(t, 1, func(context.Context, int, int) error {
			time.Sleep(10 * time.Millisecond)
			return nil
		})
		var ended int64
		w.Watch = func(s loadtest.Slice) {
			all := s.All()
			ended += all.Count()
		}
		all := w.RunPhases(t.Context(),
			loadtest.Phase{Schedule: load.Constant(50), Length: 4 * time.Second},
			loadtest.Phase{Schedule: load.Constant(200), Length: 3 * time.Second},
			loadtest.Phase{Schedule: load.Constant(50), Length: 10 * time.Second})
		require.Len(t, all, 3)
		for i, want := range []int64{200, 600, 500} {
			require.Equal(t, want, all[i].Done())
			require.Equal(t, want, all[i].Offered)
		}
		require.InDelta(t, 0.01, all[0].Latency.Max().Seconds(), 0.001)
		require.Empty(t, all[0].Overloaded)
		require.Contains(t, all[1].Overloaded, "were waiting for a client at the end")
		require.InDelta(t, 300, all[1].MaxWaiting, 5)
		require.InDelta(t, 6, all[1].Elapsed.Seconds(), 0.1)
		require.InDelta(t, 3, all[2].Latency.Max().Seconds(), 0.1, "the first waits for all of the phase before")
		require.InDelta(t, 0.01, all[2].Latency.Min().Seconds(), 0.001)
		require.Empty(t, all[2].Overloaded)
		require.EqualValues(t, 1300, ended)
		require.Len(t, all[0].Slices, 4)
		require.Zero(t, all[2].Slices[0].Begin)
	})
}

// An overload ends the run, and the phases behind it have no results.
func TestOverloadEndsPhases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workload(t, 1, func(context.Context, int, int) error {
			time.Sleep(100 * time.Millisecond)
			return nil
		})
		all := w.RunPhases(t.Context(), loadtest.Phase{Schedule: load.Constant(1), Length: 5 * time.Second},
			loadtest.Phase{Schedule: load.Constant(1000), Length: time.Hour}, loadtest.Phase{Schedule: load.Constant(1), Length: time.Second})
		require.Len(t, all, 2)
		require.Contains(t, all[1].Overloaded, "an operation had waited 10")
		require.Equal(t, all[1].Offered, all[1].Done()+all[1].Dropped)
	})
}

// The steps of a session follow each other, at their moments if they can. Sessions do not wait for others.
func TestReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		var mu sync.Mutex
		var order []string
		var starts []time.Duration
		step := func(session int, due, takes time.Duration, name string, isLast bool) *loadtest.Step {
			return &loadtest.Step{Session: session, Due: due, IsLast: isLast, Do: func(context.Context) error {
				mu.Lock()
				order, starts = append(order, name), append(starts, time.Since(begin).Round(time.Millisecond))
				mu.Unlock()
				time.Sleep(takes)
				return nil
			}}
		}
		steps := []*loadtest.Step{
			step(1, 0, 3*time.Second, "a1", false),
			step(2, time.Second, time.Millisecond, "b1", true),
			step(1, 2*time.Second, time.Millisecond, "a2", false),
			step(1, 5*time.Second, time.Millisecond, "a3", true),
			step(3, 6*time.Second, time.Millisecond, "c1", false), // the log ends before the session
		}
		r := workload(t, 0, nil).Replay(t.Context(), func() *loadtest.Step {
			if len(steps) == 0 {
				return nil
			}
			s := steps[0]
			steps = steps[1:]
			return s
		})
		require.Equal(t, []string{"a1", "b1", "a2", "a3", "c1"}, order)
		require.Equal(t, []time.Duration{0, time.Second, 3 * time.Second, 5 * time.Second, 6 * time.Second}, starts)
		require.EqualValues(t, 5, r.Done())
		require.InDelta(t, 3, r.Latency.Max().Seconds(), 0.01)
		require.InDelta(t, 1.001, r.Latency.Quantile(0.8).Seconds(), 0.01, "a2 waited for a1")
		require.Empty(t, r.Invalid)
		require.Empty(t, r.Overloaded)
	})
}
