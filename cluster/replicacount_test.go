package cluster_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

func hasReplicas(want int) func(*meta.State) bool {
	return func(s *meta.State) bool {
		for _, sh := range s.Shards() {
			if sh.ID != meta.MetaShard && sh.Want != want {
				return false
			}
		}
		return isStable(s)
	}
}

// Five replicas are chosen before there are five nodes, apply to old and new shards, and survive the loss of any two nodes.
func TestFiveReplicasSurviveTwoFailures(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withNetworkDelay(nil))
		ctx := within(t, time.Hour)
		_, err := l.Node(1).CreateShard(ctx, cluster.ShardSpec{Span: meta.Span{End: "m"}})
		require.NoError(t, err)
		require.ErrorIs(t, l.Node(2).SetReplicas(ctx, 4), meta.ErrInvalid)
		require.NoError(t, l.Node(2).SetReplicas(ctx, 5))
		for range 2 {
			require.NoError(t, l.Add(ctx))
		}
		_, err = l.Node(5).CreateShard(ctx, cluster.ShardSpec{Span: meta.Span{Start: "m"}})
		require.NoError(t, err)
		await(t, l, "five replicas", hasReplicas(5))
		for first := 1; first < 5; first++ {
			l.Crash(first)
			l.Crash(first + 1)
			for _, key := range []string{"a", "z"} {
				require.Eventually(t, func() bool { return write(within(t, time.Second), l.Nodes()[0], key, "v") == nil }, 10*time.Second, time.Millisecond)
			}
			require.NoError(t, l.Start(ctx, first))
			require.NoError(t, l.Start(ctx, first+1))
			await(t, l, "all nodes", allLive(5))
		}
		require.NoError(t, l.Node(1).SetReplicas(ctx, 3))
		await(t, l, "three replicas", hasReplicas(3))
	})
}
