package cluster_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// newCluster starts a cluster for a test, and waits until the meta group has all its voters.
func newCluster(t testing.TB, nodes int, change func(*cluster.LocalOptions)) *cluster.Local {
	t.Helper()
	l := newGrowingCluster(t, nodes, change)
	await(t, l, "the meta group", isStable)
	return l
}

// newGrowingCluster returns as soon as all nodes are live.
func newGrowingCluster(t testing.TB, nodes int, change func(*cluster.LocalOptions)) *cluster.Local {
	t.Helper()
	var o cluster.LocalOptions
	if change != nil {
		change(&o)
	}
	inner := o.Node
	o.Node = func(i int, o *cluster.Options) {
		o.Services = map[string]cluster.Handler{"do": handleCommand, "get": handleGet}
		if inner != nil {
			inner(i, o)
		}
	}
	l, err := cluster.NewLocal(within(t, time.Minute), nodes, o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	await(t, l, "all nodes", allLive(nodes))
	return l
}

// startNode starts a single node outside of a Local.
func startNode(t testing.TB, change func(*cluster.Options)) (*cluster.Node, error) {
	pool, err := consensus.NewPool(consensus.PoolOptions{})
	require.NoError(t, err)
	o := cluster.Options{
		FS: vfs.NewMem(), Dir: "node", Pool: pool, Wire: &cluster.TCP{}, Stores: kvStores(func(m *kv.Machine) shard.Store { return m }),
	}
	change(&o)
	n, err := cluster.Start(within(t, 20*time.Second), o)
	t.Cleanup(func() {
		if n != nil {
			require.NoError(t, n.Close())
		}
		pool.Close()
	})
	return n, err
}

func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// await returns when the view of every running node satisfies ok.
func await(t testing.TB, l *cluster.Local, what string, ok func(*meta.State) bool) {
	t.Helper()
	for _, n := range l.Nodes() {
		_, err := n.Await(within(t, 20*time.Second), ok)
		if err != nil {
			logCluster(t, l)
		}
		require.NoError(t, err, "waiting for %s at node %d", what, n.ID())
	}
}

// logCluster logs the state of all replicas after a timeout.
func logCluster(t testing.TB, l *cluster.Local) {
	for _, n := range l.Nodes() {
		s, age := n.View()
		t.Logf("node %d, err %v, at index %d, %v old, %d nodes", n.ID(), n.Err(), s.Index, age, len(s.Nodes()))
		for _, g := range n.Host().Groups() {
			st, err := n.Host().Status(g)
			t.Logf("  %v asleep=%v config=%d joint=%v voters=%v learners=%v match=%v %v", st, st.Asleep, st.ConfigIndex, st.Joint, st.Voters, st.Learners, st.Match, err)
		}
	}
	s, _ := l.Nodes()[0].View()
	t.Log(s)
}

func allLive(count int) func(*meta.State) bool {
	return func(s *meta.State) bool {
		n := 0
		for _, node := range s.Nodes() {
			if node.Condition == meta.Live {
				n++
			}
		}
		return n == count
	}
}

func hasCondition(id consensus.NodeID, c meta.Condition) func(*meta.State) bool {
	return func(s *meta.State) bool {
		n, ok := s.Node(id)
		return ok && n.Condition == c
	}
}

// isStable reports whether all shards have the right number of replicas, on live nodes, and no move
// is under way.
func isStable(s *meta.State) bool {
	stay := 0
	for _, n := range s.Nodes() {
		if n.Condition != meta.Dead && !n.Draining {
			stay++
		}
	}
	if sh, ok := s.Shard(meta.MetaShard); !ok || len(sh.Members) != min(5, (stay-1)/2*2+1) {
		return false
	}
	for _, sh := range s.Shards() {
		if len(sh.Members) != sh.Want || sh.Version == 0 || sh.ID != meta.MetaShard && sh.Generation == 0 || sh.Into != 0 {
			return false
		}
		for _, m := range sh.Members {
			if n, ok := s.Node(m.Node); !ok || m.Learner || n.Condition == meta.Dead || n.Draining {
				return false
			}
		}
	}
	return len(s.Moves()) == 0
}

// createShards creates shards that cover all keys.
func createShards(t testing.TB, l *cluster.Local, shards int) []meta.ShardID {
	t.Helper()
	var ids []meta.ShardID
	key := func(i int) string {
		if i == 0 || i == shards {
			return ""
		}
		return fmt.Sprintf("%06d", i)
	}
	for i := range shards {
		id, err := l.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{Span: meta.Span{Start: key(i), End: key(i + 1)}})
		require.NoError(t, err)
		ids = append(ids, id)
	}
	return ids
}

// createSingleShard creates a shard for all keys.
func createSingleShard(t testing.TB, l *cluster.Local) meta.ShardID {
	id, err := l.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{})
	require.NoError(t, err)
	await(t, l, "the shard", func(s *meta.State) bool { return len(s.Shards()) == 2 && isStable(s) })
	return id
}

// fastDetection configures short intervals, so that failures are detected soon.
func fastDetection(o *cluster.LocalOptions) {
	o.Node = func(_ int, o *cluster.Options) {
		o.Interval = 20 * time.Millisecond
		o.Consensus = func(c *consensus.Options) { c.TickInterval = 20 * time.Millisecond }
	}
}

// fastLoadReports makes nodes report their loads often.
func fastLoadReports(o *cluster.LocalOptions) {
	o.Node = func(_ int, o *cluster.Options) { o.Interval, o.LoadWindow = 10*time.Millisecond, 100*time.Millisecond }
}

// slowHeartbeats configures intervals so long that no node is declared dead.
func slowHeartbeats(o *cluster.LocalOptions) {
	o.Node = func(_ int, o *cluster.Options) { o.Interval = time.Second }
}

