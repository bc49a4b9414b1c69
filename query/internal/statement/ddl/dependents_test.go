package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

func TestReplacedFunctionAppliesToChecks(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create function most() returns int language plpgsql immutable as 'begin return 10; end'", nil},
		{"create function fits(n int) returns bool language sql immutable as 'select n <= most()'", nil},
		{"create function tiny(n int) returns bool language sql immutable as 'select n <= 10'", nil},
		{"create domain nested as int check (fits(value))", nil}, {"select 11::nested", []string{"!23514"}}, {"drop domain nested", nil},
		{"create domain small as int check (tiny(value))", nil},
		{"create table t (n int check (fits(n)), m small)", nil},
		{"insert into t values (10, 10)", nil},
		{"create or replace function most() returns int language plpgsql immutable as 'begin return 5; end'", nil},
		{"insert into t values (6, 6)", []string{"!23514"}}, {"insert into t values (5, 6)", nil},
		{"create or replace function tiny(n int) returns bool language sql immutable as 'select n <= 5'", nil},
		{"insert into t values (5, 6)", []string{"!23514"}}, {"select 6::small", []string{"!23514"}},
		{"create or replace function tiny(n int) returns bool language plpgsql immutable as 'begin return true; end'", nil},
		{"insert into t values (5, 6)", nil},
		{"create or replace function fits(n int) returns bool language sql immutable as 'select n > 5'", nil},
		{"insert into t values (60, 1)", nil}, {"insert into t values (1, 1)", []string{"!23514"}},
		{"drop function most", nil}, {"delete from t where n <= 5", nil},
		{"create or replace function fits(n int) returns bool language sql as 'select n > (select count(*) from t)'", []string{"!0A000"}},
		{"create index partial on t (n) where fits(n)", nil},
		{"create or replace function fits(n int) returns bool language sql immutable as 'select true'", []string{"!0A000"}},
		{"drop index partial", nil}, {"alter table t add g bool generated always as (fits(n)) stored", nil},
		{"create or replace function fits(n int) returns bool language sql immutable as 'select true'", []string{"!0A000"}},
	})
}

func TestAlterTypeSetsCollation(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create table t (a text)", nil}, {"create unique index on t (upper(a))", nil}, {"insert into t values ('é')", nil},
		{`alter table t alter a type text collate "C"`, nil},
		{"select upper(a) from t", []string{"é"}},
		{"insert into t values ('é')", []string{"!23505"}}, {"insert into t values ('É')", nil},
		{"alter table t alter a type text", []string{"!23505"}},
		{"delete from t where a = 'É'", nil}, {"alter table t alter a type text", nil},
		{"select upper(a) from t", []string{"É"}},
	})
}

func TestDropOfViewsThatNameEachOther(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create table t (n int)", nil}, {"create view a as select 't'::regclass as x", nil}, {"create view b as table a", nil},
		{"create or replace view a as select 't'::regclass as x, 'b'::regclass as y", nil},
		{"drop table t", []string{"!2BP01"}}, {"drop table t cascade", nil},
		{"select count(*) from pg_views where schemaname = 'public'", []string{"0"}},
	})
}
