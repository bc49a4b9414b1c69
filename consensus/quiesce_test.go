package consensus_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// quiescedReplicas holds the EventSleep of each replica that is quiesced.
type quiescedReplicas map[replicaKey]consensus.Event

type replicaKey struct {
	node  consensus.NodeID
	group consensus.GroupID
}

func (s quiescedReplicas) forget(node consensus.NodeID) {
	for k := range s {
		if k.node == node {
			delete(s, k)
		}
	}
}

// checkQuiesceEvent checks the guarantees of EventSleep and EventWake in every test: they come in
// pairs, and a quiesced leader has no entries beyond the index of the event, in its log or in Raft.
func (m *manualCluster) checkQuiesceEvent(e consensus.Event) {
	m.tb.Helper()
	h, key := m.node(e.Node).host, replicaKey{e.Node, e.Group}
	began, sleeps := m.quiesced[key]
	if e.Kind == consensus.EventSleep {
		require.False(m.tb, sleeps, "%+v quiesces twice", e)
		if m.quiesced == nil {
			m.quiesced = quiescedReplicas{}
		}
		m.quiesced[key] = e
	} else {
		require.True(m.tb, sleeps, "%+v wakes but was not quiesced", e)
		delete(m.quiesced, key)
		began.Kind = e.Kind
		require.Equal(m.tb, began, e)
	}
	st, err := h.Status(e.Group)
	require.NoError(m.tb, err)
	require.Equal(m.tb, e.Replica, st.Replica)
	if e.Leading {
		require.Equal(m.tb, e.Index, st.Last, "%+v", e)
		require.Equal(m.tb, e.Index, st.Applied, "%+v", e)
		require.Equal(m.tb, e.Term, st.Term, "%+v", e)
		require.Equal(m.tb, "leader", st.Role, "%+v", e)
		require.False(m.tb, h.HasReady(e.Group), "%+v: something was proposed", e)
	}
	if e.Kind == consensus.EventSleep {
		require.Equal(m.tb, e.Index, st.Last, "%+v", e)
		require.Equal(m.tb, e.Index, st.Commit, "%+v", e)
		require.Equal(m.tb, st.Role == "leader", e.Leading, "%+v", e)
	}
}

// The events differ for leader and followers, and destroying a quiesced replica wakes it.
// checkQuiesceEvent checks the rest.
func TestQuiesceEvents(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.untilQuiesced(1, 2, 3)
		require.Len(t, m.quiesced, 3)
		for id := consensus.NodeID(1); id <= 3; id++ {
			e := m.quiesced[replicaKey{id, 1}]
			require.Equal(t, id == 1, e.Leading)
			require.Equal(t, m.status(1).Term, e.Term)
			require.Equal(t, m.status(1).Last, e.Index)
		}
		require.NoError(t, m.host(3).Destroy(1))
		require.Len(t, m.quiesced, 2)
		c := m.reconfigure(1, removeStep(3)) // a change wakes the group like any proposal
		m.runUntilIdle()
		require.True(t, c.ended)
		require.Empty(t, m.quiesced)
	})
}

// allQuiesced reports whether the replicas of group 1 on the given nodes are quiesced.
func (m *manualCluster) allQuiesced(nodes ...consensus.NodeID) bool {
	for _, id := range nodes {
		if !m.status(id).Asleep {
			return false
		}
	}
	return true
}

func (m *manualCluster) untilQuiesced(nodes ...consensus.NodeID) {
	m.tb.Helper()
	m.tickUntil("sleep", func() bool { return m.allQuiesced(nodes...) })
}

// A leader does not quiesce without a quorum of voters. Learners do not count.
func TestNoQuiesceWithoutQuorum(t *testing.T) {
	patient := func(o *consensus.Options) { o.ElectionTicks, o.QuiesceTicks = 40, 2 }
	for name, tc := range map[string]struct {
		replicas int
		down     []consensus.NodeID
	}{
		"two of three":               {3, []consensus.NodeID{2, 3}},
		"one of two, with a learner": {2, []consensus.NodeID{2}},
	} {
		t.Run(name, func(t *testing.T) {
			runManual(t, manualOptions{nodes: 3, replicas: tc.replicas, host: patient}, func(t *testing.T, m *manualCluster) {
				m.elect(1)
				if tc.replicas == 2 {
					require.NoError(t, m.host(3).Create(1, 3, consensus.Initial{}))
					m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddLearner, Member: consensus.Member{Replica: 3, Node: 3}})
				}
				m.untilQuiesced(1, 2, 3)
				m.mustPut(1, "k", "v") // wakes it
				for _, id := range tc.down {
					m.crash(id)
				}
				m.tick(20)
				require.Equal(t, "leader", m.status(1).Role)
				require.False(t, m.allQuiesced(1))
			})
		})
	}
}

// A member that lags is not left behind if its node can be heard in either direction.
func TestNoQuiesceWithoutReachableMember(t *testing.T) {
	quick := func(o *consensus.Options) { o.QuiesceTicks = 2 }
	for name, cut := range map[string]func(transport.Pending) bool{
		"all but its node heartbeats":  func(p transport.Pending) bool { return p.From == 3 && kindOf(p) != "NodeHeartbeat" },
		"all to it":                    func(p transport.Pending) bool { return p.To == 3 },
		"all but heartbeats to node 3": func(p transport.Pending) bool { return p.To == 3 && kindOf(p) != "NodeHeartbeat" },
	} {
		t.Run(name, func(t *testing.T) {
			runManual(t, manualOptions{host: quick}, func(t *testing.T, m *manualCluster) {
				m.elect(1)
				m.lose = cut
				m.mustPut(1, "k", "v")
				m.tick(24) // later a node that receives nothing loses its support
				require.False(t, m.allQuiesced(1))
				m.tick(16)
				m.lose = nil
				m.untilQuiesced(1, 2, 3)
				require.Equal(t, "v", m.get(3, "k"))
			})
		})
	}
}

