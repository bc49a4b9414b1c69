package cluster_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A node whose view is so old that all members of the meta group have changed finds it through the
// other nodes.
func TestFindMetaGroup(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		asked := func(members, others []consensus.NodeID) (list []consensus.NodeID) {
			for i := range 12 {
				n, ok := cluster.AlternateTarget(i, members, others)
				require.Equal(t, len(members)+len(others) > 0, ok)
				list = append(list, n)
			}
			slices.Sort(list)
			return slices.Compact(list)
		}
		require.Equal(t, []consensus.NodeID{0}, asked(nil, nil))
		require.Equal(t, []consensus.NodeID{1, 2}, asked([]consensus.NodeID{1, 2}, nil))
		require.Equal(t, []consensus.NodeID{3, 4}, asked(nil, []consensus.NodeID{3, 4}))
		require.Equal(t, []consensus.NodeID{1, 2, 3, 4, 5}, asked([]consensus.NodeID{1, 2}, []consensus.NodeID{3, 4, 5}))
		require.Equal(t, []consensus.NodeID{1, 2, 3, 4}, asked([]consensus.NodeID{1, 2, 3}, []consensus.NodeID{4}))

		l := newCluster(t, 7, fastDetection)
		strangers := 0
		for _, n := range l.Nodes() {
			if _, err := n.Host().Machine(1); err == nil {
				continue
			}
			strangers++
			for i := range 12 {
				to, ok := n.MetaGroupTarget(i)
				require.True(t, ok)
				require.NotEqual(t, n.ID(), to, "the node has no replica of the meta group")
			}
		}
		require.Positive(t, strangers)
	})
}

const viewFile = "node/cluster.book"

// A node stores a new address without the usual delay. After a restart it may need it to find the meta group.
func TestViewIsStoredWhenAddressAppears(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		l := newCluster(t, 1, withFirstNode(func(o *cluster.Options) { o.FS = fs }))
		for i := 2; i <= 3; i++ {
			require.NoError(t, l.Add(within(t, time.Minute)))
			time.Sleep(100 * time.Millisecond) // well below the usual delay
			stored := readStoredView(t, fs)
			added, ok := stored.Node(l.Node(i).ID())
			require.True(t, ok, "node %d", i)
			require.Equal(t, l.Node(i).Address(), added.Address)
		}
	})
}

// In a larger cluster a node stores at once only what it needs to find the meta group. Other joins cost it no write each.
func TestViewIsNotStoredForEachJoin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var writes atomic.Int64
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.HasPrefix(op.Path, viewFile) {
				writes.Add(1)
			}
			return nil
		}))
		l := newCluster(t, 6, withFirstNode(func(o *cluster.Options) { o.FS = fs }))
		time.Sleep(100 * time.Millisecond) // well below the usual delay
		stored := readStoredView(t, fs)
		sh, _ := stored.Shard(meta.MetaShard)
		require.Len(t, sh.Members, 5)

		before, began := writes.Load(), time.Now()
		for range 10 {
			require.NoError(t, l.Add(within(t, time.Minute)))
			time.Sleep(20 * time.Millisecond) // so that the first node sees each join by itself
		}
		require.LessOrEqual(t, writes.Load()-before, 1+int64(time.Since(began)/time.Second))
	})
}

// readStoredView returns the view that a node has stored in its file system.
func readStoredView(t *testing.T, fs vfs.FS) *meta.State {
	t.Helper()
	text, err := readTestFile(fs, viewFile)
	require.NoError(t, err)
	d, err := meta.ParseDelta([]byte(text))
	require.NoError(t, err)
	stored, err := new(meta.State).Follow(d)
	require.NoError(t, err)
	return stored
}

func withFirstNode(change func(*cluster.Options)) func(*cluster.LocalOptions) {
	return func(o *cluster.LocalOptions) {
		o.Node = func(i int, o *cluster.Options) {
			if i == 1 {
				change(o)
			}
		}
	}
}

// decommissionFromMetaGroup returns when a node has destroyed its replica of the meta group.
func decommissionFromMetaGroup(t *testing.T, n *cluster.Node) {
	t.Helper()
	require.NoError(t, n.Decommission(within(t, time.Minute), n.ID()))
	require.Eventually(t, func() bool { return len(n.Host().Groups()) == 0 }, time.Minute, 10*time.Millisecond)
}

