package consensus_test

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// watchGenerations records the heartbeats from one node to another: their number, and the
// generations of the support in them in order of appearance.
func (m *manualCluster) watchGenerations(from, to consensus.NodeID) (gens *[]uint64, frames *int) {
	gens, frames = new([]uint64), new(int)
	m.lose = func(p transport.Pending) bool {
		if p.From != from || p.To != to || kindOf(p) != "NodeHeartbeat" {
			return false
		}
		*frames++
		if gen := consensus.PayloadNumbers(p.Message)[4]; gen != 0 && (len(*gens) == 0 || (*gens)[len(*gens)-1] != gen) {
			*gens = append(*gens, gen)
		}
		return false
	}
	return gens, frames
}

func addVoterStep(id consensus.ReplicaID, node consensus.NodeID) consensus.ChangeStep {
	return consensus.ChangeStep{Kind: consensus.AddVoter, Member: consensus.Member{Replica: id, Node: node}}
}

// Nodes without a common group forget each other and exchange no heartbeats. When one returns, its
// support has a new generation, so that replicas fortified earlier are not bound by it.
func TestUnreferencedPeersAreForgotten(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		gens, frames := m.watchGenerations(1, 3)
		m.elect(1)
		m.tick(2)
		require.Len(t, *gens, 1)
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers())
		m.reconfigure(1, removeStep(3))
		m.tick(5)
		require.Empty(t, m.host(3).Groups())
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers(), "the support is valid")
		m.tick(12)
		require.Equal(t, []consensus.NodeID{2}, m.host(1).Peers())
		require.Equal(t, []consensus.NodeID{1}, m.host(2).Peers())
		require.Empty(t, m.host(3).Peers())
		*frames = 0
		m.tick(10)
		require.Zero(t, *frames, "heartbeats to a forgotten node")
		m.host(1).Unreachable(3)
		require.Equal(t, []consensus.NodeID{2}, m.host(1).Peers())

		require.NoError(t, m.host(3).Create(1, 4, consensus.Initial{}))
		m.reconfigure(1, addVoterStep(4, 3))
		m.tickUntil("replica 4", func() bool { return m.status(3).Applied == m.status(1).Applied && m.host(3).SupportsLeader(1) })
		m.tick(2)
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers())
		require.Equal(t, []consensus.NodeID{1, 2}, m.host(3).Peers())
		require.Len(t, *gens, 2)
		require.NotEqual(t, (*gens)[0], (*gens)[1], "the same generation in the same epoch")
	})
}

// A peer that two groups reference stays until both are gone.
func TestPeersAreCountedByGroup(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		for _, v := range m.voters() {
			require.NoError(t, m.host(v.Node).Create(2, v.Replica, consensus.Initial{Voters: m.voters()}))
		}
		m.elect(1)
		for id := consensus.NodeID(2); id <= 3; id++ {
			require.NoError(t, m.host(id).Destroy(1))
		}
		require.NoError(t, m.host(1).Destroy(2))
		m.tick(20)
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers())
		require.NoError(t, m.host(1).Destroy(1))
		m.tick(20)
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers(), "they still reference it")
		for id := consensus.NodeID(2); id <= 3; id++ {
			require.NoError(t, m.host(id).Destroy(2))
		}
		m.tick(20)
		for id := consensus.NodeID(1); id <= 3; id++ {
			require.Empty(t, m.host(id).Peers())
		}
	})
}

// Heartbeats of unreferenced nodes take limited memory and do not affect referenced peers.
func TestUnreferencedPeerLimit(t *testing.T) {
	slowtest.Mark(t)
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.fakeMessages = true
		m.elect(1)
		const extra = 100
		for id := range consensus.NodeID(consensus.MaxUnreferencedPeers + extra) {
			m.host(1).Receive(1000+id, []transport.Message{consensus.NodeHeartbeat(1, 1, 0, 0, 0)})
		}
		require.Len(t, m.host(1).Peers(), 2+consensus.MaxUnreferencedPeers)
		require.Equal(t, uint64(extra), m.host(1).Stats().Refused)
		m.tick(5)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		m.tick(10)
		require.Equal(t, []consensus.NodeID{2, 3}, m.host(1).Peers(), "unreferenced peers without support")
		m.host(1).Receive(999, []transport.Message{consensus.NodeHeartbeat(1, 1, 0, 0, 0)})
		require.Len(t, m.host(1).Peers(), 3, "space for new peers")
	})
}

