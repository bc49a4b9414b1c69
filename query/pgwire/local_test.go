package pgwire_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func TestMain(m *testing.M) { harness.Main(m) }

var began = time.Now()

// steady is a wall clock that is never set.
func steady() time.Time { return began.Add(time.Since(began)) }

// A testCluster is a cluster with an engine on each node.
type testCluster struct {
	*cluster.Local
	engines []*query.Engine // of node i at i-1
}

// boot returns an engine on a node of its own.
func boot(t testing.TB) *query.Engine {
	t.Helper()
	return bootNodes(t, 1, 2, func(*cluster.Options, *txn.Options) {}).engines[0]
}

// bootNodes boots a cluster of nodes with other options. Tables have as many buckets, or with 0 share a shard.
func bootNodes(t testing.TB, nodes, buckets int, with func(*cluster.Options, *txn.Options)) *testCluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	parts := make([]*txn.Participant, nodes)
	l, err := cluster.NewLocal(ctx, nodes, cluster.LocalOptions{Node: func(i int, o *cluster.Options) {
		clock, err := hlc.NewClock(steady, 30*time.Millisecond) // schema changes wait for this maximum offset
		require.NoError(t, err)
		po := txn.Options{Programs: query.Programs(), Clock: clock}
		with(o, &po)
		parts[i-1], err = txn.NewParticipant(po)
		require.NoError(t, err)
		parts[i-1].Join(o)
	}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		for _, p := range parts {
			p.Close()
		}
	})
	w := &testCluster{Local: l}
	for i, p := range parts {
		p.Serve(l.Node(i + 1))
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, query.Options{Buckets: buckets})
		require.NoError(t, err)
		w.engines = append(w.engines, e)
	}
	_, err = w.engines[0].Session().Run(ctx, "create database shop") // to which tests connect
	require.NoError(t, err)
	return w
}

// A server is one that tests talk to.
type server struct {
	*pgwire.Server
	port int
}

// serve serves an engine until the test is over.
func serve(t testing.TB, e *query.Engine, o pgwire.Options) *server {
	t.Helper()
	o.Logger = slog.New(slog.DiscardHandler)
	s, err := pgwire.New(e, o)
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = s.Shutdown(ctx) // by some tests for the second time
		require.NoError(t, <-done)
	})
	return &server{s, l.Addr().(*net.TCPAddr).Port}
}

// address returns the connection string, with more settings.
func (s *server) address(more string) string {
	return fmt.Sprintf("postgres://ann@127.0.0.1:%d/shop?sslmode=disable%s", s.port, more)
}

func (s *server) connect(t testing.TB, more string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), s.address(more))
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}
