package replay

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestServerWideStatements(t *testing.T) {
	for sql, want := range map[string]bool{
		"ALTER  SYSTEM set fsync = off":             true,
		"select 1; /* a */ drop database shop":      true,
		"alter role app set work_mem = '1GB'":       true,
		"copy t to 't.csv'":                         true,
		"copy t from program 'cat'":                 true,
		"copy t to stdout":                          false,
		"insert into t values ('; alter system a')": false,
		"create table users (role text)":            false,
		"select granted from pg_locks":              false,

		"/* a /* b */ c */ alter system set fsync = off": true,
		"/* a /* b */ ; alter system */ select 1":        false,
		"select 1; -- a\rdrop/**/role app":               true,
		"select $$it's$$; grant a to b":                  true,
		"select $a$ -- $$ $a$; revoke a from b":          true,
		"select $$a; grant a to b$$":                     false,
		`select E'\''; alter role app superuser`:         true,
		"select E'a'\n'\\''; grant a to b":               true,
		`select E'\'; grant a to b'`:                     false,
		`select '\'; grant"a"to b`:                       true,
		`select 1 as "; grant a"`:                        false,
		"copy t to E't.csv'":                             true,
		"copy t to $$t.csv$$":                            true,
		"copy t to U&'t.csv'":                            true,

		"do $$ begin perform 1; alter role app login; end $$":            true,
		"do $$begin grant a to b; end$$":                                 true,
		"do $a$ begin if $$'$$ > '' then create role a; end if; end $a$": true,
		"do 'begin perform ''a''; drop role a; end'":                     true,
		`do E'begin\ndrop role a; end'`:                                  true,
		"do $$ begin execute format('alter role %I login', 'a'); end $$": true,
		"create function f() returns void language sql as 'drop role a'": true,
		"do $$ begin raise notice 'grant a to b'; end $$":                false,
	} {
		require.Equal(t, want, IsServerWide(sql), sql)
	}
}
