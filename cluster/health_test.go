package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// handOverLimit is the time within which a leader without progress must have handed over.
const handOverLimit = 15 * time.Second

// stayTime returns how long a test watches a leader that must not hand over.
func stayTime() time.Duration { return time.Duration(slowtest.Rounds(1, 4)) * handOverLimit }

// replyOfSize is a handler whose reply has a thousand times the size of its request.
func replyOfSize(_ context.Context, r *cluster.Request) ([]byte, error) {
	return make([]byte, 1000*len(r.Body)), nil
}

// A link that passes heartbeats and drops large packets must not keep a healthy majority from working, whichever messages are large.
func TestLeaderBehindWrongMTUIsReplaced(t *testing.T) {
	large := strings.Repeat("x", 4000)
	for name, c := range map[string]struct {
		in, out  bool // the directions that drop, as the leader sees them
		atLeader bool // the leader's own client has the first large message
		call     func(ctx context.Context, n *cluster.Node) error
	}{
		"entries":  {out: true, atLeader: true, call: func(ctx context.Context, n *cluster.Node) error { return write(ctx, n, "k", large) }},
		"requests": {in: true, call: func(ctx context.Context, n *cluster.Node) error { return write(ctx, n, "k", large) }},
		"replies": {out: true, call: func(ctx context.Context, n *cluster.Node) error {
			_, err := n.Call(ctx, "sized", "k", []byte("1234"))
			return err
		}},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := newCluster(t, 3, withNetworkDelay(map[string]cluster.Handler{"sized": replyOfSize}))
			leader, other := leaderAndFollower(t, l)
			narrow := transport.Link{Delay: time.Millisecond, MaxBytes: 1500}
			for _, n := range l.Nodes() {
				if n != leader && c.in {
					l.Network().SetLink(n.ID(), leader.ID(), narrow)
				}
				if n != leader && c.out {
					l.Network().SetLink(leader.ID(), n.ID(), narrow)
				}
			}
			ctx := within(t, handOverLimit)
			if c.atLeader {
				require.Error(t, c.call(within(t, 5*time.Second), leader))
			}
			for c.call(ctx, other) != nil {
				require.NoError(t, ctx.Err())
			}
			for _, from := range l.Nodes() {
				for _, to := range l.Nodes() {
					l.Network().SetLink(from.ID(), to.ID(), transport.Link{Delay: time.Millisecond})
				}
			}
			time.Sleep(5 * time.Second) // virtual time, for the probes to find the link whole
			require.NoError(t, c.call(within(t, time.Second), leader))
			require.Empty(t, problemsOf(t, other))
		})
	}
}

// A call that is slow for another reason, such as a lock, costs a few probes and no leadership.
func TestProbeOfHealthyLinkChangesNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const wait = 30 * time.Second
		l := newCluster(t, 3, withNetworkDelay(map[string]cluster.Handler{"wait": func(context.Context, *cluster.Request) ([]byte, error) {
			time.Sleep(wait) // a call that is slow on a healthy link
			return nil, nil
		}}))
		_, other := leaderAndFollower(t, l)
		sent := func() uint64 { return other.Traffic().Out[transport.Control].Bytes }
		before, elected := sent(), countElections(l)
		time.Sleep(wait) // as long as the call, to count the bytes of an idle node
		idle := sent() - before
		_, err := other.Call(within(t, 2*wait), "wait", "k", nil)
		require.NoError(t, err)
		require.Equal(t, elected, countElections(l))
		require.InDelta(t, 200<<10, sent()-before-2*idle, 120<<10)
	})
}

func countElections(l *cluster.Local) (n uint64) {
	for _, node := range l.Nodes() {
		n += node.Host().Stats().Elections
	}
	return n
}

