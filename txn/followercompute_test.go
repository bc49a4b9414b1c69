package txn_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A bootForFollowerCompute world has more nodes than a shard has replicas, and shards that close timestamps soon.
// Each shard has a row of 100 at "1", and calls covers all of them. The result of the program
// begins with the number of the node that ran it. first has functions that run before the program,
// by node. at is a timestamp after all writes.
func bootForFollowerCompute(t testing.TB, shards int) (w *world, calls []txn.Call, at hlc.Timestamp, first *sync.Map) {
	first = new(sync.Map)
	o := worldOptions{nodes: 6, shards: shards, participant: func(_ int, o *txn.Options) {
		o.ClosedLag = 20 * time.Millisecond
		o.Programs = map[string]txn.Program{"sum": func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
			node, _ := rows.Replica()
			if fn, ok := first.LoadAndDelete(node); ok {
				fn.(func(context.Context))(ctx)
			}
			return sum(ctx, rows, fmt.Appendf(nil, "%d%s", node, arg))
		}}
	}}
	o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
	w = boot(t, o)
	c := w.client(1, txn.ClientOptions{})
	for i := range shards {
		start := fmt.Sprintf("%02d", 100*i/shards)
		w.put(c, start+"/1", "100")
		calls = append(calls, txn.Call{Start: start, End: start + "~", Arg: []byte("=")})
	}
	return w, calls, w.after(c), first
}

// sums sums all shards at a timestamp, and returns the results and the nodes that ran the program.
func (w *world) sums(c *txn.Client, at hlc.Timestamp, followers bool, calls []txn.Call) (total int, by []uint64, near int) {
	w.t.Helper()
	tx := w.beginAt(c, at, followers)
	answers, err := tx.Compute(contextWithin(w.t, 20*time.Second), "sum", calls)
	require.NoError(w.t, err)
	for _, b := range answers {
		var node uint64
		var n int
		_, err := fmt.Sscanf(string(b), "%d=%d", &node, &n)
		require.NoError(w.t, err, "%q", b)
		total, by = total+n, append(by, node)
	}
	return total, by, tx.FollowerReads()
}

// Programs run on the nearest replicas, on as few nodes as possible, with the same results as on
// the leaders.
func TestComputeOnFollowers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls, at, _ := bootForFollowerCompute(t, 8)
		c := w.client(2, txn.ClientOptions{})
		var by []uint64
		require.Eventually(t, func() bool {
			var total, near int
			total, by, near = w.sums(c, at, true, calls)
			require.Equal(t, 800, total)
			return near == len(calls)
		}, 20*time.Second, 5*time.Millisecond, "leaders are asked")
		for i, id := range w.ids {
			if _, err := w.Node(2).Replica(id); err == nil {
				require.EqualValues(t, w.Node(2).ID(), by[i], "its own replicas are the nearest")
			}
		}
		slices.Sort(by)
		require.LessOrEqual(t, len(slices.Compact(by)), 4, "%v", by)
		w.put(c, "00/1", "7")
		total, _, near := w.sums(c, at, true, calls)
		require.Equal(t, []int{800, len(calls)}, []int{total, near})
		total, _, near = w.sums(c, at, false, calls)
		require.Equal(t, []int{800, 0}, []int{total, near})
		total, _, _ = w.sums(c, w.after(c), true, calls)
		require.Equal(t, 707, total, "the leaders know what is not closed yet")

		_, err := w.beginAt(c, at, true).Compute(t.Context(), "product", calls)
		require.ErrorContains(t, err, `no program "product"`)
		_, err = w.beginAt(c, at, true).Compute(t.Context(), "sum", []txn.Call{{Start: "00", End: "99"}})
		require.ErrorIs(t, err, cluster.ErrSplit)
	})
}

// A replica without a connection to its leader does not close timestamps. Other replicas run the
// program.
func TestComputeAvoidsPartitionedFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls, at, _ := bootForFollowerCompute(t, 1)
		asks := 1 + slices.IndexFunc(w.Nodes(), func(n *cluster.Node) bool { _, err := n.Replica(w.ids[0]); return err != nil })
		c := w.client(asks, txn.ClientOptions{})
		follower := uint64(0)
		require.Eventually(t, func() bool {
			_, by, near := w.sums(c, at, true, calls)
			follower = by[0]
			return near == 1
		}, 20*time.Second, 5*time.Millisecond)
		// All nodes that could be asked are followers.
		state, _ := w.Node(1).View()
		shard, _ := state.Shard(w.ids[0])
		other := shard.Members[slices.IndexFunc(shard.Members, func(m meta.Member) bool { return uint64(m.Node) != follower })]
		require.Eventually(t, func() bool {
			leader, _ := w.leader("00")
			if uint64(leader.ID()) != follower {
				return true
			}
			_ = leader.Host().Transfer(contextWithin(t, time.Second), consensus.GroupID(w.ids[0]), other.Replica)
			return false
		}, 20*time.Second, 5*time.Millisecond)
		for _, m := range shard.Members {
			if uint64(m.Node) != follower {
				w.Network().Cut(m.Node, consensus.NodeID(follower))
				w.Network().Cut(consensus.NodeID(follower), m.Node)
			}
		}
		for i := range 5 {
			w.put(c, "00/1", fmt.Sprint(i))
			now := w.after(c)
			require.Eventually(t, func() bool {
				total, by, near := w.sums(c, now, true, calls)
				require.Equal(t, i, total)
				require.Zero(t, near)
				require.NotEqual(t, follower, by[0])
				return w.closedBy(now, w.ids[0]) == 2
			}, 20*time.Second, 5*time.Millisecond, "the others have not closed it")
		}
		total, by, near := w.sums(c, at, true, calls)
		require.Equal(t, 100, total)
		require.Equal(t, []uint64{follower}, by, "what it has closed before it still knows")
		require.Equal(t, 1, near)
	})
}

