package scale_test

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/txn"
)

// quietTime is how long a cluster takes to become idle: its groups quiesce, and nodes stop monitoring each other.
const quietTime = 3 * time.Second

// deferredTime is how long the work after a commit may wait for a frame to travel with: piggyback.MaxWait. In a large cluster it mostly
// does, so a load has its full cost only after that time.
const deferredTime = 100 * time.Millisecond

// A traffic is what a node has sent and received, in the terms of transport.Traffic.
type traffic struct{ messages, bytes float64 }

// trafficDuring returns the traffic of each node per second while fn runs, from the lowest to the highest.
func (t *trial) trafficDuring(fn func()) []traffic {
	total := func(n *cluster.Node) transport.Traffic {
		out, in := n.Traffic().Total()
		return transport.Traffic{Messages: out.Messages + in.Messages, Bytes: out.Bytes + in.Bytes}
	}
	var before []transport.Traffic
	for _, n := range t.Nodes() {
		before = append(before, total(n))
	}
	began := time.Now()
	fn()
	seconds := time.Since(began).Seconds()
	var list []traffic
	for i, n := range t.Nodes() {
		now := total(n)
		list = append(list, traffic{float64(now.Messages-before[i].Messages) / seconds, float64(now.Bytes-before[i].Bytes) / seconds})
	}
	slices.SortFunc(list, func(a, b traffic) int { return int(a.messages - b.messages) })
	return list
}

func meanTraffic(list []traffic) (mean traffic) {
	for _, at := range list {
		mean.messages += at.messages / float64(len(list))
		mean.bytes += at.bytes / float64(len(list))
	}
	return mean
}

// meanPeers returns the mean number of nodes with which a node shares a shard other than the meta group's.
func (t *trial) meanPeers() float64 {
	s, _ := t.Node(1).View()
	pairs := map[[2]consensus.NodeID]bool{}
	for _, sh := range s.Shards() {
		for _, a := range sh.Members {
			for _, b := range sh.Members {
				if sh.ID != meta.MetaShard && a.Node != b.Node {
					pairs[[2]consensus.NodeID{a.Node, b.Node}] = true
				}
			}
		}
	}
	return float64(len(pairs)) / float64(t.spec.Nodes)
}

// spreadLeaders transfers each shard to its member with the fewest leaders so far. The load that awaitBalance needs for that
// grows with the square of the size.
func (t *trial) spreadLeaders() {
	s, _ := t.Node(1).View()
	nodes, led := map[consensus.NodeID]*cluster.Node{}, map[consensus.NodeID]int{}
	for _, n := range t.Nodes() {
		nodes[n.ID()] = n
	}
	var work sync.WaitGroup
	for _, id := range t.ids {
		sh, _ := s.Shard(id)
		to := slices.MinFunc(sh.Members, func(a, b meta.Member) int { return led[a.Node] - led[b.Node] })
		led[to.Node]++
		work.Go(func() {
			for _, m := range sh.Members {
				_ = nodes[m.Node].Host().Transfer(t.tb.Context(), consensus.GroupID(id), to.Replica) // only the leader can
			}
		})
	}
	work.Wait()
}

// warmByReads is warmRoutes with reads, which are cheaper. It returns when the new leases are no longer ahead of the clocks.
func (t *trial) warmByReads() {
	t.readShards(txn.TxOptions{ReadOnly: true})
	time.Sleep(time.Second)
}

// The idle traffic per node does not grow with the cluster, although each node has called all others. An idle node sends one
// message per frame.
func TestIdleTrafficPerNode(t *testing.T) {
	t.Parallel()
	const framesPerPeer, heartbeatBytes = 40, 66 // per second, sent and received
	var means []traffic
	for _, nodes := range []int{12, 27} {
		synctest.Test(t, func(t *testing.T) {
			trial := bootTrial(t, spec{Virtual: true, Processors: nodes, Nodes: nodes, Seed: 1, Cold: true})
			trial.warmByReads()
			time.Sleep(quietTime)
			mean := meanTraffic(trial.trafficDuring(func() { time.Sleep(2 * time.Second) }))
			peers := trial.meanPeers()
			t.Logf("%d nodes: %.0f frames and %.0f bytes per node and second, %.1f peers", nodes, mean.messages, mean.bytes, peers)
			// Placement gives a node two to three peers by chance. That alone changes the traffic by a tenth, so the two are
			// checked apart.
			require.Less(t, peers, 4.0)
			mean.messages -= peers * framesPerPeer
			mean.bytes -= peers * framesPerPeer * heartbeatBytes
			means = append(means, mean)
		})
	}
	require.Less(t, means[1].messages, 1.05*means[0].messages)
	require.Less(t, means[1].bytes, 1.05*means[0].bytes)
}

var clusterSize = flag.Int("size", 0, "have TestClusterSize measure a cluster of that many `nodes`")

// TestClusterSize measures what a cluster costs in virtual time: under the load of BenchmarkScaling, and idle afterwards. It prints
// benchmark text.
//
//	go test -timeout=1h -run='^TestClusterSize$' -v ./harness/scale -size 200
func TestClusterSize(t *testing.T) {
	if *clusterSize == 0 {
		t.Skip("this is a measurement: -size 200")
	}
	synctest.Test(t, func(t *testing.T) {
		nodes := *clusterSize
		trial := bootTrial(t, spec{Virtual: true, Nodes: nodes, Clients: clientsPerNode * nodes, Seed: 1, Warm: deferredTime + warmTime/2, Span: max(deferredTime, measureTime/time.Duration(nodes)), Cold: true})
		trial.spreadLeaders()
		trial.warmByReads()
		var o outcome
		loaded := meanTraffic(trial.trafficDuring(func() { o = trial.measure() }))
		ops := float64(o.Ops)
		fmt.Printf("BenchmarkClusterSize/nodes=%d/state=loaded 1 %.1f peers %.0f node-ops/s %.0f node-B/s %.2f requests/op %.1f frames/op %d cpu-ns/op %d avg-ns\n",
			nodes, trial.meanPeers(), ops/o.Elapsed.Seconds()/float64(nodes), loaded.bytes, float64(o.Did[requests])/ops,
			float64(o.Did[frames])/2/ops, o.Busy/time.Duration(o.Ops), o.Latency/time.Duration(o.Ops)) // each frame has two ends

		time.Sleep(quietTime)
		const span = 2 * time.Second
		user, system, _ := measure.CPU()
		idle := trial.trafficDuring(func() { time.Sleep(span) })
		userAfter, systemAfter, _ := measure.CPU()
		median, busiest := idle[nodes/2], idle[nodes-1]
		fmt.Printf("BenchmarkClusterSize/nodes=%d/state=idle 1 %.0f median-frames/s %.0f median-B/s %.0f busiest-frames/s %.0f busiest-B/s %d node-cpu-ns/s\n",
			nodes, median.messages, median.bytes, busiest.messages, busiest.bytes, (userAfter+systemAfter-user-system)/time.Duration(nodes)/(span/time.Second))
	})
}
