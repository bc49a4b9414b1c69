package cluster_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

const (
	leftShard, rightShard = meta.MetaShard + 1, meta.MetaShard + 2
	// weakNode is the follower that a mergingCluster can hold up.
	weakNode = 3
)

// A mergingCluster has the shards [, m) and [m, ) on three nodes. Node 2 leads the left one, and node 1 the other groups.
type mergingCluster struct {
	*cluster.Local
	t *testing.T
	// The faults of weakNode.
	syncDelay             atomic.Int64
	deafLeft, deafRight   atomic.Uint64
	stallsFlushWhenFrozen atomic.Bool
	stallsFreeze          atomic.Bool
	// freezes counts how often node 1 has applied a Freeze.
	freezes atomic.Int64
}

func newMergingCluster(t *testing.T) *mergingCluster {
	c := &mergingCluster{t: t}
	weakPool, err := consensus.NewPool(consensus.PoolOptions{}) // so that the weak node does not hold up the others
	require.NoError(t, err)
	t.Cleanup(weakPool.Close)
	c.Local = newCluster(t, 3, func(o *cluster.LocalOptions) {
		o.Network.Default = transport.Link{Delay: time.Millisecond}
		o.Node = func(i int, o *cluster.Options) {
			withCertificateID(i, o)
			if i == weakNode {
				o.Pool = weakPool
			}
			o.DeadAfter, o.LoadWindow, o.SplitRate = time.Hour, splitWindow, 200
			o.Stores = kvStores(func(m *kv.Machine) shard.Store { return &freezeWatcher{Machine: m, c: c, node: i} })
			o.Wire = wrappingWire{o.Wire, func(tr transport.Transport) transport.Transport {
				return groupFilter{groupFilter{tr, leftShard, &c.deafLeft}, rightShard, &c.deafRight}
			}}
		}
		o.FS = func(i int) (vfs.FS, string) {
			return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if i == weakNode && op.Kind == errorfs.OpFileSyncData {
					time.Sleep(time.Duration(c.syncDelay.Load())) // the fault: a slow sync
				}
				return nil
			})), "node"
		}
	})
	t.Cleanup(c.heal)
	require.Equal(t, leftShard, createSingleShard(t, c.Local))
	right, err := c.Node(1).SplitUnpinned(within(t, time.Minute), "m")
	require.NoError(t, err)
	require.Equal(t, rightShard, right)
	await(t, c.Local, "all replicas", isStable)
	moveLeader(t, c.Local, meta.MetaShard, c.Node(1))
	moveLeader(t, c.Local, leftShard, c.Node(2))
	moveLeader(t, c.Local, rightShard, c.Node(1))
	return c
}

// A freezeWatcher is a store of a mergingCluster.
type freezeWatcher struct {
	*kv.Machine
	c        *mergingCluster
	node     int
	isFrozen atomic.Bool
}

func (w *freezeWatcher) Apply(b *consensus.Batch, results []consensus.Result) error {
	for _, r := range b.Rows {
		if h, err := shard.ParseHeader(r.Value); err == nil && string(r.Key) == "shard" {
			w.isFrozen.Store(h.Frozen != 0)
			if h.Frozen != 0 && w.node == 1 {
				w.c.freezes.Add(1)
			}
			for h.Frozen != 0 && w.node == weakNode && w.c.stallsFreeze.Load() {
				time.Sleep(10 * time.Millisecond) // the fault: a stalled apply
			}
		}
	}
	return w.Machine.Apply(b, results)
}

func (w *freezeWatcher) Flush(ctx context.Context, upTo uint64) error {
	for w.node == weakNode && w.isFrozen.Load() && w.c.stallsFlushWhenFrozen.Load() && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond) // the fault: a stalled flush
	}
	return w.Machine.Flush(ctx, upTo)
}

func (c *mergingCluster) heal() {
	c.syncDelay.Store(0)
	c.deafLeft.Store(0)
	c.deafRight.Store(0)
	c.stallsFlushWhenFrozen.Store(false)
	c.stallsFreeze.Store(false)
	c.Network().Heal()
}

