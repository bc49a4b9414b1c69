package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// detailOf runs statements of which only the last fails, and returns its SQLSTATE and detail.
func detailOf(t *testing.T, s *query.Session, list ...string) string {
	t.Helper()
	var err error
	for _, sql := range list {
		require.NoError(t, err)
		_, err = s.Run(t.Context(), sql)
	}
	var known *sqlstate.Error
	require.ErrorAs(t, err, &known)
	return string(known.Code) + " " + known.Detail
}

// A REVOKE reaches the cached plans of other nodes, also one that has inlined the function and reads no table.
func TestRevokeReachesCachedPlans(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 1)
		s := sqltest.LogIn(t, w.Engines[0], "admin")
		play(t, s, []step{{"create user app", nil}, {"create function f(int) returns int language sql immutable as 'select $1'", nil}})
		app := sqltest.LogIn(t, w.Engines[1], "app")
		play(t, app, []step{{"select f(1)", []string{"1"}}, {"select f(2)", []string{"2"}}})
		play(t, s, []step{{"revoke execute on function f from public", nil}})
		play(t, app, []step{{"select f(3)", []string{"!42501"}}})
	})
}

// Errors at the commit and those of conflicts show a key only to a role that may read it.
func TestLateErrorsHideKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s, other := sqltest.LogIn(t, e, "admin"), sqltest.LogIn(t, e, "admin")
		play(t, s, []step{
			{"create role app", nil},
			{"create table parent (id text primary key, n int)", nil},
			{"create table child (id text references parent deferrable initially deferred)", nil},
			{"insert into parent values ('secret', 0)", nil},
			{"insert into child values ('secret')", nil},
			{"grant delete, update, select (n) on parent to app", nil},
		})
		conflict := func() string {
			play(t, s, []step{{"begin isolation level repeatable read", nil}, {"set local role app", nil}, {"select n from parent", nil}})
			play(t, other, []step{{"update parent set n = n + 1", nil}})
			return detailOf(t, s, "update parent set n = 0", "commit")
		}
		deferred := func() string { return detailOf(t, s, "begin", "set local role app", "delete from parent", "commit") }
		require.Equal(t, `40001 A row of table "parent" was changed by another transaction.`, conflict())
		require.Equal(t, `23503 Key is still referenced from table "child".`, deferred())
		play(t, s, []step{{"grant select (id) on parent to app", nil}})
		require.Equal(t, `40001 Key (id)=(secret) of table "parent" was changed by another transaction.`, conflict())
		require.Equal(t, `23503 Key (id)=(secret) is still referenced from table "child".`, deferred())
	})
}

// A session keeps its role when that is renamed, and does not become another one of the same name.
func TestSessionOutlivesNameOfRole(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := sqltest.LogIn(t, e, "admin")
		play(t, s, []step{{"create user app", nil}, {"create table secret (n int)", nil}})
		app := sqltest.LogIn(t, e, "app")
		play(t, s, []step{{"alter role app rename to former", nil}, {"create user app superuser", nil}})
		play(t, app, []step{{"select current_user, session_user", []string{"former|former"}}, {"table secret", []string{"!42501"}}, {"set role app", []string{"!42501"}}})
		play(t, s, []step{{"drop role former", nil}})
		play(t, app, []step{{"table secret", []string{"!42501"}}, {"set session authorization app", []string{"!42501"}}})
		// All roles may create temporary objects. These would belong to the first superuser.
		play(t, app, []step{{"create temporary view v as table secret", []string{"!42501"}}})
	})
}

// A client that names no database needs CONNECT on the first one.
func TestConnectWithoutDatabaseName(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		play(t, sqltest.LogIn(t, e, "admin"), []step{{"create user app", nil}, {"revoke connect on database phantom from public", nil}})
		_, err := e.Connect(t.Context(), query.Client{User: "app"}, nil, nil)
		require.Equal(t, sqlstate.InsufficientPrivilege, sqlstate.Of(err))
	})
}

// The temporary tables of other sessions are hidden even from a superuser.
func TestInformationSchemaHidesTemporaryTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		const count = "select count(*) from information_schema.tables join information_schema.columns using (table_name) where table_name = 'mine'"
		play(t, sqltest.LogIn(t, e, "ann"), []step{{"create temporary table mine (n int)", nil}, {count, []string{"1"}}})
		play(t, sqltest.LogIn(t, e, "bob"), []step{{count, []string{"0"}}})
	})
}

// A temporary table that hides another one can be dropped by its schema, and no materialized view can depend on it.
func TestTemporaryTableHidesAnother(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, sqltest.LogIn(t, boot(t, 1, 1).Engines[0], "admin"), []step{
			{"create table t as select 1 as n", nil},
			{"create temporary table t (n int)", nil},
			{"create materialized view m as select * from t", []string{"!0A000"}},
			{"drop table pg_temp.t", nil},
			{"select n from t", []string{"1"}},
		})
	})
}

// A search path that names pg_temp last keeps a caller's temporary table from a function, whoever owns that.
func TestTemporaryTableKeepsItsPlaceInSearchPath(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		play(t, sqltest.LogIn(t, e, "admin"), []step{
			{"create user ann", nil}, {"create user keeper", nil}, {"create table t as select 1 as n", nil}, {"grant all on t to public", nil},
			{"create function f() returns int security definer set search_path = public, pg_temp language sql as 'select n from t'", nil},
			{"alter function f owner to keeper", nil},
		})
		play(t, sqltest.LogIn(t, e, "ann"), []step{
			{"create temporary table t as select 2 as n", nil},
			{"select n from t", []string{"2"}},
			{"select f()", []string{"1"}},
			{"set search_path = public, pg_temp", nil},
			{"update t set n = n + 10 returning n", []string{"11"}},
			{"set search_path = pg_temp, public", nil},
			{"create table u as select n from t", nil},
			{"select n from pg_temp.u", []string{"2"}},
		})
	})
}

// Naming a sequence needs USAGE on its schema, also in a cached plan. A default, a view and an OID do not name it.
func TestSequenceNeedsItsSchema(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		play(t, sqltest.LogIn(t, e, "admin"), []step{
			{"create user app", nil}, {"create schema closed", nil}, {"create sequence closed.s cache 1", nil}, {"create sequence s", nil},
			{"create table t (n int default nextval('closed.s'))", nil}, {"create view v as select nextval('closed.s')", nil},
			{"grant all on closed.s, s, t, v to app", nil},
		})
		play(t, sqltest.LogIn(t, e, "app"), []step{
			{"select nextval('public.s')", []string{"1"}},
			{"select nextval('closed.s')", []string{"!42501"}},
			{"select setval('closed.s'::regclass, 9)", []string{"!42501"}},
			{"insert into t values (default), (default) returning n", []string{"1", "2"}},
			{"select * from v", []string{"3"}},
			{"select nextval(oid) from pg_class where relname = 's' and relnamespace <> 'public'::regnamespace", []string{"4"}},
			{"select currval('closed.s')", []string{"!42501"}},
		})
	})
}

// DROP ROLE sees what its transaction has done to the role's objects.
func TestDropRoleAfterItsObjects(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		sqltest.RunEach(t, s, "create role r", "create table t (a int)", "grant select on t to r", "begin", "drop table t", "drop role r", "commit")
		sqltest.RunEach(t, s, "create role r", "begin", "create table t (a int)", "grant select on t to r")
		play(t, s, []step{{"drop role r", []string{"!2BP01"}}})
	})
}
