package cluster

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A full address table takes no further node, but still follows the nodes that it has.
func TestFullAddressTableIsUpdated(t *testing.T) {
	var v clusterView
	v.init(vfs.NewMem(), "node")
	for i := range meta.MaxNodes + 1 {
		v.recordAddress(consensus.NodeID(i+1), knownAddress{address: "old:1", epoch: 1})
	}
	require.Len(t, v.addresses, meta.MaxNodes)
	v.recordAddress(1, knownAddress{address: "new:1", epoch: 2})
	v.recordAddress(1, knownAddress{address: "old:1", epoch: 1})
	require.Equal(t, "new:1", v.addresses[1].address)
}