// writeFor writes to both shards, too rarely to make them busy. Each write must succeed within limit, in virtual time.
func (c *mergingCluster) writeFor(d, limit time.Duration) {
	for began := time.Now(); time.Since(began) < d; time.Sleep(300 * time.Millisecond) {
		for _, key := range []string{"a", "z"} {
			require.NoError(c.t, write(within(c.t, limit), c.Node(2), key, "v"))
		}
	}
}

func (c *mergingCluster) mergeSmallShards() {
	for _, n := range c.Nodes() {
		n.SplitByLoad(anyMerge{anyRow{n}})
	}
}

func (c *mergingCluster) awaitMerge() {
	await(c.t, c.Local, "the merge", func(s *meta.State) bool { return s.Merged(rightShard) })
}

// mergeCauses has the ways to make a mergingCluster try to merge its shards from now on.
var mergeCauses = map[string]func(*mergingCluster){
	"requested": func(c *mergingCluster) {
		n := c.Node(1)
		go func() { _ = n.Merge(c.t.Context(), leftShard) }() // the tests await its effect
	},
	"small": (*mergingCluster).mergeSmallShards,
	"load": func(c *mergingCluster) {
		undo := loadsplit.Journal{Merging: loadsplit.Keys{"m"}, Decisions: []loadsplit.Decision{{Number: 1, Kind: loadsplit.Undo}}}
		_, err := c.Node(1).Propose(within(c.t, time.Minute), &meta.SplitJournal{Version: 1, Data: undo.Encode()})
		require.NoError(c.t, err)
		for _, n := range c.Nodes() {
			n.SplitByLoad(anyRow{n})
		}
	},
}

// No shard is frozen while one follower could not take part in the merge at once. The merge happens when it can.
func TestMergeDoesNotFreezeForWeakFollower(t *testing.T) {
	t.Parallel()
	for fault, inject := range map[string]func(*mergingCluster){
		"slow disk":     func(c *mergingCluster) { c.syncDelay.Store(int64(1500 * time.Millisecond)) },
		"lagging left":  func(c *mergingCluster) { c.deafLeft.Store(weakNode) },
		"lagging right": func(c *mergingCluster) { c.deafRight.Store(weakNode) },
		"partitioned":   func(c *mergingCluster) { isolate(c.Local, c.Node(weakNode)) },
		"restarted and lagging": func(c *mergingCluster) {
			c.Crash(weakNode)
			c.deafRight.Store(weakNode)
			c.writeFor(time.Second, time.Second)
			require.NoError(c.t, c.Start(within(c.t, time.Minute), weakNode))
		},
	} {
		for cause, start := range mergeCauses {
			virtualtime.Run(t, fault+"/"+cause, func(t *testing.T) {
				c := newMergingCluster(t)
				inject(c)
				start(c)
				c.writeFor(10*time.Second, time.Second)
				require.Zero(t, c.freezes.Load())
				if state, _ := c.Node(1).View(); cause != "requested" {
					require.Empty(t, state.Moves(), "a split would wait")
				}
				c.heal()
				c.awaitMerge()
			})
		}
	}
}

// A replica that has not applied the freeze could not be subsumed on its node. The merge is given up.
func TestMergeWaitsForAllReplicas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.stallsFreeze.Store(true)
		mergeCauses["requested"](c)
		c.writeFor(10*time.Second, 1500*time.Millisecond)
		require.EqualValues(t, 1, c.freezes.Load())
		for _, h := range shardHeaders(c.Local, leftShard) {
			require.Equal(t, "m", h.Span.End, "merged although a replica still accepts writes")
		}
		c.heal()
		c.awaitMerge()
		c.writeFor(time.Second, time.Second)
		for _, n := range c.Nodes() {
			require.Zero(t, n.Host().Stats().Failures, "replicas that have stopped")
		}
	})
}

// A follower passes each rehearsal, and stalls once the shard is frozen. The shard thaws soon, and is frozen ever more rarely.
func TestMergeBacksOffAfterAbort(t *testing.T) {
	t.Parallel()
	for cause, start := range mergeCauses {
		virtualtime.Run(t, cause, func(t *testing.T) {
			c := newMergingCluster(t)
			c.stallsFlushWhenFrozen.Store(true)
			start(c)
			c.writeFor(15*time.Second, 1500*time.Millisecond)
			early := c.freezes.Load()
			require.Greater(t, early, int64(2))
			c.writeFor(15*time.Second, 1500*time.Millisecond)
			require.LessOrEqual(t, c.freezes.Load()-early, int64(3), "expected pauses of 6 s or more")
			c.heal()
			c.awaitMerge()
		})
	}
}

