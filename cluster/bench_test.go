package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A benchCluster is a cluster in a benchmark.
type benchCluster struct {
	*cluster.Local
	nodes   int
	mu      sync.Mutex
	stopped nodeCounters // guarded by mu; counters of nodes that no longer run
}

// nodeCounters are the counters of nodes.
type nodeCounters struct {
	elections uint64
	out       [transport.Classes]transport.Traffic
}

func (t *nodeCounters) add(n *cluster.Node) {
	t.elections += n.Host().Stats().Elections
	for class, out := range n.Traffic().Out {
		t.out[class].Messages += out.Messages
		t.out[class].Bytes += out.Bytes
	}
}

// stopNode stops a node and keeps its counters.
func (c *benchCluster) stopNode(i int, how func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.Node(i); n != nil {
		c.stopped.add(n)
	}
	return how()
}

func (c *benchCluster) crash(i int) {
	_ = c.stopNode(i, func() error { c.Crash(i); return nil })
}

// profileLAN configures nodes in one building: heartbeats and ticks every 50 ms, leases of 200 ms,
// a round trip of 0.2 ms.
func profileLAN(o *cluster.LocalOptions) {
	o.Network.Default = transport.Link{Delay: 100 * time.Microsecond}
	o.Node = func(_ int, o *cluster.Options) {
		o.Consensus = func(c *consensus.Options) {
			c.TickInterval, c.HeartbeatTicks, c.LeaseDuration = 50*time.Millisecond, 1, 200*time.Millisecond
			c.ElectionTicks = 4
		}
	}
}

// newBenchCluster starts a cluster for a benchmark.
func newBenchCluster(b *testing.B, nodes int, disk string, change func(*cluster.LocalOptions)) *benchCluster {
	b.Helper()
	harness.Begin(b)
	o := cluster.LocalOptions{Network: transport.NetworkOptions{Seed: harness.Seed()}}
	if disk == "sync" {
		dir := harness.DurableDir(b)
		o.FS = func(node int) (vfs.FS, string) { return vfs.Default, filepath.Join(dir, fmt.Sprint("node", node)) }
	}
	if change != nil {
		change(&o)
	}
	return &benchCluster{Local: newCluster(b, nodes, func(to *cluster.LocalOptions) { *to = o }), nodes: nodes}
}

// awaitStable waits until all nodes are live and no shard is changing.
func (c *benchCluster) awaitStable(ctx context.Context) error {
	for _, n := range c.Nodes() {
		if _, err := n.Await(ctx, func(s *meta.State) bool { return allLive(c.nodes)(s) && isStable(s) }); err != nil {
			return err
		}
	}
	return nil
}

// leader returns the node that leads the meta group under a lease.
func (c *benchCluster) leader(ctx context.Context) (*cluster.Node, int, error) {
	for {
		for i := range c.nodes {
			if n := c.Node(i + 1); n != nil {
				if _, ok := n.Leased(); ok {
					return n, i + 1, nil
				}
			}
		}
		if ctx.Err() != nil {
			return nil, 0, fmt.Errorf("no node leads the meta group: %w", ctx.Err())
		}
		time.Sleep(time.Millisecond)
	}
}

// counters returns the sum over all nodes.
func (c *benchCluster) counters() harness.Counters {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum := c.stopped
	for _, n := range c.Nodes() {
		sum.add(n)
	}
	t := harness.Counters{Elections: int64(sum.elections)}
	for class, out := range sum.out {
		t.Classes = append(t.Classes, harness.ClassCounters{
			Class: transport.Class(class).String(), WireBytes: int64(out.Bytes), Messages: int64(out.Messages),
		})
		t.WireBytes += int64(out.Bytes)
		t.Messages += int64(out.Messages)
	}
	return t
}

// BenchmarkRegistry asks how long a replicated change of the cluster takes. Nodes join and are
// removed in turn, by requests to the leader of a meta group with three replicas.
//
//	go test -run='^$' -bench=Registry -count=10 ./cluster
func BenchmarkRegistry(b *testing.B) {
	type point struct {
		disk    string
		clients int
	}
	points := []point{{"none", 1}, {"none", 64}, {"sync", 64}}
	if harness.Full() {
		points = nil
		for _, disk := range []string{"none", "sync"} {
			for _, clients := range []int{1, 20, 64} {
				points = append(points, point{disk, clients})
			}
		}
	}
	for _, p := range points {
		b.Run(harness.Name("disk", harness.DiskLabel(p.disk), "nodes", 3, "clients", p.clients), func(b *testing.B) {
			c := newBenchCluster(b, 3, p.disk, nil)
			require.NoError(b, c.awaitStable(b.Context()))
			n, _, err := c.leader(b.Context())
			require.NoError(b, err)
			guests := make([]joiner, p.clients)
			harness.Run(b, harness.Spec{Clients: p.clients, Counters: c.counters}, func(cl *harness.Client) error {
				return guests[cl.ID].turn(cl.Context, n, uint64(cl.ID+1)<<32)
			})
		})
	}
}

// A joiner joins a node and removes it in turn.
type joiner struct {
	turns uint64
	in    consensus.NodeID
}

