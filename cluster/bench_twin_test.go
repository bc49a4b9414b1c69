package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/testdata/twin"
	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkTwin asks what the mix of BenchmarkClusterOps costs, in counts that repeat. It omits the splits and merges, 5 of a
// thousand operations: their messages and syncs differ from run to run, also in virtual time.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./cluster
func BenchmarkTwin(b *testing.B) {
	b.Run(harness.Name("of", "ClusterOps", "clock", "virtual"), func(b *testing.B) {
		harness.Twin(b, 1400, 100_003*time.Nanosecond, startTwin)
	})
}

func startTwin(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
	var disks twin.Disks
	c := &benchCluster{nodes: twin.Nodes, Local: newCluster(tb, twin.Nodes, func(o *cluster.LocalOptions) { o.Node = disks.Configure })}
	var bounds []string
	for i := range twin.Nodes + 1 {
		bounds = append(bounds, fmt.Sprintf("%06d", i))
	}
	twin.CreateShards(tb, c.Local, bounds)
	require.NoError(tb, c.awaitStable(tb.Context()))
	managers := make([]managementClient, twin.Nodes)
	for i := range managers {
		managers[i] = managementClient{c: c, nodes: c.Nodes(), leader: c.Node(1), key: bounds[i]}
	}
	// The warm-up takes the index of the log beyond 127, where its encoding grows.
	spec := harness.Spec{Clients: twin.Nodes, Mix: baselineWeights[:opReshape].mix(tb), Warmup: 1200, Counters: disks.Counters(c.Local)}
	return spec, func(cl *harness.Client) error { return managers[cl.ID].do(cl) }
}
