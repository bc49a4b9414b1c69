package costs_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	sockets "github.com/phantomdb/phantomdb/consensus/testdata/network"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// sqlAddress is where a node, from 0, serves SQL. Like all addresses here, it exists only in the network in memory.
func sqlAddress(node int) string { return fmt.Sprint("127.0.0.1:", 5432+node) }

// firstNodePort is where the first node listens for the others.
const firstNodePort = 7401

// A testCluster is a cluster in a synctest bubble. Its first node leads all shards, and clients connect to the last one. So
// on three nodes each request to a shard costs messages.
type testCluster struct {
	t     testing.TB
	net   *network
	disks []*disk
	nodes []*phantomdb.Node
	wall  func() time.Time // of all nodes
	txns  *txn.Client      // of the first node, for preparations that SQL cannot do
	tries int              // of operations whose round trips are counted
	// moreCounters are counted in addition to those of all paths.
	moreCounters map[string]func() int64
}

// startCluster starts the nodes and the SQL server. They stop at the end of the test.
func startCluster(t testing.TB, nodes int) *testCluster {
	return startClusterWith(t, nodes, phantomdb.Options{})
}

func startClusterWith(t testing.TB, nodes int, o phantomdb.Options) *testCluster {
	c := &testCluster{t: t, net: &network{listeners: map[string]*listener{}}, wall: time.Now}
	if o.Wall != nil {
		c.wall = o.Wall
	}
	t.Cleanup(sockets.Replace(c.net))
	for range nodes {
		c.startNode(o)
	}
	var err error
	c.txns, err = txn.NewClient(c.nodes[0].Cluster(), c.nodes[0].Participant(), txn.ClientOptions{})
	require.NoError(t, err)
	c.serveSQL(nodes - 1)
	return c
}

func (c *testCluster) serveSQL(node int) {
	t := c.t
	server, err := pgwire.New(c.nodes[node].Engine(), pgwire.Options{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	l, err := c.net.Listen(sqlAddress(node))
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		c.hold(false)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		require.NoError(t, server.Shutdown(ctx))
		require.NoError(t, <-served)
	})
}

func (c *testCluster) startNode(o phantomdb.Options) {
	d := newDisk()
	o.Dir, o.FS, o.Listen = c.t.TempDir(), d.FS, fmt.Sprintf("127.0.0.1:%d", firstNodePort+len(c.nodes))
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 4<<30) // the default depends on the machine
	if len(c.nodes) > 0 {
		o.Join = []string{c.nodes[0].Cluster().Address()}
	}
	require.NoError(c.t, d.MkdirAll(o.Dir, 0o750))
	n, err := phantomdb.Start(c.t.Context(), o)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, n.Close()) })
	c.disks, c.nodes = append(c.disks, d), append(c.nodes, n)
}

// hold sets whether messages and syncs of the log wait for settle.
func (c *testCluster) hold(on bool) {
	c.settle()
	c.net.hold(on)
	for _, d := range c.disks {
		d.hold(on)
	}
}

// settle lets the nodes do all that they can without time passing. Messages go before syncs, as a network is faster than a
// disk.
func (c *testCluster) settle() {
	synctest.Wait()
	for c.net.deliverNext() || slices.ContainsFunc(c.disks, (*disk).completeNext) {
		synctest.Wait()
	}
}

// counters returns the counters of the whole cluster, by their names in the budget file.
func (c *testCluster) counters() map[string]func() int64 {
	all := map[string]func() int64{
		// The leader applies each proposal once.
		"proposals": func() int64 { return int64(c.nodes[0].Cluster().Host().Stats().Applied) },
		"messages": func() (sum int64) {
			for _, n := range c.nodes {
				out, _ := n.Cluster().Traffic().Total()
				sum += int64(out.Messages)
			}
			return sum
		},
		"syncs": func() (sum int64) {
			for _, d := range c.disks {
				sum += d.countSyncs()
			}
			return sum
		},
		"socket-writes": c.net.countWrites,
		"iterators":     func() int64 { return reads.Total().Iterators + stats.MirrorScans.Load() },
		"keys":          func() int64 { return reads.Total().Keys + stats.MirrorRows.Load() },
		"versions":      func() int64 { return reads.Total().Versions + stats.MirrorRows.Load() },
		"steps":         func() int64 { return reads.Total().Steps },
		"plan-misses":   stats.PlanCacheMisses.Load,
	}
	maps.Copy(all, c.moreCounters)
	return all
}
