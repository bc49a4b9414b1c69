package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// load writes n commands with values of size bytes to each group except the first, concurrently and
// with one entry per command.
func (c *cluster) load(ctx context.Context, n, size int) error {
	value := strings.Repeat("v", size)
	errs := make([]error, c.opts.groups)
	var wg sync.WaitGroup
	for g := 1; g < c.opts.groups; g++ {
		wg.Go(func() {
			for i := 0; i < n && errs[g] == nil; i++ {
				_, errs[g] = c.hosts[0].Propose(ctx, consensus.GroupID(g+1), put(fmt.Sprint(i%4), value))
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Many groups keep less log than each may, but together more than the store may. One check
// truncates the log to its limit, whether its bytes or its index memory exceed it.
func TestStoreLogLimit(t *testing.T) {
	t.Parallel()
	const groups = 200
	for _, c := range []struct {
		commands, size int
		bound          int64
	}{
		{16, 4 << 10, 4 << 20},
		{16, 4 << 10, 1 << 20}, // less than a quarter of the log
		{150, 1, 4 << 20},
	} {
		virtualtime.Run(t, fmt.Sprintf("size=%d/bound=%d", c.size, c.bound), func(t *testing.T) {
			cl := newCluster(t, clusterOptions{nodes: 1, replicas: 1, groups: groups, options: func(o *consensus.Options) {
				o.LogTailBytes, o.MaxStoreLogBytes = 1<<20, c.bound
				o.MaxBatchCommands = 1
			}})
			cl.leaders()
			require.NoError(t, cl.load(t.Context(), c.commands, c.size))
			status := func(g consensus.GroupID) consensus.Status {
				st, err := cl.hosts[0].Status(g)
				require.NoError(t, err)
				return st
			}
			for g := range consensus.GroupID(groups) {
				require.Less(t, status(g+1).LogBytes, int64(1<<20))
			}
			cost := func() int64 {
				st := cl.disks[0].Stats()
				return st.LiveBytes + st.LiveEntries*raftlog.IndexBytes
			}
			before, short := cost(), status(1).First
			require.Greater(t, before, c.bound)
			time.Sleep(20 * 50 * time.Millisecond) // ticks, so that the next check is due
			synctest.Wait()
			require.LessOrEqual(t, cost(), c.bound)
			require.Greater(t, cost(), c.bound-2*before/groups, "no log is truncated without need")
			if c.bound > before/4 {
				require.Equal(t, short, status(1).First, "the short log is not truncated")
			}
			require.NoError(t, cl.load(t.Context(), 1, 1), "the groups accept proposals")
		})
	}
}

// A follower that is a few entries behind when the store's log is truncated catches up from the
// log.
func TestStoreLogLimitKeepsTailForFollowers(t *testing.T) {
	o := manualOptions{host: func(o *consensus.Options) { o.MaxStoreLogBytes = 64 << 10 }}
	runManual(t, o, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for i := range 40 {
			if i == 37 {
				m.lose = matchKinds([]consensus.NodeID{3}, "MsgApp")
			}
			m.mustPut(1, fmt.Sprint("k", i), strings.Repeat("v", 4<<10))
		}
		first := m.status(1).First
		m.tick(25)
		require.Greater(t, m.status(1).First, first, "the log is truncated")
		require.LessOrEqual(t, m.status(1).LogBytes, int64(64<<10))
		m.lose = nil
		m.runUntilIdle()
		m.tickUntil("the rest", func() bool { return m.status(3).Applied == m.status(1).Applied })
		require.Zero(t, m.host(1).Stats().SnapshotsSent)
		require.Equal(t, m.get(1, "k39"), m.get(3, "k39"))
	})
}

// The log tail is limited in bytes, because entries may be large.
func TestLogTailIsLimitedInBytes(t *testing.T) {
	const tail, entry = 64 << 10, 16 << 10
	o := func(o *consensus.Options) { o.LogTailBytes = tail }
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for i := range 40 {
			m.mustPut(1, fmt.Sprint("k", i), strings.Repeat("v", entry))
			for id := consensus.NodeID(1); id <= 3; id++ {
				st := m.status(id)
				require.LessOrEqual(t, st.LogBytes, int64(tail+2*entry), "node %d after %d entries", id, i)
				require.Less(t, st.Last-st.First, uint64(7))
			}
		}
		require.NotZero(t, m.host(2).Stats().Truncations)
		// With small entries the log keeps more of them, not more bytes.
		for i := range 40 {
			m.mustPut(1, fmt.Sprint("s", i), "v")
		}
		require.Greater(t, m.status(1).Last-m.status(1).First, uint64(40))
	})
}
