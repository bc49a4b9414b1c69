package consensus_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// These tests lose a node at each step of an operation that waits for it.

// nodeLosses are the ways to lose a node. A frozen one keeps its connections, and may run again.
var nodeLosses = map[string]func(*manualCluster, consensus.NodeID){
	"crash":  (*manualCluster).crash,
	"freeze": (*manualCluster).freeze,
}

// freeze holds all messages from and to a node. The test must not tick it.
func (m *manualCluster) freeze(id consensus.NodeID) {
	m.hold = func(p transport.Pending) bool { return p.From == id || p.To == id }
}

// without returns all nodes but one.
func (m *manualCluster) without(id consensus.NodeID) (list []consensus.NodeID) {
	for _, n := range m.nodes {
		if n.id != id {
			list = append(list, n.id)
		}
	}
	return list
}

// deliverOnly delivers the next n messages, and reports whether more are pending.
func (m *manualCluster) deliverOnly(n int) (more bool) {
	m.hold = func(transport.Pending) bool { n--; return n < 0 }
	m.runUntilIdle()
	m.hold = nil
	return len(m.wire.Pending()) > 0
}

// requireServesWithout requires that a node other than lost gets the lease within five election timeouts, and commits.
func (m *manualCluster) requireServesWithout(lost consensus.NodeID) consensus.NodeID {
	m.tb.Helper()
	m.tick(50, m.without(lost)...)
	holders := m.leaseholders()
	require.True(m.tb, len(holders) == 1 && holders[0] != lost, "leaseholders: %v", holders)
	m.mustPut(holders[0], "k", "v")
	return holders[0]
}

// The group serves again whenever the source or the target of a transfer is lost. runUntilIdle checks that no two nodes
// hold the lease, also when a frozen one resumes with its delayed messages.
func TestNodeLostDuringTransfer(t *testing.T) {
	for name, lose := range nodeLosses {
		for _, victim := range []consensus.NodeID{1, 2} {
			for n, more := 0, true; more; n++ {
				t.Run(fmt.Sprintf("%s/node=%d/messages=%d", name, victim, n), func(t *testing.T) {
					runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
						more = false
						m.elect(1)
						transfer := m.transfer(1, 2)
						more = m.deliverOnly(n)
						lose(m, victim)
						m.requireServesWithout(victim)
						m.hold = nil
						m.tick(30)
						require.True(t, transfer.ended)
						require.Len(t, m.leaseholders(), 1)
					})
				})
			}
		}
	}
}

// The target wins the next term without the old leader, whose own campaign for that term then must not end the support for it.
func TestFailedTransferLeavesWinnerAlone(t *testing.T) {
	runManual(t, manualOptions{nodes: 5, replicas: 5}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		term := m.status(1).Term
		m.hold = matchKinds(nil, "MsgTimeoutNow")
		m.transfer(1, 2)
		m.tick(3) // the old leader hears its followers, and passes its next quorum check
		m.hold = func(p transport.Pending) bool {
			return p.To == 1 || p.From == 1 && p.Message.Raft.GetTerm() == term && kindOf(p) == "MsgHeartbeat"
		}
		m.tickUntil("the old leader's campaign", func() bool { return m.status(1).Role == "candidate" })
		require.Equal(t, []consensus.NodeID{2}, m.leaseholders())
		for id := consensus.NodeID(3); id <= 5; id++ {
			require.True(t, m.host(id).SupportsLeader(1))
			require.Equal(t, term+1, m.status(id).Term)
		}
	})
}

// A leader keeps its lease if the target is known to be down, and leaves the group through a voter that is up.
func TestNoTransferToSilentNode(t *testing.T) {
	runManual(t, manualOptions{nodes: 5, replicas: 5}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(2)
		m.tick(10)
		transfer := m.transfer(1, 2)
		m.runUntilIdle()
		require.ErrorIs(t, transfer.err, consensus.ErrRejected)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		m.reconfigure(1, consensus.ChangeStep{Kind: consensus.Remove, Member: consensus.Member{Replica: 1}})
		m.runUntilIdle()
		require.Equal(t, []consensus.NodeID{3}, m.leaseholders())
	})
}

// The group leaves a joint configuration and serves whenever the leader, a voter that stays, the old or the new one is lost.
func TestNodeLostDuringJointChange(t *testing.T) {
	for name, lose := range nodeLosses {
		for victim := consensus.NodeID(1); victim <= 4; victim++ {
			for n, more := 0, true; more; n += 3 {
				t.Run(fmt.Sprintf("%s/node=%d/messages=%d", name, victim, n), func(t *testing.T) {
					runManual(t, manualOptions{nodes: 4}, func(t *testing.T, m *manualCluster) {
						more = false
						m.elect(1)
						learner := consensus.Member{Replica: 4, Node: 4}
						require.NoError(t, m.host(4).Create(1, 4, consensus.Initial{}))
						m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddLearner, Member: learner})
						m.tickUntil("the learner", func() bool { return m.status(4).Applied == m.status(1).Applied && len(m.status(4).Learners) == 1 })
						m.reconfigure(1, consensus.ChangeStep{Kind: consensus.Promote, Member: learner},
							consensus.ChangeStep{Kind: consensus.Demote, Member: consensus.Member{Replica: 3}})
						more = m.deliverOnly(n)
						lose(m, victim)
						require.False(t, m.status(m.requireServesWithout(victim)).Joint)
					})
				})
			}
		}
	}
}

// A snapshot for a frozen node ends long before SnapshotTimeout, so that another member gets its own.
func TestSnapshotToFrozenNode(t *testing.T) {
	runManual(t, manualOptions{nodes: 5, replicas: 5, host: shortLog}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(4)
		m.crash(5)
		for range 8 {
			m.mustPut(1, "k", strings.Repeat("v", 200))
		}
		m.mustPut(1, "k", "new")
		open := closeGate(&m.node(4).stageGate)
		defer open()
		m.restart(4)
		m.tickUntil("a snapshot", func() bool { return m.host(1).Stats().SnapshotsSent > 0 })
		m.freeze(4)
		m.restart(5)
		m.tick(150, m.without(4)...)
		require.Equal(t, "new", m.get(5, "k"))
	})
}

// A snapshot from a frozen node ends long before SnapshotTimeout, so that the replica accepts that of the next leader.
func TestSnapshotFromFrozenNode(t *testing.T) {
	runManual(t, manualOptions{host: shortLog}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		for range 8 {
			m.mustPut(1, "k", strings.Repeat("v", 200))
		}
		m.mustPut(1, "k", "new")
		open := closeGate(&m.node(1).viewGate)
		defer open()
		m.restart(3)
		m.tickUntil("a snapshot", func() bool { return m.host(1).Stats().SnapshotsSent > 0 })
		m.freeze(1)
		m.tick(150, m.without(1)...)
		require.Equal(t, "new", m.get(3, "k"))
		require.True(t, slices.Contains(m.leaseholders(), 2))
	})
}
