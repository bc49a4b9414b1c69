package txn_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// contextWithin returns a context of the test with a timeout.
func contextWithin(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// byMode returns the size of a random test: quick, or full in the standard mode.
func byMode[T any](quick, full T) T {
	if harness.CurrentMode() == harness.ModeStandard {
		return full
	}
	return quick
}

// runLength returns how long a random workload runs, in virtual time.
func runLength(full time.Duration) time.Duration {
	if testing.Short() || raceEnabled {
		return byMode(1500*time.Millisecond, full)
	}
	return byMode(time.Duration(slowtest.Rounds(1500, 4000))*time.Millisecond, full)
}

// crowdedNodes returns the size of a cluster in which most nodes have no replica of a shard.
func crowdedNodes() int {
	if testing.Short() || raceEnabled {
		return 5
	}
	return byMode(slowtest.Rounds(7, 20), 20)
}

// loadLink is the link for clients that never pause. Its delay lets virtual time pass, and limits their rate.
var loadLink = transport.Link{Delay: time.Millisecond, Jitter: time.Millisecond}

// largeMemTables spares a test of large transactions the compactions, which would take most of its time.
func largeMemTables(_ int, o *txn.Options) { o.Store.MemTableBytes = 64 << 20 }

// A world is a cluster whose nodes run transactions.
type world struct {
	*cluster.Local
	t     testing.TB
	parts []*txn.Participant // participant of node i at index i-1
	ids   []meta.ShardID
	seq   uint64 // number of the last transaction without a coordinator
}

// worldOptions configures a world.
type worldOptions struct {
	nodes, shards int
	local         cluster.LocalOptions
	participant   func(node int, o *txn.Options)
	joined        func(node int, o *cluster.Options) // called after Participant.Join
}

// boot boots a cluster whose shards begin at keys of two digits: 10 shards begin at "", "10", "20"
// and so on.
func boot(t testing.TB, o worldOptions) *world {
	t.Helper()
	w := startNodes(t, o)
	w.create(o.shards)
	w.awaitStanding()
	return w
}

// awaitStanding gives the nodes time for another comparison of clocks. One that has met a peer before its view showed it as live has an
// uncertainty interval until then. With a wrong clock it keeps that.
func (w *world) awaitStanding() {
	isOut := func(p *txn.Participant) bool { return p != nil && !txn.IsInStanding(p) }
	for began := time.Now(); slices.ContainsFunc(w.parts, isOut) && time.Since(began) < 300*time.Millisecond; {
		time.Sleep(5 * time.Millisecond) // no event tells of the next comparison
	}
}

// startNodes starts the nodes of a world without shards. The meta group is still growing when it returns.
func startNodes(t testing.TB, o worldOptions) *world {
	t.Helper()
	w := &world{t: t, parts: make([]*txn.Participant, cluster.MaxLocal)}
	inner := o.local.Node
	o.local.Node = func(i int, c *cluster.Options) {
		if inner != nil {
			inner(i, c)
		}
		var po txn.Options
		po.Store.MemTableBytes = 1 << 20
		if _, isTest := t.(*testing.T); isTest { // large, tiny and off
			po.Store.RowCacheBytes = []int64{0, 2 << 10, -1}[(i-1)%3]
		}
		if o.participant != nil {
			o.participant(i, &po)
		}
		if po.Clock == nil {
			clock, err := hlc.NewClock(steadyClock, 0)
			require.NoError(t, err)
			po.Clock = clock
		}
		p, err := txn.NewParticipant(po)
		require.NoError(t, err)
		p.Join(c)
		if o.joined != nil {
			o.joined(i, c)
		}
		w.parts[i-1] = p
	}
	l, err := cluster.NewLocal(contextWithin(t, time.Minute), o.nodes, o.local)
	require.NoError(t, err)
	w.Local = l
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		for _, p := range w.parts {
			if p != nil {
				p.Close()
			}
		}
	})
	for i := range o.nodes {
		w.parts[i].Serve(l.Node(i + 1))
	}
	return w
}

var began = time.Now()

// steadyClock is a wall clock that is never set. The machine's clock might be set during a test, and its
// nodes would be fenced for a while.
func steadyClock() time.Time { return began.Add(time.Since(began)) }

// create creates the shards, and waits until all replicas exist.
func (w *world) create(n int) {
	for i := range n {
		var s cluster.ShardSpec
		if len(w.Nodes()) == 1 {
			s.Want = 1
		}
		if i > 0 {
			s.Span.Start = fmt.Sprintf("%02d", 100*i/n)
		}
		if i < n-1 {
			s.Span.End = fmt.Sprintf("%02d", 100*(i+1)/n)
		}
		id, err := w.Node(1).CreateShard(contextWithin(w.t, time.Minute), s)
		require.NoError(w.t, err)
		w.ids = append(w.ids, id)
	}
	for _, node := range w.Nodes() {
		_, err := node.Await(contextWithin(w.t, time.Minute), func(s *meta.State) bool {
			for _, sh := range s.Shards() {
				if len(sh.Members) != sh.Want || slices.ContainsFunc(sh.Members, func(m meta.Member) bool { return m.Learner }) ||
					sh.Version == 0 || sh.ID != meta.MetaShard && sh.Generation == 0 {
					return false
				}
			}
			// The meta group wants one replica until the rebalancer has seen the other nodes.
			group, ok := s.Shard(meta.MetaShard)
			return ok && group.Want == min(5, (len(w.Nodes())-1)/2*2+1) && len(s.Shards()) == n+1
		})
		if err != nil {
			w.dump()
		}
		require.NoError(w.t, err)
	}
}

// slow delays every link by half of a round trip. Nodes boot without the delay, to save time.
func (w *world) slow(rtt time.Duration) {
	for _, from := range w.Nodes() {
		for _, to := range w.Nodes() {
			if from != to {
				w.Network().SetLink(from.ID(), to.ID(), transport.Link{Delay: rtt / 2})
			}
		}
	}
}

// client returns a client on a node.
func (w *world) client(i int, o txn.ClientOptions) *txn.Client {
	w.t.Helper()
	c, err := txn.NewClient(w.Node(i), w.parts[i-1], o)
	require.NoError(w.t, err)
	return c
}

// dump logs the state of a world that hangs.
func (w *world) dump() {
	for i := range w.Dirs() {
		n := w.Node(i + 1)
		if n == nil {
			w.t.Logf("node %d is down", i+1)
			continue
		}
		w.t.Logf("node %d: %v\n%s", n.ID(), n.Err(), w.parts[i].Dump())
		for _, g := range n.Host().Groups() {
			if st, err := n.Host().Status(g); err == nil {
				w.t.Logf("   %+v", st)
			}
		}
	}
	s, _ := w.Node(1).View()
	for _, sh := range s.Shards() {
		w.t.Logf("%+v", sh)
	}
	for _, m := range s.Moves() {
		w.t.Logf("%+v", m)
	}
}

// activeIntents returns the number of intents in the shards that have an active leaseholder, and the number
// of those shards.
func (w *world) activeIntents() (count, led int) {
	for i := range w.Dirs() {
		if w.Node(i+1) != nil {
			n, l := w.parts[i].Intents()
			count, led = count+n, led+l
		}
	}
	return count, led
}

// intents returns the number of intents in all shards.
func (w *world) intents() int {
	n, _ := w.activeIntents()
	return n
}