// withNetworkDelay configures links with a small delay, so that calls can be in flight.
func withNetworkDelay(services map[string]cluster.Handler) func(*cluster.LocalOptions) {
	return func(o *cluster.LocalOptions) {
		o.Network.Default = transport.Link{Delay: 100 * time.Microsecond}
		o.Node = func(_ int, o *cluster.Options) {
			o.DeadAfter = time.Hour // no replica is replaced
			for name, h := range services {
				o.Services[name] = h
			}
		}
	}
}

// withLoadLinks adds links for clients that never pause. Their delay lets virtual time pass, and limits the clients' rate.
func withLoadLinks(change func(*cluster.LocalOptions)) func(*cluster.LocalOptions) {
	return func(o *cluster.LocalOptions) {
		if change != nil {
			change(o)
		}
		o.Network.Default = transport.Link{Delay: 500 * time.Microsecond, Jitter: 500 * time.Microsecond}
	}
}

// isolate partitions a node from all others.
func isolate(l *cluster.Local, n *cluster.Node) {
	for _, other := range l.Nodes() {
		if other != n {
			l.Network().Cut(n.ID(), other.ID())
			l.Network().Cut(other.ID(), n.ID())
		}
	}
}

// leaderAndFollower returns the leader's node of a new shard for all keys, and another node.
func leaderAndFollower(t *testing.T, l *cluster.Local) (leader, other *cluster.Node) {
	id := createSingleShard(t, l)
	_, err := l.Node(1).Call(within(t, time.Minute), "get", "k", nil)
	require.NoError(t, err)
	leader, _ = leaderOf(l, id)
	for _, n := range l.Nodes() {
		if n != leader {
			other = n
		}
	}
	return leader, other
}

// loadProcessors runs busy goroutines, others per processor, until stop is called.
func loadProcessors(others int) (stop func()) {
	done := make(chan struct{})
	var work sync.WaitGroup
	for range others * runtime.GOMAXPROCS(0) {
		work.Go(func() {
			for n := 0; ; n++ {
				if n%(1<<20) == 0 {
					select {
					case <-done:
						return
					default:
					}
				}
			}
		})
	}
	return sync.OnceFunc(func() { close(done); work.Wait() })
}

// leaderOf returns the node that leads a shard, and a function that partitions it from the others.
func leaderOf(l *cluster.Local, id meta.ShardID) (leader *cluster.Node, cut func()) {
	var others []consensus.NodeID
	for _, n := range l.Nodes() {
		if n.Host().Leader(consensus.GroupID(id)).Node == n.ID() {
			leader = n
		} else {
			others = append(others, n.ID())
		}
	}
	return leader, func() { l.Network().Partition([]consensus.NodeID{leader.ID()}, others) }
}

// leaderID returns the node that leads a shard, 0 if none does.
func leaderID(l *cluster.Local, id meta.ShardID) consensus.NodeID {
	if leader, _ := leaderOf(l, id); leader != nil {
		return leader.ID()
	}
	return 0
}

// moveLeader transfers the leadership of a shard to a node.
func moveLeader(t *testing.T, l *cluster.Local, id meta.ShardID, to *cluster.Node) {
	t.Helper()
	g := consensus.GroupID(id)
	require.Eventually(t, func() bool {
		leader, _ := leaderOf(l, id)
		if leader == nil || leader == to {
			return leader == to
		}
		if st, err := to.Host().Status(g); err == nil {
			_ = leader.Host().Transfer(within(t, time.Second), g, st.Replica)
		}
		return false
	}, time.Minute, 10*time.Millisecond)
}

// findFollower returns a node that leads neither of the two shards nor the meta group.
func findFollower(t *testing.T, l *cluster.Local, a, b meta.ShardID) int {
	t.Helper()
	var at int
	require.Eventually(t, func() bool {
		for i, n := range l.Nodes() {
			leads := false
			for _, id := range []meta.ShardID{meta.MetaShard, a, b} {
				leads = leads || n.Host().Leader(consensus.GroupID(id)).Node == n.ID()
			}
			if !leads {
				at = i + 1
				return true
			}
			for _, id := range []meta.ShardID{a, b} { // move all leaders to the first node
				if g := consensus.GroupID(id); n.Host().Leader(g).Node == n.ID() && i > 0 {
					st, _ := l.Node(1).Host().Status(g)
					_ = n.Host().Transfer(within(t, time.Second), g, st.Replica)
				}
			}
		}
		return false
	}, time.Minute, 10*time.Millisecond)
	return at
}

// shardHeaders returns the headers of a shard's replicas on all running nodes.
func shardHeaders(l *cluster.Local, id meta.ShardID) (list []*shard.Header) {
	for _, n := range l.Nodes() {
		if r, err := n.Replica(id); err == nil {
			list = append(list, r.Header())
		}
	}
	return list
}

// countLeaders returns how many of the shards each node leads.
func countLeaders(l *cluster.Local, ids []meta.ShardID) map[consensus.NodeID]int {
	count := map[consensus.NodeID]int{}
	for _, n := range l.Nodes() {
		for _, id := range ids {
			if r, err := n.Replica(id); err == nil && r.Leads() {
				count[n.ID()]++
			}
		}
	}
	return count
}

// A wrappingWire passes the transports that it opens through wrap.
type wrappingWire struct {
	cluster.Wire
	wrap func(transport.Transport) transport.Transport
}

func (w wrappingWire) Open(id uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	tr, address, err := w.Wire.Open(id, node, resolve)
	if err != nil {
		return nil, "", err
	}
	return w.wrap(tr), address, nil
}
