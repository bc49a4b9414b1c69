package cluster_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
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
