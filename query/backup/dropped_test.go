package backup_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// bootMaintained starts a cluster whose engines only remove dropped tables in Maintain.
func bootMaintained(t *testing.T, nodes, buckets int) ([]*query.Engine, *txn.Client) {
	list, clients := bootOptions(t, nodes, 0, query.Options{Buckets: buckets, Tended: true})
	return list, clients[0]
}

func remnants(t *testing.T, c *txn.Client) (list []catalog.Remnant) {
	require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
		list, err = catalog.Remnants(t.Context(), tx)
		return err
	}))
	return list
}

// cleared waits until Maintain has removed all dropped tables.
func cleared(t *testing.T, list []*query.Engine, c *txn.Client) {
	t.Helper()
	for began := time.Now(); len(remnants(t, c)) > 0; time.Sleep(50 * time.Millisecond) {
		require.Less(t, time.Since(began), time.Minute, "a dropped table is still there")
		for _, e := range list {
			require.NoError(t, e.Maintain(t.Context(), 1<<40))
		}
	}
}

// A dropped table is removed even if most of its shards were never written.
func TestSparseTableIsRemoved(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		list, c := bootMaintained(t, 3, 4)
		ask(t, list[0], "create table t (a int primary key, b int)", "insert into t values (1, 1)", "drop table t")
		cleared(t, list, c)
	})
}

// A restored table can get the number of a table that was dropped and removed. It must not have rows of
// that table in its columnar mirror, and a late sweep of the dropped table must not remove its rows.
func TestRestoredNumber(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const create = "create table t (a int primary key, b int)" // the first table of each cluster has the same number
		of, ctx := boot(t, 1, 1)[0], t.Context()
		ask(t, of, create, "insert into t select g, 1 from generate_series(1, 3000) g")
		dir := t.TempDir() + "/b"
		_, err := backup.Create(ctx, of, dir, backup.CreateOptions{})
		require.NoError(t, err)

		list, c := bootMaintained(t, 1, 1)
		e := list[0]
		ask(t, e, create, "insert into t select g, 1 from generate_series(1, 3500) g")
		for range 3 { // so that the table has a columnar mirror
			require.Equal(t, "3500", ask(t, e, "select sum(b) from t"))
		}
		ask(t, e, "drop table t")
		stale := remnants(t, c)
		require.Len(t, stale, 1)
		cleared(t, list, c)
		_, err = backup.Restore(ctx, e, open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, "3000", ask(t, e, "select sum(b) from t"))
		start, end := stale[0].Span(0)
		done, err := c.Clear(ctx, start, end, stale[0].Dropped, stale[0].Dropped)
		require.NoError(t, err)
		require.False(t, done, "by what was known before the restore")
		require.Equal(t, "3000", ask(t, e, "select sum(b) from t"))
	})
}

// The tables of a backup keep their IDs, which sessions may have taken for tables that no other one sees.
func TestRestoreBesidePrivateTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to, dir := boot(t, 1, 1)[0], boot(t, 1, 1)[0], t.TempDir()
		ask(t, from, "create table a (n int)", "create table b (n int)", "insert into a values (1)", "insert into b values (1)")
		_, err := backup.Create(t.Context(), from, dir, backup.CreateOptions{})
		require.NoError(t, err)

		s := to.Session()
		defer s.Close(t.Context())
		run := func(statements ...string) (err error) {
			for i := 0; err == nil && i < len(statements); i++ {
				_, err = s.Run(t.Context(), statements[i])
			}
			return err
		}
		require.NoError(t, run("create temporary table own (n int)"))
		_, err = backup.Restore(t.Context(), to, open(t, dir), backup.RestoreOptions{})
		require.ErrorContains(t, err, "a session has temporary tables")

		to = boot(t, 1, 1)[0]
		other := to.Session()
		defer other.Close(t.Context())
		s = other
		require.NoError(t, run("begin isolation level read committed", "create table own (n int)", "insert into own values (2)"))
		_, err = backup.Restore(t.Context(), to, open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(run("commit")))
		require.Equal(t, "1\n1", ask(t, to, "select n from a union all select n from b"))
	})
}

// However rows have lost their table, no later backup has them, and one of an earlier time does.
func TestBackupOmitsDroppedRows(t *testing.T) {
	const (
		rows = 300
		fill = "create table t (id int primary key, n int); create index t_n on t (n); insert into t select g, g from generate_series(1, 300) g"
	)
	virtualtime.Test(t, func(t *testing.T) {
		c := bootDoomed(t, 1)
		e, dir := c.engines[0], t.TempDir()
		create := func(n backup.Node, o backup.CreateOptions) (count int) {
			m, err := backup.Create(t.Context(), n, dir, o)
			require.NoError(t, err)
			for _, r := range m.Ranges {
				if string(r.Start) >= catalog.Prefix {
					count += int(r.Rows)
				}
			}
			return count
		}
		require.Zero(t, create(e, backup.CreateOptions{}))
		ask(t, e, "create table kept as select generate_series(1, 300) id")
		for _, change := range []struct {
			sql    string
			copies int // of 300 rows or index entries that are left of t
		}{
			{"drop table t", 0}, {"truncate t", 0}, {"drop index t_n", 1}, {"drop index concurrently t_n", 1}, {"alter table t drop n", 1},
			{"alter table t alter n type text", 2}, {"begin; alter table t alter id type text; truncate t; commit", 0},
			{"begin; truncate t; rollback", 2}, {"create temporary table own as select * from t", 2},
			{"create materialized view v as select id from t; refresh materialized view v; refresh materialized view v", 3},
		} {
			ask(t, e, strings.Split("drop table if exists t cascade; "+fill, "; ")...)
			require.Equal(t, 3*rows, create(e, backup.CreateOptions{}), change.sql)
			before := time.Now()
			time.Sleep(100 * time.Millisecond)
			ask(t, e, strings.Split(change.sql, "; ")...)
			require.Equal(t, (1+change.copies)*rows, create(e, backup.CreateOptions{}), change.sql)
			require.Equal(t, 3*rows, create(e, backup.CreateOptions{AsOf: before.Add(time.Millisecond)}), change.sql)
		}

		// A dropped database, and a bulk load that has not ended.
		ask(t, e, "create database other")
		s, err := e.Connect(t.Context(), query.Client{Database: "other"}, nil, nil)
		require.NoError(t, err)
		for sql := range strings.SplitSeq(fill+"; drop index t_n", "; ") {
			_, err = s.Run(t.Context(), sql)
			require.NoError(t, err)
		}
		s.Close(t.Context())
		require.Equal(t, rows, create(e, backup.CreateOptions{Database: "other"}))
		ask(t, e, "drop database other")
		require.NoError(t, c.clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			schema, err := catalog.First.Load(t.Context(), tx, nil)
			require.NoError(t, err)
			load, err := schema.BeginLoad(tx, schema.Table("t"), time.Now().Add(time.Hour))
			require.NoError(t, err)
			return tx.Put(load.Keys(0).Start+"row", []byte{1})
		}))
		require.Equal(t, 4*rows, create(e, backup.CreateOptions{}))

		to := boot(t, 1, 0)[0]
		_, err = backup.Restore(t.Context(), to, open(t, dir), backup.RestoreOptions{Verify: true})
		require.NoError(t, err)
		require.Equal(t, "300", ask(t, to, "select count(*) from kept join t using (id) join v using (id)"))
		require.Equal(t, "7", ask(t, to, "drop table kept", "create database other", "select id from t where n = 7"))
		require.Equal(t, 4*rows, create(openSurvivors(t, c.crashImages()...), backup.CreateOptions{}))
	})
}
