package consensus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// Each test here covers one safeguard of the lease and fails without it. The fixture also checks in
// every test that two nodes never hold the lease.

// voteRequest returns a vote request of replica 3 to a follower.
func voteRequest(m *manualCluster, to consensus.NodeID, kind pb.MessageType, term uint64, context string) transport.Message {
	st := m.status(to)
	return consensus.RaftMessage(1, &pb.Message{
		Type: kind.Enum(), From: new(uint64(3)), To: new(uint64(to)), Term: new(term),
		LogTerm: new(uint64(100)), Index: new(st.Last + 10), Context: []byte(context),
	})
}

// supportWithoutHeartbeats makes replica 2 support the leader on node 1 although it has not heard
// from it for an election timeout. Raft itself would then grant a vote, and only the support
// prevents it.
func supportWithoutHeartbeats(t *testing.T, m *manualCluster) {
	m.tick(2)
	m.lose = matchKinds([]consensus.NodeID{2}, "Fortify")
	require.NoError(t, m.host(1).Campaign(1))
	m.runUntilIdle()
	m.lose = matchKinds([]consensus.NodeID{2}, "Fortify", "MsgHeartbeat", "MsgApp")
	m.tick(11)
	require.False(t, m.host(2).SupportsLeader(1))
	m.lose = matchKinds([]consensus.NodeID{2}, "MsgHeartbeat", "MsgApp")
	m.tick(1)
	require.True(t, m.host(2).SupportsLeader(1))
	require.Zero(t, m.countEvents("2 campaigns"))
}

func TestSupportingFollowerDoesNotVote(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		supportWithoutHeartbeats(t, m)
		m.crash(3)
		p := m.newFakeNode(3)
		term := m.status(2).Term
		require.Empty(t, p.send(2, voteRequest(m, 2, pb.MsgPreVote, term+1, "")))
		require.Empty(t, p.send(2, voteRequest(m, 2, pb.MsgVote, term+1, "")))
		require.Equal(t, term, m.status(2).Term)
		// A pre-vote with the context of a transfer does not count: only a real vote can have it.
		require.Empty(t, p.send(2, voteRequest(m, 2, pb.MsgPreVote, term+1, "CampaignTransfer")))
		// The support expires without the leader's heartbeats, and the vote is granted.
		m.crash(1)
		m.tick(9)
		require.False(t, m.host(2).SupportsLeader(1))
		require.Contains(t, p.send(2, voteRequest(m, 2, pb.MsgVote, term+1, "")), "MsgVoteResp")
	})
}

// If Raft heartbeats are lost but node heartbeats are not, the follower does not campaign, because
// its leader reads under a lease.
func TestSupportingFollowerDoesNotCampaign(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		supportWithoutHeartbeats(t, m)
		m.tick(60)
		require.Zero(t, m.countEvents("2 campaigns"))
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		m.crash(1)
		m.lose = nil
		m.tickUntil("another leader", func() bool { return len(m.leaseholders()) == 1 })
	})
}

// The end of an earlier support is reported late, when the replica supports the leader again.
func TestLateEndOfSupportIsIgnored(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		require.True(t, m.host(2).SupportsLeader(1))
		m.host(2).ReportSupportEnded(1)
		m.runUntilIdle()
		require.Equal(t, consensus.ReplicaID(1), m.status(2).Leader)
		require.True(t, m.host(2).SupportsLeader(1))
		require.Zero(t, m.countEvents("2 suspects"))
	})
}

