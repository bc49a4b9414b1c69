package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// What functions cannot do is refused by name.
func TestMissingFeaturesOfFunctionsAreRefused(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		refused := []string{"!0A000"}
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"do $$ declare c cursor for select 1; n int; begin open c; fetch last from c into n; end $$", refused},
			{"do $$ declare t text; begin get diagnostics t = pg_context; end $$", refused},
			{"create function f(a anyelement = 1) returns int language sql as 'select 1'", refused},
			{"create table t (a int)", nil},
			{"create function rows_of_t() returns setof t language sql as 'table t'", nil},
			{"select count(*) from pg_depend where objid = 'rows_of_t'::regproc and refobjid = 't'::regclass", []string{"1"}}, // pg_dump creates t first
			{"select * from t, rows from (rows_of_t(), generate_series(1, t.a)) r", refused},
			{"create view v as select * from rows_of_t() with ordinality as r(a, n)", nil},
			{"alter table t add column b int", refused}, // n would be b
			{"do $$ " + strings.Repeat("begin ", 600) + strings.Repeat("end; ", 600) + "$$", []string{"!54001"}},
		})
	})
}

// The rows that a function returns count against the statement's memory, until those of the next call replace them.
func TestRowsOfFunctionsAreWithinMemoryLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{StatementBytes: 4 << 20})
		require.NoError(t, err)
		play(t, e.Session(), []step{
			{"create function kilobytes(n int) returns setof text language sql as $$select repeat('x', 1000) from generate_series(1, n)$$", nil},
			{"select count(*) from kilobytes(5000)", []string{"!53200"}},
			{"select count(*) from generate_series(1, 5) i, kilobytes(1000 + i)", []string{"5015"}},
		})
	})
}

// EXPLAIN shows a function by its name. Its key in the catalog has zero bytes, at which clients cut a text off.
func TestExplainNamesUserFunction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		play(t, s, []step{{"create function f(int) returns setof int language sql as 'select 1'", nil}})
		r, err := s.Run(t.Context(), "explain select * from f(2)")
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(r.Rows), "function public.f(2)")
	})
}

// Recursion without a call of a function's body fails too, instead of overflowing the stack of the node.
func TestEndlessRecursionFails(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create function f(a int default 1) returns int language sql as 'select a'", nil},
			{"create function g() returns int language sql immutable as 'select f()'", nil},
			{"create or replace function f(a int default g()) returns int language sql as 'select a'", nil},
			{"select f()", []string{"!54001"}},
			{"create or replace function f(a int default f(2) + f(3)) returns int language sql as 'select a'", nil},
			{"create or replace function f(a int default f()) returns int language sql as 'select a'", nil},
			{"select f()", []string{"!54001"}},
			{"create table code as select 'do $$ begin execute (table code); end $$' as text", nil},
			{"do $$ begin execute (table code); end $$", []string{"!54001"}},
			{"do $$ begin end $$", nil},
		})
	})
}

// A role needs USAGE on a schema to name its functions, but not for those that views, defaults and constraints call.
func TestCallNeedsUsageOfSchema(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		forbidden := []string{"!42501"}
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create schema private", nil},
			{"create function private.one() returns int language sql immutable as 'select 1'", nil},
			{"create function private.ones() returns setof int language sql as 'select 1'", nil},
			{"create procedure private.run() language sql as 'select 1'", nil},
			{"create view v as select private.one()", nil},
			{"create table t (a int default private.one() check (a = private.one()))", nil},
			{"create role guest", nil},
			{"grant all on v, t to guest", nil},
			{"set role guest", nil},
			{"select private.one()", forbidden},
			{"select * from private.ones()", forbidden},
			{"call private.run()", forbidden},
			{"table v", []string{"1"}},
			{"insert into t default values returning a", []string{"1"}},
			{"reset role", nil},
			{"grant usage on schema private to guest", nil},
			{"set role guest", nil},
			{"select private.one()", []string{"1"}},
		})
	})
}

