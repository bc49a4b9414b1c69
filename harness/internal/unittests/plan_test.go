package unittests_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchtext"
	"github.com/phantomdb/phantomdb/harness/plan"
	"github.com/phantomdb/phantomdb/harness/results"
)

const head = "phantom-mode: stress\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\ncpu: c\npkg: a.b/c\n"

func capacities(t *testing.T, p99 time.Duration, lines string) []plan.Capacity {
	t.Helper()
	set := results.Read("x", strings.NewReader(head+lines+"PASS\n"))
	require.Empty(t, set.Problems)
	return plan.Capacities(set, p99)
}

func TestPlanCapacities(t *testing.T) {
	found := capacities(t, 0, "BenchmarkCapacity-2 1 10000 capacity-ops/s 10500 capacity-limit-ops/s 9900 ops/s 150000 cpu-ns/op\nBenchmarkPut/clients=8-2 1 5000 ops/s 100 p99-ns\n")
	require.Len(t, found, 1, "without a service level nothing is known of other benchmarks")
	c := found[0]
	require.Equal(t, "Capacity", c.Name)
	require.InDelta(t, 10000, c.LowerBound(), 0)
	require.InDelta(t, 10500, c.Broke, 0)
	require.InDelta(t, 1.5, c.Processors, 1e-9)
	require.InDelta(t, 0.6, c.Headroom(4000), 1e-9)
	require.InDelta(t, -0.2, c.Headroom(12000), 1e-9)

	const loops = `BenchmarkPut/clients=8-2 1 5000 ops/s 2000000 p99-ns
BenchmarkPut/clients=64-2 1 9000 ops/s 9000000 p99-ns 0.25 load-cv
BenchmarkPut/clients=256-2 1 9500 ops/s 30000000 p99-ns
BenchmarkPut/clients=512-2 1 9400 ops/s 60000000 p99-ns
BenchmarkGet/clients=8-2 1 5000 ops/s 90000000 p99-ns
BenchmarkOther-2 1 5000 ops/s 9 p99-ns
`
	found = capacities(t, 10*time.Millisecond, loops)
	require.Len(t, found, 1, "one that never keeps the level has no capacity")
	require.Equal(t, "Put/clients=64", found[0].Name)
	require.InDelta(t, 9400, found[0].Broke, 0)
	require.Equal(t, "p99 <= 10ms in a closed loop", found[0].Level)
}

// With six samples the plan uses the lower end of their confidence interval, not their median.
func TestPlansAreMadeWithTheLowerEnd(t *testing.T) {
	found := capacities(t, 0, strings.ReplaceAll("BenchmarkC 1 100 X\nBenchmarkC 1 101 X\nBenchmarkC 1 102 X\nBenchmarkC 1 103 X\nBenchmarkC 1 104 X\nBenchmarkC 1 105 X\n", "X", "capacity-ops/s"))
	require.InDelta(t, 100, found[0].LowerBound(), 0)
}

func TestPlanNodes(t *testing.T) {
	c := plan.Capacity{Rate: results.Summary{N: 1, Median: 10000, Low: math.Inf(-1), High: math.Inf(1)}}
	for _, x := range []struct {
		load     float64
		machines int
		share    float64
		uneven   float64
		want     int
	}{
		{1, 1, 1, 0, 3}, {20000, 1, 1, 0, 3}, {20001, 1, 1, 0, 4}, {40000, 1, 1, 0, 5}, {40000, 1, 0.8, 0, 6}, {40000, 1, 1, 0.25, 6}, {40000, 4, 1, 0, 17},
	} {
		c.Uneven = x.uneven
		require.Equal(t, x.want, c.Nodes(x.load, x.machines, x.share), "%+v", x)
	}
}

