package cluster_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness"
)

// shardsPerNode is the number of shards per node in benchmarks.
const shardsPerNode = 3

// createShards creates shardsPerNode shards per node.
func (c *benchCluster) createShards(b *testing.B) []meta.ShardID {
	b.Helper()
	return c.createShardCount(b, shardsPerNode*c.nodes)
}

func (c *benchCluster) createShardCount(b *testing.B, shards int) []meta.ShardID {
	b.Helper()
	ids := make([]meta.ShardID, shards)
	errs := make([]error, shards)
	var work sync.WaitGroup
	for i := range shards {
		span := meta.Span{Start: fmt.Sprintf("%06d", i), End: fmt.Sprintf("%06d", i+1)}
		work.Go(func() {
			ids[i], errs[i] = c.Node(i%c.nodes+1).CreateShard(b.Context(), cluster.ShardSpec{Span: span})
		})
	}
	work.Wait()
	for _, err := range errs {
		require.NoError(b, err)
	}
	require.NoError(b, c.awaitStable(b.Context()))
	return ids
}

// writeAll writes to each shard once, at its leader.
func (c *benchCluster) writeAll(ctx context.Context, ids []meta.ShardID) error {
	errs := make([]error, len(ids))
	var work sync.WaitGroup
	for i, id := range ids {
		work.Go(func() { errs[i] = c.writeOne(ctx, id) })
	}
	work.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *benchCluster) writeOne(ctx context.Context, id meta.ShardID) error {
	command := kv.EncodePut(nil, []byte("k"), make([]byte, 128))
	for {
		for _, n := range c.Nodes() {
			g := consensus.GroupID(id)
			if n.Host().Leader(g).Node != n.ID() {
				continue
			}
			try, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			err := propose(try, n, id, command)
			cancel()
			if err == nil {
				return nil
			}
		}
		if ctx.Err() != nil {
			return fmt.Errorf("shard %d does not answer: %w", id, ctx.Err())
		}
		time.Sleep(time.Millisecond)
	}
}

// A backgroundLoad writes to all shards in turn until it is stopped.
type backgroundLoad struct {
	stop func()
	done atomic.Int64
}

func (c *benchCluster) startLoad(ctx context.Context, ids []meta.ShardID, clients int) *backgroundLoad {
	ctx, cancel := context.WithCancel(ctx)
	f := new(backgroundLoad)
	var work sync.WaitGroup
	for i := range clients {
		work.Go(func() {
			for k := i; ctx.Err() == nil; k += clients {
				if c.writeOne(ctx, ids[k%len(ids)]) == nil {
					f.done.Add(1)
				}
			}
		})
	}
	f.stop = func() { cancel(); work.Wait() }
	return f
}

// rate returns how many commands per second the load completed while during ran.
func (f *backgroundLoad) rate(during func() error) (perSecond float64, took time.Duration, err error) {
	before, began := f.done.Load(), time.Now()
	err = during()
	took = time.Since(began)
	return float64(f.done.Load()-before) / took.Seconds(), took, err
}

// BenchmarkJoin asks how long it takes from the start of a new node until it has its share of all
// replicas and the cluster is stable, while 20 clients write. dip is the part of their throughput
// that is lost meanwhile.
//
//	go test -run='^$' -bench=Join -count=10 ./cluster
func BenchmarkJoin(b *testing.B) {
	nodes := harness.Nodes()
	b.Run(harness.Name("nodes", nodes), func(b *testing.B) {
		c := newBenchCluster(b, nodes, "none", nil)
		ids := c.createShards(b)
		load := c.startLoad(b.Context(), ids, harness.Clients())
		defer load.stop()
		harness.Events(b, harness.Spec{Counters: c.counters}, func(int) (harness.Event, error) {
			ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
			defer cancel()
			whole, _, _ := load.rate(func() error { time.Sleep(50 * time.Millisecond); return nil })
			var moved int
			rate, took, err := load.rate(func() (err error) {
				moved, err = c.addNode(ctx)
				return err
			})
			if err != nil {
				return harness.Event{}, err
			}
			if err := c.removeNode(ctx); err != nil {
				return harness.Event{}, err
			}
			return harness.Event{Took: took, Values: map[string]float64{"moves": float64(moved), "dip": max(0, 1-rate/whole)}}, nil
		})
	})
}

