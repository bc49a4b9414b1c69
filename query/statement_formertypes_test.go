package query_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// playAsFormat3 plays some steps, and leaves the tables, domains and functions that they create as format 3 has stored them.
func playAsFormat3(t *testing.T, w *testCluster, s *query.Session, steps []step) {
	t.Helper()
	for _, one := range steps {
		play(t, s, []step{one})
		if strings.HasPrefix(one.SQL, "create") {
			w.ChangeCatalog(t, clearWholeTypes)
		}
	}
}

func clearWholeTypes(tx *txn.Tx, schema *catalog.Schema) (err error) {
	for _, old := range schema.TablesByName(func(*catalog.Table) bool { return true }) {
		table := old.Copy()
		table.WholeTypes = false
		for _, x := range table.Indexes {
			for i := range x.Expressions {
				if e := &x.Expressions[i]; e.Type.Kind == value.Char {
					e.Type = value.Type{Kind: value.Text}
				}
			}
		}
		if schema, err = schema.Alter(tx, old, table); err != nil {
			return err
		}
	}
	for _, old := range schema.AllTypes() {
		if old.Domain == nil || !old.Domain.WholeTypes {
			continue
		}
		domain := old.Copy()
		domain.Domain.WholeTypes = false
		if schema, err = schema.AlterType(tx, old, domain); err != nil {
			return err
		}
	}
	for _, old := range slices.Collect(maps.Values(schema.Functions)) {
		function := *old
		function.WholeTypes = false
		if schema, err = schema.PutFunction(tx, function); err != nil {
			return err
		}
	}
	return nil
}

// acrossUpgrade plays some steps as format 3, and then others.
func acrossUpgrade(t *testing.T, before, after []step) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		playAsFormat3(t, w, s, before)
		play(t, s, after)
	})
}

// The index entries that format 3 has computed for bpchar and collations stay right.
func TestIndexesKeepFormerTypes(t *testing.T) {
	acrossUpgrade(t, []step{
		{"create table old (id int primary key, word text, c char(3))", nil},
		{`create unique index on old (lower(word collate "C"))`, nil},
		{"create unique index on old ((word::bpchar))", nil},
		{"create index on old (octet_length(coalesce(c, 'x')))", nil},
		{"insert into old values (1, 'É', 'a'), (2, 'a', 'a'), (3, 'a ', null)", nil},
	}, []step{
		{"insert into old values (4, 'é', 'a')", []string{"!23505"}},
		{"select id from old where octet_length(coalesce(c, 'x')) = 3 order by id", []string{"1", "2"}},
		{"delete from old", nil},
		{"insert into old values (1, 'É', 'a'), (2, 'a', 'a'), (3, 'a ', null)", nil},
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
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		playAsFormat3(t, w, s, []step{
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
		replace("f(x text) returns text", "1"), replace("g(x text[]) returns text", "1"), replace("h() returns text", "1"), // as format 3 has stored them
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

// A foreign key to a char ignores trailing blanks.
func TestPaddedReference(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create table parent (c char(4) primary key)", nil},
		{"create table child (v varchar references parent)", nil},
		{"insert into parent values ('a'), ('b')", nil},
		{"insert into child values ('a'), ('b ')", nil},
		{"delete from parent where c = 'b'", []string{"!23503"}},
	})
}
