package consensus_test

import (
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

// capacityLevel is the service level of BenchmarkCapacity. The package's general level is a mean of
// 5 ms, but users notice the slowest of many requests.
var capacityLevel = harness.SLO{Latency: 10 * time.Millisecond, Quantile: 0.99}

// capacityClients bounds the proposals in flight. The level needs fewer at any rate that one
// machine reaches: 10 ms at 50,000 per second.
const capacityClients = 512

// BenchmarkCapacity measures how many commands per second three replicas commit while 99 % of them
// take at most 10 ms. It is an open loop: commands arrive whether or not earlier ones have been
// answered. A case needs about ten seconds, which the stress mode gives it; a quick run may end
// without a result.
//
//	PHANTOM_MODE=stress go test -run='^$' -bench=Capacity ./consensus
func BenchmarkCapacity(b *testing.B) {
	for _, c := range []struct{ disk, net string }{{"none", "sim"}, {"sync", "tcp"}} {
		disk, net := harness.Axis("disk", c.disk)[0], harness.Axis("net", c.net)[0]
		clients := harness.Axis("clients", capacityClients)[0]
		b.Run(harness.Name("disk", harness.DiskLabel(disk), "net", net, "clients", clients), func(b *testing.B) {
			s := clusterOptions{nodes: 3, groups: 1, disk: disk, net: net}
			if disk == "none" {
				s.options, s.raftlog = memoryLog(1), memorySegments
			}
			k := newGrownCluster(b, b, s)
			leader := k.leaders()[0]
			value := putOf("capacity", 128)
			spec := harness.Spec{Clients: clients, Counters: k.counters}
			harness.Capacity(b, spec, capacityLevel, func(cl *harness.Client) error {
				_, err := leader.Propose(cl.Context, 1, consensus.Command{Data: value})
				return err
			})
		})
	}
}
