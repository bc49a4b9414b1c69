package query_test

import (
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// A role keeps no access by keeping a snapshot. The rows stay those of the snapshot.
func TestOldSnapshotHasCurrentAccess(t *testing.T) {
	const read = "select id from letter where owner > '' order by id"
	const enable = "alter table letter enable row level security"
	const own = "create policy own on letter using (owner = current_user)"
	for name, c := range map[string]struct {
		before, change []string
		query          step
	}{
		"a new policy":       {nil, []string{enable, own}, step{read, []string{"2"}}},
		"no policy":          {nil, []string{enable}, step{"select count(*) from letter", []string{"0"}}},
		"an altered policy":  {[]string{enable, "create policy p on letter using (true)"}, []string{"alter policy p on letter using (id = 1)"}, step{read, []string{"1"}}},
		"a dropped policy":   {[]string{enable, own, "create policy p on letter using (true)"}, []string{"drop policy p on letter"}, step{read, []string{"2"}}},
		"a forced policy":    {[]string{enable, own, "alter table letter owner to reader"}, []string{"alter table letter force row level security"}, step{read, []string{"2"}}},
		"a revoked table":    {nil, []string{"revoke all on letter from reader"}, step{read, []string{"!42501"}}},
		"a revoked schema":   {nil, []string{"revoke usage on schema public from public"}, step{"select id from public.letter", []string{"!42501"}}},
		"a renamed table":    {nil, []string{enable, "alter table letter rename to mail"}, step{read, []string{"!42P01"}}},
		"a rewritten table":  {nil, []string{enable, own, "alter table letter alter id type text"}, step{read, []string{"!40001"}}},
		"another table only": {nil, []string{"revoke all on clock from reader", "drop table letter"}, step{read, []string{"1", "2"}}},
		"a new column, index and function": {nil, []string{
			"alter table letter add secret bool not null default false", "create index on letter (owner)", "analyze letter",
			"create function is_mine(o text) returns bool language sql stable as 'select o = current_user'",
			enable, "create policy p on letter using (not secret and is_mine(owner))",
		}, step{"select id from letter where owner = 'reader' and id <> 4", []string{"2"}}},
		"a new constraint": {
			nil, []string{"delete from letter where owner is null", "alter table letter alter owner set not null", enable, "create policy p on letter using (true)"},
			step{"select id from letter where owner is null", []string{"3"}},
		},
		"a replaced function": {
			[]string{"create function shows(int) returns bool language plpgsql as 'begin return true; end'", enable, "create policy p on letter using (shows(id))"},
			[]string{"create or replace function shows(int) returns bool language plpgsql as 'begin return $1 = 1; end'"}, step{read, []string{"1"}},
		},
		"a replaced view": {
			[]string{"create view shown as table letter", "grant select on shown to reader"},
			[]string{"create or replace view shown as select * from letter where id = 2"}, step{"select id from shown", []string{"2"}},
		},
		"a recreated view": {
			[]string{"create view shown as table letter", "grant select on shown to reader"},
			[]string{"drop view shown", "create view shown as select id from letter where id = 2", "grant select on shown to reader"}, step{"table shown", []string{"2"}},
		},
		"a dropped view":     {[]string{"create view shown as table letter", "grant select on shown to reader"}, []string{"drop view shown"}, step{"table shown", []string{"!42P01"}}},
		"a revoked sequence": {[]string{"create sequence q", "grant all on q to reader"}, []string{"revoke all on q from reader"}, step{"select currval('q')", []string{"!42501"}}},
		"a rewritten table, and a grant": {
			nil, []string{"alter table letter alter id type text", "grant insert on letter to public"}, step{"select id from letter where owner = 'boss'", []string{"1"}},
		},
		"a rewritten table, and a revoke": {nil, []string{"alter table letter alter id type text", "revoke all on letter from reader"}, step{read, []string{"!42501"}}},
		"within a function": {
			[]string{"create function total() returns bigint language plpgsql as 'begin return (select count(*) from letter where id < 4); end'"},
			[]string{enable, own}, step{"select total()", []string{"1"}},
		},
		"a partitioned table": {
			[]string{"create table box (owner text) partition by list (owner)", "create table rest partition of box default", "insert into box values ('boss'), ('reader')", "grant select on box to reader"},
			[]string{"alter table box enable row level security", "create policy own on box using (owner = current_user)"}, step{"table box", []string{"reader"}},
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w := boot(t, 3, 1)
			admin := streamingSession(t, w.Engines[0])
			sqltest.RunEach(t, admin, "create role reader", "create table clock (n int)", "create table letter (id int primary key, owner text)",
				"insert into letter values (1, 'boss'), (2, 'reader'), (3, null)", "grant select on clock, letter to reader")
			sqltest.RunEach(t, admin, c.before...)
			time.Sleep(11 * time.Second) // in virtual time: the stale reader must find the table
			serializable, repeatable, stale := streamingSession(t, w.Engines[1]), streamingSession(t, w.Engines[0]), streamingSession(t, w.Engines[2])
			sqltest.RunEach(t, serializable, "set role reader", "begin isolation level serializable", "table clock")
			sqltest.RunEach(t, repeatable, "set role reader", "create temp table own (n int)", "begin isolation level repeatable read", "table clock")
			sqltest.RunEach(t, stale, "set role reader", "set read_staleness = '10s'", "table letter")
			time.Sleep(time.Second) // a commit within the uncertainty of clocks would move the snapshots
			sqltest.RunEach(t, admin, "insert into letter values (4, 'reader')")
			sqltest.RunEach(t, admin, c.change...)
			play(t, serializable, []step{c.query})
			play(t, repeatable, []step{c.query})
			play(t, stale, []step{c.query})
		})
	}
}
