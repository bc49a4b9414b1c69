package query_test

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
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

// The short names of what nearly each test uses.
type step = sqltest.Step

var (
	play = sqltest.Play
	run  = sqltest.Run
	rows = sqltest.Rows
)

// A testCluster has the methods that only the tests and benchmarks of this package need.
type testCluster struct {
	*sqltest.Cluster
	// settings are what the sessions of benchmarks run first.
	settings []string
}

func boot(t testing.TB, nodes, buckets int, but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	return &testCluster{Cluster: sqltest.Boot(t, nodes, buckets, but...)}
}

func bootWith(t testing.TB, nodes, buckets int, with func(o *cluster.Options), but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	return &testCluster{Cluster: sqltest.BootWith(t, nodes, buckets, with, but...)}
}

func bootWaiting(t *testing.T, nodes, buckets int) *testCluster {
	return &testCluster{Cluster: sqltest.BootWaiting(t, nodes, buckets)}
}

// bootOn is boot of nodes that each have another file system than theirs.
func bootOn(t testing.TB, nodes, buckets int, on func(fs vfs.FS) vfs.FS, but ...func(o *txn.Options)) *testCluster {
	t.Helper()
	return bootWith(t, nodes, buckets, func(o *cluster.Options) { o.FS = on(o.FS) }, but...)
}
