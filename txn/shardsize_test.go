package txn_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// An idle shard and a busy one have a replicated size. A split divides it, and the logs then come to rest.
func TestSizesAreReplicated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const nodes, rows, rowBytes = 3, 40, 1000
		w := boot(t, worldOptions{nodes: nodes, shards: 2})
		c := w.client(1, txn.ClientOptions{})
		fill := func(prefix string) {
			for i := range rows {
				w.put(c, fmt.Sprintf("%s/%03d", prefix, i), strings.Repeat("v", rowBytes-len("10/000")-12))
				time.Sleep(20 * time.Millisecond)
			}
		}
		requireSize := func(id meta.ShardID, want int64) {
			t.Helper()
			for node := 1; node <= nodes; node++ {
				_, store := w.store(node, id)
				require.True(t, store.IsSizeReplicated(), "shard %d on node %d", id, node)
				require.Equal(t, want, store.SizeBytes(), "shard %d on node %d", id, node)
			}
		}
		fill("10")
		fill("60")
		fill("70")
		fill("80")
		time.Sleep(10 * time.Second)
		requireSize(w.ids[0], rows*rowBytes)
		requireSize(w.ids[1], 3*rows*rowBytes)

		right, err := w.Node(1).Split(t.Context(), "80")
		require.NoError(t, err)
		time.Sleep(time.Minute)
		requireSize(w.ids[1], 2*rows*rowBytes)
		requireSize(right, rows*rowBytes)
		_, store := w.store(1, right)
		applied := store.Applied()
		time.Sleep(time.Minute)
		require.Equal(t, applied, store.Applied())
	})
}