// The followers of a quiesced leader stop supporting it if its node sends heartbeats, but receives nothing. They do not
// depend on the message with which it releases them.
func TestDeafLeaderIsReplaced(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.untilQuiesced(1, 2, 3)
		m.lose = func(p transport.Pending) bool { return p.To == 1 || p.From == 1 && kindOf(p) != "NodeHeartbeat" }
		m.tick(80)
		require.Contains(t, []string{m.status(2).Role, m.status(3).Role}, "leader")
		m.lose = nil
		m.untilQuiesced(1, 2, 3)
		require.Equal(t, "follower", m.status(1).Role)
	})
}

// A follower that does not know that the last entry is committed does not quiesce, and neither does
// its leader.
func TestFollowerRejectsQuiesce(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		said := false
		m.lose = func(p transport.Pending) bool {
			said = said || p.To == 3 && kindOf(p) == "Quiesce"
			r := p.Message.Raft
			// It must not ask whether its leader still leads either, which would wake it.
			return kindOf(p) == "AskLeader" || p.To == 3 && r != nil && r.GetCommit() > m.status(3).Commit && len(r.GetEntries()) == 0
		}
		m.mustPut(1, "k", "v")
		m.tickUntil("the quiesce message", func() bool { return said })
		require.False(t, m.allQuiesced(3))
		require.False(t, m.allQuiesced(1))
		m.lose = nil
		m.untilQuiesced(1, 2, 3)
		require.Equal(t, "v", m.get(3, "k"))
	})
}

// A learner is left behind, and brought up to date, like a voter.
func TestQuiesceWithoutLearner(t *testing.T) {
	runManual(t, manualOptions{nodes: 4, replicas: 3}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		require.NoError(t, m.host(4).Create(1, 4, consensus.Initial{}))
		m.reconfigure(1, consensus.ChangeStep{Kind: consensus.AddLearner, Member: consensus.Member{Replica: 4, Node: 4}})
		m.untilQuiesced(1, 2, 3, 4)
		m.crash(4)
		m.mustPut(1, "k", "v")
		m.untilQuiesced(1, 2, 3)
		m.restart(4)
		m.untilQuiesced(1, 2, 3, 4)
		require.Equal(t, "v", m.get(4, "k"))
	})
}

// A late response of a node that the group quiesced without makes its leader read ahead. The group
// drops that window when it quiesces, since other groups need the memory.
func TestQuiesceDropsReadAhead(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.isolate(3)
		for i := range 10 { // two appends of the largest size
			m.mustPut(1, fmt.Sprint("k", i), strings.Repeat("v", 200<<10))
		}
		m.host(1).Unreachable(3) // or Raft takes the lost messages for received
		m.untilQuiesced(1, 2)
		require.Zero(t, m.host(1).Stats().WarmBytes)
		term := m.status(1).Term
		m.host(1).Receive(3, []transport.Message{consensus.RaftMessage(1, &pb.Message{
			Type: pb.MsgHeartbeatResp.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(term),
		})})
		m.runUntilIdle()
		require.NotZero(t, m.host(1).Stats().WarmBytes)
		m.tick(15)
		require.Zero(t, m.host(1).Stats().WarmBytes)
		m.untilQuiesced(1, 2)
	})
}

// Thousands of groups that quiesced without a node do not all wake on its first heartbeat, but all
// wake in the end, even if nothing else happens on the host.
func TestWakeUpIsPaced(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		groups := []consensus.GroupID{1}
		for g := consensus.GroupID(2); len(groups) < 3*consensus.WakesPerTick+10; g++ {
			if consensus.Bucket(g) == 0 {
				continue // as on a worker without groups in that bucket
			}
			groups = append(groups, g)
			for _, v := range m.voters() {
				require.NoError(t, m.host(v.Node).Create(g, v.Replica, consensus.Initial{Voters: m.voters()}))
			}
		}
		m.tick(2)
		for _, g := range groups {
			require.NoError(t, m.host(1).Campaign(g))
			m.runUntilIdle()
		}
		awake := func() (n int) {
			for _, g := range groups {
				if st, err := m.host(1).Status(g); err == nil && !st.Asleep {
					n++
				}
			}
			return n
		}
		m.isolate(3)
		m.tickUntil("sleep", func() bool { return awake() == 0 })
		require.Zero(t, m.countEvents("2 campaigns"))
		m.wire.Heal()
		// One heartbeat of node 3, then only node 1 ticks. Everything else that could wake the
		// groups is lost.
		m.lose = func(p transport.Pending) bool { return p.From == 3 && kindOf(p) != "NodeHeartbeat" }
		m.tick(1, 3)
		require.Equal(t, consensus.WakesPerTick, awake())
		for ticks := 1; awake() < len(groups); ticks++ {
			before := awake()
			m.tick(1, 1)
			require.LessOrEqual(t, awake(), before+consensus.WakesPerTick)
			require.LessOrEqual(t, ticks, 4, fmt.Sprint(awake(), " of ", len(groups)))
		}
	})
}

// A process pauses, and heartbeats arrive before any tick sees that support has expired. A quiesced
// group regains its lease soon after a client asks for it.
func TestQuiescedGroupRegainsLease(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.untilQuiesced(1, 2, 3)
		m.now += 100 * manualTick
		for id := consensus.NodeID(1); id <= 3; id++ {
			m.tick(2, id)
		}
		m.tick(10)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		require.Zero(t, m.countEvents("2 campaigns")+m.countEvents("3 campaigns"))
	})
}
