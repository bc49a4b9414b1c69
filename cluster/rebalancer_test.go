package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A new leader of the meta group continues a move well within planInterval, even if no change of its view wakes it.
func TestNewMetaLeaderRebalancesSoon(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, slowHeartbeats) // the view follows an empty entry only after a heartbeat interval
		old, next, holder := l.Node(1), l.Node(2), l.Node(3)
		moveLeader(t, l, meta.MetaShard, old)
		created, err := old.Propose(within(t, time.Minute), &meta.Create{Request: 1, Want: 1, Nodes: []consensus.NodeID{holder.ID()}})
		require.NoError(t, err)
		await(t, l, "the shard", func(s *meta.State) bool { return len(s.Shards()) == 2 && isStable(s) })

		// The old leader begins a split, but cannot reach the shard.
		l.Network().Cut(old.ID(), holder.ID())
		_, err = old.Propose(within(t, time.Minute), &meta.Begin{Shard: meta.ShardID(created.ID), Kind: meta.MoveSplit, Key: "m"})
		require.NoError(t, err)
		before, err := next.Await(within(t, time.Minute), func(s *meta.State) bool { return len(s.Moves()) == 1 })
		require.NoError(t, err)
		time.Sleep(10 * time.Millisecond) // the standby rebalancer sees this change before its node leads
		moveLeader(t, l, meta.MetaShard, next)
		l.Crash(1)
		after, _ := next.View()
		require.Equal(t, before.Index, after.Index, "the transfer must not change the view")

		_, err = next.Await(within(t, cluster.PlanInterval/2), func(s *meta.State) bool { return len(s.Shards()) == 3 })
		require.NoError(t, err, "waiting for the split")
	})
}

// A plan omits the shards that are being split, so their node seems to have room. No replica must move there.
func TestReplicasStayWhileShardsSplit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, slowHeartbeats)
		leader, _ := leaderOf(l, meta.MetaShard)
		s, _ := leader.View()
		group, _ := s.Shard(meta.MetaShard)
		var members []consensus.NodeID
		var holder consensus.NodeID
		for _, n := range l.Nodes() {
			if _, ok := group.On(n.ID()); ok {
				members = append(members, n.ID())
			} else {
				holder = n.ID()
			}
		}
		create := func(i int, nodes ...consensus.NodeID) meta.ShardID {
			span := meta.Span{Start: fmt.Sprint(i), End: fmt.Sprint(i + 1)}
			a, err := leader.Propose(within(t, time.Minute), &meta.Create{Request: uint64(i), Span: span, Want: len(nodes), Nodes: nodes})
			require.NoError(t, err)
			return meta.ShardID(a.ID)
		}
		// Each node gets two replicas.
		split := []meta.ShardID{create(1, holder), create(2, holder)}
		create(3, members...)
		await(t, l, "the shards", func(s *meta.State) bool { return len(s.Shards()) == 4 && isStable(s) })

		l.Network().SetLink(leader.ID(), holder, transport.Link{Delay: cluster.PlanInterval})
		for i, id := range split {
			_, err := leader.Propose(within(t, time.Minute), &meta.Begin{Shard: id, Kind: meta.MoveSplit, Key: fmt.Sprint(i+1, "m")})
			require.NoError(t, err)
		}
		time.Sleep(cluster.PlanInterval / 2)
		s, _ = leader.View()
		require.Len(t, s.Moves(), len(split))
	})
}
