package cluster_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// The number of replicas of the meta group follows the size of the cluster.
func TestMetaGroupGrows(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 6: 5} {
		virtualtime.Run(t, fmt.Sprint(nodes), func(t *testing.T) {
			l := newGrowingCluster(t, nodes, nil)
			await(t, l, "the meta group", func(s *meta.State) bool {
				sh, ok := s.Shard(meta.MetaShard)
				return ok && len(sh.Members) == want && len(s.Moves()) == 0
			})
		})
	}
}

// A decommissioned node loses all its replicas and can be removed.
func TestDecommission(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, nil)
		ids := createShards(t, l, 12)
		for _, id := range ids {
			put(t, l, id, "k", "v")
		}
		n := l.Node(4)
		require.NoError(t, l.Node(2).Decommission(within(t, time.Minute), n.ID()))
		await(t, l, "the node to be empty", func(s *meta.State) bool {
			for _, sh := range s.Shards() {
				if _, ok := sh.On(n.ID()); ok {
					return false
				}
			}
			return isStable(s)
		})
		require.NoError(t, l.Node(1).Remove(within(t, time.Minute), n.ID()))
		for _, id := range ids {
			put(t, l, id, "k", "w")
		}
		require.Eventually(t, func() bool { return n.Err() != nil }, 20*time.Second, time.Millisecond, "a removed node keeps running")

		// It cannot come back from its directory either.
		l.Crash(4)
		require.ErrorIs(t, l.Start(within(t, 20*time.Second), 4), meta.ErrRemoved)
		s, err := l.Node(1).Latest(within(t, 20*time.Second))
		require.NoError(t, err)
		require.True(t, s.Removed(n.ID()))
		for _, n := range l.Nodes()[:3] {
			require.NoError(t, n.Err())
		}
	})
}

// A Decommission whose answer is lost is sent again. That must not undo a Recommission in between.
func TestRepeatedDecommissionDoesNotUndoRecommission(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, slowHeartbeats)
		leader, caller := l.Node(1), l.Node(2)
		moveLeader(t, l, meta.MetaShard, leader)
		draining := func(s *meta.State) bool { n, _ := s.Node(4); return n.Draining }
		l.Network().SetLink(leader.ID(), caller.ID(), transport.Link{Delay: 100 * time.Millisecond})
		done := make(chan error)
		go func() { done <- caller.Decommission(within(t, time.Minute), 4) }()
		_, err := leader.Await(within(t, time.Minute), draining)
		require.NoError(t, err)

		l.Network().Cut(leader.ID(), caller.ID())
		require.NoError(t, leader.Recommission(within(t, time.Minute), 4))
		time.Sleep(1500 * time.Millisecond) // until the first attempt has timed out
		l.Network().Heal()
		require.NoError(t, <-done)
		s, err := leader.Latest(within(t, time.Minute))
		require.NoError(t, err)
		require.False(t, draining(s))
	})
}

// A removed node does not start: it knows of its removal, or else the other nodes tell it.
func TestRemovedNodeDoesNotStart(t *testing.T) {
	t.Parallel()
	for _, wasDown := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := newCluster(t, 2, withNetworkDelay(nil))
			time.Sleep(3 * time.Second) // until node 2 has stored its view
			second := l.Node(2)
			if wasDown {
				l.Crash(2)
			}
			require.NoError(t, l.Node(1).Decommission(t.Context(), 2))
			require.NoError(t, l.Node(1).Remove(t.Context(), 2))
			time.Sleep(3 * time.Second) // until the removal has spread
			if !wasDown {
				require.ErrorIs(t, second.Err(), meta.ErrRemoved)
				l.Crash(2)
				l.Crash(1)
			}
			require.ErrorIs(t, l.Start(t.Context(), 2), meta.ErrRemoved)
		})
	}
}

// An empty replica is removed if its move was given up, and stays if the node's view predates the
// move.
func TestEmptyReplicaOfAbandonedMove(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 2, nil)
		old, err := l.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{Span: meta.Span{End: "m"}, Want: 1})
		require.NoError(t, err)
		s, err := l.Node(2).Latest(within(t, time.Minute))
		require.NoError(t, err)
		sh, ok := s.Shard(old)
		require.True(t, ok)
		other := l.Node(1)
		if _, here := sh.On(other.ID()); here {
			other = l.Node(2)
		}
		_, err = other.Await(within(t, time.Minute), func(s *meta.State) bool { _, ok := s.Shard(old); return ok })
		require.NoError(t, err)
		g := consensus.GroupID(old)
		require.NoError(t, other.Host().Create(g, sh.Replicas, consensus.Initial{}))
		other.ReconcileReplicas()
		_, err = other.Host().Status(g)
		require.ErrorIs(t, err, consensus.ErrNoReplica)
		require.Eventually(t, func() bool {
			return other.Host().Create(g, sh.Replicas+1, consensus.Initial{}) == nil
		}, 20*time.Second, time.Millisecond)
		other.ReconcileReplicas()
		_, err = other.Host().Status(g)
		require.NoError(t, err)
	})
}

// An empty replica of an abandoned move is replaced by that of the next move.
func TestEmptyReplicaIsReplacedByNextMove(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, nil)
		ids := createShards(t, l, 1)
		await(t, l, "all replicas", isStable)
		s, _ := l.Node(1).View()
		sh, _ := s.Shard(ids[0])
		var other *cluster.Node
		for _, n := range l.Nodes() {
			if _, here := sh.On(n.ID()); !here {
				other = n
			}
		}
		g := consensus.GroupID(ids[0])
		require.NoError(t, other.Host().Create(g, sh.Replicas, consensus.Initial{}))
		_, err := l.Node(1).Propose(within(t, time.Minute), &meta.Begin{
			Shard: ids[0], Kind: meta.MoveSwap, From: sh.Members[0].Node, To: other.ID(), Why: "test",
		})
		require.NoError(t, err)
		await(t, l, "the move", func(s *meta.State) bool {
			sh, _ := s.Shard(ids[0])
			_, here := sh.On(other.ID())
			return here && isStable(s)
		})
	})
}

// A cluster of any size can shrink by one node.
func TestClusterShrinks(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int]int{5: 3, 3: 1} {
		virtualtime.Run(t, fmt.Sprint(nodes), func(t *testing.T) {
			l := newCluster(t, nodes, nil)
			await(t, l, "the meta group", func(s *meta.State) bool {
				sh, ok := s.Shard(meta.MetaShard)
				return ok && len(sh.Members) == nodes && len(s.Moves()) == 0
			})
			gone := l.Node(nodes).ID()
			require.NoError(t, l.Node(1).Decommission(within(t, time.Minute), gone))
			await(t, l, "the remaining nodes", func(s *meta.State) bool {
				sh, _ := s.Shard(meta.MetaShard)
				_, on := sh.On(gone)
				return !on && len(sh.Members) == want && len(s.Moves()) == 0
			})
			require.NoError(t, l.Node(1).Remove(within(t, time.Minute), gone))
		})
	}
}
