package cluster_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// During splits and merges, requests through any node reach the shard that contains the key.
func TestSplitAndMerge(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 5, nil)
		first := createSingleShard(t, l)
		ctx := within(t, time.Minute)
		for i := range 100 {
			require.NoError(t, write(ctx, l.Node(i%5+1), fmt.Sprintf("%02d", i), fmt.Sprint("v", i)))
		}
		ids := map[string]meta.ShardID{"": first}
		for _, at := range []string{"50", "25", "75", "60"} {
			id, err := l.Node(2).Split(ctx, at)
			require.NoError(t, err)
			again, err := l.Node(3).Split(ctx, at)
			require.NoError(t, err)
			require.Equal(t, id, again)
			ids[at] = id
		}
		_, err := l.Node(2).Split(ctx, "")
		require.NoError(t, err, "a shard begins there")
		check := func(generation string) {
			t.Helper()
			for i := range 100 {
				value, err := read(ctx, l.Node(i%5+1), fmt.Sprintf("%02d", i))
				require.NoError(t, err)
				require.Equal(t, fmt.Sprint(generation, i), value)
			}
		}
		check("v")
		for i := range 100 {
			require.NoError(t, write(ctx, l.Node(i%5+1), fmt.Sprintf("%02d", i), fmt.Sprint("w", i)))
		}
		check("w")
		for at, id := range ids {
			r, ok := l.Node(4).Locate(at + "1")
			require.True(t, ok)
			require.Equal(t, id, r.Shard)
		}
		parts := l.Node(4).Parts(meta.Span{Start: "3", End: "61"})
		require.Len(t, parts, 3)
		require.Equal(t, meta.Span{Start: "3", End: "50"}, parts[0].Span)
		require.Equal(t, meta.Span{Start: "60", End: "61"}, parts[2].Span)
		_, err = l.Node(4).CallSpan(ctx, "get", meta.Span{Start: "3", End: "61"}, nil)
		require.ErrorIs(t, err, cluster.ErrSplit)

		require.NoError(t, l.Node(5).Merge(ctx, ids["50"])) // merges shard 60
		require.NoError(t, l.Node(5).Merge(ctx, first))     // merges shard 25
		check("w")
		for i := range 100 {
			require.NoError(t, write(ctx, l.Node(i%5+1), fmt.Sprintf("%02d", i), fmt.Sprint("x", i)))
		}
		require.NoError(t, l.Node(5).Merge(ctx, first)) // merges shard 50
		require.NoError(t, l.Node(5).Merge(ctx, first)) // merges shard 75
		check("x")
		require.ErrorContains(t, l.Node(5).Merge(ctx, first), "it has no right neighbour")
		require.ErrorIs(t, l.Node(5).Merge(ctx, ids["50"]), meta.ErrNoShard)
		await(t, l, "one shard", func(s *meta.State) bool { return len(s.Shards()) == 2 })
		require.Eventually(t, func() bool {
			for _, n := range l.Nodes() {
				if len(n.Host().Groups()) > 2 {
					return false
				}
			}
			return true
		}, 20*time.Second, time.Millisecond, "replicas of merged shards are not removed")
		_, err = l.Node(1).Split(ctx, "50")
		require.NoError(t, err)
		check("x")
	})
}

// While shards are split and merged, no increment of a counter is lost or applied twice.
func TestCountersDuringSplitsAndMerges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withLoadLinks(nil))
		first := createSingleShard(t, l)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		var work sync.WaitGroup
		done := make([]int64, 8)
		for i := range done {
			work.Go(func() {
				key := fmt.Sprint(i)
				for ctx.Err() == nil {
					// Without retries: each attempt is applied exactly once, or certainly not.
					if _, err := l.Node(i%3+1).Call(t.Context(), "do", key, kv.EncodeAdd(nil, []byte(key), 1)); err != nil {
						t.Errorf("client %d: %v", i, err)
						return
					}
					done[i]++
				}
			})
		}
		rounds := 0
		for ; ctx.Err() == nil; rounds++ {
			_, err := l.Node(1).Split(t.Context(), fmt.Sprint(1+rounds%6))
			require.NoError(t, err)
			require.NoError(t, l.Node(2).Merge(t.Context(), first))
		}
		work.Wait()
		require.Greater(t, rounds, 2)
		for i, want := range done {
			value, err := read(t.Context(), l.Node(1), fmt.Sprint(i))
			require.NoError(t, err)
			n, _ := kv.Counter([]byte(value))
			require.Equal(t, want, n, "client %d", i)
		}
		t.Logf("%d rounds, %v commands", rounds, done)
	})
}

// A replica of a new shard is not created empty if the parent's replica on the node has yet to
// apply the split, or is applying it.
func TestMayStartEmpty(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, nil)
		first := createSingleShard(t, l)
		id, err := l.Node(1).Split(within(t, time.Minute), "m")
		require.NoError(t, err)
		n := l.Node(1)
		s, _ := n.View()
		sh, ok := s.Shard(id)
		require.True(t, ok)
		require.Equal(t, first, sh.Parent)
		require.Eventually(t, func() bool { return n.MayStartEmpty(sh, false) }, time.Minute, time.Millisecond)
		require.False(t, n.MayStartEmpty(sh, true), "the replica is being created from the split")
		later := *sh
		later.Born++
		require.False(t, n.MayStartEmpty(&later, false), "the parent has yet to apply the split")
		later.Parent = 99
		require.True(t, n.MayStartEmpty(&later, false), "the parent has no replica here")
	})
}

