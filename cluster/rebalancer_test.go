package cluster_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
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
