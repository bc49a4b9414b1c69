package consensus_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Commands of many clients share entries, which is what makes the Host fast.
func TestCommandsShareEntries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		h := c.leader(1)
		before, err := h.Status(1)
		require.NoError(t, err)
		const clients, each = 64, 50
		var wg sync.WaitGroup
		for i := range clients {
			wg.Go(func() {
				for range each {
					if _, err := h.Propose(context.Background(), 1, put(fmt.Sprint(i), "v")); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		after, err := h.Status(1)
		require.NoError(t, err)
		require.Less(t, after.Last-before.Last, uint64(clients*each/2), "entries for %d commands", clients*each)
	})
}

// passHooks run once: applied after a batch was applied, passed at the end of a pass of a manual
// pool.
type passHooks struct{ applied, passed func() }

func (*passHooks) once(f *func()) {
	if g := *f; g != nil {
		*f = nil
		g()
	}
}

// options returns the options of a cluster whose node 1 has the hooks.
func (k *passHooks) options(nodes int) manualOptions {
	return manualOptions{
		nodes:  nodes,
		charge: func(consensus.Work) time.Duration { k.once(&k.passed); return 0 },
		host: func(o *consensus.Options) {
			machine, first := o.Machine, o.Node == 1
			o.Machine = func(g consensus.GroupID) (consensus.StateMachine, error) {
				sm, err := machine(g)
				return &notifyingMachine{StateMachine: sm, note: func(*consensus.Batch) {
					if first {
						k.once(&k.applied)
					}
				}}, err
			}
		},
	}
}

// Commands that were queued while a batch was in flight share the next entry with those of the
// clients that the batch wakes.
func TestWokenClientsJoinNextEntry(t *testing.T) {
	var k passHooks
	runManual(t, k.options(1), func(t *testing.T, m *manualCluster) {
		m.elect(1)
		before := m.status(1).Last
		var calls []*asyncCall
		propose := func(key string) { calls = append(calls, m.propose(1, key, "v")) }
		propose("first")
		k.applied = func() {
			propose("waited")
			k.passed = func() { propose("woken") } // at the end of the same pass
		}
		m.runUntilIdle()
		require.Len(t, calls, 3)
		for _, c := range calls {
			require.True(t, c.ended, c.name)
			require.NoError(t, c.err, c.name)
		}
		require.Equal(t, uint64(2), m.status(1).Last-before, "entries of %d commands", len(calls))
	})
}

// returningClients completes a batch of the given number of commands, whose clients then propose
// again, one per pass. It returns how many had returned each time an entry was proposed.
func returningClients(t *testing.T, clients int) (entries []int) {
	var k passHooks
	runManual(t, k.options(1), func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for i := range clients {
			m.propose(1, fmt.Sprint("k", i), "first")
		}
		back, last := 0, m.status(1).Last+1 // of the completed batch
		var next func()
		next = func() {
			if st := m.status(1); st.Last > last {
				last = st.Last
				entries = append(entries, back)
			}
			if back < clients {
				back++
				m.propose(1, fmt.Sprint("k", back), "second")
				k.passed = next
			}
		}
		k.applied = func() { k.passed = next }
		m.runUntilIdle()
		next()
	})
	return entries
}

// Clients that return in consecutive passes share an entry. It is proposed when all of them are
// back, and after eight passes at the latest.
func TestBatchWaitsForWokenClients(t *testing.T) {
	require.Equal(t, []int{5}, returningClients(t, 5))
	entries := returningClients(t, 20)
	require.Equal(t, 9, entries[0])
}

// A command is not delayed if no other client is expected.
func TestLateCommandIsNotDelayed(t *testing.T) {
	var k passHooks
	runManual(t, k.options(1), func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for i := range 5 {
			m.propose(1, fmt.Sprint("k", i), "v")
		}
		m.tick(10)
		before := m.status(1).Last
		k.passed = func() { require.Equal(t, before+1, m.status(1).Last) }
		m.mustPut(1, "k", "late")
	})
}

// A batch is delayed once, not in each pass that completes another one, or the pipeline would run
// dry.
func TestBatchIsDelayedOnce(t *testing.T) {
	var k passHooks
	runManual(t, k.options(3), func(t *testing.T, m *manualCluster) {
		m.elect(1)
		before := m.status(1).Last
		m.hold = func(p transport.Pending) bool { return kindOf(p) == "MsgAppResp" }
		for _, key := range []string{"first", "second"} {
			m.propose(1, key, "v")
			m.runUntilIdle()
		}
		require.Equal(t, before+2, m.status(1).Last)
		deliver := func(index uint64) {
			n := m.wire.DeliverIf(func(p transport.Pending) bool {
				return kindOf(p) == "MsgAppResp" && p.Message.Raft.GetIndex() == index
			})
			require.Equal(t, 2, n)
		}
		deliver(before + 1)
		var third *asyncCall
		k.applied = func() {
			third = m.propose(1, "third", "v")
			k.passed = func() {
				require.Equal(t, before+2, m.status(1).Last, "the pass in which the first ended")
				deliver(before + 2)
				k.passed = func() {
					require.Equal(t, before+2, m.status(1).Applied)
					require.Equal(t, before+3, m.status(1).Last, "the pass in which the second ended")
				}
			}
		}
		m.hold = nil
		m.runUntilIdle()
		require.Nil(t, k.passed)
		require.True(t, third.ended)
		require.NoError(t, third.err)
	})
}

