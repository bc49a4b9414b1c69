package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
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
