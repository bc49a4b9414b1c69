package query_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func TestMain(m *testing.M) { harness.Main(m) }

// bound is the maximum clock offset in tests: each commit waits for as long.
const bound = 30 * time.Millisecond

var began = time.Now()

// steady is a wall clock that is never set.
func steady() time.Time { return began.Add(time.Since(began)) }

// A testCluster is a cluster with an engine on each node.
type testCluster struct {
	*cluster.Local
	stepClock func()          // sets the clocks of all nodes, so that no transaction can begin
	engines   []*query.Engine // of node i at i-1
	clients   []*txn.Client
	parts     []*txn.Participant
	// settings are what the sessions of benchmarks run first.
	settings []string
}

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
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	parts, step := make([]*txn.Participant, nodes), new(atomic.Int64)
	l, err := cluster.NewLocal(ctx, nodes, cluster.LocalOptions{Node: func(i int, o *cluster.Options) {
		var po txn.Options
		po.Store.MemTableBytes = 1 << 20
		po.Programs = query.Programs()
		for _, change := range but {
			change(&po)
		}
		var err error
		po.Clock, err = hlc.NewClock(func() time.Time { return steady().Add(time.Duration(step.Load())) }, bound)
		require.NoError(t, err)
		p, err := txn.NewParticipant(po)
		require.NoError(t, err)
		with(o)
		p.Join(o)
		parts[i-1] = p
	}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		for _, p := range parts {
			p.Close()
		}
	})
	w := &testCluster{Local: l, parts: parts, stepClock: func() { step.Store(int64(time.Hour)) }}
	for i, p := range parts {
		p.Serve(l.Node(i + 1))
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{Level: txn.Strict})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, query.Options{Buckets: buckets})
		require.NoError(t, err)
		w.engines, w.clients = append(w.engines, e), append(w.clients, c)
	}
	return w
}
