package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A deafWorld is a world whose first node has a clock that is ahead. Other nodes can be made to
// reject its announcements.
type deafWorld struct {
	*world
	to atomic.Uint64 // bit set of nodes that reject announcements
}

const announceBound = 500 * time.Millisecond

func bootDeafWorld(t *testing.T) *deafWorld {
	d := &deafWorld{}
	o := worldOptions{nodes: 3, shards: 1, participant: func(node int, o *txn.Options) {
		ahead := time.Duration(0)
		if node == 1 {
			ahead = announceBound * 7 / 10
		}
		clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(ahead) }, announceBound)
		require.NoError(t, err)
		o.Clock = clock
	}}
	o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
	o.joined = func(self int, o *cluster.Options) {
		const announce = "txn.announce"
		inner := o.NodeServices[announce]
		o.NodeServices[announce] = func(ctx context.Context, from consensus.NodeID, b []byte) ([]byte, error) {
			if d.to.Load()&(1<<self) != 0 {
				return nil, errors.New("deaf")
			}
			return inner(ctx, from, b)
		}
	}
	d.world = boot(t, o)
	return d
}

// commit commits a strict transaction on the first node, and returns its timestamp.
func (d *deafWorld) commit() hlc.Timestamp {
	d.t.Helper()
	ctx := contextWithin(d.t, 30*time.Second)
	c := d.client(1, txn.ClientOptions{Level: txn.Strict})
	var last id.Txn
	require.NoError(d.t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		defer func() { last = tx.ID() }() // it has an anchor then
		return tx.Put("00", nil)
	}))
	o, err := c.Outcome(ctx, last)
	require.NoError(d.t, err)
	return o.TS
}

// beginsAbove checks that a node begins transactions above ts. It returns false if the node's clock has
// passed ts anyway.
func (d *deafWorld) beginsAbove(node int, ts hlc.Timestamp) bool {
	d.t.Helper()
	tx, err := d.client(node, txn.ClientOptions{}).Begin(contextWithin(d.t, 30*time.Second), txn.TxOptions{})
	behind := hlc.At(d.parts[node-1].Clock().Wall()) < ts
	require.NoError(d.t, err)
	defer tx.Rollback(d.t.Context())
	require.Greater(d.t, tx.At(), ts)
	return behind
}

// A transaction that begins on another node after a strict commit has a later timestamp. The commit
// waits for the clock bound only if a node does not receive the announcement.
func TestAnnounce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d := bootDeafWorld(t)
		for heard := false; !heard; {
			ts := d.commit()
			two, three := d.beginsAbove(2, ts), d.beginsAbove(3, ts)
			heard = two && three
		}

		d.to.Store(1 << 3)
		for range 2 {
			d.beginsAbove(3, d.commit())
		}
		d.to.Store(0)

		// The same holds for a node that has restarted since.
		for heard := false; !heard; {
			ts := d.commit()
			d.crash(2)
			require.NoError(t, d.start(contextWithin(t, 20*time.Second), 2))
			heard = d.beginsAbove(2, ts)
		}
		ts := d.commit()
		d.crash(2)
		d.to.Store(1<<1 | 1<<3)
		require.NoError(t, d.start(contextWithin(t, 20*time.Second), 2))
		d.beginsAbove(2, ts)
	})
}

// An announcement also goes to nodes that have asked for the time and are not yet in the list of
// nodes, or are still joining.
func TestAnnounceReachesNewNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 1})
		const stranger = 99
		told := func(who consensus.NodeID) bool {
			list := w.parts[0].AnnounceTargets()
			require.Contains(t, list, w.Node(1).ID())
			return slices.Contains(list, who)
		}
		require.Eventually(t, func() bool {
			require.NoError(t, w.parts[0].ReceiveAnnouncement(stranger))
			return told(stranger)
		}, time.Minute, time.Millisecond)
		require.Eventually(t, func() bool { return !told(stranger) }, time.Minute, time.Millisecond, "it has been removed since")

		a, err := w.Node(1).Propose(contextWithin(t, 10*time.Second), &meta.Join{Request: 7, Profile: meta.Profile{Formats: meta.Range{Min: meta.Format, Max: meta.Format}}})
		require.NoError(t, err)
		joined := consensus.NodeID(a.ID)
		_, err = w.Node(1).Await(contextWithin(t, 10*time.Second), func(s *meta.State) bool {
			_, there := s.Node(joined)
			return there
		})
		require.NoError(t, err)
		require.False(t, told(joined))
		require.NoError(t, w.parts[0].ReceiveAnnouncement(joined))
		for range 3 {
			require.True(t, told(joined))
		}
	})
}

// A commit under a new lease is visible on other nodes at once.
func TestCommitUnderNewLeaseIsVisible(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, 30*time.Second)
		for i := range 30 {
			key := fmt.Sprintf("%02d", i)
			w.put(w.client(1+i%3, txn.ClientOptions{}), key, "there")
			for node := range 3 {
				tx, err := w.client(1+node, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{ReadOnly: true})
				require.NoError(t, err)
				_, there, err := tx.Get(ctx, key)
				require.NoError(t, err)
				require.True(t, there, "%s at node %d", key, 1+node)
				tx.Rollback(ctx)
			}
			if i%10 == 9 {
				for _, p := range w.parts[:3] {
					p.EndLeaseholders()
				}
			}
		}
	})
}

