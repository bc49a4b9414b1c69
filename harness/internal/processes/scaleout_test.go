package processes

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/monitor"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestSmallMachineLeavesSizesOut(t *testing.T) {
	sizes := []int{3, 6, 12, 25, 50}
	for _, c := range []struct {
		cpus      int
		available int64
		fitting   int
		why       string
	}{
		{2, 16 << 30, 5, "^$"},
		{1, 16 << 30, 4, "leaves out 50 nodes and more: its 101 processes need 2 CPUs"},
		{8, 2 << 30, 2, "leaves out 12 nodes and more"},
		{8, 0, 3, "leaves out 25 nodes and more"},
		{8, 1 << 20, 0, "leaves out 3 nodes and more"},
	} {
		fitting, why := fittingSizes(sizes, c.cpus, c.available)
		require.Equal(t, sizes[:c.fitting], fitting)
		require.Regexp(t, c.why, why)
	}
}

// sideWith returns a side that has done ten operations for each node, with some CPU seconds and 40 messages of calls on each.
func sideWith(seconds ...float64) side {
	u, latency := usage{elapsed: time.Second}, new(measure.Histogram)
	for _, cpu := range seconds {
		metrics := func(scale float64) map[string]float64 {
			return map[string]float64{
				monitor.UserMetric: scale * cpu, monitor.SystemMetric: 0, callsMetric: scale * 40, commandsMetric: 0, syncsMetric: 0, monitor.ElectionsMetric: 0,
				wakeupsMetric: scale * 100 * cpu,
			}
		}
		u.before, u.after = append(u.before, metrics(1)), append(u.after, metrics(2))
		for range 10 {
			latency.Record(time.Millisecond)
		}
	}
	return side{u, &loadtest.Result{Latency: latency, Elapsed: time.Second}}
}

func TestBusiestNodeDecidesTheEfficiency(t *testing.T) {
	reference := sideWith(1, 1, 1, 1, 1, 1) // its size need not be the same
	even, hot := sideWith(1, 1, 1, 1, 1).figures(reference), sideWith(2, 0.75, 0.75, 0.75, 0.75).figures(reference)
	require.InDelta(t, 1, even[validate.EfficiencyUnit], 1e-9)
	require.InDelta(t, 2, even[validate.CallsUnit], 1e-9)
	require.InDelta(t, even["cpu-ns/op"], hot["cpu-ns/op"], 1)
	require.InDelta(t, 0.5, hot[validate.EfficiencyUnit], 1e-9)
	require.InDelta(t, 0.5, hot["load-cv"], 1e-9)
	require.InDelta(t, 1, hot[validate.CPURatioUnit], 1e-9)
	costly := sideWith(2, 2, 2).figures(reference)
	require.InDelta(t, 2, costly[validate.CPURatioUnit], 1e-9)
	require.InDelta(t, 6/float64(runtime.GOMAXPROCS(0)), costly[validate.ReferenceUnit], 1e-9)
	require.InDelta(t, 20, costly[validate.WakeupsUnit], 1e-9)
	require.InDelta(t, 2, costly[validate.WakeupRatioUnit], 1e-9)
}

// A cluster that falls behind is judged. If its reference does, the machine is too small for the rate.
func TestOnlyAnOverloadedReferenceVoidsASample(t *testing.T) {
	behind := sideWith(1, 1, 1)
	behind.result.Overloaded = "it fell behind"
	require.NotContains(t, behind.figures(sideWith(1, 1, 1)), "invalid")
	require.Contains(t, sideWith(1, 1, 1).figures(behind), "invalid")
}

func TestLossPerAddedNode(t *testing.T) {
	require.Zero(t, efficiencyAt{3, 0.5}.lossSince(efficiencyAt{}))
	require.Zero(t, efficiencyAt{6, 1.1}.lossSince(efficiencyAt{3, 1}))
	require.InDelta(t, 0.1, efficiencyAt{6, 0.56}.lossSince(efficiencyAt{3, 0.8}), 1e-9)
}

func TestEachBucketHasABranch(t *testing.T) {
	branches := branchesByBucket(100)
	slices.Sort(branches)
	require.Len(t, slices.Compact(branches), 100)
	require.Positive(t, branches[0])
	for _, kind := range []validate.Tables{validate.HashedTables, validate.DefaultTables} {
		_, err := bankWorkload("bank", kind, 100)
		require.NoError(t, err)
	}
}
