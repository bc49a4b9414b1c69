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

// A cluster of format 6 is upgraded node by node. Its format can be raised when all nodes support the next one. From then on nodes with an
// older program are refused.
func TestRaise(t *testing.T) {
	t.Parallel()
	old := map[int]bool{1: true, 2: true, 3: true}
	l := newCluster(t, 3, func(o *cluster.LocalOptions) {
		o.TCP = true
		o.Node = func(i int, o *cluster.Options) {
			if old[i] {
				o.Profile.Formats = release6
			}
		}
	})
	await(t, l, "all replicas", isStable)
	id, err := l.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{})
	require.NoError(t, err)
	put(t, l, id, "k", "v")
	for i := 3; i >= 1; i-- {
		err := l.Node(2).Raise(within(t, time.Minute), meta.Format)
		require.ErrorIs(t, err, meta.ErrFormat)
		require.ErrorContains(t, err, "does not support format 7 (only 1 to 6): upgrade it")
		l.Crash(i)
		old[i] = false
		require.NoError(t, l.Start(within(t, time.Minute), i))
		await(t, l, "the restart", func(s *meta.State) bool {
			node, ok := s.Node(l.Node(i).ID())
			return ok && node.Epoch == 2 && node.Condition == meta.Live
		})
	}
	s, _ := l.Node(1).View()
	require.EqualValues(t, meta.MinFormat, s.Format, "the format was raised without a request")
	for _, n := range l.Nodes() {
		require.NoError(t, n.Joined(within(t, time.Minute)))
	}
	require.ErrorContains(t, l.Node(2).Raise(t.Context(), meta.Format+1), fmt.Sprint("expected at most ", meta.Format))
	require.NoError(t, l.Node(2).Raise(within(t, time.Minute), meta.Format))
	await(t, l, "the format", func(s *meta.State) bool { return s.Format == meta.Format })
	put(t, l, id, "k", "w")

	_, err = startNode(t, func(o *cluster.Options) {
		o.Join, o.Profile.Formats = []string{l.Node(1).Address()}, release6
	})
	require.ErrorIs(t, err, meta.ErrFormat)
	require.ErrorContains(t, err, "upgrade the node's binary first")
	l.Crash(3)
	old[3] = true
	if err = l.Start(within(t, time.Minute), 3); err == nil {
		err = l.Node(3).Joined(within(t, time.Minute))
	}
	require.ErrorIs(t, err, meta.ErrFormat)
}

// A replica of the meta group that has missed the upgrade does not refuse a command of the new format.
func TestStaleReplicaRefusesNoFormat(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, func(o *cluster.LocalOptions) {
			o.Node = func(i int, o *cluster.Options) {
				neverDead(i, o)
				o.Format, o.Profile.Formats = 1, release3 // no later format has a command of its own
			}
		})
		ctx, stale := within(t, time.Minute), l.Node(3)
		moveLeader(t, l, meta.MetaShard, l.Node(1))
		rejoin := &meta.Rejoin{
			Cluster: stale.Cluster(), Request: 1000, Node: l.Node(1).ID(), Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}},
		}
		_, err := stale.Propose(ctx, rejoin)
		require.ErrorIs(t, err, meta.ErrFormat)

		isolate(l, stale)
		require.NoError(t, l.Node(1).Raise(ctx, 2))
		time.AfterFunc(10*time.Second, l.Network().Heal) // until then it knows no leader, and also asks its own replica
		_, err = stale.Propose(ctx, rejoin)
		require.ErrorIs(t, err, meta.ErrNodeID, "the command is applied, and finds that the node still runs")
	})
}

// The identity of a node has the cluster's format, not that of the program. Until the format is
// raised, an older program can run there again.
func TestIdentityHasClusterFormat(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := []vfs.FS{vfs.NewMem(), vfs.NewMem()}
		l := newCluster(t, 2, func(o *cluster.LocalOptions) {
			o.FS = func(i int) (vfs.FS, string) { return fs[i-1], "node" }
			o.Node = func(_ int, o *cluster.Options) { o.Format = meta.MinFormat }
		})
		require.NoError(t, l.Node(1).Joined(within(t, time.Minute)))
		for _, fs := range fs {
			text, err := readTestFile(fs, "node/identity.json")
			require.NoError(t, err)
			require.Contains(t, text, `"Format": 6`)
		}
		require.NoError(t, l.Node(2).Raise(within(t, time.Minute), meta.Format))
		await(t, l, "the format", func(s *meta.State) bool { return s.Format == meta.Format })
		for _, fs := range fs {
			text, err := readTestFile(fs, "node/identity.json")
			require.NoError(t, err)
			require.Contains(t, text, `"Format": 7`, "the node uses a format that its identity does not have")
			require.Contains(t, text, `"Joined": true`)
		}
	})
}
