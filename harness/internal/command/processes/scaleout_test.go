package processes

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestSmallMachineLeavesSizesOut(t *testing.T) {
	sizes := []int{6, 12, 25, 50}
	for _, c := range []struct {
		machines

		sizes int
		why   string
	}{
		{machines{2, 16 << 30}, 4, "^$"},
		{machines{1, 16 << 30}, 3, "^50 nodes and their reference need 2 CPUs"},
		{machines{8, 2 << 30}, 1, "^12 nodes"},
		{machines{8, 1 << 20}, 0, "^6 nodes"},
	} {
		fitting, why := c.fitting(sizes)
		require.Equal(t, sizes[:c.sizes], fitting)
		require.Regexp(t, c.why, why)
	}
}

// sampleWith returns a sample of a cluster and of two clusters of three. Each node has done ten operations. Those of the cluster have used
// some CPU time, and the others 100.
func sampleWith(cpu ...int64) fleetSample {
	s := fleetSample{cpu: append(cpu, slices.Repeat([]int64{100}, 2*referenceNodes)...)}
	for _, nodes := range []int{len(cpu), referenceNodes, referenceNodes} {
		latency := new(measure.Histogram)
		for range 10 * nodes {
			latency.Record(time.Millisecond)
		}
		s.results = append(s.results, &loadtest.Result{Latency: latency, Elapsed: time.Second})
	}
	return s
}

func TestEfficienciesOfASample(t *testing.T) {
	for name, c := range map[string]struct {
		samples                []fleetSample
		all, busiest, variance float64 // of the first sample
	}{
		"linear":          {[]fleetSample{sampleWith(100, 100, 100, 100, 100)}, 1, 1, 0},
		"costly":          {[]fleetSample{sampleWith(125, 125, 125, 125, 125)}, 0.8, 0.8, 0},
		"one hot node":    {[]fleetSample{sampleWith(200, 75, 75, 75, 75)}, 1, 0.5, 0.5},
		"it is hot later": {[]fleetSample{sampleWith(200, 75, 75, 75, 75), sampleWith(75, 300, 75, 75, 75)}, 1, 100.0 / 75, 0.5},
	} {
		values := divide(c.samples, 5).figures(0, efficiencyAt{})
		for unit, want := range map[string]float64{
			validate.MeanEfficiencyUnit: c.all, validate.EfficiencyUnit: c.busiest, "load-cv": c.variance, validate.OwnEfficiencyUnit: 1, validate.OwnMeanEfficiencyUnit: 1,
			validate.SaturationUnit: 1 / c.all,
		} {
			require.InDelta(t, want, values[unit], 1e-9, "%s: %s", name, unit)
		}
	}
}

func TestReferenceIsComparedWithItself(t *testing.T) {
	s := sampleWith(100, 100, 100, 100, 100, 100)
	s.cpu[len(s.cpu)-1] = 130
	values := divide([]fleetSample{s}, 6).figures(0, efficiencyAt{})
	require.InDelta(t, 1.1, values[validate.OwnMeanEfficiencyUnit], 1e-9)
	require.InDelta(t, 1.3, values[validate.OwnEfficiencyUnit], 1e-9)
}

// The two sides may not have run at the same time then.
func TestLateGeneratorVoidsASample(t *testing.T) {
	for cluster := range 3 {
		s := sampleWith(100, 100, 100, 100)
		require.NotContains(t, divide([]fleetSample{s}, 4).figures(0, efficiencyAt{}), "invalid")
		s.results[cluster].Invalid = "it began late"
		require.Contains(t, divide([]fleetSample{s}, 4).figures(0, efficiencyAt{}), "invalid")
	}
}

func TestCountsAreThoseOfAllSamples(t *testing.T) {
	var u usage
	for _, messages := range []float64{80, 80, 80, 80, 40, 40, 40, 40, 40, 40} {
		u.before = append(u.before, map[string]float64{callsMetric: 7, commandsMetric: 7, syncsMetric: 7})
		u.after = append(u.after, map[string]float64{callsMetric: 7 + messages, commandsMetric: 67, syncsMetric: 17})
	}
	s := sampleWith(1, 1, 1, 1)
	want := figures{validate.CallsUnit: 2, validate.ReferenceCallsUnit: 1, validate.CommandsUnit: 3, "fsyncs/op": 0.5}
	require.Equal(t, want, divide([]fleetSample{s, s}, 4).counts(u))
}

func TestLossPerAddedNode(t *testing.T) {
	require.Zero(t, efficiencyAt{6, 1.1}.lossSince(efficiencyAt{}))
	require.InDelta(t, 0.1, efficiencyAt{6, 0.729}.lossSince(efficiencyAt{}), 1e-9)
	require.InDelta(t, 0.5, efficiencyAt{8, 0.2}.lossSince(efficiencyAt{6, 0.8}), 1e-9)
}
