package query_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// acrossUpgrade plays some steps at format 3, and others after the format is raised.
func acrossUpgrade(t *testing.T, before, after []step) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 2, 2, func(o *cluster.Options) { o.Format = 3 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, before)
		w.RaiseFormat(t, meta.FormatWholeTypes)
		play(t, s, after)
	})
}

// The functions that the indexes, checks and generated columns of an older table call compute what they did in format 3.
func TestBodiesKeepFormerTypes(t *testing.T) {
	for name, c := range map[string]struct{ body, former, present string }{
		"collation":          {`begin return regexp_replace(x collate "C", '\W', '', 'g'); end`, "café", "caf"},
		"cast":               {"begin return x::bpchar::text || '.'; end", "café .", "café."},
		"variable":           {"declare v bpchar := x; begin return v || '.'; end", "café .", "café."},
		"collated variable":  {`declare v text collate "C" := x; begin return upper(v) || '.'; end`, "CAFÉ .", "CAFé ."},
		"query":              {`begin return (select max(upper(y collate "C")) from unnest(array[x]) y) || '.'; end`, "CAFÉ .", "CAFé ."},
		"callee":             {"begin return loud(x) || '.'; end", "CAFÉ .", "CAFé ."},
		"callee that is SQL": {"begin return inlined(x) || '.'; end", "CAFÉ .", "CAFé ."},
	} {
		t.Run(name, func(t *testing.T) {
			create := func(table, want string) []step {
				return []step{
					{"create table " + table + " (id int primary key, d text check (id > 2 or k(d) = '" + want + "'), g text generated always as (k(d)) stored)", nil},
					{"create index on " + table + " (k(d))", nil},
					{"insert into " + table + " select g, g from generate_series(10, 600) g", nil},
					{"analyze " + table, nil},
					{"insert into " + table + " values (1, 'café ') returning g", []string{want}},
				}
			}
			acrossUpgrade(t, append([]step{
				{`create function loud(x text) returns text immutable language plpgsql as $$ begin return upper(x collate "C"); end $$`, nil},
				{`create function inlined(x text) returns text immutable language sql as 'select upper(x collate "C")'`, nil},
				{"create function k(x text) returns text immutable language plpgsql as $$ " + c.body + " $$", nil},
			}, create("old", c.former)...), append(create("new", c.present),
				step{"insert into old values (2, 'café ') returning g || k(d)", []string{c.former + c.present}},
				step{"select count(*) from old where k(d) = k('café ')", []string{"2"}},
			))
		})
	}
}

// A function that computes the same by both rules keeps its index in use, unless the query gives it a collation that the index did not.
func TestOlderIndexOfFunctionIsSearched(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := bootWith(t, 1, 1, func(o *cluster.Options) { o.Format = 3 }).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create function loud(x text) returns text immutable language plpgsql as $$ begin return upper(x); end $$", nil},
			{`create table old (id int primary key, d text, c text collate "C")`, nil},
			{"create index by_d on old (loud(d))", nil},
			{"create index by_c on old (loud(c))", nil},
			{"insert into old select g, g::text, g::text from generate_series(10, 600) g union all select 1, 'é', 'é'", nil},
			{"analyze old", nil},
			{"select id from old where loud(c) = 'é'", []string{"1"}},
		})
		r, err := s.Run(t.Context(), "explain select id from old where loud(d) = 'É'")
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(r.Rows), "by_d")
	})
}

// The values that an older domain has accepted still satisfy its checks.
func TestDomainsKeepFormerTypes(t *testing.T) {
	const word, other = `as text check (value collate "C" ~ '^\w+$')`, "as text check (value::bpchar <> 'a')"
	acrossUpgrade(t, []step{
		{"create domain word " + word, nil},
		{"create domain other " + other, nil},
		{"create table old (w word, o other)", nil},
		{"insert into old values ('é', 'a ')", nil},
	}, []step{
		{"insert into old select w::text, o::text from old", nil},
		{"create table new as select w::text::word, o::text::other from old", nil},
		{`alter domain word add check (value collate "C" ilike 'É')`, nil},
		{"create domain new_word " + word, nil},
		{"create domain new_other " + other, nil},
		{"select 'é'::new_word", []string{"!23514"}},
		{"select 'a '::new_other", []string{"!23514"}},
	})
}