// Full batches do not wait for the log, because they cannot grow. A few of them share a write, and
// the rest waits.
func TestFullBatchesShareALogWrite(t *testing.T) {
	o := func(o *consensus.Options) { o.QuiesceTicks, o.MaxBatchCommands = -1, 2 }
	const delay = time.Hour
	runManual(t, manualOptions{nodes: 1, host: o, delay: delay}, func(t *testing.T, m *manualCluster) {
		write := func() {
			for range 6 {
				time.Sleep(delay)
				m.runUntilIdle()
			}
		}
		m.tick(2)
		require.NoError(t, m.host(1).Campaign(1))
		write()
		m.tick(2)
		before := m.status(1).Last
		var calls []*asyncCall
		for i, want := range []int{1, 1, 1, 2, 2, 3, 3, 4, 4, 4, 4, 4} { // the first one has an entry of its own
			calls = append(calls, m.propose(1, fmt.Sprint("k", i), "v"))
			m.runUntilIdle()
			own, unstable := m.host(1).UnstableBatches(1)
			require.Equal(t, [2]int{0, want}, [2]int{own, unstable}, "after %d commands", i+1)
		}
		require.Equal(t, before+4, m.status(1).Last)
		write()
		for _, c := range calls {
			require.True(t, c.ended, c.name)
			require.NoError(t, c.err, c.name)
		}
		require.Equal(t, before+7, m.status(1).Last, "the first of 12 commands had its own entry")
	})
}

// One batch at a time waits for the local log, and later commands share the next one: more appends
// in flight would be slower on a fast network. A leader that steps down meanwhile is not blocked by
// the batch later.
func TestOneBatchWaitsForTheLog(t *testing.T) {
	o := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	const delay = time.Hour
	runManual(t, manualOptions{host: o, delay: delay}, func(t *testing.T, m *manualCluster) {
		write := func() { // long enough for all writes
			for range 6 {
				time.Sleep(delay)
				m.runUntilIdle()
			}
		}
		m.tick(2)
		require.NoError(t, m.host(1).Campaign(1))
		write()
		m.tick(2)
		require.Equal(t, []consensus.NodeID{1}, m.leaseholders())
		first := m.propose(1, "k", "first")
		m.runUntilIdle()
		last := m.status(1).Last
		var rest []*asyncCall
		for i := range 20 {
			rest = append(rest, m.propose(1, fmt.Sprint("k", i), "v"))
			m.runUntilIdle()
			own, unstable := m.host(1).UnstableBatches(1)
			require.Equal(t, [2]int{0, 1}, [2]int{own, unstable})
		}
		require.Equal(t, last, m.status(1).Last)
		write()
		require.Equal(t, last+1, m.status(1).Last, "20 commands are one entry")
		require.True(t, first.ended)
		for _, c := range rest {
			require.True(t, c.ended)
			require.NoError(t, c.err)
		}
		// Depose the leader while a batch is not durable.
		m.crash(3)
		p := m.newFakeNode(3)
		write()
		stuck := m.propose(1, "k", "stuck")
		m.runUntilIdle()
		_, unstable := m.host(1).UnstableBatches(1)
		require.Equal(t, 1, unstable)
		term := m.status(1).Term
		p.send(1, consensus.RaftMessage(1, &pb.Message{
			Type: pb.MsgHeartbeat.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(term + 1), Commit: new(uint64(0)),
		}))
		require.Equal(t, "follower", m.status(1).Role)
		_, unstable = m.host(1).UnstableBatches(1)
		require.Zero(t, unstable)
		write()
		require.False(t, stuck.ended, "the outcome is not yet known")
		m.tickUntil("the lead", func() bool {
			_ = m.host(1).Campaign(1)
			write()
			return m.status(1).Role == "leader" || m.status(2).Role == "leader"
		})
		if m.status(2).Role == "leader" {
			m.transfer(2, 1)
			write()
		}
		c := m.propose(1, "k", "again")
		m.runUntilIdle()
		write()
		require.True(t, c.ended)
		require.NoError(t, c.err)
		require.True(t, stuck.ended)
	})
}