// addNode starts another node, waits until it has its share, and returns its number of replicas.
func (c *benchCluster) addNode(ctx context.Context) (int, error) {
	if err := c.Add(ctx); err != nil {
		return 0, err
	}
	n := c.Node(c.nodes + 1)
	share := 3 * shardsPerNode * c.nodes / (c.nodes + 1)
	s, err := n.Await(ctx, func(s *meta.State) bool { return isStable(s) && countReplicas(s, n.ID()) >= share-1 })
	if err != nil {
		return 0, err
	}
	return countReplicas(s, n.ID()), nil
}

// countReplicas returns the number of replicas on a node.
func countReplicas(s *meta.State, id consensus.NodeID) (count int) {
	for _, sh := range s.Shards() {
		if _, ok := sh.On(id); ok {
			count++
		}
	}
	return count
}

// removeNode decommissions the last node and removes it.
func (c *benchCluster) removeNode(ctx context.Context) error {
	n := c.Node(c.nodes + 1)
	first := c.Node(1)
	if err := first.Decommission(ctx, n.ID()); err != nil {
		return err
	}
	return c.finishRemoval(ctx, n.ID())
}

// finishRemoval waits until a node has no replicas, removes it, and stops the last node.
func (c *benchCluster) finishRemoval(ctx context.Context, id consensus.NodeID) error {
	first := c.Node(1)
	if _, err := first.Await(ctx, func(s *meta.State) bool {
		for _, sh := range s.Shards() {
			if _, ok := sh.On(id); ok {
				return false
			}
		}
		return len(s.Moves()) == 0
	}); err != nil {
		return err
	}
	if err := first.Remove(ctx, id); err != nil {
		return err
	}
	return c.stopNode(c.nodes+1, c.Drop)
}

// BenchmarkDecommission asks how long it takes to move all replicas off a node and to remove it,
// while 20 clients write. dip is the part of their throughput that is lost meanwhile.
//
//	go test -run='^$' -bench=Decommission -count=10 ./cluster
func BenchmarkDecommission(b *testing.B) {
	benchLeaving(b, func(ctx context.Context, c *benchCluster) (map[string]float64, error) { return nil, c.removeNode(ctx) })
}

// BenchmarkRemoveDead asks the same for a node that crashes, including the time until it is
// declared dead.
//
//	go test -run='^$' -bench=RemoveDead -count=10 ./cluster
func BenchmarkRemoveDead(b *testing.B) {
	benchLeaving(b, func(ctx context.Context, c *benchCluster) (map[string]float64, error) {
		id, began := c.Node(c.nodes+1).ID(), time.Now()
		c.crash(c.nodes + 1)
		if _, err := c.Node(1).Await(ctx, hasCondition(id, meta.Dead)); err != nil {
			return nil, err
		}
		found := map[string]float64{"detect-ns": float64(time.Since(began))}
		if err := c.Node(1).Decommission(ctx, id); err != nil {
			return nil, err
		}
		return found, c.finishRemoval(ctx, id)
	})
}

// benchLeaving measures how long the last node of 21 takes to leave.
func benchLeaving(b *testing.B, leave func(context.Context, *benchCluster) (map[string]float64, error)) {
	nodes := harness.Nodes()
	b.Run(harness.Name("nodes", nodes), func(b *testing.B) {
		c := newBenchCluster(b, nodes, "none", nil)
		ids := c.createShards(b)
		load := c.startLoad(b.Context(), ids, harness.Clients())
		defer load.stop()
		// The join at the beginning of each event warms up.
		harness.Events(b, harness.Spec{Counters: c.counters, Warmup: -1}, func(int) (harness.Event, error) {
			ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
			defer cancel()
			moved, err := c.addNode(ctx)
			if err != nil {
				return harness.Event{}, err
			}
			whole, _, _ := load.rate(func() error { time.Sleep(50 * time.Millisecond); return nil })
			values := map[string]float64{"moves": float64(moved)}
			rate, took, err := load.rate(func() error {
				more, err := leave(ctx, c)
				maps.Copy(values, more)
				return err
			})
			values["dip"] = max(0, 1-rate/whole)
			return harness.Event{Took: took, Values: values}, err
		})
	})
}