// An older function whose bpchar was stored as a text is still replaced and named by the signature that it was declared with.
func TestOlderFunctionKeepsItsSignature(t *testing.T) {
	replace := func(signature, result string) step {
		return step{"create or replace function " + signature + " language sql as $$ select '" + result + "' $$", nil}
	}
	const scalar, array, result = "f(x bpchar) returns text", "g(x bpchar[]) returns text", "h() returns bpchar"
	const all = "select f('a') || g('{a}') || h() || count(*) from pg_proc where proname in ('f', 'g', 'h')"
	acrossUpgrade(t, []step{
		replace("f(x text) returns text", "0"), // as format 3 has stored it
		replace(scalar, "1"), replace(array, "1"), replace(result, "1"),
		{all, []string{"1113"}},
	}, []step{
		replace(scalar, "2"), replace(array, "2"), replace(result, "2"),
		replace("f(x text) returns text", "3"), replace(scalar, "4"),
		{all, []string{"4223"}},
		{"alter function f(bpchar) stable", nil},
		{"drop function f(bpchar), g(bpchar[])", nil},
		replace("f(x text) returns text", "5"),
		{"drop function f(bpchar)", []string{"!42883"}},
		replace(scalar, "6"),
		{"select f('a'::text) || f('a'::bpchar)", []string{"56"}},
	})
}

// Definitions that the nodes of format 3 could not read, refresh or run wait for the upgrade.
func TestNewDefinitionsWaitForUpgrade(t *testing.T) {
	before := []step{
		{"create domain digit as int check (value < 10)", nil},
		{"create table items (id int primary key, d digit)", nil},
		{"create function size(n int) returns bigint stable language sql as 'select count(*) from items where d = n'", nil},
		{"create view by_position as select distinct (select id) s, unnest(array[1]) u from items order by 1, u", nil},
		{"create view by_column as select d, unnest(array[count(*)]) from items group by d order by (select d)", nil},
		{"create view by_call as select size(id), count(*) from items group by 1 order by 1", nil},
		{"create materialized view numbers as select 7::oid", nil},
	}
	var after []step
	for i, sql := range []string{
		"create view v%d as select unnest(array[1, 1]) u, count(*) from items group by u",
		"create view v%d as select id from items order by generate_series(1, 2)",
		"create view v%d as select distinct (select id) from items order by (select id)",
		"create view v%d as select distinct on ((select d)) id from items order by (select d)",
		"create view v%d as select distinct size(id) from items order by size(id)",
		"create view v%d as select size(id) + 1, count(*) from items group by size(id)",
		"create view v%d as select row('a'::char(2)) = any (array[row('a'::char(3))])",
		"create materialized view v%d as select unnest(array[1, 1]) u from items group by 1",
		"create materialized view v%d as select 'items'::regclass",
		"create function f%d() returns int language plpgsql as $$ declare v digit := 1; begin return v; end $$",
		"create function f%d() returns int language plpgsql as $$ begin declare v items.d%%type; begin return v; end; end $$",
	} {
		sql = fmt.Sprintf(sql, i)
		before, after = append(before, step{sql, []string{"!0A000"}}), append(after, step{sql, nil})
	}
	acrossUpgrade(t, before, after)
}

// Nodes of format 3 would not find a row that refers to a char with trailing blanks, and would let its key be deleted.
func TestPaddedReferenceWaitsForUpgrade(t *testing.T) {
	acrossUpgrade(t, []step{
		{"create table parent (c char(4) primary key)", nil},
		{"create table child (v varchar references parent)", nil},
		{"insert into parent values ('a'), ('b')", nil},
		{"insert into child values ('a')", nil},
		{"insert into child values ('b ')", []string{"!23503"}},
	}, []step{
		{"insert into child values ('b ')", nil},
		{"delete from parent where c = 'b'", []string{"!23503"}},
	})
}