func TestPlanReadLoads(t *testing.T) {
	loads, err := plan.ReadLoads(strings.NewReader("# ours\n2026-05-05, 20\n\n2026-05-04 10\n2026-05-04T12:00:00Z\t15\n"))
	require.NoError(t, err)
	require.Len(t, loads, 3)
	require.InDelta(t, 15, loads[1].Rate, 0, "in the order of time")
	for _, text := range []string{"x", "2026-05-04", "2026-05-04 x", "2026-05-04 -1", "2026-05-04 NaN", "2026-05-04 Inf", "yesterday 10", "2026-05-04 1 2"} {
		_, err := plan.ReadLoads(strings.NewReader("2026-05-01 1\n" + text + "\n"))
		require.ErrorContains(t, err, "line 2: ", text)
	}
}

var began = time.Date(2026, 5, 4, 0, 0, 0, 0, time.UTC)

func planHistory(n int, of func(day int) float64) (loads []plan.Load) {
	for i := range n {
		loads = append(loads, plan.Load{At: began.AddDate(0, 0, i), Rate: of(i)})
	}
	return loads
}

func TestPlanForecast(t *testing.T) {
	f, err := plan.NewForecast(planHistory(20, func(day int) float64 { return 100 + 10*float64(day) }))
	require.NoError(t, err)
	require.InDelta(t, 10, f.PerDay, 1e-9)
	require.InDelta(t, 0, f.Error, 1e-9)
	rate, low, high, err := f.At(began.AddDate(0, 0, 25))
	require.NoError(t, err)
	require.InDelta(t, 350, rate, 1e-6)
	require.InDelta(t, rate, low, 1e-3)
	require.InDelta(t, rate, high, 1e-3)
	expected, earliest := f.Reaches(345)
	require.Equal(t, began.AddDate(0, 0, 25), expected)
	require.Equal(t, expected, earliest)
	expected, earliest = f.Reaches(1000)
	require.True(t, expected.IsZero() && earliest.IsZero())
	_, _, _, err = f.At(f.Last().Add(time.Hour))
	require.EqualError(t, err, "a forecast for 2026-06-01: the history supports one up to 2026-06-01")
}

func TestPlanForecastRefuses(t *testing.T) {
	_, err := plan.NewForecast(planHistory(plan.MinLoads-1, func(day int) float64 { return float64(day) }))
	require.EqualError(t, err, "7 loads: expected at least 8 for a forecast")
	same := planHistory(10, func(int) float64 { return 1 })
	for i := range same {
		same[i].At = began
	}
	_, err = plan.NewForecast(same)
	require.EqualError(t, err, "all loads are of one time: expected a history")
	f, err := plan.NewForecast(planHistory(plan.MinLoads, func(day int) float64 { return float64(day) }))
	require.NoError(t, err)
	require.True(t, math.IsNaN(f.Error), "too few to try it on")
}

// The prediction interval covers a future load as often as its level says.
func TestPlanIntervalsHold(t *testing.T) {
	const tries = 4000
	r, held := rand.New(rand.NewPCG(1, 2)), 0
	for range tries {
		loads := planHistory(15, func(day int) float64 { return 1000 + 5*float64(day) + 50*r.NormFloat64() })
		f, err := plan.NewForecast(loads[:10])
		require.NoError(t, err)
		_, low, high, err := f.At(loads[12].At)
		require.NoError(t, err)
		if low <= loads[12].Rate && loads[12].Rate <= high {
			held++
		}
	}
	require.InDelta(t, plan.Confidence, float64(held)/tries, 0.015)
}

// A load that varies shows its mean rate if it holds. A miss does not say which of its rates was too high.
func TestPlanCapacityOfVaryingLoads(t *testing.T) {
	for _, rate := range []string{"rate=20+40", "rate=20..40", "rate=sine=20..40x2", "phase=day/rate=spike=20..120", "rate=replay"} {
		set := results.Read("out.txt", strings.NewReader("pkg: "+benchtext.LoadPackage+"\nBenchmarkLoad/script=a/clients=2/"+rate+" 300 30 ops/s 2e6 p90-ns 9e6 max-ns 0 errors/op\nPASS\n"))
		list := plan.Capacities(set, 10*time.Millisecond)
		require.Len(t, list, 1, rate)
		require.Equal(t, []float64{30, 0}, []float64{list[0].Rate.Median, list[0].Broke})
		require.Empty(t, plan.Capacities(set, time.Millisecond))
	}
}
