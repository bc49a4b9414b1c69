package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
)

func TestUpsertCountsUpdatesApart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		for _, sql := range []string{
			"create table t (k int primary key, v int)", "insert into t values (1, 0), (2, 0)",
			"insert into t values (1, 1), (2, 1), (3, 1) on conflict (k) do update set v = excluded.v",
		} {
			_, err := s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
		}
		r, err := s.Run(t.Context(), "select n_tup_ins, n_tup_upd from pg_stat_user_tables where relname = 't'")
		require.NoError(t, err)
		require.Equal(t, []string{"3\t2"}, corpus.FormatCopy(r.Rows))
	})
}

func TestStatisticsMaintainThemselves(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 2).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		rowsAfter := func(statements ...string) int64 {
			for _, sql := range statements {
				run(t, s, sql)
			}
			require.NoError(t, e.RefreshStatistics(t.Context()))
			if known := e.Statistics(t.Context(), "t"); known != nil {
				return known.Rows
			}
			return -1
		}
		require.EqualValues(t, -1, rowsAfter("create table t (k int primary key, v int)", "create index on t (v)", "table t"), "it is empty")
		require.EqualValues(t, -1, rowsAfter("begin", "insert into t select g, g from generate_series(1, 1000) g"))
		require.EqualValues(t, 1000, rowsAfter("commit"))
		require.EqualValues(t, 1000, rowsAfter("delete from t where k <= 200"), "its size is about the same")
		time.Sleep(time.Minute) // in virtual time: the interval for such tables
		require.EqualValues(t, 800, rowsAfter())
		require.EqualValues(t, 800, rowsAfter("alter table t set (autovacuum_enabled = off)", "delete from t where k > 300"))
		require.EqualValues(t, 100, rowsAfter("alter table t reset (autovacuum_enabled)", "table t"))
		play(t, s, []step{
			{"select pg_stat_reset()", []string{""}},
			{"select v from t where k = 201", []string{"201"}},
			{"select k from t where v = 201", []string{"201"}},
			{"select sum(v + k) > 0 from t", []string{"t"}},
			{"select seq_scan, idx_scan, n_live_tup, n_mod_since_analyze from pg_stat_user_tables", []string{"1|2|100|0"}},
			{"select indexrelname, idx_scan from pg_stat_user_indexes order by 1", []string{"t_pkey|1", "t_v_idx|1"}},
		})
	})
}
