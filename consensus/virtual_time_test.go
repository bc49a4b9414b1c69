package consensus_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// withLatency returns options with slow disks and networks, in a synctest bubble. A goroutine that
// waits for either must not hold a mutex, or the bubble's clock stops.
func withLatency(s clusterOptions) clusterOptions {
	s.link = transport.Link{Delay: 2 * time.Millisecond, Jitter: time.Millisecond, Loss: 0.005, Duplicate: 0.005, Reorder: 0.005}
	s.seed, s.workers, s.marshal = 1, 2, true
	s.raftlog = func(o *raftlog.Options) {
		o.Inline = false
		o.Delay = func(bytes int, sync bool) time.Duration {
			d := time.Duration(bytes) * 10 * time.Nanosecond
			if sync {
				d += 5 * time.Millisecond
			}
			return d
		}
	}
	return s
}

// crashLeader crashes the node that leads g and returns its index.
func (c *cluster) crashLeader(g consensus.GroupID) int {
	i := int(c.leader(g).Node() - 1)
	c.crash(i)
	return i
}

func TestFailover(t *testing.T) {
	t.Parallel()
	for _, async := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("asyncapply=%v", async), func(t *testing.T) {
			c := newCluster(t, withLatency(clusterOptions{groups: 3, options: func(o *consensus.Options) { o.AsyncApply = async }}))
			start := time.Now()
			for round := range 6 {
				for g := consensus.GroupID(1); g <= 3; g++ {
					c.put(t.Context(), g, fmt.Sprint("k", round), fmt.Sprint(g))
				}
				down := c.crashLeader(consensus.GroupID(round%3 + 1))
				for g := consensus.GroupID(1); g <= 3; g++ {
					c.put(t.Context(), g, "last", fmt.Sprint(round))
				}
				time.Sleep(time.Duration(round) * time.Second)
				c.start(down)
			}
			require.Less(t, time.Since(start), time.Minute, "of virtual time")
			for g := consensus.GroupID(1); g <= 3; g++ {
				for i, h := range c.hosts {
					require.NoError(t, h.ReadIndex(t.Context(), g))
					require.Equal(t, 7, c.machine(i, g).Len())
					v, _ := c.machine(i, g).Get([]byte("last"))
					require.Equal(t, "5", string(v))
				}
			}
		})
	}
}

// The leader is partitioned while clients keep proposing.
func TestLeaderPartitionUnderLoad(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, withLatency(clusterOptions{}))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan int)
		const clients = 8
		for i := range clients {
			go func() {
				n := 0
				for ; ctx.Err() == nil; n++ {
					for _, h := range c.hosts {
						call, end := context.WithTimeout(ctx, time.Second)
						_, _ = h.Propose(call, 1, put(fmt.Sprint(i), fmt.Sprint(n)))
						_ = h.ReadIndex(call, 1)
						end()
					}
				}
				done <- n
			}()
		}
		for range 5 {
			l := c.leader(1)
			term := c.term(l)
			c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
			require.Eventually(t, func() bool {
				for _, h := range c.hosts {
					if h != l {
						if lease, ok := h.Lease(1); ok && lease.Term > term {
							return true
						}
					}
				}
				return false
			}, time.Minute, 10*time.Millisecond)
			time.Sleep(3 * time.Second)
			c.wire.Heal()
			time.Sleep(3 * time.Second)
		}
		cancel()
		for range clients {
			require.NotZero(t, <-done)
		}
		for _, h := range c.hosts {
			require.NoError(t, h.ReadIndex(t.Context(), 1))
		}
		for i := range clients {
			want, ok := c.machine(0, 1).Get([]byte(fmt.Sprint(i)))
			require.True(t, ok)
			for n := range c.hosts {
				got, _ := c.machine(n, 1).Get([]byte(fmt.Sprint(i)))
				require.Equal(t, string(want), string(got))
			}
		}
	})
}

func (c *cluster) term(h *consensus.Host) uint64 {
	st, err := h.Status(1)
	require.NoError(c.tb, err)
	return st.Term
}

// A quiesced group keeps its leader and lease for minutes, sends nothing, and wakes. Then its
// leader's node is lost while the group is quiesced.
func TestQuiescedGroupIsSilent(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := withLatency(clusterOptions{groups: 4})
		s.link.Loss, s.link.Duplicate, s.link.Reorder = 0, 0, 0
		c := newCluster(t, s)
		for g := consensus.GroupID(1); g <= 4; g++ {
			c.put(t.Context(), g, "k", "v")
		}
		time.Sleep(time.Minute)
		leaders := map[consensus.GroupID]*consensus.Host{}
		for g := consensus.GroupID(1); g <= 4; g++ {
			leaders[g] = c.leader(g)
			for _, h := range c.hosts {
				st, err := h.Status(g)
				require.NoError(t, err)
				require.True(t, st.Asleep, "group %d", g)
			}
		}
		before := c.messagesSent()
		const idle = 5 * time.Minute
		time.Sleep(idle)
		frames := uint64(idle/(50*time.Millisecond)) * 6
		require.InDelta(t, frames, c.messagesSent()-before, float64(frames)/100, "one heartbeat per pair of nodes and tick")
		for g := consensus.GroupID(1); g <= 4; g++ {
			require.Same(t, leaders[g], c.leader(g))
			c.put(t.Context(), g, "k", "w")
		}
		time.Sleep(time.Minute)
		down := c.crashLeader(1)
		for g := consensus.GroupID(1); g <= 4; g++ {
			c.put(t.Context(), g, "k", "x")
		}
		c.start(down)
		time.Sleep(time.Minute)
		for i, h := range c.hosts {
			for g := consensus.GroupID(1); g <= 4; g++ {
				require.NoError(t, h.ReadIndex(t.Context(), g))
				v, _ := c.machine(i, g).Get([]byte("k"))
				require.Equal(t, "x", string(v))
			}
		}
	})
}

// messagesSent counts the messages of all nodes.
func (c *cluster) messagesSent() uint64 {
	var n uint64
	for _, tr := range c.nets {
		out, _ := tr.Stats().Total()
		n += out.Messages
	}
	return n
}

// A rate-limited snapshot takes seconds while the log advances.
func TestPacedSnapshotUnderLoad(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, withLatency(clusterOptions{options: func(o *consensus.Options) {
			o.LogTailBytes, o.SnapshotBytesPerSecond = 32<<10, 64<<10
		}}))
		l := c.leader(1)
		away := int(c.otherNodes(l)[0] - 1)
		c.crash(away)
		for i := range 200 {
			c.put(t.Context(), 1, fmt.Sprint("k", i), strings.Repeat("v", 1000))
		}
		c.start(away)
		start := time.Now()
		for i := range 50 {
			c.put(t.Context(), 1, fmt.Sprint("k", i), strings.Repeat("w", 1000))
		}
		require.NoError(t, c.hosts[away].ReadIndex(t.Context(), 1))
		require.Equal(t, 200, c.machine(away, 1).Len())
		require.NotZero(t, c.hosts[away].Stats().SnapshotsReceived)
		require.Greater(t, time.Since(start), time.Second, "200 KB at 64 KiB/s take seconds of virtual time")
	})
}