// Before it proposes a split, the leader blocks reads of the right half, because the new shard may
// accept writes before the leader has applied the split.
func TestLeaderBlocksReadsDuringSplit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, nil)
		id := createSingleShard(t, l)
		require.NoError(t, write(within(t, time.Minute), l.Node(1), "z", "v"))
		leader, cut := leaderOf(l, id)
		r, err := leader.Replica(id)
		require.NoError(t, err)
		h := r.Header()
		require.True(t, h.Accepts("z"))
		cut()
		split := &shard.Control{Kind: shard.Split, Generation: h.Generation, Move: 1 << 40, Key: "m", Other: 99}
		_, err = leader.ProposeControl(within(t, 50*time.Millisecond), id, split)
		require.ErrorIs(t, err, consensus.ErrUnknown)
		require.True(t, r.Header().Accepts("a"))
		require.False(t, r.Header().Accepts("z"))
	})
}

// A node that waits for its split does not propose it again and again while its view is behind the meta group.
func TestSplitIsProposedOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, func(o *cluster.LocalOptions) { o.Network.Default.Delay = time.Microsecond })
		createSingleShard(t, l)
		before, err := l.Node(1).Latest(t.Context())
		require.NoError(t, err)
		_, err = l.Node(1).Split(within(t, time.Minute), "m")
		require.NoError(t, err)
		after, err := l.Node(1).Latest(t.Context())
		require.NoError(t, err)
		require.Less(t, after.Index-before.Index, uint64(15), "entries of the meta group")
	})
}

// While Split waits for another split or a merge, its key moves to another shard. It then splits that one.
func TestSplitFollowsItsKey(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]func(left, right meta.ShardID) *meta.Begin{
		"split": func(_, right meta.ShardID) *meta.Begin {
			return &meta.Begin{Shard: right, Kind: meta.MoveSplit, Key: "p"}
		},
		"merge": func(left, right meta.ShardID) *meta.Begin {
			return &meta.Begin{Shard: left, Kind: meta.MoveMerge, Other: right, Why: meta.Requested}
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := newNumberedCluster(t, 3, neverDead)
			left, n, ctx := createSingleShard(t, l), l.Node(1), within(t, time.Minute)
			right, err := n.Split(ctx, "m")
			require.NoError(t, err)
			await(t, l, "all replicas", isStable)
			_, err = n.Propose(ctx, move(left, right))
			require.NoError(t, err)
			id, err := n.Split(ctx, "t")
			require.NoError(t, err)
			require.Equal(t, meta.Span{Start: "t"}, shardRecord(t, l, id).Span)
		})
	}
}

// A node applies a split long after the new shard was merged away, so that no State it sees has that shard. It removes the
// replica that the split creates.
func TestReplicaOfShortLivedShardIsRemoved(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, neverDead)
		parent, ctx := createSingleShard(t, l), within(t, time.Minute)
		leader, late := l.Node(2), l.Node(3)
		moveLeader(t, l, meta.MetaShard, l.Node(1))
		moveLeader(t, l, parent, leader)
		isolate(l, late)
		_, err := leader.Await(ctx, hasCondition(late.ID(), meta.Suspect)) // so that it gets no new replicas
		require.NoError(t, err)
		var children []meta.ShardID
		for _, key := range []string{"t", "m"} {
			id, err := leader.Split(ctx, key)
			require.NoError(t, err)
			_, err = leader.Propose(ctx, &meta.Begin{Shard: id, Kind: meta.MoveRemove, From: late.ID()})
			require.NoError(t, err)
			children = append(children, id)
		}
		gone := children[0]
		require.NoError(t, leader.Merge(ctx, children[1]))

		// The node learns of the merge from the other nodes before the leader sends it the splits.
		l.Network().Heal()
		l.Network().Cut(leader.ID(), late.ID())
		_, err = late.Await(ctx, func(s *meta.State) bool { return s.Merged(gone) })
		require.NoError(t, err)
		time.Sleep(time.Second) // its reconciler has processed that State
		r, err := late.Replica(parent)
		require.NoError(t, err)
		require.Empty(t, r.Header().Span.End)
		l.Network().Heal()
		require.Eventually(t, func() bool { return r.Header().Span.End == "m" }, 10*time.Second, 10*time.Millisecond)
		time.Sleep(3 * time.Second) // the replica is created, and then removed
		require.NotContains(t, late.Host().Groups(), consensus.GroupID(gone))
	})
}

// A new shard does not wait for an election timeout because its followers are slow to create their replicas, or to vote.
func TestCampaignOutlastsSlowReplicas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, func(_ int, o *cluster.Options) {
			o.Consensus = func(o *consensus.Options) { o.ElectionTicks = 1000 }
		})
		const group = 99
		voters := []consensus.Member{{Replica: 1, Node: 1}, {Replica: 2, Node: 2}, {Replica: 3, Node: 3}}
		create := func(m consensus.Member) {
			assert.NoError(t, l.Node(int(m.Node)).Host().Create(group, m.Replica, consensus.Initial{Voters: voters}))
		}
		create(voters[0])
		l.Network().SetLink(2, 1, transport.Link{Delay: 150 * time.Millisecond})
		first, err := l.Node(1).Host().Status(group)
		require.NoError(t, err)
		time.AfterFunc(200*time.Millisecond, func() { create(voters[1]) })
		l.Node(1).CampaignForNewShard(group)
		st, err := l.Node(1).Host().Status(group)
		require.NoError(t, err)
		require.Equal(t, "leader", st.Role)
		require.Equal(t, first.Term+1, st.Term)
	})
}
