package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Until the format is raised, nothing is stored that nodes of format 3 would compare, check or compute differently. Definitions from
// that time keep their meaning afterwards, so their index entries stay right.
func TestTypesBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 2, 2, func(o *cluster.Options) { o.Format = 3 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const types = "select atttypid::regtype::text from pg_attribute where attnum > 0 and attrelid = "
		play(t, s, []step{
			{"create domain digit as int check (value < 10)", nil},
			{"create function f(d digit) returns int language sql as 'select 1'", []string{"!0A000"}},
			{"create table refused (rel regclass)", []string{"!0A000"}},
			{"create table old (id int primary key, word bpchar, c char(3))", nil},
			{`create unique index on old (lower(word collate "C"))`, nil},
			{"create unique index on old ((word::bpchar))", nil},
			{"create index on old (octet_length(coalesce(c, 'x')))", nil},
			{"insert into old values (1, 'É', 'a'), (2, 'a', 'a'), (3, 'a ', null)", nil},
			{"select id from old where coalesce(c, 'b ') = 'b'", []string{"3"}},
			{"create table copied as select 'old'::regclass as rel, coalesce(c, 'x') from old", nil},
			{types + "'copied'::regclass", []string{"text", "text"}},
			{"create table retyped (word varchar(3) primary key)", nil},
			{"insert into retyped values ('a ')", nil},
			{"alter table retyped alter word type bpchar", nil},
			{"select octet_length(word) from retyped where word = 'a '", []string{"2"}},
		})
		w.RaiseFormat(t, meta.FormatWholeTypes)
		play(t, s, []step{
			{"insert into old values (4, 'é', 'a')", []string{"!23505"}},
			{"select id from old where octet_length(coalesce(c, 'x')) = 3 order by id", []string{"1", "2"}},
			{"delete from old", nil},
			{"insert into old values (1, 'É', 'a'), (2, 'a', 'a'), (3, 'a ', null)", nil},
			{"create function f(d digit) returns int language sql as 'select 1'", nil},
			{"create table new (rel regclass, word bpchar)", nil},
			{types + "'new'::regclass order by attnum", []string{"regclass", "character"}},
		})
	})
}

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
