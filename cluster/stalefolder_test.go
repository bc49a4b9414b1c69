package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A replaceableFolder is a file system that can be exchanged between two starts of a node.
type replaceableFolder struct{ vfs.FS }

func cloneFolder(t *testing.T, fs vfs.FS) vfs.FS {
	t.Helper()
	copied := vfs.NewMem()
	ok, err := vfs.Clone(fs, copied, "node", "node")
	require.NoError(t, err)
	require.True(t, ok)
	return copied
}

// newClusterWithFolders starts three nodes with replaceable folders, and a shard with one key.
func newClusterWithFolders(t *testing.T, node func(i int, o *cluster.Options)) (l *cluster.Local, slots []*replaceableFolder, id meta.ShardID) {
	t.Helper()
	l = newCluster(t, 3, func(o *cluster.LocalOptions) {
		o.Node = node
		o.FS = func(int) (vfs.FS, string) {
			slots = append(slots, &replaceableFolder{vfs.NewMem()})
			return slots[len(slots)-1], "node"
		}
	})
	id, err := l.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{Want: 3})
	require.NoError(t, err)
	put(t, l, id, "k", "v")
	await(t, l, "three replicas of all", isStable)
	return l, slots, id
}

// A copy of a folder made while the node ran lacks later acknowledged entries. The node does not
// start from it, but still starts from its own folder.
func TestStaleFolder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, id := newClusterWithFolders(t, nil)
		old := cloneFolder(t, slots[2].FS)
		for i := range 10 { // a put alone needs only the other two nodes
			end := l.Node(3).LogEnd()
			put(t, l, id, "k", fmt.Sprint(i))
			require.Eventually(t, func() bool { return end.Before(l.Node(3).LogEnd()) }, time.Minute, time.Millisecond)
		}
		require.Eventually(t, func() bool { return l.Node(1).HasLogMarkOf(l.Node(3)) || l.Node(2).HasLogMarkOf(l.Node(3)) }, time.Minute, time.Millisecond)
		l.Crash(3)
		latest := slots[2].FS
		slots[2].FS = old
		err := l.Start(within(t, time.Minute), 3)
		require.ErrorIs(t, err, meta.ErrEpoch)
		require.ErrorContains(t, err, "has seen it reach segment ")

		slots[2].FS = latest
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).Joined(within(t, time.Minute)))
		put(t, l, id, "k", "last")
	})
}

// Copies of all folders, made while all nodes were stopped, start.
func TestCopiesOfAllFolders(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, id := newClusterWithFolders(t, nil)
		for i := range 3 {
			l.Crash(i + 1)
			slots[i].FS = cloneFolder(t, slots[i].FS)
		}
		for i := range 3 {
			require.NoError(t, l.Start(within(t, time.Minute), i+1))
		}
		put(t, l, id, "k", "w")
	})
}
