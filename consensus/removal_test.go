package consensus_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

func removeStep(id consensus.ReplicaID) consensus.ChangeStep {
	return consensus.ChangeStep{Kind: consensus.Remove, Member: consensus.Member{Replica: id}}
}

// A removed replica stays, and votes, until a majority of the remaining voters has confirmed the
// removal. Until then its vote may be needed to elect a leader.
func TestRemovedReplicaStaysUntilMajorityConfirms(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 4, replicas: 4, host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		// Nodes 3 and 4 do not learn that the change is committed.
		m.lose = func(p transport.Pending) bool {
			r := p.Message.Raft
			return p.To >= 3 && (kindOf(p) == "MsgHeartbeat" || kindOf(p) == "AskLeader" || r != nil && kindOf(p) == "MsgApp" && len(r.GetEntries()) == 0)
		}
		m.reconfigure(1, removeStep(2))
		m.tick(20)
		require.Len(t, m.status(1).Voters, 3)
		require.Len(t, m.status(3).Voters, 4, "node 3 has already applied the removal")
		require.Equal(t, []consensus.GroupID{1}, m.host(2).Groups(), "the replica left after one notice of three")
		// Node 1 is lost. The voters that do not know of the change need three of four votes.
		m.crash(1)
		m.lose = nil
		m.tickUntil("another leader", func() bool { return len(m.leaseholders()) == 1 })
		m.tickUntil("the end of replica 2", func() bool { return len(m.host(2).Groups()) == 0 })
		m.mustPut(m.leaseholders()[0], "k", "v")
	})
}

// While one voter lags, the voters send different configurations to a removed replica. Each notice
// makes it ask, and each request causes another notice. It therefore asks at most once per tick.
func TestRemovedReplicaAsksOncePerTick(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 5, replicas: 5, host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.isolate(5)
		m.reconfigure(1, removeStep(5))
		m.tick(2)
		require.Len(t, m.status(3).Voters, 4)
		// Node 3 does not learn that replica 4 was removed too, and node 2 is down.
		asked := 0
		behind := func(p transport.Pending) bool {
			if p.From == 5 && kindOf(p) == "AskLeader" {
				asked++
			}
			r := p.Message.Raft
			return p.To == 3 && (kindOf(p) == "MsgHeartbeat" || r != nil && kindOf(p) == "MsgApp" && len(r.GetEntries()) == 0)
		}
		m.lose = behind
		m.reconfigure(1, removeStep(4))
		m.tick(2)
		require.Len(t, m.status(1).Voters, 3)
		require.Len(t, m.status(3).Voters, 4, "node 3 has already applied the removal")
		m.crash(2)
		m.wire.Heal()
		for range 30 {
			before := asked
			m.tick(1)
			require.LessOrEqual(t, asked-before, 8, "four members are asked, twice at most")
		}
		require.NotZero(t, asked)
		require.Equal(t, []consensus.GroupID{1}, m.host(5).Groups(), "the replica left without notices of a majority")
		m.lose = nil
		m.tickUntil("the end of replica 5", func() bool { return len(m.host(5).Groups()) == 0 })
	})
}

// A quiesced replica that learns of its removal, and whose requests are lost, asks again: no other
// message would reach it.
func TestRemovedQuiescedReplicaAsksAgain(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.untilQuiesced(1, 2, 3)
		m.lose = func(p transport.Pending) bool {
			k := kindOf(p)
			return k != "NodeHeartbeat" && (p.From == 3 || p.To == 3 && k != "Removed")
		}
		c := m.reconfigure(1, removeStep(3))
		m.tick(1)
		require.True(t, c.ended)
		require.NoError(t, c.err)
		require.Equal(t, []consensus.GroupID{1}, m.host(3).Groups())
		m.lose = nil
		m.tickUntil("the end of the replica", func() bool { return len(m.host(3).Groups()) == 0 })
	})
}

// A replica that applied its own removal asks at once, not only after an election timeout.
func TestRemovedReplicaAsksAtOnce(t *testing.T) {
	slow := func(o *consensus.Options) { o.QuiesceTicks, o.ElectionTicks = -1, 40 }
	runManual(t, manualOptions{host: slow}, func(t *testing.T, m *manualCluster) {
		unbound := matchKinds([]consensus.NodeID{3}, "Fortify") // or it would ask because of its support
		m.lose = unbound
		m.elect(1)
		require.False(t, m.host(3).SupportsLeader(1))
		told := 0
		m.lose = func(p transport.Pending) bool {
			if kindOf(p) == "Removed" {
				told++
			}
			return told == 1 && kindOf(p) == "Removed" || unbound(p) // drop the leader's own notice
		}
		m.reconfigure(1, removeStep(3))
		m.runUntilIdle()
		require.NotZero(t, told)
		m.tick(25) // it asks twice per election timeout
		require.Empty(t, m.host(3).Groups())
	})
}

// Two voters must not share a node.
func TestVotersMustNotShareNode(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		err := m.host(1).Create(2, 1, consensus.Initial{Voters: []consensus.Member{{Replica: 1, Node: 1}, {Replica: 2, Node: 1}}})
		require.ErrorContains(t, err, "voters 1 and 2 share node 1")
		require.Equal(t, []consensus.GroupID{1}, m.host(1).Groups())
	})
}