// The first node restarts without a replica of the meta group. Its stored view has no other node, or only one that is down.
func TestRestartFindsMetaGroupByJoinAddress(t *testing.T) {
	for stored := 1; stored <= 2; stored++ {
		virtualtime.Run(t, fmt.Sprint(stored, " stored"), func(t *testing.T) {
			fs := vfs.NewMem()
			var join []string
			l := newCluster(t, stored, withFirstNode(func(o *cluster.Options) {
				if o.FS = fs; join != nil {
					o.Init, o.Join = 0, join
				}
			}))
			time.Sleep(2 * time.Second) // the view is stored
			old, err := readTestFile(fs, viewFile)
			require.NoError(t, err)
			ctx := within(t, time.Minute)
			require.NoError(t, l.Add(ctx))
			await(t, l, "the new node", allLive(stored+1))
			for i := stored; i >= 1; i-- {
				decommissionFromMetaGroup(t, l.Node(i))
				l.Crash(i)
			}
			require.NoError(t, writeTestFile(fs, viewFile, old))
			join = []string{l.Node(stored + 1).Address()}
			require.NoError(t, l.Start(ctx, 1))
			require.NoError(t, l.Node(1).Joined(ctx))
		})
	}
}

// A groupFilter drops the Raft messages of a shard to the node in deaf.
type groupFilter struct {
	transport.Transport
	shard meta.ShardID
	deaf  *atomic.Uint64
}

func (f groupFilter) Send(to consensus.NodeID, c transport.Class, list []transport.Message) {
	if uint64(to) == f.deaf.Load() {
		list = slices.DeleteFunc(slices.Clone(list), func(m transport.Message) bool { return uint64(m.Group) == uint64(f.shard) })
	}
	f.Transport.Send(to, c, list)
}

// A replica of the meta group misses its removal, and still follows a leader that has left the group too. Its node
// reaches the new leader all the same.
func TestRemovedMetaReplicaDoesNotHideLeader(t *testing.T) {
	for follower := 2; follower <= 3; follower++ { // before and after the new leader in the order of attempts
		virtualtime.Run(t, strconv.Itoa(follower), func(t *testing.T) {
			var deaf atomic.Uint64
			l := newCluster(t, 3, func(o *cluster.LocalOptions) {
				o.Node = func(i int, o *cluster.Options) {
					withCertificateID(i, o)
					neverDead(i, o)
					o.Wire = wrappingWire{o.Wire, func(tr transport.Transport) transport.Transport { return groupFilter{tr, meta.MetaShard, &deaf} }}
				}
			})
			former, n, g := l.Node(1), l.Node(follower), consensus.GroupID(meta.MetaShard)
			moveLeader(t, l, meta.MetaShard, former)
			require.Eventually(t, func() bool { // then it expects no message of its leader
				st, err := n.Host().Status(g)
				return err == nil && st.Asleep
			}, time.Minute, 10*time.Millisecond)
			deaf.Store(uint64(n.ID()))
			require.NoError(t, former.Decommission(within(t, time.Minute), n.ID()))
			decommissionFromMetaGroup(t, former)
			time.Sleep(2 * time.Second) // until heartbeats to the former leader no longer count

			require.Equal(t, former.ID(), n.Host().Leader(g).Node)
			_, age := n.View()
			require.Less(t, age, time.Second, "heartbeats confirm the view")
			ctx := within(t, 5*time.Second)
			_, err := n.Propose(ctx, &meta.Join{Cluster: 1, Request: 1000, Node: 9, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}})
			require.NoError(t, err)
			_, err = n.Latest(ctx)
			require.NoError(t, err)
			_, err = n.Await(ctx, hasCondition(9, meta.Joining))
			require.NoError(t, err)
			require.Equal(t, former.ID(), n.Host().Leader(g).Node)
		})
	}
}

// The leader of the meta group drops out of it, but still answers calls. A node without a replica finds the new leader,
// although the former one names none.
func TestFormerMetaLeaderThatKnowsNoSuccessor(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var deaf atomic.Uint64
		l := newCluster(t, 6, func(o *cluster.LocalOptions) {
			o.Node = func(i int, o *cluster.Options) {
				neverDead(i, o)
				o.Wire = wrappingWire{o.Wire, func(tr transport.Transport) transport.Transport { return groupFilter{tr, meta.MetaShard, &deaf} }}
			}
		})
		await(t, l, "all replicas", isStable)
		var members []*cluster.Node
		var outsider *cluster.Node
		for i := 1; i <= 6; i++ {
			if _, err := l.Node(i).Host().Status(consensus.GroupID(meta.MetaShard)); err == nil {
				members = append(members, l.Node(i))
			} else {
				outsider = l.Node(i)
			}
		}
		require.NotNil(t, outsider)
		former := members[0]
		moveLeader(t, l, meta.MetaShard, former)
		time.Sleep(2 * time.Second) // until the outsider sends its heartbeats there
		deaf.Store(uint64(former.ID()))

		ctx := within(t, 20*time.Second)
		_, err := members[1].Propose(ctx, &meta.Join{Cluster: 1, Request: 1000, Node: 9, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}})
		require.NoError(t, err)
		_, err = outsider.Await(ctx, hasCondition(9, meta.Joining))
		require.NoError(t, err)
	})
}
