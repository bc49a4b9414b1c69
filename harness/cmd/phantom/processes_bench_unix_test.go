//go:build unix

package main

import (
	"slices"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/target/shop"
)

// BenchmarkProcesses asks what statements cost where a database is three processes of phantom serve
// on this machine, which talk over TCP, have three copies of each row and sync their disks. Clients
// are divided among the nodes. Processor time is that of all, and of the clients. Queries and transactions are
// those of BenchmarkWire in package pgwire, and with PHANTOM_TARGET the same is asked of other servers.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Processes -count=10 ./harness/cmd/phantom
func BenchmarkProcesses(b *testing.B) {
	nodes := 3
	name := harness.Name("nodes", nodes, "disk", harness.DiskLabel("sync"))
	if targets := harness.Targets(); len(targets) > 0 {
		nodes = len(targets)
		name = harness.Name("nodes", nodes) // their disks are unknown
	} else if !harness.Full() {
		b.SkipNow()
	}
	cases := slices.DeleteFunc(shop.Cases(), func(c shop.Case) bool { return c.Client != "pgx" || !c.Prepared || c.Query == "select1" })
	shop.Measure(b, name+"/", append(cases, shop.Mixes()...), func(b *testing.B) shop.System {
		f := launchIn(b, harness.DurableDir(b), false, nodes)
		s := shop.System{Buckets: 4, Spec: harness.Spec{Elsewhere: true, Counters: f.counters}}
		for i := range nodes {
			at, err := f.SQLAddress(i + 1)
			require.NoError(b, err)
			s.Addresses = append(s.Addresses, at)
		}
		return s
	})
}

// counters are the totals of all nodes, which must be up.
func (f *testCluster) counters() (c harness.Counters) {
	for _, m := range f.Nodes {
		told := scrape(f.t, m.HTTPAddress())
		sum := func(name string) (v float64) {
			for _, s := range told[name].GetMetric() {
				if !slices.ContainsFunc(s.Label, func(l *dto.LabelPair) bool { return l.GetValue() == "in" }) {
					v += s.GetCounter().GetValue()
				}
			}
			return v
		}
		c.CPU += time.Duration((sum("phantomdb_cpu_user_seconds_total") + sum("phantomdb_cpu_system_seconds_total")) * 1e9)
		c.WireBytes += int64(sum("phantomdb_wire_bytes_total"))
		c.Messages += int64(sum("phantomdb_wire_messages_total"))
		c.Elections += int64(sum("phantomdb_elections_won_total"))
	}
	return c
}
