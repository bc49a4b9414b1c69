package loadtest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/load"
)

// Without a successful operation the mean latency is 0, and any lag would be too large a share of it.
func TestFailuresAreNotBlamedOnTheGenerator(t *testing.T) {
	mix, err := load.NewMix(load.Kind{Name: "write", Weight: 1})
	require.NoError(t, err)
	invalid := func(outcome error) string {
		r := (&Workload{Mix: mix}).newRun("a client")
		r.beginPhase(0)
		c := r.newClient(0, r.queue)
		c.lag.Record(time.Minute)
		c.recordOperation(0, 0, 0, outcome)
		c.flush()
		return r.finish()[0].Invalid
	}
	require.Contains(t, invalid(nil), "the generator was late")
	require.Empty(t, invalid(errors.New("no such table")))
}

// A read by key takes little longer than the wake-up of a thread.
func TestFastOperationsHaveResults(t *testing.T) {
	mix, err := load.NewMix(load.Kind{Name: "read", Weight: 1})
	require.NoError(t, err)
	invalid := func(lag, latency time.Duration, share float64) string {
		r := (&Workload{Mix: mix, LagShare: share}).newRun("a client")
		r.beginPhase(0)
		c := r.newClient(0, r.queue)
		c.lag.Record(lag)
		c.recorders[0].Record(latency)
		c.flush()
		return r.finish()[0].Invalid
	}
	require.Empty(t, invalid(127*time.Microsecond, 544*time.Microsecond, 0))
	require.NotEmpty(t, invalid(127*time.Microsecond, 544*time.Microsecond, 0.05), "the user has asked for less")
	require.NotEmpty(t, invalid(300*time.Microsecond, 900*time.Microsecond, 0))
}

// The generator begins earlier while clients wake up late, and no client starts early.
func TestLeadFollowsTheWakeUpDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 80 * time.Microsecond
		r := (&Workload{}).newRun("a client")
		c, lag := &client{run: r}, time.Duration(0)
		for i := range 200 {
			a, _ := r.awaitArrival(t.Context(), time.Duration(i+1)*2*time.Millisecond)
			time.Sleep(delay) // in virtual time: the client wakes up
			late := c.awaitDue(a.due) - a.due
			if require.GreaterOrEqual(t, late, time.Duration(0)); i >= 100 {
				lag = max(lag, late)
			}
		}
		require.LessOrEqual(t, lag, leadRise)
	})
}
