package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Sessions share plans, and each sees its own session information.
func TestSessionInformation(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		ask := "select current_user, session_user, current_database(), pg_backend_pid(), inet_server_port(), current_schema, current_schemas(true)"
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		other.Client = query.Client{User: "ann", Database: "shop", Backend: 7, ServerPort: 5432}
		play(t, s, []step{{"create table who (id int primary key, by text default current_user)", nil}, {ask, []string{"phantom|phantom|phantom|0|NULL|public|{pg_catalog,public}"}}})
		put, all := "insert into who (id) values ((select count(*) from who)) returning by", "select id from who where by = user"
		play(t, s, []step{{put, []string{"phantom"}}, {all, []string{"0"}}})
		play(t, other, []step{
			{ask, []string{"ann|ann|shop|7|5432|public|{pg_catalog,public}"}}, {put, []string{"ann"}}, {all, []string{"1"}},
			{"set verify = on", nil}, {all, []string{"1"}}, {"explain (verify) " + all, nil},
			{"select datname from pg_database where datname = current_catalog", []string{"shop"}},
			{"select table_name from information_schema.tables where table_catalog = current_database() and table_schema = 'public'", []string{"who"}},
			{"select rolname, oid::regrole, pg_get_userbyid(oid), 'ann'::regrole from pg_roles where oid = 10", []string{"ann|ann|ann|ann"}},
			{"insert into who values (1, '') on conflict (id) do update set by = current_user || who.by || excluded.by returning by", []string{"annann"}},
			{"alter table who add seen text default current_user", nil}, {"select distinct seen from who", []string{"ann"}},
		})
		play(t, s, []step{{ask, []string{"phantom|phantom|phantom|0|NULL|public|{pg_catalog,public}"}}})
	})
}

// SET, set_config, SHOW, current_setting and pg_settings agree.
func TestSettingsAgree(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		if err := s.SetInitial("application_name", "tests"); err != nil {
			t.Fatal(err)
		}
		row := "select setting, unit, source, boot_val, reset_val, vartype, min_val from pg_settings where name = 'statement_timeout'"
		now := "select current_setting('statement_timeout')"
		play(t, s, []step{
			{row, []string{"0|ms|default|0|0|integer|0"}}, {"set statement_timeout = '5s'", nil}, {row, []string{"5000|ms|session|0|0|integer|0"}}, {now, []string{"5s"}},
			{"begin", nil}, {"select set_config('statement_timeout', '60000', true)", []string{"1min"}}, {now, []string{"1min"}}, {"commit", nil}, {now, []string{"5s"}},
			{"select set_config('statement_timeout', null, false), set_config('my.own', 'x' || 1, false)", []string{"0|x1"}}, {"show statement_timeout", []string{"0"}},
			{"select current_setting('my.own'), current_setting('no.such', true)", []string{"x1|NULL"}}, {"select current_setting('nothing')", []string{"!42704"}},
			{"select set_config('nothing', 'x', false)", []string{"!42704"}}, {"select set_config(null, 'x', false)", []string{"!22004"}}, {"select set_config('join_filter', 'maybe', false)", []string{"!22023"}},
			{"with s as (select upper(set_config('my.own', 'x1', false)) as own) select own from s", []string{"X1"}}, {"select set_config('my.own', 'y', false) where false", []string{}}, {"show my.own", []string{"x1"}},
			{"select name from pg_settings where setting is distinct from current_setting(name) and unit is null", []string{}},
			{"select source, reset_val from pg_settings where name = 'application_name'", []string{"client|tests"}},
			{"set application_name = 'other'", nil}, {"show application_name", []string{"other"}}, {"reset application_name", nil}, {"show application_name", []string{"tests"}},
			{"set application_name = 'other'", nil}, {"reset all", nil}, {"show application_name", []string{"tests"}}, {"show my.own", []string{""}},
			{"show transaction_read_only", []string{"off"}}, {"begin read only", nil}, {"show transaction_read_only", []string{"on"}}, {"rollback", nil},
			{"set transaction_read_only = on", []string{"!55P02"}},
		})
		play(t, other, []step{{now, []string{"0"}}, {"select current_setting('application_name')", []string{""}}})
		if r := run(t, s, "show all"); len(r.Rows) != len(run(t, s, "select 1 from pg_settings").Rows) || len(r.Columns) != 3 {
			t.Fatalf("SHOW ALL shows %d settings", len(r.Rows))
		}
	})
}

// The settings at the head of each pg_dump file have PostgreSQL's values, and refuse others.
func TestSettingsOfDumps(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		play(t, w.Engines[0].Session(), []step{
			{"set lock_timeout = 0", nil}, {"set check_function_bodies = false", nil}, {"set xmloption = content", nil}, {"set row_security = off", nil},
			{"set default_tablespace = ''", nil}, {"set default_table_access_method = heap", nil}, {"set synchronous_commit = off", nil},
			{"show check_function_bodies", []string{"off"}}, {"show synchronous_commit", []string{"off"}}, {"show default_tablespace", []string{""}},
			{"set xmloption = maybe", []string{"!22023"}}, {"set default_tablespace = fast", []string{"!22023"}},
		})
	})
}

// A subquery of a condition chooses the tenant before the scan, in each partition, or else the statement is refused.
func TestSetConfigInSubqueryOfCondition(t *testing.T) {
	const one = "length(set_config('app.tenant', '2', true))"
	sqltest.PlayAlone(t, []step{
		{"create role app", nil},
		{"create table notes (tenant int, id int, body text, primary key (tenant, id)) partition by list (tenant)", nil},
		{"create table first partition of notes for values in (1)", nil}, {"create table second partition of notes for values in (2)", nil},
		{"insert into notes values (1, 1, 'one'), (2, 1, 'two')", nil}, {"alter table notes enable row level security", nil},
		{"create policy own on notes using (tenant = current_setting('app.tenant')::int)", nil},
		{"grant all on notes to app", nil}, {"set role app", nil}, {"set app.tenant = 1", nil},
		{"select body from notes where id = (select " + one + ")", []string{"two"}},
		{"select body from notes where (id, id) = (select " + one + ", 1)", []string{"two"}},
		{"select body from notes where id not in (select 1 + " + one + ")", []string{"two"}},
		{"select a.body from notes a join notes b on a.id = b.id and a.id in (select " + one + ")", []string{"two"}},
		{"select body from notes where id in (select " + one + " union select 3)", []string{"!0A000"}},
		{"select body from notes where id in (select " + one + " from generate_series(1, 2))", []string{"!0A000"}},
		{"select body from notes where id = 7 or id in (select " + one + ")", []string{"!0A000"}},
		{"delete from notes where (id, id) in (select " + one + ", 1) returning body", []string{"two"}},
		{"select body from notes", []string{"one"}},
	})
}

// These operators begin with their right side, which would see the setting of the statement before.
func TestSetConfigBesideUnorderedSideIsRefused(t *testing.T) {
	const chosen, tenant = "(select set_config('app.tenant', '2', true))", "(select current_setting('app.tenant'))"
	sqltest.PlayAlone(t, []step{
		{"set app.tenant = 1", nil},
		{"select from " + chosen + " a full join " + tenant + " b on true", []string{"!0A000"}},
		{chosen + " except " + tenant, []string{"!0A000"}},
		{"select both_sides.* from " + chosen + " a, (select '2' intersect " + tenant + ") both_sides", []string{"2"}},
		{chosen + " intersect select '2'", []string{"2"}},
	})
}
