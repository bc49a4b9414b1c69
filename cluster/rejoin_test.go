package cluster_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A node with an id in its certificate joins even if an earlier attempt got that id and its folder
// was lost before the first start.
func TestJoinAfterFolderWasLostBeforeStart(t *testing.T) {
	l := newCluster(t, 1, func(o *cluster.LocalOptions) { o.TCP = true })
	_, err := l.Node(1).Propose(within(t, 20*time.Second), &meta.Join{
		Cluster: 1, Request: 1000, Node: 9, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}},
	})
	require.NoError(t, err)
	n, err := startNode(t, func(o *cluster.Options) { o.Node, o.Join = 9, []string{l.Node(1).Address()} })
	require.NoError(t, err)
	require.NoError(t, n.Joined(within(t, 20*time.Second)))
	require.Equal(t, consensus.NodeID(9), n.ID())
}

// A replica may have voted before the cluster recorded it as a member. So a node that lost its
// folder uses none of the replica ids that were given out by then.
func TestRejoinedNodeCreatesNoFormerReplica(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, nil)
		state, err := l.Node(1).Await(within(t, 20*time.Second), func(s *meta.State) bool {
			sh, ok := s.Shard(meta.MetaShard)
			return ok && len(sh.Members) == 3 && isStable(s)
		})
		require.NoError(t, err)
		sh, _ := state.Shard(meta.MetaShard)
		for _, n := range state.Nodes() {
			require.True(t, cluster.LostReplica(state, n.ID, sh, sh.Replicas), "node %d", n.ID)
			require.False(t, cluster.LostReplica(state, n.ID, sh, sh.Replicas+1), "node %d", n.ID)
		}
	})
}

// withCertificateID gives nodes fixed ids, as certificates do.
func withCertificateID(i int, o *cluster.Options) { o.Node = consensus.NodeID(i) }

// A node that rejoins with an empty folder reports its lost replicas at once, so that the shards do
// not look complete.
func TestLostReplicasAreReported(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, id := newClusterWithFolders(t, withCertificateID)
		before := map[string]bool{}
		for _, sh := range l.Node(1).Status(within(t, time.Minute)).Shards {
			for _, m := range sh.Members {
				before[sh.Span+m] = true
			}
		}
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.EqualValues(t, 3, l.Node(3).ID())
		for _, sh := range l.Node(3).Status(within(t, time.Minute)).Shards {
			complete := len(sh.Members) == 3
			for _, m := range sh.Members {
				complete = complete && before[sh.Span+m]
			}
			if complete { // its third replica was lost
				require.NotEmpty(t, sh.Stopped, sh.Span)
			}
		}
		await(t, l, "three replicas of all", isStable)
		put(t, l, id, "k", "w")
	})
}

// CatchUp on a node that rejoined with an empty folder returns only when its lost replicas were
// replaced. Then the next node may be stopped.
func TestCatchUpWaitsForLostReplicas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, _ := newClusterWithFolders(t, withCertificateID)
		before := map[meta.ShardID]consensus.ReplicaID{}
		state, _ := l.Node(1).View()
		for _, sh := range state.Shards() {
			m, _ := sh.On(3)
			before[sh.ID] = m.Replica
		}
		l.Crash(3)
		slots[2].FS = vfs.NewMem()
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).CatchUp(within(t, time.Minute)))
		state, _ = l.Node(3).View()
		for _, sh := range state.Shards() {
			m, on := sh.On(3)
			require.True(t, on, "shard %d", sh.ID)
			require.False(t, m.Learner, "shard %d", sh.ID)
			require.Greater(t, m.Replica, before[sh.ID], "shard %d", sh.ID)
		}
	})
}
