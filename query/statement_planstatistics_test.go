package query_test

import (
	"encoding/binary"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/stats"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

func TestAnalyzeLeavesOtherTablesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		const tables = 40
		w := boot(t, 1, 0)
		s := streamingSession(t, w.engines[0])
		for i := range tables {
			run(t, s, fmt.Sprintf("create table t%d (k int primary key)", i))
		}
		runEach(t, s, "create view v as table t0", "analyze", "table v", "table t1")
		var known *catalog.AllStatistics
		load := func() (keys int64) { // as another node does
			before := reads.Total().Keys
			require.NoError(t, w.clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
				known, err = catalog.LoadStatistics(t.Context(), tx, known)
				return err
			}))
			keys = reads.Total().Keys - before
			require.Equal(t, w.storedStatistics(t), known.Tables)
			return keys
		}
		load()
		runEach(t, s, "insert into t0 values (1)", "analyze t0")
		for sql, misses := range map[string]int64{"table v": 1, "table t1": 0} {
			before := stats.PlanCacheMisses.Load()
			run(t, s, sql)
			require.Equal(t, misses, stats.PlanCacheMisses.Load()-before, sql)
		}
		runEach(t, s, "drop table t2", "alter table t3 alter k type text")
		require.Less(t, load(), int64(tables/2))

		// 0.4.0 raises the epoch without an entry in the log.
		require.NoError(t, w.clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			require.NoError(t, tx.Put(catalog.First.Key("statistics/00001000"), []byte(`{"Rows":7}`)))
			return tx.Put(catalog.First.Key("census"), binary.BigEndian.AppendUint64(nil, known.Epoch+1))
		}))
		runEach(t, s, "insert into t0 values (2)", "analyze t0")
		load()
	})
}
