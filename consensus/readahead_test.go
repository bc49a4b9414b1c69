package consensus_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A coldCluster keeps almost nothing of its logs in memory, and reads of its disks can block. All
// nodes share one worker.
type coldCluster struct {
	*cluster
	disks []*blockingFS
	// slowStart is called when the log of a node is open, to block its reads.
	slowStart func(i int)
}

func newColdCluster(t *testing.T, s clusterOptions) *coldCluster {
	c := &coldCluster{}
	w := withLatency(s)
	w.workers = 1
	w.link.Loss, w.link.Duplicate, w.link.Reorder = 0, 0, 0
	delay := w.raftlog
	w.raftlog = func(o *raftlog.Options) {
		delay(o)
		o.CacheBytes = coldValueBytes / 4
	}
	w.fs = func(_ int, fs vfs.FS) vfs.FS {
		c.disks = append(c.disks, &blockingFS{FS: fs})
		return c.disks[len(c.disks)-1]
	}
	with := s.options
	w.options = func(o *consensus.Options) {
		o.LogTailBytes = 1 << 30
		o.SetAppendBytes(coldAppendBytes)
		if with != nil {
			with(o)
		}
		if c.slowStart != nil {
			c.slowStart(int(o.Node - 1))
		}
	}
	c.cluster = newCluster(t, w)
	return c
}

// The sizes in a coldCluster, a sixteenth of the usual ones.
const (
	coldAppendBytes = 64 << 10
	coldValueBytes  = coldAppendBytes / 16
	// missingBytes is what a follower lacks or a node replays: several windows.
	missingBytes = 10 * coldAppendBytes
)

// fill writes missingBytes to g and returns the index of the last entry.
func (c *coldCluster) fill(t *testing.T, g consensus.GroupID) uint64 {
	value := strings.Repeat("v", coldValueBytes)
	for i := range missingBytes / coldValueBytes {
		c.put(t.Context(), g, fmt.Sprint("k", i), value)
	}
	st, err := c.leader(g).Status(g)
	require.NoError(t, err)
	return st.Last
}

// blockReads blocks the reads of a node's log until open is called.
func (c *coldCluster) blockReads(t *testing.T, i int) (open func()) {
	open = sync.OnceFunc(closeGate(&c.disks[i].read.shut))
	t.Cleanup(open)
	return open
}

// awaitCaughtUp waits until node i has applied index, and checks that no worker waited for a disk.
func (c *coldCluster) awaitCaughtUp(t *testing.T, i int, g consensus.GroupID, index uint64) {
	t.Helper()
	require.Eventually(t, func() bool {
		st, err := c.hosts[i].Status(g)
		return err == nil && st.Applied >= index
	}, time.Minute, time.Millisecond)
	l := c.leader(g)
	require.NoError(t, l.ReadIndex(t.Context(), g))
	require.NoError(t, c.hosts[i].ReadIndex(t.Context(), g))
	_, want := c.machine(int(l.Node()-1), g).Digest()
	_, got := c.machine(i, g).Digest()
	require.Equal(t, want, got)
	for _, h := range c.hosts {
		if h != nil {
			require.Zero(t, h.Stats().ColdReads, "a worker blocked on the disk")
			require.Zero(t, h.Stats().SnapshotsReceived)
		}
	}
}

// While entries for a follower are read from a blocked disk, the leader's worker serves all groups,
// including this one. A change of leaders meanwhile does no harm.
func TestCatchUpFromDiskDoesNotBlockWorker(t *testing.T) {
	t.Parallel()
	for _, during := range []string{"nothing", "transfer"} {
		virtualtime.Run(t, "during="+during, func(t *testing.T) {
			c := newColdCluster(t, clusterOptions{groups: 2})
			l := c.leader(1)
			away := int(c.otherNodes(l)[0] - 1)
			third := c.otherNodes(l)[1]
			c.wire.Partition([]consensus.NodeID{c.hosts[away].Node()}, c.otherNodes(c.hosts[away]))
			last := c.fill(t, 1)
			open := c.blockReads(t, int(l.Node()-1))
			c.wire.Heal()
			c.disks[l.Node()-1].read.await(t)
			for g := consensus.GroupID(1); g <= 2; g++ {
				c.put(t.Context(), g, "during", "v")
			}
			if during == "transfer" {
				require.NoError(t, l.Transfer(t.Context(), 1, consensus.ReplicaID(third)))
				c.put(t.Context(), 1, "during", "w")
			}
			st, err := c.hosts[away].Status(1)
			require.NoError(t, err)
			if during == "nothing" {
				require.Less(t, st.Last, last)
			}
			open()
			c.awaitCaughtUp(t, away, 1, last)
			require.Greater(t, c.hosts[c.leader(1).Node()-1].Stats().ReadAheads, uint64(2), "the entries came from memory")
		})
	}
}

// The same for a replica that replays its log.
func TestReplayFromDiskDoesNotBlockWorker(t *testing.T) {
	t.Parallel()
	for _, async := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("async=%v", async), func(t *testing.T) {
			c := newColdCluster(t, clusterOptions{groups: 2, options: func(o *consensus.Options) { o.AsyncApply = async }})
			last := c.fill(t, 1)
			i := int(c.otherNodes(c.leader(1))[0] - 1)
			time.Sleep(time.Second)
			c.crash(i)
			c.put(t.Context(), 2, "k", "v") // on another leader if necessary
			open := func() {}
			c.slowStart = func(int) { open = c.blockReads(t, i) }
			c.start(i)
			c.disks[i].read.await(t)
			for g := consensus.GroupID(1); g <= 2; g++ {
				c.put(t.Context(), g, "during", "v")
			}
			st, err := c.hosts[i].Status(1)
			require.NoError(t, err)
			require.Less(t, st.Applied, last)
			open()
			c.awaitCaughtUp(t, i, 1, last)
			require.Greater(t, c.hosts[i].Stats().ReadAheads, uint64(2))
		})
	}
}

