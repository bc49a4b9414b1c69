package txn_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// addNode starts another node, and returns when it serves.
func (w *world) addNode() {
	w.t.Helper()
	require.NoError(w.t, w.Add(contextWithin(w.t, 20*time.Second)))
	i := len(w.Dirs())
	w.parts[i-1].Serve(w.Node(i))
	require.NoError(w.t, w.awaitFenced(i, false))
}

// The leaseholder's clock jumps ahead during a request. The command closes no timestamp of that clock, above which all
// later writes would have to commit.
func TestClockJumpDoesNotStopShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 1)
		r := w.awaitLeader(1, "00")
		require.NoError(t, w.parts[0].ProposeAfter(contextWithin(t, 5*time.Second), r, func() { c.set(1, time.Hour) }))
		require.ErrorIs(t, w.awaitFenced(1, true), txn.ErrSkewed)
		w.put(w.client(2, txn.ClientOptions{}), "00", "after")
		tx := w.beginAt(w.client(3, txn.ClientOptions{}), 0, false)
		defer tx.Rollback(t.Context())
		require.Equal(t, "after", first(w.get(tx, "00")))
	})
}

// Nothing advances the hybrid clock to a wall clock that has jumped ahead. So the node serves as soon as that is corrected,
// and not only after as long as the jump.
func TestNodeServesAfterClockJumpIsCorrected(t *testing.T) {
	t.Parallel()
	// These calls may fail while the clock is wrong.
	for name, call := range map[string]func(w *world, p *txn.Participant){
		"receive an announcement": func(w *world, p *txn.Participant) { _ = p.ReceiveAnnouncement(w.Node(2).ID()) },
		"announce a commit": func(w *world, p *txn.Participant) {
			_ = p.AwaitStrict(contextWithin(w.t, time.Second), p.Clock().Last().Next())
			_ = p.AwaitVisible(contextWithin(w.t, time.Second), p.Clock().Last().Next())
		},
		"protect": func(w *world, p *txn.Participant) {
			_, _ = w.client(1, txn.ClientOptions{}).Protect(contextWithin(w.t, time.Second), "00", "01", p.Clock().Last(), time.Minute)
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var c clocks
			w := c.boot(t, 3, 1)
			w.awaitLeader(2, "00")
			require.NoError(t, w.putOnNode(1, "00"))
			c.set(1, time.Hour)
			call(w, w.parts[0])
			require.ErrorIs(t, w.awaitFenced(1, true), txn.ErrSkewed)
			c.set(1, 0)
			require.NoError(t, w.awaitFenced(1, false))
		})
	}
}

// After its clock was set, a node also forgets the reading of a peer that has started since the last comparison. That
// reading would confirm the wrong clock.
func TestClockStepForgetsReadingOfNewPeer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 2, 0)
		time.Sleep(time.Second) // just after a periodic comparison
		w.addNode()
		require.Equal(t, 1, w.parts[0].ClockOffsets().Peers, "the comparison is older than node 3")
		c.set(1, 16*skewBound)
		require.ErrorIs(t, w.parts[0].CheckClock(), txn.ErrSkewed)
		time.Sleep(500 * time.Millisecond)
		require.Equal(t, 2, w.parts[0].ClockOffsets().Far)
		require.ErrorIs(t, w.parts[0].CheckClock(), txn.ErrSkewed)
	})
}

// A node starts with a clock that is an hour ahead, and cannot ask enough peers for theirs. One answer fences it. Without any it begins
// transactions, and still serves as soon as its clock is corrected.
func TestWrongClockAtStartWithFewPeers(t *testing.T) {
	t.Parallel()
	for answering := range 2 {
		virtualtime.Run(t, fmt.Sprint(answering, " answering"), func(t *testing.T) {
			var c clocks
			w := c.boot(t, 3, 1)
			id := w.Node(3).ID()
			w.crash(3)
			for peer := 1 + answering; peer <= 2; peer++ {
				w.Network().Cut(w.Node(peer).ID(), id)
				w.Network().Cut(id, w.Node(peer).ID())
				c.muted[peer-1].Store(true) // else it answers through a relay
			}
			c.set(3, time.Hour)
			require.NoError(t, w.start(contextWithin(t, 20*time.Second), 3))
			err := w.awaitFenced(3, answering > 0)
			require.Equal(t, answering > 0, err != nil, "%v", err)
			require.Equal(t, answering, w.parts[2].ClockOffsets().Known)
			w.Network().Heal()
			c.muted[0].Store(false)
			c.muted[1].Store(false)
			require.Error(t, w.awaitFenced(3, true))
			c.set(3, 0)
			require.NoError(t, w.awaitFenced(3, false))
		})
	}
}

// One distant peer also fences a starting node if the third node is known to be down.
func TestWrongClockAtStartDuringOutage(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 1)
		w.crash(2)
		time.Sleep(5 * time.Second)
		w.crash(3)
		c.set(3, time.Hour)
		require.NoError(t, w.start(contextWithin(t, 20*time.Second), 3))
		require.Error(t, w.awaitFenced(3, true))
		c.set(3, 0)
		require.NoError(t, w.awaitFenced(3, false))
	})
}

// A node that has started with a wrong clock, and has got no reading of another one, writes nothing in a shard that it leads.
func TestNoLeaseBeforeAnotherClockAgrees(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 1)
		w.crash(3)
		c.silent.Store(true)
		c.set(3, time.Hour)
		require.NoError(t, w.start(contextWithin(t, 20*time.Second), 3))
		require.NoError(t, w.awaitFenced(3, false))
		at, _ := w.Node(1).Locate("00")
		g, to := consensus.GroupID(at.Shard), at.Members[slices.IndexFunc(at.Members, func(m meta.Member) bool { return m.Node == w.Node(3).ID() })]
		require.Eventually(t, func() bool { // awaitLeader would write
			for _, n := range w.Nodes() {
				_ = n.Host().Transfer(contextWithin(t, time.Second), g, to.Replica) // only the leader can
			}
			return w.Node(3).Host().Leader(g).Node == to.Node
		}, 20*time.Second, 5*time.Millisecond)
		require.Error(t, w.putOnNode(3, "00"))
		c.silent.Store(false)
		require.NoError(t, w.putOnNode(1, "00"))
	})
}

// A node that has started gets its leases although its peers are too far away for the periodic comparison of clocks.
func TestLeaseAfterStartFarFromPeers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		o := worldOptions{nodes: 3, shards: 1}
		o.local.Node = func(_ int, o *cluster.Options) {
			o.Consensus = func(c *consensus.Options) {
				c.TickInterval, c.HeartbeatTicks, c.ElectionTicks, c.LeaseDuration = 200*time.Millisecond, 1, 10, 2*time.Second
			}
		}
		w := boot(t, o)
		w.slow(350 * time.Millisecond)
		w.crash(3)
		require.NoError(t, w.start(contextWithin(t, 20*time.Second), 3))
		require.NoError(t, w.awaitFenced(3, false))
		w.awaitLeader(3, "00")
		require.Zero(t, w.parts[2].ClockOffsets().Known)
		require.NoError(t, w.putOnNode(3, "00"))
	})
}