// problemsOf returns what the status of a node says about all nodes and shards.
func problemsOf(t *testing.T, n *cluster.Node) (list []string) {
	s := n.Status(within(t, time.Second))
	for _, node := range s.Nodes {
		if !node.Answers {
			list = append(list, fmt.Sprintf("%d: silent", node.ID))
			continue
		}
		for _, p := range node.Health.Problems {
			list = append(list, fmt.Sprintf("%d: %s", node.ID, p))
		}
		for _, other := range node.Health.Unreachable {
			list = append(list, fmt.Sprintf("%d: misses %d", node.ID, other))
		}
	}
	for _, sh := range s.Shards {
		for _, node := range sh.Lagging {
			list = append(list, fmt.Sprintf("%d: lags", node))
		}
	}
	return list
}

// A slowCluster has one shard. Its logs, stores and links can be slowed down.
type slowCluster struct {
	*cluster.Local
	t      *testing.T
	shard  meta.ShardID
	delays [3]atomic.Int64 // of syncs
	// applyDelay, if set, returns that of a node's applies.
	applyDelay atomic.Pointer[func(node int) time.Duration]
}

type slowStores struct {
	shard.Stores
	delay func() time.Duration
}

func (s slowStores) Store(id meta.ShardID) (shard.Store, error) {
	store, err := s.Stores.Store(id)
	return slowStore{store, s.delay}, err
}

type slowStore struct {
	shard.Store
	delay func() time.Duration
}

func (s slowStore) Apply(b *consensus.Batch, results []consensus.Result) error {
	time.Sleep(s.delay()) // the fault: a slow apply
	return s.Store.Apply(b, results)
}

func newSlowCluster(t *testing.T) *slowCluster {
	c := &slowCluster{t: t}
	c.Local = newCluster(t, 3, func(o *cluster.LocalOptions) {
		withNetworkDelay(nil)(o)
		configure := o.Node
		o.Pool.Workers = 16 // so that the slow node does not hold up the others
		o.Node = func(i int, o *cluster.Options) {
			configure(i, o)
			open := o.Stores
			o.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
				s, err := open(fs, dir)
				return slowStores{s, func() (d time.Duration) {
					if delay := c.applyDelay.Load(); delay != nil {
						d = (*delay)(i)
					}
					return d
				}}, err
			}
		}
		o.FS = func(i int) (vfs.FS, string) {
			return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileSyncData && strings.Contains(op.Path, "log") {
					time.Sleep(time.Duration(c.delays[i-1].Load())) // the fault: a slow sync
				}
				return nil
			})), "node"
		}
	})
	c.shard = createSingleShard(t, c.Local)
	moveLeader(t, c.Local, c.shard, c.Node(1))
	return c
}

func (c *slowCluster) slowDown(milliseconds ...time.Duration) {
	for i, d := range milliseconds {
		c.delays[i].Store(int64(d * time.Millisecond))
	}
}

// delayLinks sets the delay of all links of a node, in both directions.
func (c *slowCluster) delayLinks(node consensus.NodeID, d time.Duration) {
	for _, other := range c.Nodes() {
		c.Network().SetLink(node, other.ID(), transport.Link{Delay: d})
		c.Network().SetLink(other.ID(), node, transport.Link{Delay: d})
	}
}

// writeFor writes ten times per second of virtual time for d, and returns the leaders that it has seen, in order.
func (c *slowCluster) writeFor(d time.Duration) (leaders []consensus.NodeID) {
	for began := time.Now(); time.Since(began) < d; time.Sleep(100 * time.Millisecond) {
		require.NoError(c.t, write(within(c.t, 10*time.Second), c.Node(3), "k", "v"))
		if id := leaderID(c.Local, c.shard); id != 0 {
			leaders = slices.Compact(append(leaders, id))
		}
	}
	return leaders
}

func TestLeaderWithSlowDiskHandsOver(t *testing.T) {
	for _, delays := range [][]time.Duration{{300, 0, 0}, {60, 5, 5}, {900, 100, 100}} {
		virtualtime.Run(t, fmt.Sprintf("%d", delays), func(t *testing.T) {
			c := newSlowCluster(t)
			c.slowDown(delays...)
			leaders := c.writeFor(handOverLimit)
			require.Len(t, leaders, 2)
			require.Equal(t, leaders[1:], c.writeFor(2*stayTime()))
			require.Contains(t, problemsOf(t, c.Node(2)), fmt.Sprintf("1: its disk is slow: a sync takes %dms", delays[0]))
			c.slowDown(0, 0, 0)
			c.writeFor(10 * time.Second)
			require.Empty(t, problemsOf(t, c.Node(2)))
		})
	}
}