// A replaying replica does not campaign, not even on request, because Raft would read all of its
// log at once. It campaigns when it has caught up.
func TestReplayingReplicaCampaignsLater(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{nodes: 1, replicas: 1, options: func(o *consensus.Options) { o.ElectionTicks = 100 }})
		last := c.fill(t, 1)
		c.crash(0)
		open := func() {}
		c.slowStart = func(int) { open = c.blockReads(t, 0) }
		c.start(0)
		h := c.hosts[0]
		time.Sleep(time.Minute) // of ticks
		require.NoError(t, h.Campaign(1))
		st, err := h.Status(1)
		require.NoError(t, err)
		require.Equal(t, "follower", st.Role)
		require.Less(t, st.Applied, last)
		began := time.Now()
		open()
		c.leader(1)
		require.Less(t, time.Since(began), 2*time.Second, "the transfer does not wait for the election timeout of 5 s")
		c.awaitCaughtUp(t, 0, 1, last)
	})
}

// A failed background read stops the host, like one on the worker.
func TestReadErrorStopsTheHost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{})
		l := c.leader(1)
		i := int(l.Node() - 1)
		away := c.hosts[c.otherNodes(l)[0]-1]
		c.wire.Partition([]consensus.NodeID{away.Node()}, c.otherNodes(away))
		c.fill(t, 1)
		c.disks[i].broken.Store(true)
		c.wire.Heal()
		require.Eventually(t, func() bool { return l.Err() != nil }, time.Minute, time.Millisecond)
		require.ErrorIs(t, l.Err(), errMachine)
		require.ErrorContains(t, l.Err(), "group 1: read log at index")
		_ = l.Close() // its log is broken
		c.hosts[i] = nil
		_ = c.cluster.disks[i].Close()
		c.cluster.disks[i] = nil
		c.put(t.Context(), 1, "k", "v")
	})
}

// A finished read must not count as a response of a silent follower, or a leader without a quorum
// would stay in office.
func TestReadAheadDoesNotCountAsResponse(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{})
		l := c.leader(1)
		i := int(l.Node() - 1)
		away := c.hosts[c.otherNodes(l)[0]-1]
		c.wire.Partition([]consensus.NodeID{away.Node()}, c.otherNodes(away))
		c.fill(t, 1)
		open := c.blockReads(t, i)
		c.wire.Heal()
		c.disks[i].read.await(t)
		time.Sleep(2 * time.Second)
		c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
		began := time.Now()
		time.AfterFunc(700*time.Millisecond, open) // Raft checks the quorum every 500 ms
		leads := func() bool {
			st, err := l.Status(1)
			require.NoError(t, err)
			return st.Role == "leader"
		}
		for leads() {
			require.Less(t, time.Since(began), 1100*time.Millisecond)
			time.Sleep(time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.leader(1).Propose(ctx, 1, put("k", "v"))
		require.NoError(t, err)
	})
}

// A follower gets the entries as soon as they are read, not with the next heartbeat.
func TestReadAheadResumesFollowerAtOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{options: func(o *consensus.Options) { o.HeartbeatTicks, o.ElectionTicks = 20, 100 }})
		l := c.leader(1)
		away := int(c.otherNodes(l)[0] - 1)
		c.wire.Partition([]consensus.NodeID{c.hosts[away].Node()}, c.otherNodes(c.hosts[away]))
		last := c.fill(t, 1)
		open := c.blockReads(t, int(l.Node()-1))
		c.wire.Heal()
		c.disks[l.Node()-1].read.await(t) // a heartbeat was just answered
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		open()
		c.awaitCaughtUp(t, away, 1, last)
		require.Less(t, time.Since(began), 500*time.Millisecond, "heartbeats are a second apart")
	})
}

// A replaying replica does not become leader by a transfer either: the transfer fails.
func TestReplayingReplicaRejectsTransfer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newColdCluster(t, clusterOptions{})
		c.fill(t, 1)
		l := c.leader(1)
		i := int(c.otherNodes(l)[0] - 1)
		time.Sleep(time.Second)
		c.crash(i)
		open := func() {}
		c.slowStart = func(int) { open = c.blockReads(t, i) }
		c.start(i)
		c.disks[i].read.await(t)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		require.Eventually(t, func() bool { // its log is up to date
			st, err := l.Status(1)
			return err == nil && st.Match[consensus.ReplicaID(i+1)] == st.Last
		}, time.Minute, time.Millisecond)
		require.Error(t, l.Transfer(ctx, 1, consensus.ReplicaID(i+1)))
		require.NoError(t, l.ReadIndex(t.Context(), 1))
		st, err := c.hosts[i].Status(1)
		require.NoError(t, err)
		require.Equal(t, "follower", st.Role)
		open()
		require.NoError(t, c.hosts[i].ReadIndex(t.Context(), 1))
		require.Zero(t, c.hosts[i].Stats().ColdReads)
	})
}
