package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/load"
)

// The kinds of operation on a cluster.
const (
	opHeartbeat = iota // a heartbeat from another node to the leader of the meta group
	opLocal            // View at any node
	opLease            // Leased at the leader
	opIndex            // Latest at any node
	opRegistry         // a node joins, or a joined one is removed
	opReshape          // a shard is split, or merged again
)

// operationWeights is how often each operation is done, per thousand.
type operationWeights []int

var opNames = [...]string{"heartbeat", "local", "lease", "index", "registry", "reshape"}

func (m operationWeights) mix(b testing.TB) load.Mix {
	var kinds []load.Kind
	for i, weight := range m {
		kinds = append(kinds, load.Kind{Name: opNames[i], Weight: weight})
	}
	mix, err := load.NewMix(kinds...)
	require.NoError(b, err)
	return mix
}

// A managementClient does random operations. Each client splits and merges its own shard.
type managementClient struct {
	c      *benchCluster
	nodes  []*cluster.Node
	leader *cluster.Node // the last known leader
	joiner joiner
	key    string // start of its shard
	split  bool
}

// newManagers returns one managementClient for each client, after creating their shards.
func (c *benchCluster) newManagers(b *testing.B, clients int) []managementClient {
	b.Helper()
	require.NoError(b, c.awaitStable(b.Context()))
	for i := range clients {
		span := meta.Span{Start: fmt.Sprintf("%06d", i), End: fmt.Sprintf("%06d", i+1)}
		_, err := c.Node(i%c.nodes+1).CreateShard(b.Context(), cluster.ShardSpec{Span: span})
		require.NoError(b, err)
	}
	require.NoError(b, c.awaitStable(b.Context()))
	leader, _, err := c.leader(b.Context())
	require.NoError(b, err)
	list := make([]managementClient, clients)
	for i := range list {
		list[i] = managementClient{c: c, nodes: c.Nodes(), leader: leader, key: fmt.Sprintf("%06d", i)}
	}
	return list
}

// leased returns the State from the leader of the meta group, which may have changed.
func (m *managementClient) leased(ctx context.Context) (*meta.State, error) {
	for {
		if s, ok := m.leader.Leased(); ok {
			return s, nil
		}
		n, _, err := m.c.leader(ctx)
		if err != nil {
			return nil, err
		}
		m.leader = n
	}
}

func (m *managementClient) do(cl *harness.Client) error {
	other := m.nodes[cl.Rand.IntN(len(m.nodes))]
	switch cl.Kind {
	case opHeartbeat:
		if other == m.leader {
			other = m.nodes[(cl.ID+1)%len(m.nodes)]
		}
		return other.SendHeartbeat(cl.Context, m.leader.ID())
	case opLocal:
		s, _ := other.View()
		return m.check(s)
	case opLease:
		s, err := m.leased(cl.Context)
		if err != nil {
			return err
		}
		return m.check(s)
	case opIndex:
		s, err := other.Latest(cl.Context)
		if err != nil {
			return err
		}
		return m.check(s)
	case opRegistry:
		return m.joiner.turn(cl.Context, other, uint64(cl.ID+1)<<32)
	}
	return m.splitOrMerge(cl.Context, other)
}

// check returns an error if the client's shard is not in the State.
func (m *managementClient) check(s *meta.State) error {
	if _, ok := s.Locate(m.key); !ok {
		return fmt.Errorf("no shard contains %q at index %d", m.key, s.Index)
	}
	return nil
}

func (m *managementClient) splitOrMerge(ctx context.Context, n *cluster.Node) error {
	if !m.split {
		_, err := n.Split(ctx, m.key+"m")
		m.split = err == nil
		return err
	}
	s, err := n.Latest(ctx)
	if err != nil {
		return err
	}
	sh, ok := s.Locate(m.key)
	if !ok {
		return errors.New("the client's shard is missing")
	}
	m.split = false
	return n.Merge(ctx, sh.ID)
}

