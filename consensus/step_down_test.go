package consensus_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// stepDown makes the leader on node 1 step down while its node is alive, by dropping the responses
// of its followers.
func stepDown(t *testing.T, m *manualCluster, lost ...string) {
	m.elect(1)
	m.lose = matchKinds(nil, append(lost, "MsgHeartbeatResp", "MsgAppResp")...)
	m.tickUntil("stepping down", func() bool { return m.countEvents("1 steps down") > 0 })
}

// Without a release the followers would support a node that stays alive.
func TestStepDownReleasesFollowers(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: awake}, func(t *testing.T, m *manualCluster) {
		stepDown(t, m, "AskLeader")
		require.False(t, m.host(2).SupportsLeader(1))
		require.False(t, m.host(3).SupportsLeader(1))
		m.lose = matchKinds(nil, "AskLeader")
		m.tickUntil("a leader", func() bool { return len(m.leaseholders()) == 1 })
	})
}

// A release counts only if its sender and term are those of the supported leader.
func TestReleaseFromOtherReplicaIsIgnored(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		term := m.status(2).Term
		m.crash(3)
		p := m.newFakeNode(3)
		p.send(2, consensus.ControlMessage(1, 3, 2, "Release", term), consensus.ControlMessage(1, 1, 2, "Release", term-1))
		require.True(t, m.host(2).SupportsLeader(1))
		require.NotContains(t, p.send(2, consensus.ControlMessage(1, 3, 2, "Fortify", term)), "Fortified")
		p.send(2, consensus.ControlMessage(1, 1, 2, "Fortify", term-1))
		require.True(t, m.host(2).SupportsLeader(1), "a late request replaced the support")
		p.send(2, consensus.ControlMessage(1, 1, 2, "Release", term))
		require.False(t, m.host(2).SupportsLeader(1))
	})
}

// A follower that missed the release asks its silent leader.
func TestFollowerAsksSilentLeader(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: awake}, func(t *testing.T, m *manualCluster) {
		stepDown(t, m, "Release", "AskLeader")
		m.tick(10)
		require.True(t, m.host(2).SupportsLeader(1))
		m.lose = nil
		m.tickUntil("a leader", func() bool { return len(m.leaseholders()) == 1 })
	})
}

// The leader woke and stepped down, but its quiesced followers did not hear of it. The vote request
// that they must refuse wakes them.
func TestQuiescedFollowerAsksWhenOthersCampaign(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.tickUntil("sleep", func() bool { return m.status(1).Asleep && m.status(2).Asleep && m.status(3).Asleep })
		m.lose = func(p transport.Pending) bool { return p.From == 1 && kindOf(p) != "NodeHeartbeat" }
		m.propose(1, "k", "v")
		m.tickUntil("stepping down", func() bool { return m.countEvents("1 steps down") > 0 })
		require.True(t, m.status(2).Asleep)
		require.True(t, m.host(2).SupportsLeader(1))
		m.lose = nil
		m.tickUntil("a leader", func() bool { return len(m.leaseholders()) == 1 })
	})
}

// A destroyed leader releases its followers, quiesced or not. If the release is lost, its node
// answers their request.
func TestDestroyedLeaderReleasesFollowers(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.tickUntil("sleep", func() bool { return m.status(1).Asleep && m.status(2).Asleep && m.status(3).Asleep })
		require.NoError(t, m.host(1).Destroy(1))
		m.runUntilIdle()
		require.False(t, m.host(2).SupportsLeader(1))
		m.tickUntil("a leader", func() bool { return len(m.leaseholders()) == 1 })
	})
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.lose = matchKinds(nil, "Release")
		require.NoError(t, m.host(1).Destroy(1))
		m.runUntilIdle()
		require.True(t, m.host(2).SupportsLeader(1))
		m.lose = nil
		m.tickUntil("a leader", func() bool { return len(m.leaseholders()) == 1 })
		require.Empty(t, m.host(1).Groups())
	})
}

// A replica that missed its removal still supports its leader, and learns of the removal when it
// asks.
func TestRemovedReplicaLearnsOfRemovalByAsking(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.lose = matchKinds([]consensus.NodeID{3}, "Removed", "MsgApp", "MsgHeartbeat")
		m.reconfigure(1, consensus.ChangeStep{Kind: consensus.Remove, Member: consensus.Member{Replica: 3}})
		m.tick(5)
		require.Len(t, m.status(1).Voters, 2)
		require.True(t, m.host(3).SupportsLeader(1))
		m.lose = nil
		m.tickUntil("the end of replica 3", func() bool { return len(m.host(3).Groups()) == 0 })
		require.Zero(t, m.countEvents("3 campaigns"), "the replica asked the leader and did not campaign")
		require.Error(t, m.host(3).Create(1, 3, consensus.Initial{}), "its id is used up")
	})
}

// If a leader steps down because it heard from no follower, the followers can elect another one at
// once.
func TestFollowersForgetLeaderThatStepsDown(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.hold = matchKinds(nil, "MsgAppResp", "MsgHeartbeatResp", "MsgApp")
		m.propose(1, "k", "v")
		m.tickUntil("no leader", func() bool { return m.countEvents("1 steps down") > 0 })
		for range 2 {
			m.runUntilIdle() // without a tick
			require.Zero(t, m.status(2).Leader)
			require.Zero(t, m.status(3).Leader)
			m.hold = nil // its append arrives after the release
		}
		require.NoError(t, m.host(2).Campaign(1))
		m.runUntilIdle()
		require.Equal(t, "leader", m.status(2).Role)
	})
}
