package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A table that is restored alone calls the same overloads, although the functions have other numbers in its new database.
func TestRestoredTableKeepsOverloads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const (
			called    = "create function f(numeric) returns int language sql immutable as 'select 1'"
			better    = "create function f(int) returns int language sql immutable as 'select 2'"
			ambiguous = "create function f(numeric, b int default 0) returns int language sql immutable as 'select 3'"
		)
		e, other := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, e, called, "create table t (a int check (f(a) = 1), b int default f(5), c int generated always as (f(a)) stored)", better, ambiguous)
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		ask(t, other, better, ambiguous)
		_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{Table: "t", As: "t"})
		require.NoError(t, err)
		require.Equal(t, "1|1", ask(t, other, "insert into t values (5) returning b, c"))
	})
}

// A table that is restored alone brings what its defaults and policies call. It is refused if that needs a table which is missing.
func TestRestoredTableBringsItsFunctions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, from, "create role reader", "create role keeper", "create type mood as enum ('sad', 'glad')", "create sequence tickets start 41",
			"create function base(out m mood, out n bigint) return ('glad'::mood, nextval('tickets'))",
			"create function ticket() returns text language plpgsql as 'begin return base(); end'",
			"create function seven() returns int return 7", "create domain lucky as int default seven()",
			"create table orders (id int, ticket text default ticket(), n lucky)",

			"create table members (id int)", "insert into members values (1)", "alter table members owner to keeper",
			"create function is_member(n int) returns bool security definer return n in (select id from members)", "alter function is_member owner to keeper",
			"create table notes (id int)", "insert into notes values (1), (2)", "grant select on notes to reader",
			"alter table notes enable row level security", "create policy own on notes using (is_member(id))",

			"create table links (id int)", "create policy own on links using (id in (select id from members))",
			"create table parts (id int, ticket text default ticket()) partition by list (id)", "create table part partition of parts default",
			"create policy own on part using (id in (select id from parts))",
			"create table whole (id int)", "create function allows(w whole) returns bool return true", "create policy own on whole using (allows(whole))")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), from, dir, backup.CreateOptions{})
		require.NoError(t, err)
		restore := func(table, as string) error {
			_, err := backup.Restore(t.Context(), to, open(t, dir), backup.RestoreOptions{Table: table, As: as})
			return err
		}
		ask(t, to, "create role reader", "create type other as enum ('a')")
		require.NoError(t, restore("orders", "orders"))
		require.Equal(t, "(glad,41)|7", ask(t, to, "insert into orders (id) values (1) returning ticket, n"))
		ask(t, to, "create or replace function seven() returns int return 8")
		require.NoError(t, restore("orders", "again"), "no stored value depends on the replaced function")

		require.ErrorContains(t, restore("notes", "notes"), "function public.is_member needs relation public.members")
		require.ErrorContains(t, restore("links", "links"), "table links needs relation public.members")
		require.ErrorContains(t, restore("whole", "whole"), "function public.allows(")
		require.ErrorContains(t, restore("part", "part"), "table part needs relation public.parts")
		require.NoError(t, restore("parts", "parts"))
		ask(t, to, "create table members (id int)", "insert into members values (1)")
		require.ErrorContains(t, restore("notes", "notes"), "keeper (owner of function is_member)")
		require.Equal(t, "0", ask(t, to, "select count(*) from pg_proc where proname in ('is_member', 'allows')"))
		ask(t, to, "create role keeper", "alter table members owner to keeper")
		require.NoError(t, restore("notes", "notes"))
		require.Equal(t, "1", ask(t, to, "set role reader", "select id from notes"))
	})
}

// A table that is restored alone brings the sequences that the quoted bodies of its functions name in strings.
func TestRestoredTableBringsSequencesOfQuotedBodies(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, from, "create schema app", "create sequence plain start 100", `create sequence app."It's" start 200`, "create sequence app.near start 300",
			"create sequence unused",
			"create function a() returns bigint language sql as $$select nextval('plain') where 'unused' <> ''$$",
			`create function b() returns bigint language plpgsql as $$declare q regclass := 'app."It''s"'::regclass; begin return nextval(q); end$$`,
			"create function c() returns bigint language sql set search_path = app as $$select pg_catalog.NEXTVAL('Near')$$",
			"create table t (id int, a int default a(), b int default b(), c int default c())")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), from, dir, backup.CreateOptions{})
		require.NoError(t, err)
		ask(t, to, "create schema app")
		_, err = backup.Restore(t.Context(), to, open(t, dir), backup.RestoreOptions{Table: "t", As: "t"})
		require.NoError(t, err)
		require.Equal(t, "100|200|300", ask(t, to, "insert into t values (1) returning a, b, c"))
		require.Equal(t, "0", ask(t, to, "select count(*) from pg_class where relname = 'unused'"))
	})
}
