package cluster_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// newClusterWithNeighbours starts three nodes, of which none is declared dead, with the shards [, m) and [m, ). The right one
// has the key z.
func newClusterWithNeighbours(t *testing.T) (l *cluster.Local, left, right meta.ShardID) {
	t.Helper()
	l = newCluster(t, 3, slowHeartbeats)
	left = createSingleShard(t, l)
	ctx := within(t, time.Minute)
	right, err := l.Node(1).Split(ctx, "m")
	require.NoError(t, err)
	require.NoError(t, write(ctx, l.Node(1), "z", "v"))
	return l, left, right
}

// A shard is not frozen while one of its replicas is down. It accepts writes, and is merged when
// the replica is back.
func TestMergeWaitsForStoppedNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, left, right := newClusterWithNeighbours(t)
		ctx := within(t, time.Minute)
		away := findFollower(t, l, left, right)
		l.Crash(away)
		merged := make(chan error, 1)
		asked := l.Nodes()[0]
		go func() { merged <- asked.Merge(ctx, left) }()
		for range 50 {
			require.NoError(t, write(ctx, asked, "z", "w"))
			for _, h := range shardHeaders(l, right) {
				require.Zero(t, h.Frozen)
			}
			time.Sleep(10 * time.Millisecond)
		}
		require.NoError(t, l.Start(ctx, away))
		require.NoError(t, <-merged)
		value, err := read(ctx, l.Node(away), "z")
		require.NoError(t, err)
		require.Equal(t, "w", value)
	})
}

// A frozen shard thaws itself even if none of its leaders stays for the whole timeout.
func TestFreezeTimeoutOutlastsLeaders(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, left, right := newClusterWithNeighbours(t)
		await(t, l, "all replicas", isStable)
		moveLeader(t, l, right, l.Node(1))
		freeze := &shard.Control{Kind: shard.Freeze, Generation: shardRecord(t, l, right).Generation, Move: 1000, Other: left}
		_, err := l.Node(1).ProposeControl(within(t, time.Minute), right, freeze) // no rebalancer knows this merge
		require.NoError(t, err)
		for i, frozen := range []bool{true, false} {
			moveLeader(t, l, right, l.Node(i+2))
			time.Sleep(4 * time.Second) // less than maxFreezeTime
			for _, h := range shardHeaders(l, right) {
				require.Equal(t, frozen, h.Frozen != 0, "under node %d: %v", i+2, h)
			}
		}
	})
}

// A frozen shard does not wait out the timeout of a merge that cannot go on.
func TestFrozenShardThawsEarly(t *testing.T) {
	t.Parallel()
	const move = 1000 // no rebalancer knows this merge
	for name, obstruct := range map[string]func(t *testing.T, l *cluster.Local, left meta.ShardID){
		"silent replica": func(_ *testing.T, l *cluster.Local, _ meta.ShardID) { l.Crash(3) },
		"fenced neighbour": func(t *testing.T, l *cluster.Local, left meta.ShardID) {
			t.Helper()
			fence := &shard.Control{Kind: shard.Fence, Generation: shardRecord(t, l, left).Generation, Move: move}
			_, err := l.Node(1).ProposeControl(within(t, time.Minute), left, fence)
			require.NoError(t, err)
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l, left, right := newClusterWithNeighbours(t)
			await(t, l, "all replicas", isStable)
			for _, id := range []meta.ShardID{meta.MetaShard, left, right} {
				moveLeader(t, l, id, l.Node(1))
			}
			freeze := &shard.Control{Kind: shard.Freeze, Generation: shardRecord(t, l, right).Generation, Move: move, Other: left}
			_, err := l.Node(1).ProposeControl(within(t, time.Minute), right, freeze)
			require.NoError(t, err)
			obstruct(t, l, left)
			require.NoError(t, write(within(t, 4*time.Second), l.Node(1), "z", "w")) // less than maxFreezeTime
		})
	}
}

// A merge that lost a node is given up: a Fence prevents it in the left shard, and the right one
// accepts writes again.
func TestAbandonedMerge(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, fastDetection)
		left := createSingleShard(t, l)
		ctx := within(t, time.Minute)
		right, err := l.Node(1).Split(ctx, "m")
		require.NoError(t, err)
		l.Crash(findFollower(t, l, left, right))
		try, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		require.Error(t, l.Nodes()[0].Merge(try, left))
		await(t, l, "no move", func(s *meta.State) bool { return len(s.Moves()) == 0 })
		require.NoError(t, write(ctx, l.Nodes()[0], "z", "v"))
		over := func(id meta.ShardID) (most uint64) {
			for _, h := range shardHeaders(l, id) {
				most = max(most, h.Over)
			}
			return most
		}
		require.GreaterOrEqual(t, over(left), over(right), "a delayed Subsume could still be applied")
		require.Greater(t, over(right), uint64(1))
	})
}