// An invalid heartbeat is rejected as a whole.
func TestMalformedNodeHeartbeats(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		good := consensus.NodeHeartbeat(2, 1, 0, 0, 0)
		wrong := map[string][]byte{"nothing": nil, "trailing byte": append(append([]byte(nil), good.Payload...), 0)}
		for n := range good.Payload {
			m.requireRejectedHeartbeat(t, "cut short", good.Payload[:n])
		}
		version := append([]byte(nil), good.Payload...)
		version[0]++
		wrong["version"] = version
		for name, payload := range wrong {
			m.requireRejectedHeartbeat(t, name, payload)
		}
		require.Zero(t, m.countEvents("2 suspects"))
		m.host(2).Receive(1, []transport.Message{good}) // as from the next incarnation of node 1
		m.runUntilIdle()
		require.Equal(t, 1, m.countEvents("2 suspects"))
	})
}

func (m *manualCluster) requireRejectedHeartbeat(t *testing.T, name string, payload []byte) {
	t.Helper()
	m.fakeMessages = true
	before := m.host(2).Stats().Refused
	msg := consensus.NodeHeartbeat(2, 1, 0, 0, 0)
	msg.Payload = payload
	m.host(2).Receive(1, []transport.Message{msg})
	m.runUntilIdle()
	require.Equal(t, before+1, m.host(2).Stats().Refused, name)
}

// If nodes have different lease durations, the shorter one counts.
func TestShorterLeaseDurationCounts(t *testing.T) {
	for name, short := range map[string]consensus.NodeID{"leader": 1, "follower": 2} {
		t.Run(name, func(t *testing.T) {
			o := func(o *consensus.Options) {
				if o.Node == short {
					o.LeaseDuration = 4 * manualTick
				}
			}
			runManual(t, manualOptions{replicas: 2, nodes: 2, host: o}, func(t *testing.T, m *manualCluster) {
				m.elect(1)
				l, ok := m.host(1).Lease(1)
				require.True(t, ok)
				require.Greater(t, l.Until, m.now)
				require.LessOrEqual(t, l.Until, m.now+4*manualTick)
				m.isolate(1)
				for range 8 {
					m.now += manualTick / 2
					if len(m.leaseholders()) > 0 {
						require.True(t, m.host(2).SupportsLeader(1), "a lease without support at %v", m.now)
					}
				}
				require.Empty(t, m.leaseholders())
			})
		})
	}
}

// A payloadRecorder attaches a given payload and records those that arrive.
type payloadRecorder struct {
	attach  func(to consensus.NodeID) []byte
	arrived []string
}

func (c *payloadRecorder) Attach(to consensus.NodeID, buf []byte) []byte {
	return append(buf, c.attach(to)...)
}

func (c *payloadRecorder) Arrived(from consensus.NodeID, epoch uint64, payload []byte) {
	c.arrived = append(c.arrived, fmt.Sprintf("%d.%d %s", from, epoch, payload))
}

