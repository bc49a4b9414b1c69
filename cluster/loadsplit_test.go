package cluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

const (
	splitWindow = 400 * time.Millisecond
	splitRows   = 100
)

func rowKey(i int) string { return fmt.Sprintf("%03d", i) }

// anyRow lets a shard start at any of splitRows rows of equal size.
type anyRow struct{ n *cluster.Node }

func (anyRow) Floor(context.Context, []*string) error { return nil }

func (a anyRow) Middle(_ context.Context, id meta.ShardID) (string, error) {
	r, err := a.n.Replica(id)
	if err != nil {
		return "", err
	}
	var rows []string
	for i := range splitRows {
		if r.Header().Span.Contains(rowKey(i)) {
			rows = append(rows, rowKey(i))
		}
	}
	if len(rows) < 2 {
		return "", nil
	}
	return rows[len(rows)/2], nil
}

// A splittingCluster has one shard at first, and on each node clients that read random rows.
type splittingCluster struct {
	*cluster.Local
	// penalty is the time that a read takes in addition while there are several shards.
	penalty atomic.Int64
}

func newSplittingCluster(t *testing.T, nodes int, change func(*cluster.Options)) *splittingCluster {
	c := &splittingCluster{Local: newCluster(t, nodes, withLoadLinks(func(o *cluster.LocalOptions) {
		o.Node = func(_ int, o *cluster.Options) {
			o.LoadWindow, o.SplitRate = splitWindow, 200
			change(o)
		}
	}))}
	createSingleShard(t, c.Local)
	for i := range splitRows {
		require.NoError(t, write(within(t, time.Minute), c.Node(1), rowKey(i), strings.Repeat("x", 100)))
	}
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	t.Cleanup(func() { stop(); clients.Wait() })
	for _, n := range c.Nodes() {
		n.SplitByLoad(anyRow{n})
		clients.Go(func() { c.readRows(ctx, n) })
	}
	return c
}

func (c *splittingCluster) readRows(ctx context.Context, n *cluster.Node) {
	r := rand.New(rand.NewPCG(uint64(n.ID()), 0))
	for ctx.Err() == nil && n.Err() == nil {
		key, f := rowKey(r.IntN(splitRows)), n.SampleTransaction()
		_, _ = read(ctx, n, key)
		if time.Sleep(2 * time.Millisecond); len(dataShards(n)) > 1 {
			time.Sleep(time.Duration(c.penalty.Load()))
		}
		if f != nil {
			f.Read(key, "")
			f.Finish()
		}
	}
}

func dataShards(n *cluster.Node) (ids []meta.ShardID) {
	for _, r := range n.Parts(meta.Span{}) {
		ids = append(ids, r.Shard)
	}
	return ids
}

// awaitDecision waits until the status of a node has a decision that contains text.
func awaitDecision(t *testing.T, n *cluster.Node, text string) {
	t.Helper()
	var decisions []string
	for range 60 {
		decisions = n.Status(t.Context()).SplitDecisions
		if slices.ContainsFunc(decisions, func(d string) bool { return strings.Contains(d, text) }) {
			return
		}
		time.Sleep(splitWindow)
	}
	require.Failf(t, "no such decision", "%q is not in %q", text, decisions)
}

// A busy shard is split, and each node gets to lead a part, also those that had no replica.
func TestBusyShardSpreadsOverAllNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newSplittingCluster(t, 6, func(*cluster.Options) {})
		awaitDecision(t, c.Node(6), "kept the split")
		for i := 0; len(countLeaders(c.Local, dataShards(c.Node(1)))) < 6; i++ {
			require.Less(t, i, 10, "%v", c.Node(1).Status(t.Context()))
			time.Sleep(splitWindow)
		}
		require.Contains(t, c.Node(2).Status(t.Context()).String(), "split shard 2 into")
	})
}

// A split that slows the clients down is undone, although its shards are too large for a merge, and although the node
// that decided on it no longer leads the meta group.
func TestHarmfulSplitIsUndone(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newSplittingCluster(t, 3, func(o *cluster.Options) { o.MaxMergeBytes = 2000 })
		c.penalty.Store(int64(5 * time.Millisecond))
		awaitDecision(t, c.Node(1), "split shard 2 into")
		decider, _ := leaderOf(c.Local, meta.MetaShard)
		moveLeader(t, c.Local, meta.MetaShard, c.Node(int(decider.ID())%3+1))
		awaitDecision(t, c.Node(1), "undoing the split: transactions fell")
		await(t, c.Local, "one shard", func(s *meta.State) bool { return len(s.Shards()) == 2 })
		time.Sleep(6 * splitWindow)
		require.Len(t, dataShards(c.Node(1)), 1)
		for i := range splitRows {
			value, err := read(within(t, time.Minute), c.Node(1), rowKey(i))
			require.NoError(t, err)
			require.Len(t, value, 100)
		}
	})
}

// After a split, the loads of both parts are right within a window. An average that still had the load of the whole
// shard would make the rebalancer move the wrong ones.
func TestLoadOfASplitShardIsMeasuredAnew(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newSplittingCluster(t, 3, func(o *cluster.Options) { o.SplitRate = 1e9 })
		time.Sleep(3 * splitWindow)
		_, err := c.Node(1).Split(within(t, time.Minute), rowKey(splitRows/10))
		require.NoError(t, err)
		time.Sleep(splitWindow * 3 / 4)
		shards := c.Node(1).Status(t.Context()).Shards
		require.Less(t, shards[1].Ops, shards[2].Ops/4)
	})
}
