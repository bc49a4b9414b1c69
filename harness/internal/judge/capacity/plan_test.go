package capacity_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/capacity"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

const head = "phantom-mode: stress\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\ncpu: c\npkg: a.b/c\n"

func capacities(t *testing.T, p99 time.Duration, lines string) []capacity.Capacity {
	t.Helper()
	set := results.Read("x", strings.NewReader(head+lines+"PASS\n"))
	require.Empty(t, set.Problems)
	return capacity.Capacities(set, p99)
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

// A load that varies shows its mean rate if it holds. A miss does not say which of its rates was too high.
func TestPlanCapacityOfVaryingLoads(t *testing.T) {
	for _, rate := range []string{"rate=20+40", "rate=20..40", "rate=sine=20..40x2", "phase=day/rate=spike=20..120", "rate=replay"} {
		set := results.Read("out.txt", strings.NewReader("pkg: "+benchtext.LoadPackage+"\nBenchmarkLoad/script=a/clients=2/"+rate+" 300 30 ops/s 2e6 p90-ns 9e6 max-ns 0 errors/op\nPASS\n"))
		list := capacity.Capacities(set, 10*time.Millisecond)
		require.Len(t, list, 1, rate)
		require.Equal(t, []float64{30, 0}, []float64{list[0].Rate.Median, list[0].Broke})
		require.Empty(t, capacity.Capacities(set, time.Millisecond))
	}
}
