package cluster_test

import (
	"fmt"
	"strings"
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
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// kvStores returns stores with machines of package kv, wrapped by wrap.
func kvStores(wrap func(*kv.Machine) shard.Store) func(vfs.FS, string) (shard.Stores, error) {
	return func(fs vfs.FS, dir string) (shard.Stores, error) {
		return shard.IndependentStores(func(id meta.ShardID) (shard.Store, error) {
			m, err := kv.New(kv.Options{FS: fs, Dir: fs.PathJoin(dir, fmt.Sprint(id))})
			return wrap(m), err
		}), nil
	}
}

// Invalid options are refused before anything changes, with an error that says what to do.
func TestInvalidOptions(t *testing.T) {
	t.Parallel()
	l := newCluster(t, 3, func(o *cluster.LocalOptions) { o.TCP = true })
	members := []string{l.Node(2).Address()}
	for _, c := range []struct {
		what   string
		change func(*cluster.Options)
		says   string
	}{
		{"neither", func(*cluster.Options) {}, "expected Init, to create a cluster, or Join"},
		{"both", func(o *cluster.Options) { o.Init, o.Join = 7, members }, "expected one of them"},
		{"no directory", func(o *cluster.Options) { o.Dir = "" }, "FS and Dir are required"},
		{"no wire", func(o *cluster.Options) { o.Wire = nil }, "Wire and Pool are required"},
		{"no stores", func(o *cluster.Options) { o.Stores = nil }, "Stores is required"},
		{"interval", func(o *cluster.Options) { o.Join, o.Interval = members, 1 }, "expected 1ms or more"},
		{"DeadAfter below Interval", func(o *cluster.Options) { o.Join, o.DeadAfter = members, 1 }, "DeadAfter is 1ns, expected no less than Interval"},
		{"first node", func(o *cluster.Options) { o.Init, o.Node = 7, 2 }, "expected 1: the first node"},
		{"id of a member", func(o *cluster.Options) { o.Join, o.Node = members, l.Node(2).ID() }, "a new node cannot have its id"},
		{"id of the first node", func(o *cluster.Options) { o.Join, o.Node = members, 1 }, "node 1 is live at"},
		{"later format", func(o *cluster.Options) {
			o.Join, o.Profile.Formats = members, meta.Range{Min: meta.Format + 1, Max: meta.Format + 2}
		}, "raise the cluster's format first"},
		{"address of a member", func(o *cluster.Options) { o.Join, o.Wire = members, &cluster.TCP{Advertise: members[0]} }, fmt.Sprintf("node %d is live at", l.Node(2).ID())},
		{"address of another machine", func(o *cluster.Options) {
			o.Join, o.Wire = members, &cluster.TCP{Options: transport.TCPOptions{Listen: "192.0.2.1:1"}}
		}, "192.0.2.1:1"},
	} {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			n, err := startNode(t, c.change)
			require.ErrorContains(t, err, c.says)
			require.Nil(t, n)
		})
	}
}

// A directory belongs to one node of one cluster.
func TestDirectoryOfAnotherNode(t *testing.T) {
	t.Parallel()
	l := newCluster(t, 2, func(o *cluster.LocalOptions) { o.TCP = true })
	fs := vfs.NewMem()
	n, err := startNode(t, func(o *cluster.Options) { o.FS, o.Join = fs, []string{l.Node(1).Address()} })
	require.NoError(t, err)
	require.Equal(t, consensus.NodeID(3), n.ID())
	require.NoError(t, n.Close())
	_, err = startNode(t, func(o *cluster.Options) { o.FS, o.Init = fs, 9 })
	require.ErrorContains(t, err, "belongs to node 3 of cluster 0x1, but Init is 0x9")
	_, err = startNode(t, func(o *cluster.Options) { o.FS, o.Node = fs, 4 })
	require.ErrorContains(t, err, "belongs to node 3 of cluster 0x1, but Node is 4")
	other := newCluster(t, 1, func(o *cluster.LocalOptions) { o.TCP, o.Cluster = true, 9 })
	_, err = startNode(t, func(o *cluster.Options) { o.FS, o.Join = fs, []string{other.Node(1).Address()} })
	require.ErrorContains(t, err, "is node 1 of cluster 0x9: correct the address")
	again, err := startNode(t, func(o *cluster.Options) { o.FS = fs })
	require.NoError(t, err)
	require.NoError(t, again.Joined(within(t, 20*time.Second)))
	require.Equal(t, consensus.NodeID(3), again.ID())
	require.Equal(t, uint64(2), again.Epoch())
	of, id, joined, err := cluster.Owner(fs, "node")
	require.NoError(t, err)
	require.Equal(t, [3]any{uint64(1), consensus.NodeID(3), true}, [3]any{of, id, joined})
}

// Files of a later version are not touched.
func TestDirectoryOfLaterVersion(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, fs.MkdirAll("node", 0o755))
	require.NoError(t, writeTestFile(fs, "node/identity.json", `{"Format": 99, "Request": 1, "Cluster": 5, "Node": 7}`))
	_, err := startNode(t, func(o *cluster.Options) { o.FS = fs })
	require.ErrorContains(t, err, fmt.Sprint("node 7 has storage format 99, but this version supports at most ", meta.Format))
}

