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
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// A testCluster is a cluster with an engine on each node.
type testCluster struct {
	*cluster.Local
	engines      []*query.Engine // of node i at i-1
	participants []*txn.Participant
}

// boot returns an engine on a node of its own.
func boot(t testing.TB) *query.Engine {
	t.Helper()
	return bootNodes(t, 1, 2, func(*cluster.Options, *txn.Options) {}).engines[0]
}

// bootNodes boots a cluster of nodes with other options. Tables have as many buckets, or with 0 share a shard.
func bootNodes(t testing.TB, nodes, buckets int, with func(*cluster.Options, *txn.Options)) *testCluster {
	t.Helper()
	l := testnodes.Start(t, nodes, func(o *cluster.Options, po *txn.Options) {
		po.Programs = query.Programs()
		with(o, po)
	})
	w := &testCluster{Local: l.Local, participants: l.Participants}
	for i, p := range l.Participants {
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, query.Options{Buckets: buckets})
		require.NoError(t, err)
		w.engines = append(w.engines, e)
	}
	_, err := w.engines[0].Session().Run(t.Context(), "create database shop") // to which tests connect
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
