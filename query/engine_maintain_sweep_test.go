package query_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

const sweptHistory = 30 * time.Second

// A sweptNode removes dropped tables only in Maintain.
type sweptNode struct {
	*testCluster
	t *testing.T
	e *query.Engine
	s *query.Session
}

func bootSwept(t *testing.T) sweptNode {
	w := bootWith(t, 1, 0, func(*cluster.Options) {}, func(o *txn.Options) { o.Retention = sweptHistory })
	e, err := query.New(w.Node(1), w.Clients[0], query.Options{Tended: true})
	require.NoError(t, err)
	return sweptNode{w, t, e, streamingSession(t, e)}
}

// maintain runs some rounds of maintenance, and returns the keys that the last has read.
func (n sweptNode) maintain(rounds int) (keys int64) {
	for range rounds {
		time.Sleep(time.Second) // the interval of maintenance
		before := reads.Total().Keys
		require.NoError(n.t, n.e.Maintain(n.t.Context(), 1<<40))
		keys = reads.Total().Keys - before
	}
	return keys
}

func (n sweptNode) requireLeft(remnants, rows int) {
	n.t.Helper()
	require.NoError(n.t, n.Clients[0].Run(n.t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		list, err := catalog.Remnants(n.t.Context(), tx)
		require.NoError(n.t, err)
		require.Len(n.t, list, remnants)
		stored, err := tx.Scan(n.t.Context(), catalog.Prefix, catalog.Prefix+"\xff", 0)
		require.Len(n.t, stored, rows)
		return err
	}))
}

func TestDroppedTablesWaitWithoutCost(t *testing.T) {
	const drops = 100
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		n := bootSwept(t)
		sqltest.RunEach(t, n.s, "create table t (k int)", "analyze", "create temp table work as select 1", "drop table work")
		for range drops {
			sqltest.RunEach(t, n.s, "insert into t values (1)", "truncate t")
		}
		require.Less(t, n.maintain(3), int64(drops/2))
		n.requireLeft(drops, drops) // the temporary table is gone
		require.Empty(t, n.storedStatistics(t))
		time.Sleep(sweptHistory) // until the dropped rows are due
		n.maintain(5)
		n.requireLeft(0, 0)
	})
}

func TestProtectedTablesDoNotHoldUpTheQueue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const drops = 70
		n := bootSwept(t)
		sqltest.RunEach(t, n.s, "create table kept (k int)", "create table apart (k int primary key) shard by hash (k) buckets 2", "insert into apart values (1)")
		tx, err := n.Clients[0].Begin(t.Context(), txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		tx.Rollback(t.Context())
		release, err := n.Clients[0].Protect(t.Context(), catalog.Home, catalog.Prefix, tx.At(), time.Hour) // the shard of kept
		require.NoError(t, err)
		for range drops {
			run(t, n.s, "truncate kept")
		}
		run(t, n.s, "drop table apart")
		n.maintain(1)
		time.Sleep(sweptHistory) // until the dropped rows are due
		n.maintain(10)
		n.requireLeft(drops, 0)
		require.NoError(t, release(t.Context()))
		n.maintain(5)
		n.requireLeft(0, 0)
	})
}
