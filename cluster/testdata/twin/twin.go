// Package twin removes the random choices from a cluster.Local, for the benchmarks of harness.Twin.
package twin

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
)

// Nodes is the number of nodes, and of clients.
const Nodes = 20

// DelayLinks gives each link a delay of about 10 µs. Real delays would leave time for more heartbeats than operations. The delays
// differ, because Go's scheduler would decide the order and the batches of simultaneous messages.
func DelayLinks(n *transport.Network) {
	for from := consensus.NodeID(1); from <= Nodes; from++ {
		for to := consensus.NodeID(1); to <= Nodes; to++ {
			if link := time.Duration(from*Nodes + to); from != to {
				n.SetLink(from, to, transport.Link{Delay: 10*time.Microsecond + link*link%997})
			}
		}
	}
}

// Disks delays and counts the syncs of Raft logs.
type Disks struct{ syncs atomic.Int64 }

// Delay is a raftlog.Options.Delay.
func (d *Disks) Delay(_ int, sync bool) time.Duration {
	if !sync {
		return 0
	}
	d.syncs.Add(1)
	return 25_013 * time.Nanosecond
}

// Syncs returns the number of syncs so far.
func (d *Disks) Syncs() int64 { return d.syncs.Load() }

// Configure is a cluster.LocalOptions.Node. It makes the nodes join in the order of their numbers, which become their ids.
func (d *Disks) Configure(node int, o *cluster.Options) {
	if node == 1 {
		DelayLinks(o.Wire.(*cluster.Sim).Network)
	}
	o.Node = consensus.NodeID(node)
	o.Log.Delay = d.Delay
	o.LoadWindow = time.Hour                    // leaders stay where they are
	time.Sleep(time.Duration(node) * 1_000_003) // orders the joins, and gives each node its own phase of ticks
}

// Counters returns a harness.Spec.Counters.
func (d *Disks) Counters(l *cluster.Local) func() harness.Counters {
	return func() harness.Counters {
		c := harness.Counters{Fsyncs: d.Syncs()}
		for _, n := range l.Nodes() {
			out, _ := n.Traffic().Total()
			c.Messages += int64(out.Messages)
			c.WireBytes += int64(out.Bytes)
		}
		return c
	}
}

// CreateShards creates a shard between each two bounds. Their replicas continue the round robin of the meta group, which is on
// the first nodes, so the rebalancer has nothing to move. The first replica leads.
func CreateShards(tb testing.TB, l *cluster.Local, bounds []string) (ids []meta.ShardID) {
	const metaReplicas = 5
	await := func(ok func(*meta.State) bool) {
		require.Eventually(tb, func() bool {
			s, _ := l.Node(1).View()
			return len(s.Moves()) == 0 && ok(s)
		}, 10*time.Second, time.Millisecond)
	}
	await(func(s *meta.State) bool {
		group, ok := s.Shard(meta.MetaShard)
		return ok && len(group.Members) == metaReplicas
	})
	for i, end := range bounds[1:] {
		c := &meta.Create{Request: uint64(i + 1), Span: meta.Span{Start: bounds[i], End: end}, Want: 3}
		for replica := range c.Want {
			c.Nodes = append(c.Nodes, consensus.NodeID((metaReplicas+i*c.Want+replica)%Nodes+1))
		}
		answer, err := l.Node(1).Propose(tb.Context(), c)
		require.NoError(tb, err)
		ids = append(ids, meta.ShardID(answer.ID))
	}
	for _, id := range ids {
		await(func(s *meta.State) bool {
			shard, ok := s.Shard(id)
			return ok && shard.Generation > 0
		})
	}
	return ids
}