func (g *joiner) turn(ctx context.Context, n *cluster.Node, first uint64) error {
	g.turns++
	if g.in != 0 {
		_, err := n.Propose(ctx, &meta.Remove{Node: g.in})
		g.in = 0
		return err
	}
	a, err := n.Propose(ctx, &meta.Join{Request: first + g.turns, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}})
	g.in = consensus.NodeID(a.ID)
	return err
}

// BenchmarkStatus asks how long it takes to read the cluster's state: a node's own view (local),
// under the lease of the leader of the meta group (lease), or confirmed by a round of messages
// (index).
//
//	go test -run='^$' -bench=Status -count=10 ./cluster
func BenchmarkStatus(b *testing.B) {
	for _, mode := range []string{"local", "lease", "index"} {
		b.Run(harness.Name("mode", mode, "nodes", harness.Nodes(), "clients", harness.Clients()), func(b *testing.B) {
			c := newBenchCluster(b, harness.Nodes(), "none", nil)
			require.NoError(b, c.awaitStable(b.Context()))
			n, _, err := c.leader(b.Context())
			require.NoError(b, err)
			managers := make([]managementClient, harness.Clients())
			for i := range managers {
				managers[i] = managementClient{c: c, leader: n}
			}
			harness.Run(b, harness.Spec{Clients: harness.Clients(), Counters: c.counters}, func(cl *harness.Client) error {
				var s *meta.State
				var err error
				switch mode {
				case "local":
					s, _ = n.View()
				case "lease":
					s, err = managers[cl.ID].leased(cl.Context)
				case "index":
					s, err = n.Latest(cl.Context)
				}
				if err != nil {
					return err
				}
				if _, ok := s.Node(consensus.NodeID(1 + cl.Rand.IntN(c.nodes))); !ok {
					return errors.New("no such node")
				}
				return nil
			})
		})
	}
}

// BenchmarkHeartbeat asks how many heartbeats per second the leader of the meta group handles if
// every other node sends the next one as soon as it has the reply. Before that it measures an idle
// cluster with three sleeping shards per node: cpu-ns/node-s is the processor time of the process
// per node and second, beats/node-s the requests that the leader gets from each node per second,
// and frames/pair-beat the messages outside of calls from one node to another per heartbeat
// interval.
//
//	go test -run='^$' -bench=Heartbeat -count=10 ./cluster
func BenchmarkHeartbeat(b *testing.B) {
	sizes := []int{20}
	if harness.Full() {
		sizes = []int{3, 20, 50}
	}
	for _, nodes := range sizes {
		b.Run(harness.Name("nodes", nodes), func(b *testing.B) {
			c := newBenchCluster(b, nodes, "none", nil)
			c.createShards(b)
			to, at, err := c.leader(b.Context())
			require.NoError(b, err)
			idle := c.measureIdle(b, to)
			var others []*cluster.Node
			for i := range nodes {
				if i+1 != at {
					others = append(others, c.Node(i+1))
				}
			}
			r := harness.Run(b, harness.Spec{Clients: len(others), Counters: c.counters}, func(cl *harness.Client) error {
				return others[cl.ID].SendHeartbeat(cl.Context, to.ID())
			})
			for unit, v := range idle {
				if r.Invalid == "" {
					b.ReportMetric(v, unit)
				}
			}
		})
	}
}

// allAsleep reports whether all shards but the meta group are asleep.
func (c *benchCluster) allAsleep() bool {
	for _, n := range c.Nodes() {
		for _, g := range n.Host().Groups() {
			st, err := n.Host().Status(g)
			if meta.ShardID(g) != meta.MetaShard && (err != nil || !st.Asleep) {
				return false
			}
		}
	}
	return true
}

// measureIdle returns the costs per node of an idle cluster.
func (c *benchCluster) measureIdle(b *testing.B, leader *cluster.Node) map[string]float64 {
	b.Helper()
	require.Eventually(b, c.allAsleep, time.Minute, 10*time.Millisecond)
	const calls = transport.Calls
	u0, s0, before := measure.CPU()
	began, in, out := time.Now(), leader.Traffic().In[calls].Messages, countMessagesOutsideCalls(c.counters())
	time.Sleep(harness.Points([]time.Duration{250 * time.Millisecond}, []time.Duration{time.Second})[0])
	u1, s1, after := measure.CPU()
	took, nodes := time.Since(began), float64(c.nodes)
	values := map[string]float64{
		"beats/node-s":     float64(leader.Traffic().In[calls].Messages-in) / (nodes - 1) / took.Seconds(),
		"frames/pair-beat": float64(countMessagesOutsideCalls(c.counters())-out) / (nodes * (nodes - 1)) / (took.Seconds() / defaultInterval.Seconds()),
	}
	if before && after {
		values["cpu-ns/node-s"] = float64(u1+s1-u0-s0) / nodes / took.Seconds()
	}
	return values
}

// defaultInterval is the default of Options.Interval.
const defaultInterval = 50 * time.Millisecond

// countMessagesOutsideCalls returns the number of messages that do not belong to calls.
func countMessagesOutsideCalls(t harness.Counters) (sum int64) {
	for _, class := range t.Classes {
		if class.Class != transport.Calls.String() {
			sum += class.Messages
		}
	}
	return sum
}