// The same holds on nodes whose clocks are behind the leaseholder's, although the commit is then ahead of them by more than
// the bound.
func TestCommitUnderNewLeaseIsVisibleBehind(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{10 * time.Millisecond, 70 * time.Millisecond} {
		virtualtime.Run(t, ahead.String(), func(t *testing.T) {
			var c clocks
			c.set(1, ahead)
			w := c.boot(t, 3, 1)
			time.Sleep(2 * time.Second) // until each node has compared its clock with all others
			w.awaitLeader(1, "00")
			for writer := 1; writer <= 3; writer++ {
				w.parts[0].EndLeaseholders()
				key := fmt.Sprint("00/", writer)
				w.put(w.client(writer, txn.ClientOptions{}), key, "there")
				w.requireVisible(key, "there")
			}
		})
	}
}

// A commit whose timestamp has passed on its own node is visible at once on a node with a slower clock.
func TestCommitIsVisibleOnSlowClock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		c.set(3, -70*time.Millisecond)
		w := c.boot(t, 3, 1)
		w.awaitLeader(1, "00")
		writer := w.client(1, txn.ClientOptions{})
		w.put(writer, "00", "first")
		time.Sleep(2 * time.Second) // the lease is no longer new
		w.put(writer, "00", "second")
		w.requireVisible("00", "second")
	})
}

// The same holds if the node has seen a timestamp so far ahead that the slow one would have to wait before it advances to that.
func TestCommitIsVisibleOnSlowClockBesideLaterOne(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*testing.T, *txn.Participant, hlc.Timestamp){
		"seen": func(t *testing.T, p *txn.Participant, later hlc.Timestamp) {
			require.NoError(t, p.Clock().Observe(later))
		},
		"being announced": func(t *testing.T, p *txn.Participant, later hlc.Timestamp) {
			go func() { _ = p.AwaitVisible(contextWithin(t, time.Second), later.Add(10*time.Millisecond)) }() // too far for this node's clock too
			synctest.Wait()
		},
		"given up": func(t *testing.T, p *txn.Participant, later hlc.Timestamp) {
			require.Error(t, p.AwaitVisible(contextWithin(t, 30*time.Millisecond), later))
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var c clocks
			c.set(3, -70*time.Millisecond)
			w := c.boot(t, 3, 1)
			time.Sleep(2 * time.Second) // until each node has compared its clock with all others
			p := w.parts[0]
			ts := p.Clock().Now()
			before(t, p, ts.Add(p.Clock().Bound()-time.Millisecond))
			require.NoError(t, p.AwaitVisible(t.Context(), ts))
			require.GreaterOrEqual(t, w.parts[2].Clock().Now(), ts)
		})
	}
}

// The same holds for a node that has started since the last periodic comparison of clocks.
func TestCommitIsVisibleOnSlowClockOfNewNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		c.set(4, -70*time.Millisecond)
		w := c.boot(t, 3, 1)
		w.awaitLeader(1, "00")
		writer := w.client(1, txn.ClientOptions{})
		w.put(writer, "00", "first")
		time.Sleep(2 * time.Second) // the lease is no longer new
		w.addNode()
		w.put(writer, "00", "second")
		w.requireVisible("00", "second")
	})
}

// It also holds for a node whose clock has become slow while it was down, or was set back.
func TestCommitIsVisibleOnChangedClock(t *testing.T) {
	restart := func(down time.Duration) func(*world, func()) {
		return func(w *world, setBack func()) {
			w.crash(3)
			time.Sleep(down)
			setBack()
			require.NoError(w.t, w.start(contextWithin(w.t, 20*time.Second), 3))
		}
	}
	step := func(_ *world, setBack func()) { setBack() }
	for name, change := range map[string]func(*world, func()){"restart": restart(0), "outage": restart(3 * time.Second), "step": step} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var c clocks
			w := c.boot(t, 3, 1)
			w.awaitLeader(1, "00")
			writer := w.client(1, txn.ClientOptions{})
			w.put(writer, "00", "first")
			time.Sleep(2 * time.Second)
			change(w, func() { c.set(3, -70*time.Millisecond) })
			require.NoError(t, w.awaitFenced(3, false))
			for _, value := range []string{"a", "b", "c", "d", "e"} {
				w.put(writer, "00", value)
				w.requireVisible("00", value)
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
}

// An announcement that its caller gives up before the nodes can answer does not cover later commits.
func TestAbandonedAnnouncementIsRepeated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d := bootDeafWorld(t)
		d.commit()
		d.slow(10 * time.Millisecond)
		p := d.parts[0]
		ts := p.Clock().Now().Add(100 * time.Millisecond)
		d.to.Store(1<<2 | 1<<3) // in case the request arrives
		require.Error(t, p.AwaitVisible(contextWithin(t, time.Millisecond), ts))
		time.Sleep(10 * time.Millisecond)
		d.to.Store(0)
		require.NoError(t, p.AwaitVisible(contextWithin(t, time.Second), ts))
		require.True(t, d.beginsAbove(3, ts))
	})
}

// requireVisible requires that a transaction without an uncertainty interval reads a value, on each node.
func (w *world) requireVisible(key, want string) {
	w.t.Helper()
	for i := range w.Nodes() {
		tx := w.beginAt(w.client(i+1, txn.ClientOptions{}), 0, false)
		require.Equal(w.t, want, first(w.get(tx, key)), "%s at node %d", key, i+1)
		tx.Rollback(w.t.Context())
	}
}
