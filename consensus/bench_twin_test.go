package consensus_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/cluster/testdata/twin"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkTwin asks what the standard case of BenchmarkPropose costs, in counts that repeat. Each node has its own log.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./consensus
func BenchmarkTwin(b *testing.B) {
	b.Run(harness.Name("of", "Propose", "clock", "virtual"), func(b *testing.B) {
		harness.Twin(b, 600, 66_653*time.Nanosecond, startTwin)
	})
}

func startTwin(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
	var disks twin.Disks
	c := newCluster(tb, clusterOptions{nodes: twin.Nodes, groups: 3 * twin.Nodes, raftlog: func(o *raftlog.Options) {
		*o = raftlog.Options{Unprepared: true, Delay: disks.Delay}
	}})
	twin.DelayLinks(c.wire)
	leaders := c.leaders()
	values := make([][]byte, twin.Nodes)
	for i := range values {
		values[i] = putOf(fmt.Sprint("client", i), 128)
	}
	counters := func() harness.Counters {
		all := c.counters()
		return harness.Counters{Messages: all.Messages, WireBytes: all.WireBytes, Fsyncs: disks.Syncs()}
	}
	return harness.Spec{Clients: twin.Nodes, Warmup: 100, Counters: counters}, func(cl *harness.Client) error {
		_, err := leaders[cl.ID].Propose(cl.Context, consensus.GroupID(cl.ID+1), consensus.Command{Data: values[cl.ID]})
		return err
	}
}
