package loadtest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/load"
)

func workload(t *testing.T, clients int, do func(ctx context.Context, client, kind int) error) *loadtest.Workload {
	mix, err := load.NewMix(load.Kind{Name: "read", Weight: 3}, load.Kind{Name: "write", Weight: 1})
	require.NoError(t, err)
	return &loadtest.Workload{Clients: clients, Mix: mix, Do: do, Seed: 1}
}

func TestManyKindsAreCountedInLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kinds, calls := make([]load.Kind, 1000), make([]int64, 1000)
		for i := range kinds {
			kinds[i] = load.Kind{Name: fmt.Sprint("k", i), Weight: 1}
		}
		mix, err := load.NewMix(kinds...)
		require.NoError(t, err)
		w := &loadtest.Workload{Clients: 1, Mix: mix, Do: func(_ context.Context, _, kind int) error {
			time.Sleep(time.Duration(kind) * time.Microsecond) // the kind's latency, in virtual time
			calls[kind]++
			if calls[kind]%2 == 0 {
				return errors.New("each second call fails")
			}
			return nil
		}}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := w.Run(t.Context(), load.Constant(500), 4*time.Second)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(50<<20))
		require.Len(t, r.Kinds, len(kinds))
		for i, k := range r.Kinds {
			require.Equal(t, calls[i]/2, k.Failed)
			require.Equal(t, calls[i]-k.Failed, k.Latency.Count())
		}
		require.InEpsilon(t, 500*time.Microsecond, r.Latency.Quantile(0.5), 0.1)
	})
}

// A system that stalls for a second is charged with the wait of all operations that were due meanwhile.
func TestStallIsCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		w := workload(t, 2, func(context.Context, int, int) error {
			if now := time.Since(begin); now > 3*time.Second && now < 4*time.Second {
				time.Sleep(4*time.Second - now)
			}
			time.Sleep(time.Millisecond)
			return nil
		})
		r := w.Run(t.Context(), load.Constant(100), 10*time.Second)
		require.Empty(t, r.Invalid)
		require.Empty(t, r.Overloaded)
		require.EqualValues(t, 1000, r.Done())
		require.EqualValues(t, 1000, r.Offered)
		require.InDelta(t, 1, r.Latency.Quantile(0.89).Seconds()*1000, 0.1)
		require.InDelta(t, 0.5, r.Latency.Quantile(0.95).Seconds(), 0.02, "a tenth waited, from no time to a second")
		require.InDelta(t, 1, r.Latency.Max().Seconds(), 0.01)
		require.Len(t, r.Slices, 10)
		require.LessOrEqual(t, r.Slices[3].Kinds[0].Count()+r.Slices[3].Kinds[1].Count(), int64(1))
		require.EqualValues(t, 2*time.Second, r.Slices[2].Begin)
	})
}

// Operations that a system cannot do end the run, long before its time.
func TestOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workload(t, 2, func(context.Context, int, int) error {
			time.Sleep(100 * time.Millisecond)
			return nil
		})
		begin := time.Now()
		r := w.Run(t.Context(), load.Constant(1000), time.Hour)
		require.Contains(t, r.Overloaded, "an operation had waited 10")
		require.Less(t, time.Since(begin), 20*time.Second)
		require.Equal(t, r.Offered, r.Done()+r.Dropped)

		// It is also reported if the run ends before that.
		r = w.Run(t.Context(), load.Constant(30), 5*time.Second)
		require.Contains(t, r.Overloaded, "were waiting for a client at the end")
		require.EqualValues(t, 150, r.Done())
	})
}

// The limit on waiting and an interrupt also apply to the operations that are still queued when the schedule ends.
func TestBacklogAfterSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workload(t, 1, func(context.Context, int, int) error {
			time.Sleep(time.Second) // in virtual time: a server that is slower than the load
			return nil
		})
		r := w.Run(t.Context(), load.Constant(20), 2*time.Second)
		require.EqualValues(t, 11, r.Done())
		require.EqualValues(t, 29, r.Dropped)
		require.NotEmpty(t, r.Overloaded)
		require.False(t, r.Interrupted)

		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		r = w.Run(ctx, load.Constant(20), 2*time.Second)
		require.EqualValues(t, 4, r.Done())
		require.EqualValues(t, 36, r.Dropped)
		require.True(t, r.Interrupted)

		// A short queue behind a frozen server is no backlog at the last arrival.
		w.Do = func(context.Context, int, int) error {
			time.Sleep(30 * time.Second) // in virtual time: until the transaction times out
			return context.DeadlineExceeded
		}
		r = w.Run(t.Context(), load.Constant(1), 2*time.Second)
		require.EqualValues(t, 1, r.Dropped)
		require.Contains(t, r.Overloaded, "waited more than 10s for a client")
	})
}

func TestClosedLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var underWay atomic.Int64
		w := workload(t, 5, func(_ context.Context, client, kind int) error {
			defer underWay.Add(-1)
			if underWay.Add(1) > 5 {
				return errors.New("too many")
			}
			time.Sleep(10 * time.Millisecond)
			if kind == 1 && client == 0 {
				return errors.New("no luck")
			}
			return nil
		})
		r := w.Run(t.Context(), nil, time.Second)
		require.EqualValues(t, 500, r.Offered)
		require.Equal(t, r.Offered, r.Done()+r.Errors.Total())
		require.Equal(t, r.Errors.Total(), r.Kinds[1].Failed)
		require.Contains(t, r.Errors.String(), "x no luck")
		require.InDelta(t, 375, r.Kinds[0].Latency.Count(), 40)
		require.Zero(t, underWay.Load())
	})
}

// An interrupt ends a run, and the measurements until then are reported.
func TestInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w := workload(t, 1, func(context.Context, int, int) error { return nil })
		r := w.Run(ctx, load.Constant(0.3), time.Hour)
		require.EqualValues(t, 1, r.Done())
		require.InDelta(t, 1, r.Elapsed.Seconds(), 0.02)
		require.True(t, r.Interrupted)
		require.True(t, w.Run(ctx, nil, time.Hour).Interrupted, "a closed loop")
		require.True(t, w.Replay(ctx, func() *loadtest.Step { return &loadtest.Step{Due: time.Hour} }).Interrupted)
	})
}