// pg_dump orders objects by pg_depend, and must create a function before the stored SQL that calls it.
func TestStoredCallsAreInPgDepend(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const dependents = "select classid::regclass::text from pg_depend where refobjid = "
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create function one() returns int language sql immutable as 'select 1'", nil},
			{"create sequence s", nil},
			{"create function f(a int default one()) returns int language sql as 'select a'", nil},
			{"create table t (a int default one() check (a = one()), b int default nextval('s'))", nil},
			{"create view v as select one()", nil},
			{dependents + "'one'::regproc order by 1", []string{"pg_attrdef", "pg_constraint", "pg_proc", "pg_rewrite"}},
			{dependents + "'s'::regclass", []string{"pg_attrdef"}},
		})
	})
}

// A call of a user-defined function with wrong arguments is not taken for a misspelled built-in one.
func TestWrongArgumentsOfUserFunction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Sessions(t)[0]
		run(t, s, "create function uper(int) returns int language sql as 'select 1'")
		err := fails(t, func() error { _, err := s.Run(t.Context(), "select uper(true)"); return err })
		require.Contains(t, err.Hint, "explicit type casts")
	})
}

// The level of RAISE is the severity of its notice, whatever its code is.
func TestRaiseKeepsLevelWithCode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		var got []string
		s.Warn = func(n *sqlstate.Error) { got = append(got, n.Severity+" "+string(n.Code)) }
		play(t, s, []step{{"do $$ begin raise notice unique_violation; raise info 'a'; end $$", nil}})
		require.Equal(t, []string{"NOTICE 23505", "INFO 00000"}, got)
	})
}

// A session keeps the plans of its functions between statements, but not beyond a change of what they refer to.
func TestKeptPlansOfFunctionsFollowChanges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s, other := e.Session(), e.Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		call := func(want string) {
			t.Helper()
			play(t, s, []step{{"select public.f()", []string{want}}, {"select public.f()", []string{want}}})
		}
		play(t, other, []step{
			{SQL: "create table t (id int primary key, v int)"},
			{SQL: "insert into t values (1, 1), (2, 2)"},
			{SQL: "create schema second"},
			{SQL: "create view second.t as select 1 id, 70 v"},
			{SQL: "create role reader"},
			{SQL: "grant select on t to reader"},
			{SQL: "create function g(n numeric) returns numeric language sql as 'select n'"},
			{SQL: "create function f() returns text language plpgsql as $$declare n numeric; begin select sum(v) into n from t; return public.g(n); end$$"},
		})
		call("3")
		for _, c := range []struct {
			by        *query.Session
			sql, want string
		}{
			{s, "set search_path = second", "70"},
			{s, "reset search_path", "3"},
			{s, "create temporary table t as select 50 v", "50"},
			{s, "drop table pg_temp.t", "3"},
			{other, "alter table t alter v type numeric using v + 0.5", "4.0"},
			{other, "create or replace function g(n numeric) returns numeric language sql as 'select -n'", "-4.0"},
			{s, "begin; alter table t rename v to w; alter table t add v int default 4", "-8"},
			{s, "rollback", "-4.0"},
			{other, "alter table t enable row level security; create policy p on t using (id = 2)", "-4.0"},
			{s, "set role reader", "-2.5"},
			{other, "alter role reader bypassrls", "-4.0"},
			{other, "revoke select on t from reader", "!42501"},
			{s, "reset role", "-4.0"},
		} {
			for sql := range strings.SplitSeq(c.sql, "; ") {
				play(t, c.by, []step{{SQL: sql}})
			}
			call(c.want)
		}
		play(t, other, []step{
			{SQL: "create function h() returns int immutable language sql as 'select 1'"},
			{SQL: "create function redefine(b bool) returns int language plpgsql as $$ begin " +
				"if b then create or replace function h() returns int immutable language sql as 'select 2'; end if; return h(); end $$"},
			{SQL: "begin"}, {"select redefine(true)", []string{"2"}}, {SQL: "rollback"}, {"select redefine(false)", []string{"1"}},
		})
	})
}
