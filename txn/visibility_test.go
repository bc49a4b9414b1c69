package txn_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// requireReaches commits on node 1, and requires that a transaction that then begins on another node reads up to that commit. The node needs
// no link for that.
func (w *world) requireReaches(node int) {
	w.t.Helper()
	ts := w.commitTimestamp(1, "00")
	time.Sleep(time.Microsecond) // the trip of the news
	tx := w.beginAt(w.client(node, txn.ClientOptions{}), 0, false)
	defer tx.Rollback(w.t.Context())
	require.GreaterOrEqual(w.t, tx.Horizon(), ts, "%v too early", ts.Sub(tx.Horizon()))
}

// A node that hears of no commit, as in a stall, still sees each one afterwards, whatever has happened to the clocks within their bound.
func TestCommitReachesSilentNode(t *testing.T) {
	t.Parallel()
	const slow = -skewBound * 7 / 10
	for name, fault := range map[string]func(w *world, c *clocks){
		"slow clock": func(w *world, c *clocks) {
			c.set(3, slow/4)
			time.Sleep(2 * time.Second) // until the peers have read that clock
			w.isolate(3)
		},
		"decaying shift": func(w *world, c *clocks) {
			c.set(3, slow)
			time.Sleep(2 * time.Second) // until the peers have read that clock
			w.isolate(3)
		},
		"small step back in the outage": func(w *world, c *clocks) {
			w.isolate(3)
			c.set(3, slow/10)
		},
		"small step forward of the writer": func(w *world, c *clocks) {
			w.isolate(3)
			c.set(1, -slow/10)
		},
		"writer cannot read the clock": func(w *world, c *clocks) {
			c.muted[2].Store(true)
			c.set(3, slow/10)
		},
		"slow replies": func(w *world, c *clocks) { // the middle of such a round trip makes the clock seem right
			w.Network().SetLink(w.Node(1).ID(), w.Node(3).ID(), transport.Link{Delay: -slow / 4})
			c.set(3, slow/8)
		},
		"clocks on both sides of a third": func(w *world, c *clocks) { // none is fenced, although two differ by more than the bound
			for i := range time.Duration(4) {
				c.set(1, (i+1)*skewBound*15/100)
				c.set(3, -(i+1)*skewBound*15/100)
				time.Sleep(time.Second) // one comparison of clocks for each step
			}
		},
		"new lease": func(w *world, _ *clocks) { // its writes are ahead of all clocks
			w.isolate(3)
			w.parts[0].EndLeaseholders()
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			c := clocks{deadAfter: time.Hour}
			w := c.boot(t, 3, 1)
			w.leadWithOldLease(1, "00")
			fault(w, &c)
			for range 40 { // beyond the node's term, and the patience of its peers
				w.requireReaches(3)
				time.Sleep(200 * time.Millisecond) // 8 s in all
			}
		})
	}
}

// A node whose slow clock the others have stopped waiting for sees their commits from the moment of its return.
func TestCommitReachesReturningNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := clocks{deadAfter: time.Hour}
		c.set(3, -skewBound/2)
		w := c.boot(t, 3, 1)
		w.leadWithOldLease(1, "00")
		w.isolate(3)
		time.Sleep(8 * time.Second) // beyond the node's term, and the patience of its peers
		began := time.Now()
		w.requireReaches(3)
		require.Less(t, time.Since(began), time.Millisecond, "virtual time: commits still wait for the failed node")

		w.Network().Heal()
		for range 100 {
			w.requireReaches(3)
			time.Sleep(20 * time.Millisecond) // 2 s in all, in which the node regains its standing
		}
		tx := w.beginAt(w.client(3, txn.ClientOptions{}), 0, false)
		defer tx.Rollback(t.Context())
		require.Equal(t, tx.At(), tx.Horizon(), "the node is not in standing again")
	})
}

// A settled snapshot needs no uncertainty interval, also on a node that is out of touch. So it can be exported, and no read aborts it.
func TestSettledSnapshotCoversCommits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := clocks{deadAfter: time.Hour}
		c.set(3, -skewBound/2)
		w := c.boot(t, 3, 1)
		w.leadWithOldLease(1, "00")
		w.isolate(3)
		time.Sleep(8 * time.Second) // beyond the node's term, and the patience of its peers
		ts := w.commitTimestamp(1, "00")
		tx := w.beginAt(w.client(3, txn.ClientOptions{}), 0, false)
		defer tx.Rollback(t.Context())
		require.Less(t, tx.At(), ts)
		require.NoError(t, tx.RefreshSnapshot(t.Context()))
		require.Greater(t, tx.At(), ts)
		require.Equal(t, tx.At(), tx.Horizon())
	})
}

// A commit announces itself to no node whose clock has passed it, and never to more than a few.
func TestAnnouncementsDoNotGrowWithTheCluster(t *testing.T) {
	t.Parallel()
	const nodes = 12
	for name, c := range map[string]struct {
		offset func(node int) time.Duration
		calls  int64
	}{
		"equal clocks":      {func(int) time.Duration { return 0 }, 0},
		"one slow clock":    {func(node int) time.Duration { return -time.Duration(node/nodes) * skewBound / 2 }, 1},
		"spread clocks":     {func(node int) time.Duration { return -time.Duration(node) * 400 * time.Microsecond }, 0},
		"fast writer clock": {func(node int) time.Duration { return time.Duration(1/node) * skewBound / 2 }, 0},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var calls atomic.Int64
			o := worldOptions{nodes: nodes, shards: 1, participant: func(node int, o *txn.Options) {
				var err error
				o.Clock, err = hlc.NewClock(func() time.Time { return steadyClock().Add(c.offset(node)) }, skewBound)
				require.NoError(t, err)
			}}
			o.joined = func(_ int, o *cluster.Options) {
				next := o.NodeServices["txn.announce"]
				o.NodeServices["txn.announce"] = func(ctx context.Context, from consensus.NodeID, b []byte) ([]byte, error) {
					calls.Add(1)
					return next(ctx, from, b)
				}
			}
			w := boot(t, o)
			w.commitTimestamp(1, "00")
			time.Sleep(time.Second) // until the new lease no longer writes ahead of the clocks
			calls.Store(0)
			ts := w.commitTimestamp(1, "00")
			require.Equal(t, c.calls, calls.Load())
			time.Sleep(time.Microsecond) // clocks do not show the logical counter
			for i, p := range w.parts[:nodes] {
				require.Greater(t, p.Clock().Now(), ts, fmt.Sprint("node ", i+1))
			}
		})
	}
}
