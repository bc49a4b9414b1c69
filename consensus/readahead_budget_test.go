package consensus_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// The read-ahead of many groups stays within its budget. Each group gets its turn, and unused
// windows are dropped.
func TestReadAheadBudget(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const groups = 5
		c := newColdCluster(t, clusterOptions{nodes: 3, groups: groups})
		away := c.hosts[2]
		var limit int64
		for _, h := range c.hosts {
			limit = h.SetReadAheadLimit(1) // one read at a time, whatever its size
		}
		cut := func() { c.wire.Partition([]consensus.NodeID{3}, c.otherNodes(away)) }
		cut()
		last := map[consensus.GroupID]uint64{}
		for g := consensus.GroupID(1); g <= groups; g++ {
			last[g] = c.fill(t, g)
		}
		c.wire.Heal()
		used := func() (most int64) {
			for _, h := range c.hosts {
				most = max(most, h.Stats().WarmBytes)
			}
			return most
		}
		require.Eventually(t, func() bool { return used() > 0 }, time.Minute, 100*time.Microsecond)
		cut() // with windows in memory
		time.Sleep(10 * time.Second)
		require.Zero(t, used(), "unused windows")
		c.wire.Heal()
		behind := func() bool {
			for g, index := range last {
				if st, err := away.Status(g); err != nil || st.Applied < index {
					return true
				}
			}
			return false
		}
		for deadline := time.Now().Add(time.Minute); behind(); time.Sleep(100 * time.Microsecond) {
			require.LessOrEqual(t, used(), limit)
			require.True(t, time.Now().Before(deadline), "a group's read never started")
		}
		for g, index := range last {
			c.awaitCaughtUp(t, 2, g, index)
		}
	})
}

// A short window is charged its actual size.
func TestReadAheadIsChargedActualSize(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{})
		l := c.leader(1)
		away := c.hosts[c.otherNodes(l)[0]-1]
		cut := func() { c.wire.Partition([]consensus.NodeID{away.Node()}, c.otherNodes(away)) }
		cut()
		const value = coldValueBytes
		for i := range 8 {
			c.put(t.Context(), 1, fmt.Sprint("k", i), strings.Repeat("v", value))
		}
		open := c.blockReads(t, int(l.Node()-1))
		c.wire.Heal()
		c.disks[l.Node()-1].read.await(t)
		whole := l.Stats().WarmBytes
		cut()
		time.Sleep(2 * time.Second) // so that Raft does not send it to a follower that seems active
		open()
		synctest.Wait()
		require.Less(t, l.Stats().WarmBytes, whole/4)
		require.Greater(t, l.Stats().WarmBytes, int64(value))
	})
}

// A destroyed replica releases its windows, including those being read.
func TestDestroyReleasesReadAhead(t *testing.T) {
	t.Parallel()
	for _, underWay := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("underway=%v", underWay), func(t *testing.T) {
			c := newColdCluster(t, clusterOptions{})
			l := c.leader(1)
			away := c.hosts[c.otherNodes(l)[0]-1]
			c.wire.Partition([]consensus.NodeID{away.Node()}, c.otherNodes(away))
			c.fill(t, 1)
			open := func() {}
			if underWay {
				open = c.blockReads(t, int(l.Node()-1))
			}
			c.wire.Heal()
			require.Eventually(t, func() bool { return l.Stats().WarmBytes > 0 }, time.Minute, 100*time.Microsecond)
			require.NoError(t, l.Destroy(1))
			open()
			time.Sleep(time.Second)
			require.Zero(t, l.Stats().WarmBytes)
		})
	}
}

// Two followers that lack the same entries share one window. If the first one consumed it, it would
// be read again for the second, Raft would retry the first, and so on without end.
func TestFollowersShareAWindow(t *testing.T) {
	runManual(t, manualOptions{nodes: 5, replicas: 5}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.isolate(4, 5)
		for i := range 20 {
			m.mustPut(1, fmt.Sprint("k", i), "v")
		}
		for _, id := range []consensus.NodeID{1, 2, 3} {
			m.crash(id)
			m.restart(id) // which empties the cache of its log
		}
		m.wire.Heal()
		for _, id := range []consensus.NodeID{4, 5} {
			m.tickUntil("all replicas are up to date", func() bool { return m.get(id, "k19") == "v" })
		}
		leader := m.host(consensus.NodeID(m.status(4).Leader))
		require.LessOrEqual(t, leader.Stats().ReadAheads, uint64(3), "its own replay, and one for each follower")
	})
}

// A new leader applies committed entries from a window that a follower needs too. If the follower
// consumed it, it would be read again for the leader, Raft would retry the follower, and so on
// without end.
func TestLeaderAndFollowerShareAWindow(t *testing.T) {
	runManual(t, manualOptions{nodes: 3, replicas: 3}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.mustPut(1, "k", "v")
		m.isolate(3)
		m.lose = matchKinds([]consensus.NodeID{1}, "MsgAppResp")
		for i := range 5 { // on two of three nodes, but not known to be committed
			m.propose(1, fmt.Sprint("k", i), "v")
			m.runUntilIdle()
		}
		m.crash(1)
		m.crash(2)
		m.lose = nil
		m.restart(1)
		m.restart(2)
		m.wire.Heal()
		m.tickUntil("all replicas are up to date", func() bool { return m.get(3, "k4") == "v" })
		leader := m.host(consensus.NodeID(m.status(3).Leader))
		require.LessOrEqual(t, leader.Stats().ReadAheads, uint64(3))
	})
}