// A payload arrives at the node it was attached for, with the sender's epoch. A payload that is too
// large is dropped, but its heartbeat is sent.
func TestHeartbeatPayloads(t *testing.T) {
	var couriers [4]*payloadRecorder
	var log strings.Builder
	o := func(o *consensus.Options) {
		from := o.Node
		couriers[from] = &payloadRecorder{attach: func(to consensus.NodeID) []byte { return fmt.Append(nil, from, ">", to) }}
		o.Frames = couriers[from]
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	}
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.untilQuiesced(1, 2, 3)
		couriers[2].arrived = nil
		m.tick(1)
		require.Equal(t, []string{"1.1 1>2", "3.1 3>2"}, couriers[2].arrived)
		m.crash(3)
		m.restart(3)
		m.tick(1)
		require.Equal(t, []string{"1.1 1>2", "3.2 3>2"}, couriers[2].arrived[2:])

		for _, size := range []int{consensus.MaxHeartbeatPayload, consensus.MaxHeartbeatPayload + 1, 0} {
			couriers[1].attach = func(consensus.NodeID) []byte { return make([]byte, size) }
			couriers[2].arrived = nil
			m.tick(20, 1, 2)
			n := 0
			for _, s := range couriers[2].arrived {
				if strings.HasPrefix(s, "1.1 ") {
					require.Len(t, s, len("1.1 ")+consensus.MaxHeartbeatPayload)
					n++
				}
			}
			require.Equal(t, size == consensus.MaxHeartbeatPayload, n == 20, "%d of %d bytes", n, size)
			require.Equal(t, size != consensus.MaxHeartbeatPayload, n == 0, "%d of %d bytes", n, size)
			require.Equal(t, []consensus.NodeID{1}, m.leaseholders(), "the heartbeats themselves arrived")
		}
		require.Equal(t, uint64(40), m.host(1).Stats().PayloadsRefused, "20 heartbeats to each of two nodes")
		require.Equal(t, 2, strings.Count(log.String(), "heartbeat payload too large"), "once per node")

		// A payload that is too large, repeated or late is not delivered either.
		couriers[2].arrived, m.fakeMessages = nil, true
		refused := m.host(2).Stats().Refused
		later := uint64(m.now) + 10
		m.host(2).Receive(1, []transport.Message{
			consensus.NodeHeartbeat(1, later, 0, 0, 0, make([]byte, consensus.MaxHeartbeatPayload+1)...),
			consensus.NodeHeartbeat(1, later, 0, 0, 0, 'a'), consensus.NodeHeartbeat(1, later, 0, 0, 0, 'a'), consensus.NodeHeartbeat(1, later-1, 0, 0, 0, 'b'),
		})
		require.Equal(t, refused+1, m.host(2).Stats().Refused)
		require.Equal(t, []string{"1.1 a"}, couriers[2].arrived)
	})
}

// Heartbeats of one node that arrive on several connections are delivered one at a time and in
// order.
func TestHeartbeatPayloadsArriveInOrder(t *testing.T) {
	const senders, frames = 4, 4000
	var last uint64
	var within atomic.Int32
	h := &payloadReceiver{arrived: func(payload []byte) {
		assert.Equal(t, int32(1), within.Add(1), "two at once")
		sent := binary.LittleEndian.Uint64(payload)
		assert.Greater(t, sent, last)
		runtime.Gosched()
		last = sent
		within.Add(-1)
	}}
	runManual(t, manualOptions{host: func(o *consensus.Options) { o.Frames = h }}, func(t *testing.T, m *manualCluster) {
		host := m.host(2)
		var next atomic.Uint64
		var wg sync.WaitGroup
		for range senders {
			wg.Go(func() {
				for range frames / senders {
					sent := next.Add(1)
					host.Receive(1, []transport.Message{consensus.NodeHeartbeat(1, sent, 0, 0, 0, binary.LittleEndian.AppendUint64(nil, sent)...)})
				}
			})
		}
		wg.Wait()
		require.NotZero(t, last)
	})
}

type payloadReceiver struct{ arrived func([]byte) }

func (h *payloadReceiver) Attach(_ consensus.NodeID, buf []byte) []byte { return buf }

func (h *payloadReceiver) Arrived(_ consensus.NodeID, _ uint64, payload []byte) { h.arrived(payload) }

// A node whose heartbeats arrive is silent all the same if it receives none: calls to it would hang.
func TestDeafNodeIsSilent(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		isSilent := func(id consensus.NodeID) bool {
			_, _, silent := m.host(1).Silence(id)
			return silent
		}
		m.lose = func(p transport.Pending) bool { return p.To == 3 }
		m.tickUntil("silence", func() bool { return isSilent(3) })
		require.False(t, isSilent(2))
		m.lose = nil
		m.tickUntil("an acknowledgement", func() bool { return !isSilent(3) })
	})
}
