package cluster_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkDetect asks how long it takes until all nodes know that a node is suspect (suspect-ns)
// and dead: one that crashed, one that is partitioned from all others, and one whose workers are
// stalled, so that it receives messages and does nothing. PHANTOM_MATRIX=full adds a crash on an
// overloaded machine (starved). false-dead and false-fence count the other nodes that were declared
// dead, or considered themselves stalled.
//
//	go test -run='^$' -bench=Detect -count=10 ./cluster
func BenchmarkDetect(b *testing.B) {
	nodes := harness.Nodes()
	causes := []string{"crash", "partition", "stall"}
	if harness.Full() {
		causes = append(causes, "starved")
	}
	for _, cause := range causes {
		b.Run(harness.Name("nodes", nodes, "cause", cause), func(b *testing.B) {
			stalls := make([]stall, nodes)
			c := newBenchCluster(b, nodes, "none", func(o *cluster.LocalOptions) {
				profileLAN(o)
				if cause == "stall" {
					separatePools(b, o, stalls)
				}
			})
			ids := c.createShards(b)
			load := c.startLoad(b.Context(), ids, 1) // workers only notice a stall while they have work
			defer load.stop()
			b.Cleanup(func() {
				for i := range stalls {
					stalls[i].end()
				}
			})
			// A warm-up has no effect here, and each event takes seconds.
			harness.Events(b, harness.Spec{Counters: c.counters, Warmup: -1}, func(i int) (harness.Event, error) {
				ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
				defer cancel()
				_, at, err := c.leader(ctx)
				if err != nil {
					return harness.Event{}, err
				}
				victim := (at+i%(nodes-1))%nodes + 1 // never the observer
				if cause == "starved" {
					defer loadProcessors(1)()
				}
				e, err := c.detect(ctx, at, victim, func() {
					switch cause {
					case "crash", "starved":
						c.crash(victim)
					case "partition":
						c.isolate(victim)
					case "stall":
						stalls[victim-1].begin()
					}
				})
				if err != nil {
					return e, err
				}
				// A node that was declared dead has stopped.
				c.Network().Heal()
				stalls[victim-1].end()
				if c.Node(victim) != nil {
					c.crash(victim)
				}
				return e, c.restart(ctx, victim)
			})
		})
	}
}

// detect returns how long it takes until all other nodes know that the victim is dead.
func (c *benchCluster) detect(ctx context.Context, at, victim int, cause func()) (harness.Event, error) {
	id, observer := c.Node(victim).ID(), c.Node(at)
	fences := c.countStalls(id)
	began := time.Now()
	cause()
	if _, err := observer.Await(ctx, func(s *meta.State) bool { return hasCondition(id, meta.Suspect)(s) || hasCondition(id, meta.Dead)(s) }); err != nil {
		return harness.Event{}, err
	}
	suspected := time.Since(began)
	for _, n := range c.Nodes() {
		if n.ID() == id {
			continue
		}
		if _, err := n.Await(ctx, hasCondition(id, meta.Dead)); err != nil {
			return harness.Event{}, err
		}
	}
	e := harness.Event{Took: time.Since(began), Values: map[string]float64{"suspect-ns": float64(suspected), "false-dead": 0}}
	s, _ := observer.View()
	for _, n := range s.Nodes() {
		if n.Condition == meta.Dead && n.ID != id {
			e.Values["false-dead"]++
		}
	}
	e.Values["false-fence"] = float64(c.countStalls(id) - fences)
	return e, nil
}

// countStalls returns how often nodes other than the given one considered themselves stalled.
func (c *benchCluster) countStalls(other consensus.NodeID) (sum uint64) {
	for _, n := range c.Nodes() {
		if n.ID() != other {
			sum += n.Host().Stats().Stalls
		}
	}
	return sum
}

// isolate partitions a node from all others.
func (c *benchCluster) isolate(victim int) {
	id := c.Node(victim).ID()
	var others []consensus.NodeID
	for _, n := range c.Nodes() {
		if n.ID() != id {
			others = append(others, n.ID())
		}
	}
	c.Network().Partition([]consensus.NodeID{id}, others)
}

// A stall blocks a node's worker in the store of a shard.
type stall struct{ until atomic.Pointer[chan struct{}] }

func (s *stall) begin() { s.until.Store(new(make(chan struct{}))) }

func (s *stall) end() {
	if c := s.until.Swap(nil); c != nil {
		close(*c)
	}
}

// A stallingStore is a store whose Apply blocks during a stall.
type stallingStore struct {
	*kv.Machine
	s *stall
}

func (m stallingStore) Apply(b *consensus.Batch, results []consensus.Result) error {
	if c := m.s.until.Load(); c != nil {
		<-*c
	}
	return m.Machine.Apply(b, results)
}

// separatePools gives each node its own pool, so that one can stall alone.
func separatePools(b *testing.B, o *cluster.LocalOptions, stalls []stall) {
	pools := make([]*consensus.Pool, len(stalls))
	for i := range pools {
		var err error
		pools[i], err = consensus.NewPool(consensus.PoolOptions{Workers: 1})
		require.NoError(b, err)
	}
	b.Cleanup(func() {
		for i := range pools {
			pools[i].Close()
		}
	})
	inner := o.Node
	o.Node = func(i int, o *cluster.Options) {
		inner(i, o)
		o.Pool = pools[i-1]
		o.Stores = kvStores(func(m *kv.Machine) shard.Store { return stallingStore{m, &stalls[i-1]} })
	}
}

// restart starts a node again and waits until the cluster is stable.
func (c *benchCluster) restart(ctx context.Context, i int) error {
	if err := c.Start(ctx, i); err != nil {
		return err
	}
	if err := c.Node(i).Joined(ctx); err != nil {
		return err
	}
	return c.awaitStable(ctx)
}

// BenchmarkFailover asks how long it takes after the crash of a node until every shard that it led
// answers again.
//
//	go test -run='^$' -bench=Failover -count=10 ./cluster
func BenchmarkFailover(b *testing.B) {
	nodes := harness.Nodes()
	b.Run(harness.Name("nodes", nodes), func(b *testing.B) {
		c := newBenchCluster(b, nodes, "none", profileLAN)
		ids := c.createShards(b)
		// Timeouts decide, so a warm-up has no effect.
		harness.Events(b, harness.Spec{Counters: c.counters, Warmup: -1}, func(i int) (harness.Event, error) {
			ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
			defer cancel()
			if err := c.writeAll(ctx, ids); err != nil {
				return harness.Event{}, err
			}
			victim := c.nodeWithMostLeaders(ids)
			began := time.Now()
			c.crash(victim)
			if err := c.writeAll(ctx, ids); err != nil {
				return harness.Event{}, err
			}
			took := time.Since(began)
			return harness.Event{Took: took}, c.restart(ctx, victim)
		})
	})
}

// nodeWithMostLeaders returns the node that leads most of the shards.
func (c *benchCluster) nodeWithMostLeaders(ids []meta.ShardID) (most int) {
	best := -1
	for i := range c.nodes {
		n, leads := c.Node(i+1), 0
		for _, id := range ids {
			if n.Host().Leader(consensus.GroupID(id)).Node == n.ID() {
				leads++
			}
		}
		if leads > best {
			best, most = leads, i+1
		}
	}
	return most
}
