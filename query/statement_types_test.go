package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// The built-in cast of the elements would give another result.
func TestArrayCastByCreatedCastIsRefused(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create type mood as enum ('ok')", nil}, {"create function label(mood) returns text language sql as $$ select 'fine' $$", nil},
		{"create cast (mood as text) with function label(mood) as assignment", nil},
		{"create table t (moods mood[], labels text[])", nil}, {"insert into t values ('{ok}')", nil},
		{"select moods::text[] from t", []string{"!0A000"}}, {"update t set labels = moods", []string{"!0A000"}},
		{"select array(select x::text from unnest(moods) x), moods::varchar[] from t", []string{"{fine}|{ok}"}},
	})
}

// Older nodes could not bind these views.
func TestStoredQueryFormsWaitForTheirFormat(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 2, 2, func(o *cluster.Options) { o.Format = meta.FormatQueryForms - 1 })
		s := w.Sessions(t)[0]
		run(t, s, "create table t (a int, b int)")
		for _, earlier := range []string{
			"select a from t where (a, b) not in (select b, a from t)",
			"with n as (select a from t) select x.a from n x, n y",
			"with n as (select random()) select * from n",
			"select distinct a, rank() over (order by sum(b)) from t group by rollup (a) order by rank() over (order by sum(b))",
			"select distinct on (a) a, rank() over (order by b) from t order by a, rank() over (order by b)",
			"select 'a'::bytea || 'b'",
			"select * from (select a, b from t) s group by rollup (a, b)",
		} {
			play(t, s, []step{{"create view v as " + earlier, nil}, {"drop view v", nil}})
		}
		later := []string{
			"select a from t where (a, b) >= all (select a, b from t)",
			"with n as (select random() r) select x.r from n x, n y",
			"select distinct row_number() over () from t order by row_number() over ()",
			"select distinct count(*) filter (where a > 1) from t group by b order by count(*) filter (where a > 1)",
			"select distinct on (rank() over (order by a)) a from t order by rank() over (order by a), a",
			"select a::text || 'b'::bytea from t",
		}
		for _, sql := range later {
			play(t, s, []step{{sql, nil}, {"create view v as " + sql, []string{"!0A000"}}})
		}
		run(t, s, "create view simple as select a + 1 as a from t")
		run(t, s, "create view joined as select x.a from t x, t y")
		define := func(sql string) string { return "create function f() returns int begin atomic " + sql + "; end" }
		for _, earlier := range []string{
			"select a from t for update",
			"select t.a from t, (select 1) z, joined, (t x cross join t y) j for update of t",
			"select a from (select a from t for update) z",
			"select a from t where a in (select a from t x where exists (select from t where b = x.b) for update)",
		} {
			play(t, s, []step{{define(earlier), nil}, {"drop function f", nil}})
		}
		laterLocks := []string{
			"select a from (select * from t) z for update",
			"select t.a from t, (select * from t) z for share of z",
			"select 1 from (t x cross join t y) j for update",
			"select a from simple for update",
			"select a from joined for update",
			"select (select a from t where b = x.b for update) from t x",
			"select z.a from t x, lateral (select a from t limit x.b for update) z",
		}
		for _, sql := range laterLocks {
			play(t, s, []step{{sql, nil}, {define(sql), []string{"!0A000"}}})
		}
		w.RaiseFormat(t, meta.FormatQueryForms)
		for _, sql := range later {
			play(t, s, []step{{"create view v as " + sql, nil}, {"drop view v", nil}})
		}
		for _, sql := range laterLocks {
			play(t, s, []step{{define(sql), nil}, {"drop function f", nil}})
		}
	})
}

// The subquery runs once for each row of its clause. PostgreSQL 15 can crash on this statement, so no script has it.
func TestMergeAssignsColumnsOfOneSubquery(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 0).Sessions(t)[0], []step{
			{"create table t (id int primary key, a bigint, b text)", nil}, {"insert into t values (1), (2), (3)", nil},
			{"create sequence one", nil}, {"create sequence two start 10", nil},
			{`merge into t using (values (1), (2), (3), (4)) s (id) on t.id = s.id
				when matched and s.id = 1 then update set (a, b) = (select nextval('one'), 'of ' || s.id)
				when matched and s.id = 2 then update set (b, a) = (select 'of ' || t.id, nextval('two'))
				when not matched then insert (id) values (s.id)`, nil},
			{"select a, b from t where a is not null order by id", []string{"1|of 1", "10|of 2"}},
			{"select nextval('one'), nextval('two')", []string{"2|11"}},
		})
	})
}

// Older nodes would give an index other entries.
func TestStoredArrayCastsWaitForTheirFormat(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 2, 2, func(o *cluster.Options) { o.Format = meta.FormatArrayCasts - 1 })
		s := w.Sessions(t)[0]
		const index = "create index on t ((a::oid[]))"
		play(t, s, []step{
			{"create table t (a int[])", nil}, {"insert into t values ('{-1}')", nil},
			{"select a::oid[] from t where a::oid[] > '{7}'", []string{"{4294967295}"}},
			{"create index on t ((a::bigint[]))", nil}, {index, []string{"!0A000"}},
		})
		w.RaiseFormat(t, meta.FormatArrayCasts)
		play(t, s, []step{{index, nil}})
	})
}