// A copy of a node's directory does not start, neither while the node runs nor under an epoch that
// was used. The node itself is not affected.
func TestCopiedDirectory(t *testing.T) {
	t.Parallel()
	l := newCluster(t, 1, func(o *cluster.LocalOptions) { o.TCP = true })
	fs := vfs.NewMem()
	n, err := startNode(t, func(o *cluster.Options) { o.FS, o.Join = fs, []string{l.Node(1).Address()} })
	require.NoError(t, err)
	require.NoError(t, n.Close())
	copied := vfs.NewMem()
	_, err = vfs.Clone(fs, copied, "node", "node")
	require.NoError(t, err)
	n, err = startNode(t, func(o *cluster.Options) { o.FS = fs })
	require.NoError(t, err)
	require.NoError(t, n.Joined(within(t, 20*time.Second)))
	refused := func(why string) {
		_, err := startNode(t, func(o *cluster.Options) { o.FS = copied })
		require.ErrorIs(t, err, meta.ErrEpoch)
		require.ErrorContains(t, err, "is a stale copy for node 2: "+why)
	}
	_, err = l.Node(1).Await(within(t, 20*time.Second), func(s *meta.State) bool {
		node, ok := s.Node(n.ID())
		return ok && node.Epoch == 2
	})
	require.NoError(t, err)
	refused("it would start epoch 2, but node 1 has already seen epoch 2")
	require.Eventually(t, func() bool {
		book, err := readTestFile(fs, "node/cluster.book")
		return err == nil && strings.Contains(book, n.Address())
	}, time.Minute, 10*time.Millisecond)
	copied = vfs.NewMem()
	_, err = vfs.Clone(fs, copied, "node", "node")
	require.NoError(t, err)
	refused("node 2 is already running at " + n.Address())
	require.NoError(t, n.Err())
}

// After a restart of all nodes, each finds the others by its stored view.
func TestRestartOfAllNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 4, nil)
		id, err := l.Node(2).CreateShard(within(t, time.Minute), cluster.ShardSpec{})
		require.NoError(t, err)
		put(t, l, id, "k", "v")
		for i := range 4 {
			l.Crash(i + 1)
		}
		for i := range 4 {
			require.NoError(t, l.Start(within(t, time.Minute), i+1))
		}
		for _, n := range l.Nodes() {
			require.NoError(t, n.Joined(within(t, time.Minute)))
			require.Equal(t, uint64(2), n.Epoch())
		}
		await(t, l, "second epochs", func(s *meta.State) bool {
			for _, n := range s.Nodes() {
				if n.Epoch != 2 {
					return false
				}
			}
			return true
		})
		put(t, l, id, "k", "w")
	})
}

// A node that crashes while it joins gets the same id when it tries again.
func TestRepeatedJoin(t *testing.T) {
	t.Parallel()
	l := newCluster(t, 1, func(o *cluster.LocalOptions) { o.TCP = true })
	fs := vfs.NewMem()
	n, err := startNode(t, func(o *cluster.Options) { o.FS, o.Join = fs, []string{l.Node(1).Address()} })
	require.NoError(t, err)
	first := n.ID()
	require.NoError(t, n.Close())
	// Simulate a crash before the node stored its id: only the request id is left.
	id, err := readTestFile(fs, "node/identity.json")
	require.NoError(t, err)
	require.Contains(t, id, "Joined")
	require.NoError(t, writeTestFile(fs, "node/identity.json", `{"Request":`+requestID(t, id)+`}`))
	require.NoError(t, fs.RemoveAll("node/log"))
	require.NoError(t, fs.Remove("node/cluster.book"))
	n, err = startNode(t, func(o *cluster.Options) { o.FS, o.Join = fs, []string{l.Node(1).Address()} })
	// Its log is lost, and the epochs with it, so it must not run again as that node.
	require.ErrorIs(t, err, meta.ErrEpoch)
	require.Nil(t, n)
	s, err := l.Node(1).Await(within(t, time.Minute), func(s *meta.State) bool { return len(s.Nodes()) == 2 })
	require.NoError(t, err)
	require.Equal(t, first, s.Nodes()[1].ID)
}

// A majority of nodes restarts with new addresses. The remaining node cannot record them alone, but the nodes still
// find each other.
func TestMajorityWithNewAddresses(t *testing.T) {
	t.Parallel()
	l := newCluster(t, 3, func(o *cluster.LocalOptions) { o.TCP = true })
	await(t, l, "a meta group of three replicas", func(s *meta.State) bool {
		sh, ok := s.Shard(meta.MetaShard)
		return ok && len(sh.Members) == 3 && isStable(s)
	})
	old := []string{l.Node(2).Address(), l.Node(3).Address()}
	l.Crash(2)
	l.Crash(3)
	for i := 2; i <= 3; i++ {
		require.NoError(t, l.Start(within(t, time.Minute), i))
		require.NotContains(t, old, l.Node(i).Address(), "the address did not change")
	}
	for _, n := range l.Nodes() {
		require.NoError(t, n.Joined(within(t, 20*time.Second)))
	}
	await(t, l, "the new addresses", func(s *meta.State) bool {
		for _, n := range l.Nodes() {
			if node, ok := s.Node(n.ID()); !ok || node.Address != n.Address() {
				return false
			}
		}
		return true
	})
}