// A learner that missed its removal asks when it hears from no leader, and destroys itself.
func TestRemovedLearnerAsks(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 4, replicas: 3, host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		require.NoError(t, m.host(4).Create(1, 4, consensus.Initial{}))
		m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddLearner, Member: consensus.Member{Replica: 4, Node: 4}})
		m.tickUntil("the learner", func() bool { return m.status(4).Applied == m.status(1).Applied })
		m.isolate(4)
		c := m.reconfigure(1, removeStep(4))
		m.tick(2)
		require.True(t, c.ended)
		require.NoError(t, c.err)
		m.wire.Heal()
		m.tickUntil("the end of the replica", func() bool { return len(m.host(4).Groups()) == 0 })
	})
}

// If a configuration was joint when a transfer started, it is left after the transfer has failed.
// Raft does not do so.
func TestJointConfigurationIsLeftAfterTransfer(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 5, replicas: 3, host: awake}, func(t *testing.T, m *manualCluster) {
		swap := beginSwap(t, m)
		// Another node requests the transfer, as Raft allows, just before the joint configuration
		// is applied.
		m.hold = matchKinds([]consensus.NodeID{1}, "MsgAppResp")
		c := m.reconfigure(1, swap...)
		m.runUntilIdle()
		require.False(t, m.status(1).Joint)
		refused := m.transfer(1, 2)
		m.runUntilIdle()
		require.True(t, refused.ended, "a transfer during a membership change")
		require.ErrorIs(t, refused.err, consensus.ErrReconfiguring)
		m.lose = matchKinds(nil, "MsgTimeoutNow")
		m.host(1).TransferInRaft(1, 2)
		m.hold = nil
		m.runUntilIdle()
		require.True(t, m.status(1).Joint)
		m.lose = nil
		m.tickUntil("the end of the change", func() bool { return !m.status(1).Joint })
		m.runUntilIdle()
		require.True(t, c.ended)
		require.NoError(t, c.err)
	})
}

// The index of a configuration grows with each change, and is equal on all replicas with that
// configuration, also after a snapshot or a restart.
func TestConfigIndex(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 4, replicas: 3, host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		first := m.status(1).ConfigIndex
		require.NotZero(t, first)
		require.Equal(t, first, m.status(2).ConfigIndex)
		require.NoError(t, m.host(4).Create(1, 4, consensus.Initial{}))
		require.Zero(t, m.status(4).ConfigIndex)
		m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddLearner, Member: consensus.Member{Replica: 4, Node: 4}})
		m.tickUntil("the learner", func() bool { return m.status(4).ConfigIndex > first })
		second := m.status(1).ConfigIndex
		require.Greater(t, second, first)
		require.Equal(t, second, m.status(4).ConfigIndex)
		m.crash(4)
		m.restart(4)
		m.tickUntil("its log", func() bool { return m.status(4).ConfigIndex == second })
		m.reconfigure(1, removeStep(4))
		m.runUntilIdle()
		require.Greater(t, m.status(1).ConfigIndex, second)
	})
}

// If all members that a replica knows have left while its node was down, no node tells it of its
// removal until AskRemoved names the present members. It then acts on their answers.
func TestAskRemoved(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{nodes: 5, replicas: 3, host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.isolate(3)
		for id := consensus.ReplicaID(4); id <= 5; id++ {
			node := consensus.NodeID(id)
			require.NoError(t, m.host(node).Create(1, id, consensus.Initial{}))
			m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddVoter, Member: consensus.Member{Replica: id, Node: node}})
			m.tickUntil("the new replica", func() bool { return m.status(node).Applied == m.status(1).Applied })
		}
		m.reconfigure(1, removeStep(3), removeStep(2))
		m.tickUntil("the end of replica 2", func() bool { return len(m.host(2).Groups()) == 0 })
		m.transfer(1, 4)
		m.tickUntil("another leader", func() bool { h := m.leaseholders(); return len(h) == 1 && h[0] == 4 })
		m.reconfigure(4, removeStep(1))
		m.tickUntil("the end of replica 1", func() bool { return len(m.host(1).Groups()) == 0 })
		m.wire.Heal()
		m.tick(60)
		require.Equal(t, []consensus.GroupID{1}, m.host(3).Groups(), "the replica has learned of its removal too early")
		// Wrong members do no harm: a member stays.
		require.NoError(t, m.host(5).AskRemoved(1, []consensus.Member{{Replica: 4, Node: 4}, {Replica: 9, Node: 2}}))
		require.NoError(t, m.host(3).AskRemoved(1, []consensus.Member{{Replica: 4, Node: 4}, {Replica: 5, Node: 5}}))
		m.tick(2)
		require.Empty(t, m.host(3).Groups())
		require.Equal(t, []consensus.GroupID{1}, m.host(5).Groups())
		require.ErrorIs(t, m.host(3).AskRemoved(1, nil), consensus.ErrNoReplica)
	})
}