func benchManagement(b *testing.B, nodes int, m operationWeights) {
	clients := harness.Clients()
	b.Run(harness.Name("nodes", nodes, "clients", clients), func(b *testing.B) {
		c := newBenchCluster(b, nodes, "none", nil)
		managers := c.newManagers(b, clients)
		counters := func() harness.Counters {
			t := c.counters()
			t.Elections = 0 // the first elections of new shards are no disturbance
			return t
		}
		harness.Run(b, harness.Spec{Clients: clients, Mix: m.mix(b), Counters: counters}, func(cl *harness.Client) error {
			return managers[cl.ID].do(cl)
		})
	})
}

// BenchmarkClusterOps asks how many operations per second a cluster handles of the mix for which
// its service level is defined. Of a thousand operations, 500 are heartbeats, 200 read a node's own
// view, 150 read under the leader's lease and 100 the latest state at any node, 45 join or remove a
// node, and 5 split or merge a shard.
//
//	go test -run='^$' -bench=ClusterOps -count=10 ./cluster
func BenchmarkClusterOps(b *testing.B) {
	benchManagement(b, harness.Nodes(), baselineWeights)
}

var baselineWeights = operationWeights{500, 200, 150, 100, 45, 5}

// BenchmarkConcurrentManagement asks the same for a mix of mostly concurrent changes. Of a thousand
// operations, 400 join or remove a node, 100 split or merge a shard, 200 read the latest state, 100
// read in the other ways, and 200 are heartbeats.
//
//	go test -run='^$' -bench=ConcurrentManagement -count=10 ./cluster
func BenchmarkConcurrentManagement(b *testing.B) {
	benchManagement(b, 5, operationWeights{200, 50, 50, 200, 400, 100})
}

// BenchmarkRebalance asks how long it takes to rebalance 1,000 shards after a node has joined.
// plan-ns is the time of the first plan, excess the number of moves relative to the lower bound,
// uneven how far the fullest node exceeds its share afterwards, and uneven-before how far it did
// before.
//
//	go test -run='^$' -bench=Rebalance -count=10 ./cluster
func BenchmarkRebalance(b *testing.B) {
	sizes := []int{5}
	if harness.Full() {
		sizes = []int{5, 20, 50}
	}
	const shards = 1000
	for _, nodes := range harness.Axis("nodes", sizes...) {
		if nodes >= cluster.MaxLocal {
			nodes = cluster.MaxLocal - 1 // leave room for the one that joins
		}
		b.Run(harness.Name("nodes", nodes, "shards", shards), func(b *testing.B) {
			c := newBenchCluster(b, nodes, "none", nil)
			c.createShardCount(b, shards)
			harness.Events(b, harness.Spec{Counters: c.counters, Warmup: -1}, func(int) (harness.Event, error) { return c.rebalance(b) })
		})
	}
}

func (c *benchCluster) rebalance(b *testing.B) (harness.Event, error) {
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	if len(c.Dirs()) > c.nodes { // only now, so that the last event saves it
		if err := c.removeNode(ctx); err != nil {
			return harness.Event{}, err
		}
	}
	if err := c.Add(ctx); err != nil {
		return harness.Event{}, err
	}
	began := time.Now()
	n := c.Node(c.nodes + 1)
	s, err := n.Await(ctx, hasCondition(n.ID(), meta.Live))
	if err != nil {
		return harness.Event{}, err
	}
	world := cluster.PlacementOf(s)
	bound, err := placement.LowerBound(world, 0.05)
	if err != nil {
		return harness.Event{}, err
	}
	planning := time.Now()
	if _, err := placement.Plan(world, placement.Options{}); err != nil {
		return harness.Event{}, err
	}
	planned := time.Since(planning)
	before, err := placement.Measure(world)
	if err != nil {
		return harness.Event{}, err
	}
	share := 3 * len(s.Shards()) / (c.nodes + 1)
	s, err = n.Await(ctx, func(s *meta.State) bool { return isStable(s) && countReplicas(s, n.ID()) >= share*9/10 })
	if err != nil {
		return harness.Event{}, err
	}
	took := time.Since(began)
	after, err := placement.Measure(cluster.PlacementOf(s))
	if err != nil {
		return harness.Event{}, err
	}
	moved := float64(countReplicas(s, n.ID()))
	return harness.Event{Took: took, Values: map[string]float64{
		"plan-ns": float64(planned), "moves": moved, "excess": moved / float64(max(1, bound)), "uneven-before": before.Replicas, "uneven": after.Replicas,
	}}, nil
}
