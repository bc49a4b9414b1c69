package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// commitTimestamp writes a key through a node, and returns the timestamp of the commit.
func (w *world) commitTimestamp(node int, key string) hlc.Timestamp {
	w.t.Helper()
	w.put(w.client(node, txn.ClientOptions{}), key, "new")
	return w.parts[node-1].Clock().Last()
}

// transferTo makes a node the leader of the only shard. Unlike awaitLeader it sends no request, which would begin a lease.
func (w *world) transferTo(node int) {
	w.t.Helper()
	g, to := consensus.GroupID(w.ids[0]), w.Node(node)
	view, _ := to.View()
	sh, _ := view.Shard(w.ids[0])
	member, _ := sh.On(to.ID())
	require.Eventually(w.t, func() bool {
		for _, n := range w.Nodes() {
			_ = n.Host().Transfer(contextWithin(w.t, time.Second), g, member.Replica) // only the leader can
		}
		_, holds := to.Host().Holds(g)
		return holds
	}, 10*time.Second, time.Millisecond)
}

// leadWithOldLease makes a node the leaseholder of a key, and waits until its timestamps have passed.
func (w *world) leadWithOldLease(node int, key string) {
	w.t.Helper()
	w.awaitLeader(node, key)
	w.put(w.client(node, txn.ClientOptions{}), key, "old")
	time.Sleep(2 * time.Second)
}

// After a leader has moved, commits are not ahead of the clocks, so no node announces them to all others.
func TestTransferKeepsCommitsAtTheClock(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]time.Duration{"busy": 0, "idle": 10 * time.Second} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w := new(clocks).boot(t, 3, 1)
			w.leadWithOldLease(1, "00")
			for _, to := range []int{2, 3, 1, 2} {
				w.transferTo(to)
				time.Sleep(pause)
				ts := w.commitTimestamp(to, "00")
				require.Less(t, ts.Sub(hlc.At(steadyClock())), time.Millisecond, "at node %d", to)
			}
		})
	}
}

// A new leaseholder writes above a read that an earlier one has served ahead of all other clocks.
func TestTransferKeepsReads(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]func(w *world){
		"one transfer": func(*world) {},
		"through a lease": func(w *world) {
			w.transferTo(3)
			w.put(w.client(3, txn.ClientOptions{}), "00/other", "x")
		},
		"through a leader without a lease": func(w *world) { w.transferTo(3) },
		"through a crash": func(w *world) {
			w.transferTo(3)
			w.crash(1)
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var c clocks
			c.set(1, skewBound*3/4)
			w := c.boot(t, 3, 1)
			w.leadWithOldLease(1, "00")
			reader := w.beginAt(w.client(1, txn.ClientOptions{}), 0, false)
			require.Equal(t, "old", first(w.get(reader, "00")))
			read := reader.At()
			reader.Rollback(t.Context())
			move(w)
			w.transferTo(2)
			w.put(w.client(2, txn.ClientOptions{}), "00", "new")
			time.Sleep(skewBound)
			again := w.beginAt(w.client(2, txn.ClientOptions{}), read, false)
			defer again.Rollback(t.Context())
			require.Equal(t, "old", first(w.get(again, "00")), "a read at the same timestamp")
		})
	}
}

// splitOff splits the shard at a key, and waits until all nodes know that.
func (w *world) splitOff(key string) {
	w.t.Helper()
	_, err := w.Node(1).Split(contextWithin(w.t, 10*time.Second), key)
	require.NoError(w.t, err)
	time.Sleep(10 * time.Millisecond) // of virtual time, for the views
}

// The first lease of a split-off shard knows the reads of its parent: it writes above them, and no further ahead.
func TestSplitKeepsReads(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]time.Duration{"equal clocks": 0, "a read ahead of the clock": skewBound * 3 / 4} {
		for _, first := range []string{"00", "00/z"} {
			virtualtime.Run(t, name+", first write to "+first, func(t *testing.T) {
				var c clocks
				c.set(2, ahead)
				w := c.boot(t, 3, 1)
				w.leadWithOldLease(1, "00/z")
				reader := w.beginAt(w.client(2, txn.ClientOptions{}), 0, false)
				value, _ := w.get(reader, "00/z")
				require.Equal(t, "old", value)
				read := reader.At()
				reader.Rollback(t.Context())
				w.splitOff("00/m")
				w.put(w.client(1, txn.ClientOptions{}), first, "new")
				if ts := w.commitTimestamp(1, "00/z"); ahead == 0 {
					require.Less(t, ts.Sub(hlc.At(steadyClock())), time.Millisecond)
				}
				time.Sleep(skewBound) // of virtual time, until all clocks have passed the read
				again := w.beginAt(w.client(1, txn.ClientOptions{}), read, false)
				defer again.Rollback(t.Context())
				value, _ = w.get(again, "00/z")
				require.Equal(t, "old", value, "a read at the same timestamp")
			})
		}
	}
}

// After a failover in a large cluster, the new leaseholder serves reads at once, and writes when its clock has passed all reads that its
// predecessor may have served. So no commit is ahead of the clocks, and none is announced.
func TestFailoverHoldsWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := new(clocks).boot(t, 9, 1)
		w.put(w.client(1, txn.ClientOptions{}), "00", "old")
		time.Sleep(2 * time.Second) // of virtual time, until the first lease is no longer ahead of the clocks
		_, leader := w.leader("00")
		failed := slices.Index(w.parts[:], leader) + 1
		other := failed%9 + 1
		w.crash(failed)
		require.Equal(t, "old", first(w.readOnNode(other, "00", txn.TxOptions{Set: true, Level: txn.Serializable})))
		read := time.Now()
		ts := w.commitTimestamp(other, "00")
		require.InDelta(t, skewBound, time.Since(read), float64(skewBound/2), "the wait of the write")
		require.Less(t, ts.Sub(hlc.At(steadyClock())), time.Millisecond)
	})
}

// In a large cluster maintenance begins a lease, and in a small one the first request. Either way a commit is one operation of the load.
func TestCommitCountsOnceAsLoad(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 9} {
		virtualtime.Run(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := new(clocks).boot(t, nodes, 1)
			time.Sleep(2 * time.Second) // of virtual time, until the first lease is no longer ahead of the clocks
			leader, _ := w.leader("00")
			c, before := w.client(int(leader.ID()), txn.ClientOptions{}), leader.Ops()
			for range 100 {
				w.put(c, "00", "new")
			}
			require.InDelta(t, 100, leader.Ops()-before, 5)
		})
	}
}

// If the last leaseholder does not answer, as one of an older version, the next one assumes the latest possible read.
func TestTransferWithoutLastRead(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]cluster.NodeHandler{
		"unknown service": func(context.Context, consensus.NodeID, []byte) ([]byte, error) { return nil, errors.New("unknown") },
		"no answer": func(ctx context.Context, _ consensus.NodeID, _ []byte) ([]byte, error) {
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
			return nil, errors.New("late")
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			o := worldOptions{nodes: 3, shards: 1, joined: func(_ int, o *cluster.Options) { o.NodeServices["txn.lastread"] = serve }}
			o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
			w := boot(t, o)
			w.leadWithOldLease(1, "00")
			w.transferTo(2)
			began := hlc.At(w.parts[1].Clock().Wall())
			require.GreaterOrEqual(t, w.commitTimestamp(2, "00").Sub(began), w.parts[1].Clock().Bound())
		})
	}
}
