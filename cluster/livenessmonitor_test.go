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

// declareLate commits a node's condition without the failure detector, like a delayed proposal of an earlier leader of the
// meta group. Node 1 leads that group, and node 3 proposes.
func declareLate(t *testing.T, id consensus.NodeID, c meta.Condition) *cluster.Local {
	t.Helper()
	l := newNumberedCluster(t, 3, neverDead)
	moveLeader(t, l, meta.MetaShard, l.Node(1))
	time.Sleep(time.Second) // until its detector watches the others
	s, err := l.Node(3).Latest(within(t, time.Minute))
	require.NoError(t, err)
	node, _ := s.Node(id)
	_, err = l.Node(3).Propose(within(t, time.Minute), &meta.Declare{Node: id, Epoch: node.Epoch, Condition: c, Turn: node.Told})
	require.NoError(t, err)
	return l
}

var leaderAndFollowerIDs = map[string]consensus.NodeID{"leader": 1, "follower": 2}

// A running node that an earlier leader of the meta group has suspected becomes live again.
func TestLateSuspicionIsLifted(t *testing.T) {
	t.Parallel()
	for name, id := range leaderAndFollowerIDs {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := declareLate(t, id, meta.Suspect)
			require.Eventually(t, func() bool {
				s, err := l.Node(3).Latest(t.Context())
				return err == nil && hasCondition(id, meta.Live)(s)
			}, 10*time.Second, 100*time.Millisecond)
		})
	}
}

// A running node that an earlier leader of the meta group has declared dead stops, so that it can be restarted.
func TestLateDeathStopsNode(t *testing.T) {
	t.Parallel()
	for name, id := range leaderAndFollowerIDs {
		virtualtime.Run(t, name, func(t *testing.T) {
			n := declareLate(t, id, meta.Dead).Node(int(id))
			require.Eventually(t, func() bool { return n.Err() != nil }, 10*time.Second, 100*time.Millisecond)
			require.ErrorIs(t, n.Err(), meta.ErrEpoch)
		})
	}
}

// The leader of the meta group forgets all loads in a new term. Nodes send theirs again although they have not changed:
// they include the lost replicas, which are otherwise never replaced.
func TestUnchangedLoadsAreSentInNewTerm(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, fastLoadReports)
		time.Sleep(5 * time.Second) // until the averages no longer change
		leader, _ := leaderOf(l, meta.MetaShard)
		require.True(t, leader.HasAllLoads())
		require.True(t, leader.ChangeTerm())
		require.Eventually(t, leader.HasAllLoads, 5*time.Second, 10*time.Millisecond)
	})
}

// A dead node that cannot reach the leader of the meta group learns its condition from the others. If it ran on, it would
// keep its leaderships, and the nodes that cannot reach it would look for no relay to it.
func TestDeadNodeStopsBehindBrokenLink(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newNumberedCluster(t, 3, neverDead)
		await(t, l, "all replicas", isStable)
		moveLeader(t, l, meta.MetaShard, l.Node(1))
		s, err := l.Node(1).Latest(within(t, time.Minute))
		require.NoError(t, err)
		node, _ := s.Node(2)
		l.Network().Cut(1, 2)
		l.Network().Cut(2, 1)
		_, err = l.Node(1).Propose(within(t, time.Minute), &meta.Declare{Node: 2, Epoch: node.Epoch, Condition: meta.Dead, Turn: node.Told})
		require.NoError(t, err)
		require.Eventually(t, func() bool { return l.Node(2).Err() != nil }, 10*time.Second, 100*time.Millisecond)
		require.ErrorIs(t, l.Node(2).Err(), meta.ErrEpoch)
	})
}
