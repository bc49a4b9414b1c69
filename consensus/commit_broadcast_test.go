package consensus_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// emptyAppend matches appends that carry only a commit index.
func emptyAppend(p transport.Pending) bool {
	return kindOf(p) == "MsgApp" && len(p.Message.Raft.GetEntries()) == 0
}

// In a closed loop the append of the next command carries the commit index, and no message repeats
// it. After the last command the followers learn of it without a tick.
func TestCommitIndexSharesNextAppend(t *testing.T) {
	// The clients that were woken run between two passes.
	o := manualOptions{charge: func(consensus.Work) time.Duration { return time.Nanosecond }}
	runManual(t, o, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		alone, with := 0, 0
		m.hold = func(p transport.Pending) bool {
			switch {
			case emptyAppend(p):
				alone++
			case kindOf(p) == "MsgApp":
				with++
			}
			return false
		}
		const commands = 50
		c := m.call("a client", func(ctx context.Context) error {
			for i := range commands {
				if _, err := m.host(1).Propose(ctx, 1, put("k", fmt.Sprint(i))); err != nil {
					return err
				}
			}
			return nil
		})
		m.runUntilIdle()
		require.True(t, c.ended)
		require.NoError(t, c.err)
		require.Equal(t, 2*commands, with)
		require.Equal(t, 2, alone, "one message per follower")
		for _, id := range []consensus.NodeID{2, 3} {
			require.Equal(t, fmt.Sprint(commands-1), m.get(id, "k"))
		}
	})
}

// If commands complete in each pass and none follow, the first commit index does not wait for the
// last.
func TestCommitIndexWaitsOnePass(t *testing.T) {
	const commands = 8
	var m *manualCluster
	var applied, told []int // after each pass
	answer := func(p transport.Pending) bool { return kindOf(p) == "MsgAppResp" && p.To == 1 }
	one := func() func(transport.Pending) bool {
		n := 0
		return func(p transport.Pending) bool {
			if answer(p) {
				n++
			}
			return n == 1 && answer(p)
		}
	}
	step := false
	charge := func(consensus.Work) time.Duration {
		if step {
			applied = append(applied, int(m.status(1).Applied))
			told = append(told, m.wire.DeliverIf(emptyAppend))
			m.wire.DeliverIf(one())
		}
		return 0
	}
	runManual(t, manualOptions{charge: charge}, func(t *testing.T, cluster *manualCluster) {
		m = cluster
		m.elect(1)
		m.isolate(3)
		m.hold = answer
		for i := range commands {
			m.propose(1, "k", fmt.Sprint(i))
			m.runUntilIdle()
		}
		step = true
		m.wire.DeliverIf(one())
		m.pool.Run()
		step, m.hold = false, nil
		m.runUntilIdle()
		require.Equal(t, []int{3, 4, 5, 6, 7, 8}, applied[:6], "a command completes in each pass")
		require.Equal(t, []int{0, 1, 0, 1, 0, 1}, told[:6], "one message for two of them")
	})
}

// A command for a quiesced group costs each follower one append, and its commit index waits for the next command as in a busy group.
func TestSingleCommandNeedsOnlyItsAppends(t *testing.T) {
	const interval = 20 * time.Millisecond
	runManual(t, manualOptions{host: func(o *consensus.Options) { o.FollowerApplyInterval = interval }}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		time.Sleep(time.Second) // of virtual time, until the election's commit index is sent
		m.untilQuiesced(1, 2, 3)
		sent := map[string]int{}
		m.hold = func(p transport.Pending) bool {
			sent[kindOf(p)]++
			return false
		}
		m.mustPut(1, "k", "v")
		require.Equal(t, map[string]int{"MsgApp": 2, "MsgAppResp": 2}, sent)
		require.False(t, m.status(2).Asleep, "the append has woken the follower")
		time.Sleep(4*interval + 1) // of virtual time, until the leader's timer has fired
		m.runUntilIdle()
		time.Sleep(interval + 1) // of virtual time, for the follower's own delay
		m.untilQuiesced(1, 2, 3)
		require.Equal(t, "v", m.get(2, "k"))
	})
}

// A busy leader whose followers apply late sends the commit index only with entries, until an interval has passed or a follower needs it.
func TestBusyLeaderPostponesCommitIndex(t *testing.T) {
	const interval = 20 * time.Millisecond
	for name, end := range map[string]func(m *manualCluster){
		"interval": func(m *manualCluster) {
			time.Sleep(4*interval + 1) // of virtual time, until the leader's timer has fired
			m.runUntilIdle()
			time.Sleep(interval + 1) // for the follower's own delay
		},
		"read":     func(m *manualCluster) { m.read(2) },
		"transfer": func(m *manualCluster) { m.transfer(1, 2) },
		"expedite": func(m *manualCluster) {
			for _, node := range []consensus.NodeID{2, 1} {
				m.host(node).Expedite(1, 100)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			runManual(t, manualOptions{host: func(o *consensus.Options) { o.FollowerApplyInterval = interval }}, func(t *testing.T, m *manualCluster) {
				m.elect(1)
				m.tick(1)
				m.mustPut(1, "k", "first")
				alone := 0
				m.hold = func(p transport.Pending) bool {
					if emptyAppend(p) {
						alone++
					}
					return false
				}
				for i := range 5 {
					m.mustPut(1, "k", fmt.Sprint(i))
				}
				require.Zero(t, alone)
				end(m)
				m.runUntilIdle()
				require.Equal(t, "4", m.get(2, "k"))
			})
		})
	}
}
