package cluster_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// pausingInterval is the interval of a pausingCluster. With 12 nodes a heartbeat comes every 3 s.
const pausingInterval = 500 * time.Millisecond

// pausingCluster returns an idle cluster whose options permit long pauses. Node 1 leads the meta group.
func pausingCluster(t *testing.T, nodes int) *cluster.Local {
	t.Helper()
	l := newNumberedCluster(t, nodes, func(_ int, o *cluster.Options) {
		o.Interval, o.DeadAfter, o.LoadWindow = pausingInterval, time.Minute, time.Minute
		o.Consensus = func(c *consensus.Options) {
			c.TickInterval, c.LeaseDuration = 100*time.Millisecond, 400*time.Millisecond
		}
	})
	moveLeader(t, l, meta.MetaShard, l.Node(1))
	time.Sleep(15 * time.Second) // the failure detector begins with a period of grace
	return l
}

// callsDuring returns the most calls that a node has served while fn ran, of some services or of all.
func callsDuring(l *cluster.Local, fn func(), services ...string) int {
	nodes := l.Nodes()
	served := func(n *cluster.Node) (sum int) {
		for service, calls := range n.ServedCalls() {
			if len(services) == 0 || slices.Contains(services, service) {
				sum += int(calls)
			}
		}
		return sum
	}
	calls := make([]int, len(nodes))
	for i, n := range nodes {
		calls[i] = -served(n)
	}
	fn()
	for i, n := range nodes {
		calls[i] += served(n)
	}
	return slices.Max(calls)
}

// No idle node of 50 serves more calls than the busiest of six.
func TestIdleCallsDoNotGrowWithTheCluster(t *testing.T) {
	t.Parallel()
	span := time.Duration(slowtest.Rounds(1, 5)) * time.Minute
	busiest := func(nodes int) (calls int) {
		synctest.Test(t, func(t *testing.T) {
			calls = callsDuring(pausingCluster(t, nodes), func() { time.Sleep(span) })
		})
		return calls
	}
	require.LessOrEqual(t, busiest(50), busiest(6))
}

// nodesOutsideMetaGroup returns the nodes without a replica of the meta group.
func nodesOutsideMetaGroup(l *cluster.Local) []*cluster.Node {
	s, _ := l.Node(1).View()
	sh, _ := s.Shard(meta.MetaShard)
	return slices.DeleteFunc(l.Nodes(), func(n *cluster.Node) bool {
		_, isMember := sh.On(n.ID())
		return isMember
	})
}

// moveMetaLeaderAway makes another node than the first lead the meta group, and returns it.
func moveMetaLeaderAway(t *testing.T, l *cluster.Local) consensus.NodeID {
	t.Helper()
	s, _ := l.Node(1).View()
	sh, _ := s.Shard(meta.MetaShard)
	next := sh.Members[slices.IndexFunc(sh.Members, func(m meta.Member) bool { return m.Node != 1 })].Node
	moveLeader(t, l, meta.MetaShard, l.Node(int(next)))
	return next
}

// awaitPause returns just after a node's heartbeat, at the start of its pause.
func awaitPause(t *testing.T, n *cluster.Node) {
	t.Helper()
	require.Eventually(t, func() bool {
		_, age := n.View()
		return age < 50*time.Millisecond
	}, time.Minute, 10*time.Millisecond)
}

// A node that fails at the start of its pause is suspect before that ends if it has peers, and otherwise afterwards.
func TestFailureDuringPause(t *testing.T) {
	t.Parallel()
	const period = 3 * time.Second
	timeToSuspect := func(hasPeers bool) (took time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			l := pausingCluster(t, 12)
			others := nodesOutsideMetaGroup(l)
			if hasPeers {
				on := []consensus.NodeID{others[0].ID(), others[1].ID(), others[2].ID()}
				_, err := l.Node(1).Propose(within(t, time.Minute), &meta.Create{Request: 1, Want: 3, Nodes: on})
				require.NoError(t, err)
				time.Sleep(2 * period)
			}
			victim := others[0].ID()
			awaitPause(t, others[0])
			began := time.Now()
			l.Crash(int(victim))
			s, err := l.Node(1).Await(within(t, time.Minute), hasCondition(victim, meta.Suspect))
			require.NoError(t, err)
			took = time.Since(began)
			for _, n := range s.Nodes() {
				require.Equal(t, n.ID != victim, n.Condition == meta.Live, "node %d", n.ID)
			}
			_, err = l.Node(1).Await(within(t, 2*time.Minute), hasCondition(victim, meta.Dead))
			require.NoError(t, err)
		})
		return took
	}
	require.Less(t, timeToSuspect(true), period)
	require.Less(t, timeToSuspect(false), 2*period)
}

