package consensus_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// receiveRepeatedly passes a message of node 3 to node 2 n times before its worker runs, and
// returns how many were dropped.
func (m *manualCluster) receiveRepeatedly(n int, msg transport.Message) uint64 {
	all := make([]transport.Message, n)
	for i := range all {
		all[i] = msg
	}
	before := m.host(2).Stats().Dropped
	m.host(2).Receive(3, all)
	return m.host(2).Stats().Dropped - before
}

// staleMessage returns a message of an earlier term, which Raft ignores.
func staleMessage(t pb.MessageType, entries ...*pb.Entry) transport.Message {
	return consensus.RaftMessage(1, &pb.Message{
		Type: t.Enum(), From: new(uint64(3)), To: new(uint64(2)), Term: new(uint64(1)),
		Index: new(uint64(1)), LogTerm: new(uint64(1)), Entries: entries,
	})
}

// The inbox of a worker holds a limited number of messages. Dropped ones are counted and release
// their bytes. Inputs of the node itself are not limited.
func TestInboxMessageLimit(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(2)
		m.transfer(2, 1) // so that term 1 has passed
		m.runUntilIdle()
		m.tickUntil("the lease", func() bool { return len(m.leaseholders()) == 1 && m.leaseholders()[0] == 1 })
		m.crash(3)
		m.newFakeNode(3)
		small := staleMessage(pb.MsgHeartbeatResp)
		own := consensus.ControlMessage(1, 3, 2, "Fortified", 1, 1, 1)
		entry := staleMessage(pb.MsgApp, &pb.Entry{Term: new(uint64(1)), Index: new(uint64(2)), Data: make([]byte, 100)})
		for range 2 {
			require.Zero(t, m.receiveRepeatedly(consensus.MaxInboxMessages/2, small))
			require.Zero(t, m.receiveRepeatedly(consensus.MaxInboxMessages/2, own))
			require.Equal(t, uint64(5), m.receiveRepeatedly(5, small))
			require.Equal(t, uint64(5), m.receiveRepeatedly(5, own), "the Host's own messages")
			require.Equal(t, uint64(5), m.receiveRepeatedly(5, entry))
			waits := int64(consensus.MaxInboxMessages / 2 * len(own.Payload))
			require.Equal(t, waits, m.host(2).InboxBytes(1), "dropped messages release their bytes")
			put := m.propose(1, "k", "v") // on a worker whose inbox is full
			m.runUntilIdle()
			require.True(t, put.ended)
			require.NoError(t, put.err)
			m.tick(1)
			require.Equal(t, "v", m.get(2, "k"))
		}
	})
}

// The inbox is also limited in bytes, since entries may be large. The worker frees the space when
// it handles the messages.
func TestInboxByteLimit(t *testing.T) {
	const size = 1 << 20
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		m.newFakeNode(3)
		// The messages share the memory of one entry.
		entry := staleMessage(pb.MsgApp, &pb.Entry{Term: new(uint64(1)), Index: new(uint64(2)), Data: make([]byte, size)})
		const fit = consensus.MaxInboxBytes / (size + 32)
		for range 3 {
			require.Equal(t, uint64(10), m.receiveRepeatedly(fit+10, entry))
			require.Positive(t, m.host(2).InboxBytes(1))
			require.LessOrEqual(t, m.host(2).InboxBytes(1), int64(consensus.MaxInboxBytes))
			require.Zero(t, m.receiveRepeatedly(10, staleMessage(pb.MsgHeartbeatResp)), "messages without entries")
			m.runUntilIdle()
			require.Zero(t, m.host(2).InboxBytes(1))
		}
		m.mustPut(1, "k", "v")
	})
}

