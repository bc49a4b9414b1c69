package query_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Temporary tables belong to their session, and are dropped with it. If it could not drop them, as when its node has died,
// Maintain does so when no session holds their lock.
func TestTemporaryTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		ctx := t.Context()
		a, b := w.Engines[0].Session(), w.Engines[1].Session()
		defer b.Close(context.Background())
		stored := func() int {
			n, err := w.Engines[1].SessionsWithTemporary(ctx)
			require.NoError(t, err)
			return n
		}
		const count = "select count(*) from pg_class where relpersistence = 't'"
		play(t, b, []step{{"create table t (v text)", nil}, {"insert into t values ('all')", nil}})
		play(t, a, []step{
			{"select * from t", []string{"all"}}, {"create temp table t (v text)", nil}, {"insert into t values ('own')", nil}, {"select * from t", []string{"own"}},
			{"select 1 as n into temp u", nil}, {"select * from u", []string{"1"}}, {"select pg_advisory_unlock_all()", nil},
		})
		play(t, b, []step{{"select * from t", []string{"all"}}, {"select * from u", []string{"!42P01"}}, {count, []string{"0"}}})
		require.Equal(t, 1, stored())
		maintain := func(e *query.Engine) {
			t.Helper()
			for _, e := range []*query.Engine{e, w.Engines[0]} {
				require.NoError(t, e.Maintain(ctx, 1<<40))
			}
		}
		maintain(w.Engines[1])
		play(t, a, []step{{"select * from t", []string{"own"}}, {count, []string{"2"}}})
		a.Close(ctx)
		require.Zero(t, stored())

		for _, linked := range []string{"create temp sequence q", "create temp view q as select * from public.t"} {
			c := w.Engines[0].Session()
			play(t, c, []step{{"create temp table t (v text)", nil}, {linked, nil}, {"select count(*) from t", []string{"0"}}})
			c.LeaveTemporary(ctx)
			require.Equal(t, 1, stored())
			require.Eventually(t, func() bool {
				maintain(w.Engines[1])
				return stored() == 0
			}, time.Minute, time.Millisecond)
		}
	})
}

// A temporary table costs other sessions nothing, and follows its transaction like any other.
func TestTemporaryTablesStayInTheirSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := clientsAt(t, bootWaiting(t, 2, 0))
		sqltest.RunEach(t, s[1], "create table t (n int)", "select from t")
		before := s[1].SchemaVersion()
		play(t, s[0], []step{
			{"begin", nil}, {"create temp table a (id serial primary key, n int)", nil}, {"insert into a (n) values (7)", nil}, {"commit", nil},
			{"begin", nil}, {"alter table a add m int default 1", nil}, {"savepoint s", nil}, {"drop table a", nil}, {"rollback to s", nil},
			{"select * from a", []string{"1|7|1"}}, {"rollback", nil},
			{"create index concurrently on a (n)", nil}, {"analyze a", nil}, {"truncate a", nil}, {"insert into a (n) values (8) returning *", []string{"2|8"}},
		})
		play(t, s[1], []step{{"select count(*) from pg_tables where tablename = 'a'", []string{"0"}}})
		require.Equal(t, before, s[1].SchemaVersion())
		run(t, s[1], "alter table t add m int")
		play(t, s[0], []step{{"insert into t select id, n from a returning *", []string{"2|8"}}, {"create temp view v as select m from t", nil}})
		play(t, s[1], []step{{"alter table t drop m", []string{"!2BP01"}}})
		play(t, s[0], []step{{"select * from a, v", []string{"2|8|8"}}, {"discard temp", nil}, {"select from a", []string{"!42P01"}}})
		run(t, s[1], "alter table t drop m")
	})
}