// A new leader of the meta group has not heard of the pauses. It probes no node for them.
func TestNewLeaderExpectsPauses(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := pausingCluster(t, 12)
		require.Zero(t, callsDuring(l, func() {
			awaitPause(t, nodesOutsideMetaGroup(l)[0])
			moveMetaLeaderAway(t, l)
			time.Sleep(20 * time.Second)
		}, cluster.ServicePing))
	})
}

func TestViewIsConfirmedOnDemand(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := pausingCluster(t, 12)
		n := nodesOutsideMetaGroup(l)[0]
		ageAfterConfirmation := func() time.Duration {
			n.ConfirmView(within(t, time.Second), 100*time.Millisecond)
			_, age := n.View()
			return age
		}
		awaitPause(t, n)
		time.Sleep(2 * pausingInterval)
		require.Less(t, ageAfterConfirmation(), 100*time.Millisecond)
		awaitPause(t, n)
		next := moveMetaLeaderAway(t, l)
		time.Sleep(2 * pausingInterval)
		require.Less(t, ageAfterConfirmation(), 100*time.Millisecond, "the node has not heard of the new leader")
		l.Network().Cut(n.ID(), next)
		time.Sleep(2 * pausingInterval)
		require.Greater(t, ageAfterConfirmation(), pausingInterval, "only the leader can confirm")
		time.Sleep(10 * pausingInterval) // of virtual time, beyond the pause
		began := time.Now()
		ageAfterConfirmation()
		require.Zero(t, time.Since(began), "once the regular heartbeats fail, a caller does not wait for another")
	})
}

// A node whose link to the leader breaks does not wait for the end of its long watch, but asks another node for changes.
func TestLongWatchEndsWithItsLink(t *testing.T) {
	t.Parallel()
	for name, confirms := range map[string]bool{"idle": false, "after a confirmation has given up": true} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := pausingCluster(t, 12)
			n := nodesOutsideMetaGroup(l)[0]
			learnOfShard := func(request uint64, span meta.Span) {
				created, err := l.Node(1).Propose(within(t, time.Minute), &meta.Create{Request: request, Span: span, Want: 1, Nodes: []consensus.NodeID{1}})
				require.NoError(t, err)
				_, err = n.Await(within(t, 8*time.Second), func(s *meta.State) bool {
					_, known := s.Shard(meta.ShardID(created.ID))
					return known
				})
				require.NoError(t, err)
			}
			learnOfShard(1, meta.Span{End: "m"}) // so that a watch has just begun
			time.Sleep(time.Second)              // of virtual time, until the node has sent that watch
			awaitPause(t, n)
			l.Network().Cut(1, n.ID())
			if confirms {
				time.Sleep(pausingInterval) // of virtual time, so that the view is too old
				n.ConfirmView(within(t, 10*time.Millisecond), 100*time.Millisecond)
			}
			learnOfShard(2, meta.Span{Start: "m"})
		})
	}
}

// Nodes do not answer a slow leader of the meta group with more heartbeats, which would keep it slow.
func TestSlowLeaderGetsFewHeartbeats(t *testing.T) {
	t.Parallel()
	const interval, intervals = 200 * time.Millisecond, 120
	for name, c := range map[string]struct {
		delay       time.Duration // of the replies to the nodes outside the meta group
		perInterval float64
	}{
		"prompt replies":           {0, 2},
		"replies within the pause": {700 * time.Millisecond, 2},
		"replies that time out":    {3 * time.Second, 3}, // without the wait for each reply it is almost 4
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := newNumberedCluster(t, 12, func(_ int, o *cluster.Options) {
				o.Interval, o.DeadAfter, o.LoadWindow = interval, time.Minute, time.Minute
			})
			moveLeader(t, l, meta.MetaShard, l.Node(1))
			time.Sleep(15 * time.Second) // the failure detector begins with a period of grace
			for _, n := range nodesOutsideMetaGroup(l) {
				l.Network().SetLink(1, n.ID(), transport.Link{Delay: c.delay})
			}
			beats := callsDuring(l, func() { time.Sleep(intervals * interval) }, cluster.ServiceHeartbeat)
			require.LessOrEqual(t, float64(beats)/intervals, c.perInterval)
		})
	}
}