// Control messages, whose payload may be as large as a frame, have the same limit again.
func TestInboxByteLimitOfControlMessages(t *testing.T) {
	const size = 4 << 20
	large := staleMessage(pb.MsgVote)
	large.Raft.Context = make([]byte, size)
	own := consensus.ControlMessage(1, 3, 2, "Fortified", 1, 1, 1)
	own.Payload = append(own.Payload, make([]byte, size-len(own.Payload))...)
	entry := staleMessage(pb.MsgApp, &pb.Entry{Term: new(uint64(1)), Index: new(uint64(2)), Data: make([]byte, size-32)})
	for name, msg := range map[string]transport.Message{"context": large, "payload": own} {
		t.Run(name, func(t *testing.T) {
			runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
				m.elect(1)
				m.crash(3)
				m.newFakeNode(3)
				const fit = consensus.MaxInboxBytes / size
				require.Zero(t, m.receiveRepeatedly(fit, entry))
				require.Equal(t, uint64(1), m.receiveRepeatedly(1, entry))
				require.Equal(t, uint64(10), m.receiveRepeatedly(fit+10, msg))
				require.LessOrEqual(t, m.host(2).InboxBytes(1), int64(2*consensus.MaxInboxBytes))
				m.runUntilIdle()
				require.Zero(t, m.host(2).InboxBytes(1))
				m.mustPut(1, "k", "v")
			})
		})
	}
}

// fillLogBuffer makes another owner of the node's log buffer entries of 1 MiB until the buffer
// exceeds bytes.
func (m *manualCluster) fillLogBuffer(id consensus.NodeID, bytes int64) {
	m.tb.Helper()
	disk := m.node(id).disk
	log, err := disk.Log(99)
	require.NoError(m.tb, err)
	g, err := log.Create(1, 1, 0, 0, nil, nil)
	require.NoError(m.tb, err)
	data := make([]byte, 1<<20)
	for i := uint64(1); disk.Buffered() <= bytes; i++ {
		g.Append(nil, []*pb.Entry{{Term: new(uint64(1)), Index: new(i), Data: data}}, nil)
	}
}

// While the log's buffer is full, appends from other nodes are dropped. The worker would only move
// them from one queue to the next.
func TestFullLogBufferDropsAppends(t *testing.T) {
	slowtest.Mark(t)
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(3)
		m.newFakeNode(3)
		entry := staleMessage(pb.MsgApp, &pb.Entry{Term: new(uint64(1)), Index: new(uint64(2)), Data: make([]byte, 100)})
		require.Zero(t, m.receiveRepeatedly(3, entry))
		m.fillLogBuffer(2, consensus.MaxInboxBytes)
		waits := m.host(2).InboxBytes(1)
		require.Equal(t, uint64(3), m.receiveRepeatedly(3, entry))
		require.Equal(t, waits, m.host(2).InboxBytes(1))
		require.Zero(t, m.receiveRepeatedly(3, staleMessage(pb.MsgHeartbeatResp)), "messages without entries")
		require.NoError(t, m.node(2).disk.Flush())
		require.Zero(t, m.receiveRepeatedly(3, entry))
	})
}

// A leader whose log buffer is full rejects commands.
func TestFullLogBufferRejectsProposals(t *testing.T) {
	o := func(o *consensus.Options) { o.MaxStoreBytes = 2 << 20 }
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.mustPut(1, "k", "before")
		m.fillLogBuffer(1, 2<<20)
		overloads := m.host(1).Stats().Overloads
		c := m.propose(1, "k", "refused")
		m.collectCalls()
		require.True(t, c.ended)
		var over *consensus.OverloadError
		require.ErrorAs(t, c.err, &over)
		require.Equal(t, "log buffer", over.What)
		require.Equal(t, int64(2<<20), over.Limit)
		require.Greater(t, over.Bytes, over.Limit)
		require.Equal(t, overloads+1, m.host(1).Stats().Overloads)
		require.Zero(t, m.host(1).Stats().PendingBytes, "rejected commands are not charged")
		require.NoError(t, m.node(1).disk.Flush())
		m.mustPut(1, "k", "after")
	})
}
