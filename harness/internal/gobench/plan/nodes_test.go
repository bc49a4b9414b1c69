package plan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/results"
)

// With a machine for each node the throughput is the curve, and otherwise the CPU time of the busiest node gives it.
func TestCurveOfAValidation(t *testing.T) {
	const text = `pkg: p
BenchmarkProcessQueries/nodes=4/clients=20 9 70 ops/s 1e7 busiest-cpu-ns/op 3e7 cpu-ns/op
BenchmarkProcessScaling/cpus=own/nodes=3 9 900 ops/s 1e6 busiest-cpu-ns/op 3e6 cpu-ns/op
BenchmarkProcessScaling/cpus=own/nodes=6 9 1500 ops/s 5e5 busiest-cpu-ns/op 3e6 cpu-ns/op
`
	for cpus, want := range map[string]map[int]float64{"own": {3: 900, 6: 1500}, "shared": {3: 1000, 6: 2000}} {
		curve, err := findNodeCurve(results.Read("results.txt", strings.NewReader(strings.ReplaceAll(text, "own", cpus))))
		require.NoError(t, err)
		require.Equal(t, want, curve.work)
	}
}