// A node that the status calls slow stops automatic merges, even if it would pass a rehearsal.
func TestSlowNodeStopsAutomaticMerges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.syncDelay.Store(int64(60 * time.Millisecond))
		c.writeFor(8*time.Second, time.Second)
		c.mergeSmallShards()
		c.writeFor(10*time.Second, time.Second)
		require.Zero(t, c.freezes.Load())
		c.heal()
		c.awaitMerge()
	})
}

// A tiny shard stays while it is written often, on either side of the boundary. Reads do not keep it.
func TestTinyShardStaysWhileWritten(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"a", "z"} {
		virtualtime.Run(t, key, func(t *testing.T) {
			c := newMergingCluster(t)
			c.mergeSmallShards()
			ctx := within(t, time.Minute)
			for began := time.Now(); time.Since(began) < 15*splitWindow; time.Sleep(20 * time.Millisecond) {
				require.NoError(t, write(ctx, c.Node(1), key, "v"))
			}
			require.Zero(t, c.freezes.Load())
			for ; c.freezes.Load() == 0; time.Sleep(20 * time.Millisecond) {
				_, err := read(ctx, c.Node(1), key)
				require.NoError(t, err)
			}
		})
	}
}

// The leader of a frozen shard does not wait for a rebalancer if a voter lacks the Freeze.
func TestFrozenShardThawsForLaggingVoter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.deafRight.Store(weakNode)
		freeze := &shard.Control{Kind: shard.Freeze, Generation: shardRecord(t, c.Local, rightShard).Generation, Move: 1000, Other: leftShard}
		_, err := c.Node(1).ProposeControl(within(t, time.Minute), rightShard, freeze) // no rebalancer knows this merge
		require.NoError(t, err)
		require.NoError(t, write(within(t, 3*time.Second), c.Node(1), "z", "v"))
	})
}

func TestSplitDoesNotWaitForSlowFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.syncDelay.Store(int64(1500 * time.Millisecond))
		_, err := c.Node(1).Split(within(t, time.Second), "t")
		require.NoError(t, err)
		c.writeFor(time.Second, time.Second)
	})
}

// A leader refuses writes until the target of its transfer has caught up. So it starts no transfer that only balances loads.
func TestNoBalancingTransferToLaggingFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.deafRight.Store(weakNode)
		ctx := within(t, time.Minute)
		require.NoError(t, write(ctx, c.Node(1), "z", "v"))
		refused := make(chan error, 1)
		go func() { refused <- c.Node(1).BalanceLeader(ctx, rightShard, weakNode) }()
		for ; len(refused) == 0; time.Sleep(10 * time.Millisecond) {
			require.NoError(t, write(within(t, 50*time.Millisecond), c.Node(1), "z", "v"))
		}
		require.ErrorContains(t, <-refused, "lags")
	})
}

// No statistic shows yet that the disk is slow, and the follower lacks no entry.
func TestNoBalancingTransferToNewlySlowFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newMergingCluster(t)
		c.writeFor(time.Second, time.Second)
		c.syncDelay.Store(int64(500 * time.Millisecond))
		require.ErrorContains(t, c.Node(1).BalanceLeader(within(t, time.Minute), rightShard, weakNode), "lags")
	})
}

// The logs of an idle shard are equally long, also on a slow node.
func TestLeavingLeaderAvoidsSlowSuccessor(t *testing.T) {
	for slow := 2; slow <= 3; slow++ {
		virtualtime.Run(t, fmt.Sprint(slow), func(t *testing.T) {
			c := newSlowCluster(t)
			c.delays[slow-1].Store(int64(300 * time.Millisecond))
			c.writeFor(10 * time.Second)
			time.Sleep(time.Second) // until the slow node has caught up
			leader, _ := shardRecord(t, c.Local, c.shard).On(c.Node(1).ID())
			_ = c.Node(1).ChangeMember(within(t, time.Minute), c.shard, consensus.Demote, leader.Member) // it only hands over
			require.Equal(t, c.Node(5-slow).ID(), leaderID(c.Local, c.shard))
		})
	}
}
