package query_test

import (
	"encoding/binary"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

func TestAnalyzeLeavesOtherTablesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		const tables = 40
		w := boot(t, 1, 0)
		s := streamingSession(t, w.Engines[0])
		for i := range tables {
			run(t, s, fmt.Sprintf("create table t%d (k int primary key)", i))
		}
		sqltest.RunEach(t, s, "create view v as table t0", "analyze", "table v", "table t1")
		var known *catalog.AllStatistics
		load := func() (keys int64) { // as another node does
			before := reads.Total().Keys
			require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
				known, err = catalog.LoadStatistics(t.Context(), tx, known)
				return err
			}))
			keys = reads.Total().Keys - before
			require.Equal(t, w.storedStatistics(t), known.Tables)
			return keys
		}
		load()
		sqltest.RunEach(t, s, "insert into t0 values (1)", "analyze t0")
		for sql, misses := range map[string]int64{"table v": 1, "table t1": 0} {
			before := stats.PlanCacheMisses.Load()
			run(t, s, sql)
			require.Equal(t, misses, stats.PlanCacheMisses.Load()-before, sql)
		}
		sqltest.RunEach(t, s, "drop table t2", "alter table t3 alter k type text")
		require.Less(t, load(), int64(tables/2))

		// 0.4.0 raises the epoch without an entry in the log.
		require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			require.NoError(t, tx.Put(catalog.First.Key("statistics/00001000"), []byte(`{"Rows":7}`)))
			return tx.Put(catalog.First.Key("census"), binary.BigEndian.AppendUint64(nil, known.Epoch+1))
		}))
		sqltest.RunEach(t, s, "insert into t0 values (2)", "analyze t0")
		load()
	})
}

// A node that starts reads the statistics of the tables that it uses, and follows their changes.
func TestStatisticsLoadAtFirstUse(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const tables = 60
		w := boot(t, 1, 0)
		s := streamingSession(t, w.Engines[0])
		for i := range tables {
			run(t, s, fmt.Sprintf("create table t%d as select g %% 7 as k from generate_series(1, %d) g", i, 70+7*i))
		}
		sqltest.RunEach(t, s, "analyze", "create table fresh (k int) with (autovacuum_enabled = false)")
		time.Sleep(time.Minute) // in virtual time: statistics are read at a past timestamp
		restarted, err := query.New(w.Node(1), w.Clients[0], query.Options{})
		require.NoError(t, err)
		other := streamingSession(t, restarted)
		requireSamePlan := func(table string) {
			sql := "explain select * from " + table + " where k = 3"
			require.Equal(t, rows(run(t, s, sql)), rows(run(t, other, sql)))
		}
		requireSamePlan("t1")
		require.Equal(t, 1, restarted.LoadedStatistics())
		requireSamePlan("t2")
		requireSamePlan("fresh")
		require.Equal(t, 2, restarted.LoadedStatistics())

		sqltest.RunEach(t, s, "insert into t1 select 3 from generate_series(1, 500)", "insert into fresh values (3), (3)", "analyze")
		time.Sleep(time.Minute)
		requireSamePlan("t1")
		requireSamePlan("fresh")
		require.Equal(t, 3, restarted.LoadedStatistics())

		play(t, other, []step{{"select reltuples from pg_class where relname = 't10'", []string{"140"}}})
		requireSamePlan("t20")
	})
}
