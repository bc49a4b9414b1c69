package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// The results in this file are those of PostgreSQL in the locale C.UTF-8. The scripts are recorded in the locale C, where the default
// collation does not differ from "C".

// Calls of one function with arguments of different collations are different expressions.
func TestCallsDifferByCollation(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 2, 2).Sessions(t)[0], []step{
			{"create function norm(x text) returns text immutable language plpgsql as $$ begin return lower(x); end $$", nil},
			{"create function norms(x text) returns setof text immutable language plpgsql as $$ begin return next lower(x); end $$", nil},
			{"create table words (id int primary key, d text)", nil},
			{"create unique index on words (norm(d))", nil},
			{"insert into words values (1, 'É')", nil},
			{"insert into words select g, g from generate_series(10, 600) g", nil},
			{"analyze words", nil},
			{`select id from words where norm(d collate "C") = 'É'`, []string{"1"}},
			{"select id from words where norm(d) = 'é'", []string{"1"}},
			{`select max(norm(d)), max(norm(d collate "C")) from words where id = 1`, []string{"é|É"}},
			{`select norms(d), norms(d collate "C") from words where id = 1`, []string{"é|É"}},
			{`select norm(d collate "C") from words where id = 1 group by norm(d)`, []string{"!42803"}},
			{`insert into words values (2, 'É') on conflict (norm(d collate "C")) do nothing`, []string{"!42P10"}},
		})
	})
}

// In the checks of a domain, VALUE has the collation of the base type.
func TestCollationOfDomainValue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 2, 2).Sessions(t)[0], []step{
			{`create domain letters as text collate "C" check (value ~ '^[[:alpha:]]+$')`, nil},
			{`create domain capitals as text collate "C" check (value = upper(value))`, nil},
			{`create domain ascii_letters as text check (value collate "C" ~ '^[[:alpha:]]+$')`, nil},
			{"select 'é'::letters, upper('é'::letters)", []string{"é|é"}},
			{"select 'é'::capitals", []string{"!23514"}},
			{"select 'é'::ascii_letters", []string{"!23514"}},
			{"create table spelled (l letters, c capitals)", nil},
			{"insert into spelled values ('é', 'É')", nil},
			{"insert into spelled values ('é', 'é')", []string{"!23514"}},
			{"alter domain letters add check (value ilike 'É')", nil},
		})
	})
}

// The fields of rows and the columns of FROM each have their own collation.
func TestCollationsOfFields(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 2, 2).Sessions(t)[0], []step{
			{`create table pairs (id int, c text collate "C", d text, a text[] collate "C", f char(2) collate "C")`, nil},
			{"insert into pairs values (1, 'é', 'é', '{é}', 'é')", nil},
			{"create function in_sql(x text) returns setof pairs stable language sql as 'select * from pairs'", nil},
			{"create function in_plpgsql(x text) returns setof pairs language plpgsql as $$ begin return query select * from pairs; end $$", nil},
			{`select c ilike 'É', d ilike 'É', upper(f) from in_sql('' collate "C")`, []string{"f|t|é"}},
			{`select c ilike 'É', d ilike 'É', upper(f) from in_plpgsql('' collate "C")`, []string{"f|t|é"}},
			{`select upper(c), upper(d) from jsonb_populate_record(null::pairs, '{"c": "é", "d": "é"}')`, []string{"é|É"}},
			{"select upper(c), upper(d), upper(a[1]) from unnest(array(select pairs from pairs))", []string{"é|É|é"}},
			{"select upper((r).c), upper((r).d), upper((r).a[1]), upper((r).f) from (select pairs r from pairs) s", []string{"é|É|é|é"}},
			{"select upper(c), upper(d) from (select (r).* from (select pairs r from pairs) s) s", []string{"é|É"}},
			{"create function of_parameter(q pairs) returns text language sql as 'select upper(q.c) || upper(q.d)'", nil},
			{"create function of_variable() returns text language plpgsql as $$ declare q pairs%rowtype; begin select * into q from pairs; return upper(q.c) || upper(q.d); end $$", nil},
			{"select of_parameter(pairs), of_variable() from pairs", []string{"éÉ|éÉ"}},
			{`select upper(x), upper(y) from json_to_record('{"x": "é", "y": "é"}') r(x text collate "C", y text)`, []string{"é|É"}},
			{"create function any_row() returns record language sql as $$ select 'é', 'é' $$", nil},
			{`select upper(x), upper(y) from any_row() r(x text collate "C", y text)`, []string{"é|É"}},
			{`create type spelling as (x text collate "C", y text)`, nil},
			{"create table spellings (s spelling)", nil},
			{"insert into spellings values (row('é', 'é')), ('(é,é)')", nil},
			{"select upper((s).x), upper((s).y), s = row('é', 'é')::spelling, to_json(s)::text from spellings", []string{`é|É|t|{"x":"é","y":"é"}`, `é|É|t|{"x":"é","y":"é"}`}},
			{"select attname, attcollation from pg_attribute where attrelid = (select typrelid from pg_type where typname = 'spelling')", []string{"x|950", "y|100"}},
			{"select upper(x), upper(y) from pairs, unnest(a, array[d]) u(x, y)", []string{"é|É"}},
			{"select upper(c) from (select d c from pairs) u join pairs using (c)", []string{"É"}},
			{"select upper(c) from (select d c from pairs) u right join pairs using (c)", []string{"é"}},
			{"select upper(c) from (select d c from pairs) u full join pairs using (c)", []string{"é"}},
		})
	})
}