func TestLeaderWithSlowLinkOrApplyHandsOver(t *testing.T) {
	for problem, slowDown := range map[string]func(*slowCluster){
		"its network is slow: a round trip takes 10": func(c *slowCluster) { c.delayLinks(1, 51*time.Millisecond) },
		"it applies its log slowly: a batch takes 80ms": func(c *slowCluster) {
			c.applyDelay.Store(new(func(node int) time.Duration { return map[int]time.Duration{1: 80 * time.Millisecond}[node] }))
		},
	} {
		virtualtime.Run(t, problem, func(t *testing.T) {
			c := newSlowCluster(t)
			slowDown(c)
			leaders := c.writeFor(handOverLimit)
			require.Len(t, leaders, 2)
			require.Equal(t, leaders[1:], c.writeFor(2*stayTime()))
			require.Contains(t, strings.Join(problemsOf(t, c.Node(2)), "\n"), "1: "+problem)
		})
	}
}

func TestLeaderStaysIfAllLinksOrOneFollowerAreSlow(t *testing.T) {
	for _, nodes := range [][]consensus.NodeID{{1, 2, 3}, {2}, {1, 2}} {
		virtualtime.Run(t, fmt.Sprint(nodes), func(t *testing.T) {
			c := newSlowCluster(t)
			for _, node := range nodes {
				c.delayLinks(node, 50*time.Millisecond)
			}
			require.Equal(t, []consensus.NodeID{1}, c.writeFor(stayTime()))
		})
	}
}

// If leading is what makes a node slow, the leadership moves only to nodes that have not been slow within a minute.
func TestLeadershipDoesNotGoRound(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newSlowCluster(t)
		c.applyDelay.Store(new(func(node int) (d time.Duration) {
			if n := c.Node(node); n.Host().Leader(consensus.GroupID(c.shard)).Node == n.ID() {
				d = 80 * time.Millisecond
			}
			return d
		}))
		require.ElementsMatch(t, []consensus.NodeID{1, 2, 3}, c.writeFor(time.Minute))
	})
}

func TestLeaderStaysWithoutFasterQuorum(t *testing.T) {
	for _, delays := range [][]time.Duration{{300, 300, 300}, {300, 100, 200}, {300, 300, 0}, {30, 0, 0}} {
		virtualtime.Run(t, fmt.Sprintf("%d", delays), func(t *testing.T) {
			c := newSlowCluster(t)
			c.slowDown(delays...)
			require.Equal(t, []consensus.NodeID{1}, c.writeFor(stayTime()))
		})
	}
}

func TestStatusShowsLaggingFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newSlowCluster(t)
		c.slowDown(0, 1500, 0)
		c.writeFor(time.Second)
		require.Contains(t, problemsOf(t, c.Node(3)), fmt.Sprintf("%d: lags", c.Node(2).ID())) // IDs follow the order of joining
	})
}

func TestStatusShowsBrokenLinkAndProblemsOfUpperLayers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withNetworkDelay(nil))
		createSingleShard(t, l)
		a, b := l.Node(2), l.Node(3)
		require.Empty(t, problemsOf(t, l.Node(1)))
		l.Node(1).OnHealth(func(h *cluster.Health) { h.Problems = append(h.Problems, "trouble") })
		l.Network().Cut(a.ID(), b.ID())
		l.Network().Cut(b.ID(), a.ID())
		time.Sleep(5 * time.Second) // virtual time, for the nodes to report the silence
		require.ElementsMatch(t, []string{"1: trouble", fmt.Sprintf("%d: misses %d", a.ID(), b.ID()), fmt.Sprintf("%d: misses %d", b.ID(), a.ID())}, problemsOf(t, l.Node(1)))
	})
}
