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

		for _, linked := range []string{
			"create temp sequence q", "create temp view q as select * from public.t",
			"create function pg_temp.f(r public.t) returns int language sql return 1", "create domain pg_temp.d as int",
			"do $$ begin create domain pg_temp.d as int; create table public.keyed (k pg_temp.d primary key); end $$",
		} {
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

// Temporary routines and types belong to their session too, and need the same privilege as tables.
func TestTemporaryRoutinesAndTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		a, b := w.Engines[0].Session(), w.Engines[1].Session()
		defer b.Close(context.Background())
		const count = "select (select count(*) from pg_proc where proname = 'f') + (select count(*) from pg_type where typname = 'd')"
		play(t, a, []step{{"create function pg_temp.f() returns int language sql return 1", nil}, {"create domain pg_temp.d as int", nil}, {count, []string{"2"}}})
		play(t, b, []step{
			{"select pg_temp.f()", []string{"!42883"}}, {"select 1::d", []string{"!42704"}}, {count, []string{"0"}},
			{"create function pg_temp.f() returns int language sql return 2", nil}, {"select pg_temp.f()", []string{"2"}}, {"discard temp", nil},
			{"create table t (n int)", nil},
		})
		// A type of a permanent table moves the objects to the shared catalog.
		play(t, a, []step{{"create function pg_temp.g(r t) returns pg_temp.d language sql return 1", nil}, {"select pg_temp.f()", []string{"1"}}})
		play(t, b, []step{{"select pg_temp.f()", []string{"!42883"}}, {"select 1::d", []string{"!42704"}}, {"drop table t", []string{"!2BP01"}}})
		a.Close(t.Context())
		play(t, b, []step{
			{"drop table t", nil}, {count, []string{"0"}},
			{"create function plus(a int, b int) returns int language sql return a + b", nil}, {"create role guest", nil},
			{"revoke temporary on database phantom from public", nil}, {"set role guest", nil},
			{"create function pg_temp.f() returns int language sql return 1", []string{"!42501"}}, {"create domain pg_temp.d as int", []string{"!42501"}},
			{"create aggregate pg_temp.total(int) (sfunc = plus, stype = int)", []string{"!42501"}},
			{"create operator pg_temp.### (leftarg = int, rightarg = int, function = plus)", []string{"!42501"}},
		})
	})
}

// Sequelize's findOrCreate creates and drops a temporary function for each row. That must use up no OIDs, and cost other sessions nothing.
func TestShortLivedFunctionsShareTheirOID(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		s := w.Sessions(t)[0]
		sqltest.RunEach(t, s, "create table t (n int)", "select from t")
		oids, version := map[int64]bool{}, s.SchemaVersion()
		for range 5 {
			sqltest.RunEach(t, s, "begin", "create function pg_temp.f(out made t) language sql as 'insert into t values (1) returning t'", "select pg_temp.f()")
			oids[run(t, s, "select 'pg_temp.f()'::regprocedure::oid").Rows[0][0].Int()] = true
			sqltest.RunEach(t, s, "drop function pg_temp.f()", "commit")
		}
		require.Len(t, oids, 1)
		require.Equal(t, version, s.SchemaVersion())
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