// closedBy returns the number of replicas of a shard that have closed a timestamp.
func (w *world) closedBy(at hlc.Timestamp, id meta.ShardID) (n int) {
	for i := range w.Nodes() {
		if r, err := w.Node(i + 1).Replica(id); err == nil && w.parts[i].ClosedTimestamp(r) >= at {
			n++
		}
	}
	return n
}

// If a node crashes while it runs a program, other nodes run it.
func TestComputeSurvivesCrash(t *testing.T) {
	t.Parallel()
	for _, followers := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("followers=%t", followers), func(t *testing.T) {
			w, calls, at, first := bootForFollowerCompute(t, 2)
			c := w.client(1, txn.ClientOptions{})
			require.Eventually(t, func() bool {
				_, _, near := w.sums(c, at, true, calls)
				return near == len(calls)
			}, 20*time.Second, 5*time.Millisecond)
			_, by, _ := w.sums(c, at, followers, calls)
			crashed := 0
			var work sync.WaitGroup
			defer work.Wait()
			for i, n := range w.Nodes() {
				if i > 0 && slices.Contains(by, uint64(n.ID())) {
					crashed++
					first.Store(uint64(n.ID()), func(ctx context.Context) {
						work.Go(func() { w.crash(i + 1) })
						<-ctx.Done()
					})
					break
				}
			}
			require.Positive(t, crashed, "node 1 has it all")
			total, _, _ := w.sums(c, at, followers, calls)
			require.Equal(t, 200, total)
		})
	}
}

// If a node is much slower than the others, another one repeats its work, and the first call is
// cancelled. If all nodes are slow, few calls are repeated.
func TestComputeHedges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls, at, first := bootForFollowerCompute(t, 8)
		c := w.client(1, txn.ClientOptions{})
		var by []uint64
		require.Eventually(t, func() bool {
			var near int
			_, by, near = w.sums(c, at, true, calls)
			return near == len(calls)
		}, 20*time.Second, 5*time.Millisecond)
		slow := by[slices.IndexFunc(by, func(n uint64) bool { return n != uint64(w.Node(1).ID()) })]
		stopped := make(chan struct{})
		first.Store(slow, func(ctx context.Context) {
			<-ctx.Done()
			close(stopped)
		})
		total, now, _ := w.sums(c, at, true, calls)
		require.Equal(t, 800, total)
		require.NotContains(t, now, slow)
		<-stopped

		require.Equal(t, 8, txn.AllowedHedges(8), "a few are nothing")
		require.Equal(t, 8+50, txn.AllowedHedges(1000))
	})
}

// Requests for followers and their responses survive encoding. Malformed ones are rejected.
func TestFollowerComputeMessages(t *testing.T) {
	b, again := txn.EncodeNodeCompute("sum", []txn.Call{{Start: "a", End: "b", Arg: []byte("x")}, {Start: "c"}})
	same, err := again(b)
	require.NoError(t, err)
	require.Equal(t, b, same)
	answers := [][]byte{nil, {}, []byte("yes")}
	said, read := txn.EncodeNodeResults(answers)
	got, err := read(said, 3)
	require.NoError(t, err)
	require.Equal(t, answers, got)
	for n := range b {
		_, err := again(b[:n:n])
		require.ErrorIs(t, err, codec.ErrMalformed, "%d bytes", n)
	}
	for n := range said {
		_, err := read(said[:n:n], 3)
		require.ErrorIs(t, err, codec.ErrMalformed, "%d bytes", n)
	}
	_, err = read(said, 2)
	require.ErrorIs(t, err, codec.ErrMalformed)
	large := make([]byte, 9<<20)
	said, read = txn.EncodeNodeResults([][]byte{large, large, answers[2]})
	got, err = read(said, 3)
	require.NoError(t, err)
	require.Equal(t, [][]byte{large, nil, answers[2]}, got, "two do not fit")
}
