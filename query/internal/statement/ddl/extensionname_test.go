package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Definitions that call a built-in function of an extension keep it when a user's function takes its name.
func TestStoredCallsOfExtensionAreNotHidden(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, sqltest.Boot(t, 1, 0).Sessions(t)[0], []step{
			{"create schema extensions", nil},
			{"create function size(t text) returns int immutable language sql as $$ select length(extensions.digest(t, 'md5')) $$", nil},
			{"create domain hashed as text check (length(digest(value, 'md5')) = 16)", nil},
			{`create table t (a hashed check (length(digest(a, 'md5')) = size(a)), d int default length(digest('a', 'md5')),
				g int generated always as (length(digest(a, 'md5'))) stored, u uuid default public.gen_random_uuid())`, nil},
			{"create unique index x on t (digest(a, 'md5'))", nil},
			{"create view v as select length(digest(a, 'md5')) from t", nil},
			{"create function skip() returns trigger language plpgsql as 'begin return null; end'", nil},
			{"create trigger g before insert on t for each row when (length(digest(new.a, 'md5')) <> 16) execute function skip()", nil},
			{"insert into t values ('a')", nil},

			{"create function digest(text, text) returns text immutable language sql as 'select $2'", nil},
			{"select digest('a', 'md5'), length(digest('a'::bytea, 'md5')), length(public.digest('a'::bytea, 'md5'))", []string{"md5|16|16"}},
			{"alter table t add check (digest(a, 'md5') = 'md5')", nil},
			{"alter table t rename a to b", nil},
			{"insert into t values ('b') returning d, g", []string{"16|16"}},
			{"insert into t values ('c', default) returning d, g", []string{"16|16"}},
			{"insert into t values ('a')", []string{"!23505"}},
			{"select distinct * from v", []string{"16"}},
			{"select pg_get_indexdef('x'::regclass, 1, true)", []string{"pg_catalog.digest(b::text, 'md5'::text)"}},
		})
	})
}
