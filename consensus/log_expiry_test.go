package consensus_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Groups that have become quiet keep their entries for LogTailTime. Then they truncate them, and the files shrink.
func TestQuietLogsExpire(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const tail, written = 10 * time.Second, 12 << 20
		cl := newCluster(t, clusterOptions{nodes: 1, replicas: 1, groups: 3, options: func(o *consensus.Options) { o.LogTailTime = tail }})
		cl.leaders()
		require.NoError(t, cl.load(t.Context(), 48, written/2/48))
		time.Sleep(tail * 8 / 10)
		require.Greater(t, cl.disks[0].Stats().LiveBytes, int64(written))
		time.Sleep(tail / 2)
		st := cl.disks[0].Stats()
		require.Less(t, st.LiveBytes, int64(64<<10))
		require.LessOrEqual(t, st.DiskBytes, int64(8<<20))
		require.NoError(t, cl.load(t.Context(), 1, 1))
	})
}

// The tail of a burst is not copied to smaller files just before it expires.
func TestQuietLogIsNotRewritten(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const tail = 10 * time.Second
		cl := newCluster(t, clusterOptions{nodes: 1, replicas: 1, groups: 1, options: func(o *consensus.Options) { o.LogTailTime = tail }})
		cl.leaders()
		require.NoError(t, cl.load(t.Context(), 160, 256<<10))
		time.Sleep(tail / 20) // until the work for the load has ended
		before := cl.disks[0].Stats().RewrittenBytes
		time.Sleep(2 * tail) // until the tail has expired
		st := cl.disks[0].Stats()
		require.Less(t, st.RewrittenBytes-before, int64(1<<20))
		require.LessOrEqual(t, st.DiskBytes, int64(8<<20))
	})
}
