package query_test

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
)

func TestMain(m *testing.M) {
	if err := archive.InitCoders(); err != nil {
		panic(err)
	}
	slowtest.HoldBallast()
	harness.Main(m)
}

// bound is the maximum clock offset in tests: each commit waits for as long.
const bound = testnodes.MaxOffset

// A testCluster is a cluster with an engine on each node.
type testCluster struct {
	*testnodes.Cluster
	engines []*query.Engine // of node i at i-1
	clients []*txn.Client
	// settings are what the sessions of benchmarks run first.
	settings []string
}

// defaultMemTable is for tests with many megabytes, which the small memtables of the others would compact again and again.
func defaultMemTable(o *txn.Options) { o.Store.MemTableBytes = 0 }

// rounds returns how long a random test runs: the full length with PHANTOM_MODE=standard.
func rounds(quick, standard int) int {
	if harness.CurrentMode() == harness.ModeStandard {
		return standard
	}
	return quick
}

// pause lets a background client wait for some round trips. Work takes no virtual time, so without it the client's
// statements would far outnumber those of the test.
func pause(rng *rand.Rand) { time.Sleep(time.Duration(rng.IntN(30)) * testnodes.Latency) }

// boot boots a cluster of nodes whose tables have so many buckets. The caller can change the options of their transactions.
func boot(t testing.TB, nodes, buckets int, but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	return bootOn(t, nodes, buckets, func(fs vfs.FS) vfs.FS { return fs }, but...)
}

// bootOn is boot of nodes that each have another file system than theirs.
func bootOn(t testing.TB, nodes, buckets int, on func(fs vfs.FS) vfs.FS, but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	return bootWith(t, nodes, buckets, func(o *cluster.Options) { o.FS = on(o.FS) }, but...)
}

// bootWith is boot of nodes with other options.
func bootWith(t testing.TB, nodes, buckets int, with func(o *cluster.Options), but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	var started atomic.Int64
	l := testnodes.Start(t, nodes, func(o *cluster.Options, po *txn.Options) {
		po.Store.MemTableBytes = 1 << 20
		if _, isTest := t.(*testing.T); isTest { // large, tiny and off
			po.Store.RowCacheBytes = []int64{0, 4 << 10, -1}[(started.Add(1)-1)%3]
		}
		po.Programs = query.Programs()
		for _, change := range but {
			change(po)
		}
		with(o)
	})
	w := &testCluster{Cluster: l}
	for i, p := range l.Participants {
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{Level: txn.Strict})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, query.Options{Buckets: buckets})
		require.NoError(t, err)
		w.engines, w.clients = append(w.engines, e), append(w.clients, c)
	}
	return w
}
