package backup_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
)

// retention is how long versions are kept in tests.
const retention = time.Second

// boot starts a cluster in this process, and returns an engine on each node. Tables have so many buckets.
func boot(t testing.TB, nodes, buckets int) []*query.Engine {
	t.Helper()
	return bootFormat(t, nodes, buckets, 0)
}

// bootFormat starts a cluster that still has a format, 0 for the latest.
func bootFormat(t testing.TB, nodes, buckets int, format uint64) []*query.Engine {
	t.Helper()
	list, _ := bootOptions(t, nodes, format, query.Options{Buckets: buckets})
	return list
}

// bootOptions is bootFormat with other options of the engines. It also returns the client of each.
func bootOptions(t testing.TB, nodes int, format uint64, o query.Options) (list []*query.Engine, clients []*txn.Client) {
	t.Helper()
	l := testnodes.Start(t, nodes, func(o *cluster.Options, po *txn.Options) {
		po.Programs, po.Retention, po.ClosedLag = query.Programs(), retention, retention/4
		po.Store.MemTableBytes = 1 << 20
		o.Format = format
	})
	for i, p := range l.Participants {
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{Level: txn.Strict})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, o)
		require.NoError(t, err)
		list, clients = append(list, e), append(clients, c)
	}
	return list, clients
}

// ask runs statements, and returns the rows of the last one.
func ask(t testing.TB, e *query.Engine, statements ...string) string {
	t.Helper()
	s := e.Session()
	defer s.Close(context.WithoutCancel(t.Context()))
	var lines []string
	for _, sql := range statements {
		r, err := s.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		lines = nil
		for _, row := range r.Rows {
			var cells []string
			for _, v := range row {
				cells = append(cells, v.String())
			}
			lines = append(lines, strings.Join(cells, "|"))
		}
	}
	return strings.Join(lines, "\n")
}

// insertRows inserts rows of about a KiB each.
func insertRows(t testing.TB, e *query.Engine, table string, rows int) {
	t.Helper()
	for at := 1; at <= rows; at += 1_500 {
		ask(t, e, fmt.Sprintf("insert into %s select g, g %% 7, repeat(md5(g::text), 32) from generate_series(%d, %d) g", table, at, min(rows, at+1_499)))
	}
}
