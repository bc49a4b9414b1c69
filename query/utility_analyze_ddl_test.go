package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// storedStatistics returns the statistics in the catalog by table ID.
func (w *testCluster) storedStatistics(t *testing.T) map[uint32]*catalog.Statistics {
	t.Helper()
	var all *catalog.AllStatistics
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		all, err = catalog.LoadStatistics(t.Context(), tx, nil)
		return err
	}))
	return all.Tables
}

// An ANALYZE that commits before or after the DDL of an open transaction does not abort it.
func TestAnalyzeDoesNotAbortDDL(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		virtualtime.Run(t, level, func(t *testing.T) {
			w := boot(t, 1, 0)
			s, other := streamingSession(t, w.Engines[0]), streamingSession(t, w.Engines[0])
			for _, c := range []struct {
				statements []string
				analyzed   int // tables with statistics afterwards
			}{
				{[]string{"alter table a alter v type text", "alter table b shard by hash (k) buckets 2", "alter table a alter v type int using k"}, 2},
				{[]string{"truncate a"}, 1},
				{[]string{"drop table a"}, 1},
				{[]string{"truncate a", "insert into a select g, g from generate_series(1, 3000) g"}, 1},
			} {
				sqltest.RunEach(t, s, "create table a (k int primary key, v int)", "create table b (k int primary key)", "insert into a values (1, 1)",
					"analyze", "begin isolation level "+level, "table b")
				for _, sql := range append(c.statements, "commit") {
					run(t, other, "analyze")
					run(t, s, sql)
				}
				require.Len(t, w.storedStatistics(t), c.analyzed, c.statements)
				run(t, s, "drop table if exists a, b")
			}
		})
	}
}

func TestRewritesOfAnalyzedTablesDoNotConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0).Engines[0]
		s, other := streamingSession(t, e), streamingSession(t, e)
		sqltest.RunEach(t, s, "create table a as select 1 v", "create table b as select 1 v", "analyze")
		sqltest.RunEach(t, s, "begin isolation level serializable", "alter table a alter v type text")
		sqltest.RunEach(t, other, "begin isolation level serializable", "alter table b alter v type text", "commit")
		sqltest.RunEach(t, s, "commit", "table a")
		for _, name := range []string{"a", "b"} {
			require.Eventually(t, func() bool { return e.Statistics(t.Context(), name) != nil }, time.Minute, time.Second, "they go with the rows")
		}
	})
}