// A restarted node does not know what support it gave.
func TestRestartedNodeWaitsBeforeVoting(t *testing.T) {
	eager := func(o *consensus.Options) { o.ElectionTicks = 2; o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: eager}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		p := m.newFakeNode(3)
		m.crash(2)
		m.restart(2)
		m.crash(1)
		from := m.host(2).NoVotesUntil()
		require.Equal(t, m.now+8*manualTick, from)
		term := m.status(2).Term
		for m.now < from-manualTick {
			m.tick(1)
			require.Empty(t, p.send(2, voteRequest(m, 2, pb.MsgPreVote, term+1, "")), "at %v", m.now)
			require.Empty(t, p.send(2, voteRequest(m, 2, pb.MsgVote, term+1, "")), "at %v", m.now)
			require.NoError(t, m.host(2).Campaign(1))
			m.runUntilIdle()
			require.Zero(t, m.countEvents("2 campaigns"), "at %v", m.now)
		}
		m.tick(1)
		require.Contains(t, p.send(2, voteRequest(m, 2, pb.MsgVote, term+1, "")), "MsgVoteResp")
		m.tickUntil("a campaign", func() bool { return m.countEvents("2 campaigns") > 0 })
	})
}

// The lease ends before MsgTimeoutNow leaves, and does not return in that term, because the message
// may still arrive.
func TestLeaseEndsWithTransfer(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		h := m.elect(1)
		term := m.status(1).Term
		m.hold = matchKinds(nil, "MsgTimeoutNow")
		c := m.transfer(1, 2)
		_, ok := h.Lease(1)
		require.True(t, ok, "nothing left yet")
		m.runUntilIdle()
		require.Len(t, m.wire.Pending(), 1)
		require.Empty(t, m.leaseholders())
		m.tickUntil("the next term", func() bool {
			next := m.status(1).Term > term
			require.True(t, next || len(m.leaseholders()) == 0, "the lease has resumed")
			return next
		})
		require.True(t, c.ended)
		require.ErrorIs(t, c.err, consensus.ErrRejected)
		m.mustPut(1, "k", "v")
		m.hold = nil // the message arrives after all
		m.tick(5)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		require.Equal(t, term+1, m.status(2).Term)
	})
}

// A transfer returns although no replica becomes leader. The leader may notice its isolation before
// the transfer or during it.
func TestTransferEndsWithoutMajority(t *testing.T) {
	deposed := 0
	for before := range 12 {
		runManual(t, manualOptions{host: func(o *consensus.Options) { o.ElectionTicks = 10 }}, func(t *testing.T, m *manualCluster) {
			m.elect(1)
			m.isolate(1)
			m.tick(before)
			c := m.transfer(1, 2)
			m.tick(40)
			require.True(t, c.ended, "the transfer never ends")
			require.Error(t, c.err)
			if errors.Is(c.err, consensus.ErrUnknown) {
				deposed++
			}
		})
	}
	require.NotZero(t, deposed, "no transfer had an unknown outcome")
}

// Followers grant votes that the leader itself requested, despite their support.
func TestTransferOverridesSupport(t *testing.T) {
	// Five replicas, so that the leader's own vote is not enough.
	runManual(t, manualOptions{nodes: 5, replicas: 5}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for id := consensus.NodeID(2); id <= 5; id++ {
			require.True(t, m.host(id).SupportsLeader(1))
		}
		c := m.transfer(1, 2)
		m.runUntilIdle() // without a tick
		require.True(t, c.ended)
		require.NoError(t, c.err)
		require.Equal(t, []consensus.NodeID{2}, m.leaseholders())
	})
}

// A vote between two periods of support is not overlooked: the second period has a new generation,
// and the leader must be fortified again.
func TestExpiredSupportIsNotRenewed(t *testing.T) {
	slow := func(o *consensus.Options) { o.ElectionTicks = 100; o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: slow}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		p := m.newFakeNode(3)
		m.wire.Partition([]consensus.NodeID{1}, []consensus.NodeID{2})
		m.tick(9)
		require.Empty(t, m.leaseholders())
		term := m.status(2).Term
		require.Contains(t, p.send(2, voteRequest(m, 2, pb.MsgVote, term+1, "")), "MsgVoteResp")
		// Only node heartbeats arrive again.
		m.wire.Heal()
		m.lose = func(p transport.Pending) bool { return kindOf(p) != "NodeHeartbeat" }
		for range 20 {
			m.tick(1)
			require.Empty(t, m.leaseholders(), "at %v", m.now)
		}
		require.Equal(t, "leader", m.status(1).Role)
		require.Equal(t, term+1, m.status(2).Term)
	})
}

