package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// backUp returns a new directory with a backup.
func backUp(t *testing.T, e *query.Engine) string {
	t.Helper()
	dir := t.TempDir()
	_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
	require.NoError(t, err)
	return dir
}

func restoreInto(t *testing.T, e *query.Engine, dir string, o backup.RestoreOptions) error {
	t.Helper()
	_, err := backup.Restore(t.Context(), e, open(t, dir), o)
	return err
}

func requireViolation(t *testing.T, e *query.Engine, sql string) {
	t.Helper()
	s := e.Session()
	defer s.Close(t.Context())
	_, err := s.Run(t.Context(), sql)
	require.Equal(t, sqlstate.ForeignKeyViolation, sqlstate.Of(err), "%s: %v", sql, err)
}

// A table gets its foreign keys back, also those that refer to it, or the restore is refused and leaves nothing.
func TestRestoredTableHasItsForeignKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes := boot(t, 3, 2)
		e := nodes[0]
		ask(t, e, "create table customers (id int primary key, mail text unique)", "insert into customers values (1, 'ann')",
			"create table orders (id int primary key, mail text references customers (mail), after int references orders)", "insert into orders values (1, 'ann', 1)",
			"create table items (of int references orders on delete cascade) partition by list (of)", "create table item partition of items default", "insert into items values (1)")
		dir := backUp(t, e)
		orders := backup.RestoreOptions{Table: "orders"}
		refused := func(text string) {
			t.Helper()
			require.ErrorContains(t, restoreInto(t, e, dir, orders), text)
			require.Equal(t, "0", ask(t, e, "select count(*) from pg_class where relname like 'orders%'"))
		}
		ask(t, e, "drop table orders, customers cascade")
		refused("refers to table public.customers, which does not exist")
		ask(t, e, "create table customers (mail text, other int primary key)")
		refused("lacks the unique key")
		ask(t, e, "drop table customers", "create table customers (mail int primary key)")
		refused("cannot be implemented")
		ask(t, e, "drop table customers", "create table customers (mail text primary key)")
		refused(`rows of table "orders" violate foreign key "orders_mail_fkey"`)
		ask(t, e, "insert into customers values ('ann')", "insert into items values (2)")
		refused(`rows of table "item" violate`)
		ask(t, e, "delete from items where of = 2")
		require.NoError(t, restoreInto(t, e, dir, orders))
		for _, sql := range []string{"insert into orders values (2, 'bob')", "insert into orders values (2, null, 7)", "delete from customers", "insert into items values (2)"} {
			requireViolation(t, nodes[1], sql)
		}
		require.Equal(t, "0", ask(t, e, "delete from orders", "select count(*) from items"))
		ask(t, e, "alter table items drop constraint items_of_fkey", "insert into item values (2)")

		require.NoError(t, restoreInto(t, e, dir, backup.RestoreOptions{Table: "orders", As: "before"}))
		ask(t, e, "insert into before values (2, 'ann', 1)", "insert into items values (3)")
		requireViolation(t, e, "delete from before where id = 1")
	})
}

// Partitions get back what they inherit. A partition does not silently leave a parent that exists.
func TestRestoredPartitionsHaveTheirRules(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create table shops (id int primary key)", "insert into shops values (1)",
			"create table sales (shop int references shops, note text) partition by list (shop)", "create table sale partition of sales default",
			"create function stamp() returns trigger language plpgsql as $$ begin new.note = 'seen'; return new; end $$",
			"create trigger stamped before insert on sales for each row execute function stamp()")
		dir := backUp(t, e)
		ask(t, e, "drop table sale")
		require.ErrorContains(t, restoreInto(t, e, dir, backup.RestoreOptions{Table: "sale"}), `as a part of table "sales"`)
		ask(t, e, "drop table sales", "drop function stamp")
		for table, as := range map[string]string{"sales": "sales", "sale": "alone"} {
			require.NoError(t, restoreInto(t, e, dir, backup.RestoreOptions{Table: table, As: as}))
			requireViolation(t, e, "insert into "+as+" values (2)")
			require.Equal(t, "seen", ask(t, e, "insert into "+as+" values (1) returning note"))
			ask(t, e, "drop trigger stamped on "+as, "alter table "+as+" drop constraint sales_shop_fkey")
			require.Equal(t, "own", ask(t, e, "insert into "+as+" values (2, 'own') returning note"))
		}
	})
}

// Policies follow a table to its new name, and what the table brings keeps its privileges. A bare table shows no row.
func TestRestoredTableIsNoMoreOpen(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, from, "create role reader", "create type mood as enum ('glad')", "alter type mood owner to reader",
			"create function small(n int) returns bool immutable return n < 9", "revoke execute on function small from public",
			"create table notes (id int check (small(id)), m mood)", "insert into notes values (1), (2), (3)", "grant select on notes to reader",
			"create index notes_by_id on notes (id)", "comment on index notes_by_id is 'fast'", "alter table notes enable row level security",
			"create policy low on notes using (exists (select from generate_series(1, 2) g where g = id))",
			"create policy rows on notes for insert with check (id > (select max(id) from notes))", "create policy even on notes as restrictive using (id % 2 = 0)")
		dir := backUp(t, from)
		ask(t, to, "create role reader", "create schema old", "grant usage on schema old to reader")
		for _, as := range []string{"before", "old.notes"} {
			require.NoError(t, restoreInto(t, to, dir, backup.RestoreOptions{Table: "notes", As: as}))
			require.Equal(t, "2", ask(t, to, "set role reader", "select id from "+as))
		}
		require.Equal(t, "1", ask(t, to, "select count(*) from pg_policies where tablename = 'before' and with_check like '%before%'"))
		require.Equal(t, "0", ask(t, to, "select count(*) where has_function_privilege('reader', 'small(int)', 'execute') or not exists (select from pg_type where typname = 'mood' and typowner = 'reader'::regrole)"))
		require.Equal(t, "fast", ask(t, to, "select obj_description('before_by_id'::regclass, 'pg_class')"))
		require.NoError(t, restoreInto(t, to, dir, backup.RestoreOptions{Table: "notes", Bare: true}))
		require.Equal(t, "0", ask(t, to, "set role reader", "select count(*) from notes"))
	})
}

// A restore of the cluster replaces the catalog, and must not take objects with it.
func TestRestoreSparesObjectsWithoutRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		dir, e := backUp(t, boot(t, 1, 1)[0]), boot(t, 1, 1)[0]
		for object, definition := range map[string]string{"sequence s": "", "function f()": "returns int return 1", "type m": "as enum ('a')"} {
			ask(t, e, "create "+object+" "+definition)
			require.ErrorContains(t, restoreInto(t, e, dir, backup.RestoreOptions{}), "empty cluster", object)
			ask(t, e, "drop "+object)
		}
	})
}