// The replica of a merged shard stays while its neighbour may need it to replay the merge, and is
// removed afterwards, whatever happens to that neighbour and however often the node crashes.
func TestMergedReplicaStaysForReplay(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"g", "p"} { // split left of the former boundary, or right of it
		virtualtime.Run(t, key, func(t *testing.T) {
			l := newCluster(t, 3, func(o *cluster.LocalOptions) {
				slowHeartbeats(o)
				o.Network.Default.Delay = 100 * time.Microsecond // so that the crash comes before the next step
			})
			left := createSingleShard(t, l)
			ctx := within(t, time.Minute)
			right, err := l.Node(1).Split(ctx, "m")
			require.NoError(t, err)
			for _, k := range []string{"a", "h", "z"} {
				require.NoError(t, write(ctx, l.Node(1), k, "v"))
			}
			await(t, l, "all replicas", isStable)
			late := findFollower(t, l, left, right)
			r, err := l.Node(late).Replica(left)
			require.NoError(t, err)
			asked := l.Node(late%3 + 1)
			// Followers apply the split later than the leader.
			require.Eventually(t, func() bool { return r.Header().Span.End == "m" }, time.Minute, time.Millisecond)
			merged := make(chan error, 1)
			go func() { merged <- asked.Merge(ctx, left) }()
			for r.Header().Span.End == "m" { // crash right after it has applied the merge
				require.NoError(t, ctx.Err())
				time.Sleep(10 * time.Microsecond)
			}
			l.Crash(late)
			require.NoError(t, <-merged)
			_, err = asked.Split(ctx, key)
			require.NoError(t, err)
			for range 2 {
				require.NoError(t, l.Start(ctx, late))
				if !assert.Eventually(t, func() bool {
					_, err := l.Node(late).Host().Status(consensus.GroupID(right))
					return errors.Is(err, consensus.ErrNoReplica)
				}, 20*time.Second, time.Millisecond, "the replica is not removed") {
					logCluster(t, l)
					t.Log(l.Node(late).View())
					t.FailNow()
				}
				l.Crash(late)
			}
			require.NoError(t, l.Start(ctx, late))
			require.NoError(t, l.Node(late).Joined(ctx))
			for _, k := range []string{"a", "h", "z"} {
				require.NoError(t, write(ctx, l.Node(late), k, "w"))
			}
			for _, g := range l.Node(late).Host().Groups() {
				st, err := l.Node(late).Host().Status(g)
				require.NoError(t, err)
				require.NoError(t, st.Err, "shard %d", g)
			}
		})
	}
}

// A node that has not applied the split of the left shard yet has no replica of it. It keeps that of the right shard, which the
// left one copies when it has caught up.
func TestMergeIntoShardThatANodeHasYetToSplitOff(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const parent = meta.MetaShard + 1
		var deaf atomic.Uint64
		l := newNumberedCluster(t, 3, func(i int, o *cluster.Options) {
			neverDead(i, o)
			o.Wire = wrappingWire{o.Wire, func(tr transport.Transport) transport.Transport { return groupFilter{tr, parent, &deaf} }}
		})
		require.Equal(t, parent, createSingleShard(t, l))
		ctx, n, lagging := within(t, time.Minute), l.Node(1), l.Node(3)
		_, err := n.Split(ctx, "t")
		require.NoError(t, err)
		require.NoError(t, write(ctx, n, "z", "v"))
		moveLeader(t, l, parent, n)
		deaf.Store(uint64(lagging.ID()))
		left, err := n.Split(ctx, "m")
		require.NoError(t, err)

		time.AfterFunc(time.Second, func() { deaf.Store(0) })
		require.NoError(t, n.Merge(ctx, left))
		require.Eventually(t, func() bool {
			r, err := lagging.Replica(left)
			return err == nil && r.Header().Accepts("z")
		}, 30*time.Second, 10*time.Millisecond)
		require.Zero(t, lagging.Host().Stats().Failures, "replicas that have stopped")
	})
}
