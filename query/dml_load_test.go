package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

const (
	manyRows   = "select i a, i % 10 b from generate_series(1, 4500) i"
	countMany  = "select count(*), sum(a) from t"
	manyCounts = "4500|10127250"
)

// requireStoredRows checks how many rows and index entries all tables have together, after a sweep, and that no load is left.
func requireStoredRows(t *testing.T, w *testCluster, want int) {
	t.Helper()
	play(t, w.Engines[0].Session(), []step{{"create table sweep ()", nil}, {"drop table sweep", nil}})
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		rows, err := tx.Scan(t.Context(), catalog.Prefix, catalog.Prefix+"\xff", 0)
		require.NoError(t, err)
		require.Equal(t, want, len(rows)) //nolint:testifylint // Len would print all rows
		left, err := catalog.Remnants(t.Context(), tx)
		require.Empty(t, left)
		return err
	}))
}

// The statements that fill a new table do not write its rows in their own transaction.
func TestNewTablesAreLoaded(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		for _, sql := range []string{
			"create table t as " + manyRows, "create temp table t as " + manyRows, "select * into t from (" + manyRows + ") x",
			"create materialized view t as " + manyRows,
		} {
			play(t, s, []step{{"begin isolation level repeatable read", nil}, {sql, nil}})
			require.False(t, s.WroteRows(), sql)
			play(t, s, []step{{countMany, []string{manyCounts}}, {"rollback", nil}})
			requireStoredRows(t, w, 0)
		}
		play(t, s, []step{
			{"create materialized view t as " + manyRows, nil}, {"create unique index on t (a)", nil},
			{"create table before as select 't'::regclass::oid o", nil}, {"begin", nil}, {"refresh materialized view t", nil},
		})
		require.False(t, s.WroteRows())
		play(t, w.Engines[0].Session(), []step{{countMany, []string{manyCounts}}})
		play(t, s, []step{
			{"commit", nil}, {countMany, []string{manyCounts}}, {"select b from t where a = 17", []string{"7"}},
			{"select o = 't'::regclass::oid from before", []string{"t"}}, {"insert into t values (0)", []string{"!42809"}},
		})
		requireStoredRows(t, w, 2*4500+1)
	})
}

// The rest of the transaction can do anything to a loaded table, and can last beyond a renewal of the load.
func TestLoadedTableInItsTransaction(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		for sql, stored := range map[string]int{
			"delete from t where b = 0": 4050, "truncate t": 0, "drop table t": 0, "alter table t add primary key (a)": 4500,
			"create index on t (b)": 9000, "alter table t rename to u": 4500,
		} {
			play(t, s, []step{{"begin isolation level read committed", nil}, {"create table t as " + manyRows, nil}, {sql, nil}, {"commit", nil}})
			requireStoredRows(t, w, stored)
			play(t, s, []step{{"drop table if exists t, u", nil}})
		}
		play(t, s, []step{{"begin", nil}, {"create table t as " + manyRows, nil}, {"savepoint p", nil}, {"drop table t", nil}, {"rollback to p", nil}})
		time.Sleep(70 * time.Second)
		play(t, s, []step{{"commit", nil}, {countMany, []string{manyCounts}}})
		requireStoredRows(t, w, 4500)
	})
}

func TestFailedLoadOfNewTableLeavesNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table m (n int)", nil}, {"insert into m values (5000)", nil},
			{"create materialized view t as select i % n a from m, generate_series(1, 4500) i", nil}, {"create unique index on t (a)", nil},
			{"update m set n = 4499", nil}, {"refresh materialized view t", []string{"!23505"}}, {countMany, []string{manyCounts}},
			{"drop materialized view t", nil},
			{"begin", nil}, {"create table t as select n from m, generate_series(1, 4500)", nil},
		})
		play(t, other, []step{{"update m set n = 0", nil}})
		play(t, s, []step{{"commit", []string{"!40001"}}, {"create table t (n int)", nil}, {"select count(*) from t", []string{"0"}}})
		requireStoredRows(t, w, 1)
	})
}

// A commit fails if the rows may have been removed because the load has expired.
func TestExpiredLoadOfNewTableDoesNotCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"begin", nil}, {"create table t as " + manyRows, nil}})
		require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			loads, err := catalog.Remnants(t.Context(), tx)
			require.NoError(t, err)
			require.Len(t, loads, 1)
			return catalog.ExtendLoad(tx, &catalog.Table{ID: loads[0].Table, Group: catalog.Group{ID: loads[0].Group, Buckets: 2}}, time.Time{})
		}))
		play(t, s, []step{{"commit", []string{"!57014"}}, {countMany, []string{"!42P01"}}})
		requireStoredRows(t, w, 0)
	})
}

// A new table does not make concurrent transactions fail, and keeps the rows that its own query has inserted.
func TestLoadOfNewTableAmongOtherWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 2).Engines[0]
		s, other := e.Session(), e.Session()
		defer s.Close(t.Context())
		play(t, other, []step{{"create table m (n int)", nil}, {"begin", nil}, {"insert into m values (1)", nil}})
		play(t, s, []step{{"create table u as " + manyRows, nil}})
		play(t, other, []step{{"commit", nil}})
		play(t, s, []step{
			{"create function f() returns int language plpgsql as $$ begin insert into t values (-1); return 1; end $$", nil},
			{"create table t as select f() a union all select generate_series(2, 4500)", nil}, {countMany, []string{"4501|10127249"}},
		})
	})
}
