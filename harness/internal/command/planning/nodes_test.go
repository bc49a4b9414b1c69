package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// With a machine for each node the throughput is the curve, and otherwise the CPU time of the busiest node gives it.
func TestCurveOfAValidation(t *testing.T) {
	const text = `pkg: p
BenchmarkProcessQueries/nodes=4/clients=20 9 70 ops/s 1e7 busiest-cpu-ns/op 3e7 cpu-ns/op
BenchmarkProcessScaleOut/load=tenants/mix=transfers/nodes=6 9 900 ops/s 1e6 busiest-cpu-ns/op 1 efficiency
BenchmarkProcessScaleOut/load=tenants/mix=transfers/nodes=12 9 800 ops/s 1e6 busiest-cpu-ns/op 1 efficiency
BenchmarkProcessRandomKeys/mix=reads/nodes=6 9 900 ops/s 1e6 busiest-cpu-ns/op 0.9 efficiency
BenchmarkProcessRandomKeys/mix=reads/nodes=12 9 900 ops/s 1e6 busiest-cpu-ns/op 0.9 efficiency
BenchmarkProcessRandomKeys/mix=transfers/nodes=6 9 900 ops/s 1e6 busiest-cpu-ns/op 0.75 efficiency
BenchmarkProcessRandomKeys/mix=transfers/nodes=12 9 900 ops/s 1e6 busiest-cpu-ns/op 0.5 efficiency
`
	curve, err := findNodeCurve(results.Read("results.txt", strings.NewReader(text)))
	require.NoError(t, err)
	require.Equal(t, &nodeCurve{name: "ProcessRandomKeys/mix=transfers", work: map[int]float64{3: 3, 6: 4.5, 12: 6}}, curve)
}