// A restarted follower has forgotten which leader it supported. Its new epoch ends the earlier
// support.
func TestSupporterRestartEndsSupport(t *testing.T) {
	slow := func(o *consensus.Options) { o.ElectionTicks = 100; o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: slow}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		m.tick(1)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		m.lose = matchKinds(nil, "Fortify", "Fortified")
		m.crash(2)
		m.restart(2)
		m.tick(9) // until then its wait after the restart replaces the support
		for range 20 {
			m.tick(1)
			require.Empty(t, m.leaseholders(), "at %v", m.now)
		}
		require.False(t, m.host(2).SupportsLeader(1))
		m.lose = nil
		m.tickUntil("the lease", func() bool { return len(m.leaseholders()) == 1 })
		require.True(t, m.host(2).SupportsLeader(1))
	})
}

// An acknowledgement for an earlier epoch is ignored, because its time is that of another clock.
func TestAcknowledgementOfAnEarlierEpoch(t *testing.T) {
	slow := func(o *consensus.Options) { o.ElectionTicks = 100; o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: slow}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for id := range consensus.NodeID(3) {
			m.crash(id + 1)
		}
		m.lose = matchKinds([]consensus.NodeID{1}, "NodeHeartbeat")
		m.restart(1)
		m.restart(2)
		m.tick(8) // a restarted node may campaign now
		require.NoError(t, m.host(1).Campaign(1))
		m.runUntilIdle()
		require.Equal(t, "leader", m.status(1).Role)
		m.crash(2)
		p := m.newFakeNode(2)
		m.lose = nil
		term := m.status(1).Term
		bound := func(to uint64) transport.Message {
			return consensus.ControlMessage(1, 2, 1, "Fortified", term, 9, 1, to)
		}
		p.send(1, consensus.NodeHeartbeat(9, 1, 2, uint64(m.now), 1), bound(1))
		require.Empty(t, m.leaseholders(), "supported epoch 1 of node 1")
		m.tick(9)
		p.send(1, consensus.NodeHeartbeat(9, 2, 1, uint64(m.now+time.Hour), 1), bound(2))
		require.Empty(t, m.leaseholders(), "acknowledges epoch 1 of node 1")
		p.send(1, consensus.NodeHeartbeat(9, 3, 2, uint64(m.now), 1))
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders(), "both sides agree on epoch 2")
	})
}

// The leader of a restarted node has no lease, so its followers need not wait.
func TestLeaderRestartEndsSupport(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(1)
		require.True(t, m.host(2).SupportsLeader(1))
		m.restart(1)
		require.True(t, m.host(2).SupportsLeader(1))
		m.tick(1)
		require.False(t, m.host(2).SupportsLeader(1))
		require.False(t, m.host(3).SupportsLeader(1))
	})
}

// The leader's clock is slow by the allowed drift, and yet its lease ends before the support does.
func TestDriftShortensTheLease(t *testing.T) {
	drift := func(o *consensus.Options) { o.MaxDrift = 0.2 }
	runManual(t, manualOptions{host: drift}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.node(1).clock.drift(0.81)
		m.tick(20)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		m.isolate(1)
		held := 0
		for len(m.leaseholders()) > 0 {
			require.True(t, m.host(2).SupportsLeader(1) || m.host(3).SupportsLeader(1), "a lease without support at %v", m.now)
			m.now += time.Millisecond
			held++
		}
		require.Greater(t, held, 200, "milliseconds")
	})
}

// A new leader may not have applied all acknowledged commands until it has applied an entry of its
// own term.
func TestNoLeaseBeforeOwnTermApplied(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.tick(2)
		m.lose = matchKinds([]consensus.NodeID{1}, "MsgAppResp")
		require.NoError(t, m.host(1).Campaign(1))
		for range 9 {
			m.tick(1)
			require.Empty(t, m.leaseholders())
		}
		require.Equal(t, "leader", m.status(1).Role)
		m.lose = nil
		m.tickUntil("the lease", func() bool { return len(m.leaseholders()) == 1 })
		require.Equal(t, 1, m.countEvents("1 leads"))
	})
}
