package query_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[2].Session()
		play(t, s, []step{
			{"create table accounts (id int primary key, owner text not null, balance numeric(12,2) default 0, unique (id, owner)) shard by hash (id)", nil},
			{"create table accounts (id int)", []string{"!42P07"}},
			{"create table if not exists accounts (id int)", nil},
			{"insert into accounts values (1, 'ann', 100), (2, 'bob', 50.5)", nil},
			{"insert into accounts (id, owner) values (3, 'cid') returning id, balance, owner || '!'", []string{"3|0.00|cid!"}},
			{"insert into accounts values (3, 'dan', 1)", []string{"!23505"}},
			{"insert into accounts (id) values (4)", []string{"!23502"}},
			{"select * from accounts order by id", []string{"1|ann|100.00", "2|bob|50.50", "3|cid|0.00"}},
			{"update accounts set balance = balance + 1 where id < 3 returning id, balance", nil},
			{"update accounts set id = id + 1", nil},
			{"select id, balance from accounts order by 1", []string{"2|101.00", "3|51.50", "4|0.00"}},
			{"delete from accounts where owner = 'cid' returning id", []string{"4"}},
			{"begin", nil},
			{"update accounts set balance = 0", nil},
			{"savepoint a", nil},
			{"delete from accounts", nil},
			{"select count(*) from accounts", []string{"0"}},
			{"select 1 / 0", []string{"!22012"}},
			{"select 1", []string{"!25P02"}},
			{"rollback to a", nil},
			{"select sum(balance), count(*) from accounts", []string{"0.00|2"}},
		})
		play(t, other, []step{{"select sum(balance) from accounts", []string{"152.50"}}})
		play(t, s, []step{{"commit", nil}})
		play(t, other, []step{
			{"select sum(balance) from accounts", []string{"0.00"}},
			{"drop table accounts", nil}, {"select 1 from accounts", []string{"!42P01"}}, {"drop table accounts", []string{"!42P01"}}, {"drop table if exists accounts", nil},
			{"rollback", []string{"!25P01"}}, {"begin", nil}, {"begin", []string{"!25001"}}, {"select 1", []string{"1"}}, {"select nothing", []string{"!42703"}}, {"commit", nil}, {"select 1", []string{"1"}},
		})
		play(t, s, []step{
			{"create table accounts (owner text)", nil}, // another one of the same name, without a key
			{"insert into accounts values ('x'), ('x')", nil}, {"select * from accounts", []string{"x", "x"}},
			{"create table one (a int primary key, b text unique)", nil},
			{"insert into one values (1, 'x'), (2, 'y'), (3, null), (4, null)", nil}, {"insert into one values (5, 'x')", []string{"!23505"}},
			{"insert into one select column1 + 10, column1 || '' from (values (1), (2), (3), (4), (5), (6), (7), (8)) v", nil},
			{"update one set b = '7' where a = 1", []string{"!23505"}}, {"update one set b = 'z' where a = 1", nil}, {"insert into one values (5, 'x')", nil},
			{"create table r (a int primary key) shard by range", nil}, {"create table f (a int primary key) shard by reference", nil},
			{"create table bad (a int primary key, b int) shard by hash (b)", []string{"!42P16"}}, {"create table bad (a int) shard by nothing", []string{"!42601"}},
			{"insert into r select g from (values (1), (2)) as x (g)", nil},
			{"select r.a from r join accounts on owner = 'x' order by 1", []string{"1", "1", "2", "2"}},
		})
		r, err := s.Run(t.Context(), "select a from r where a = $1 or $2 = 'y'", value.NewText("2"), value.NewText("x"))
		require.NoError(t, err)
		require.Equal(t, []string{"2"}, rows(r))
		_, err = s.Run(t.Context(), "select $1::int")
		require.Equal(t, sqlstate.UndefinedParameter, sqlstate.Of(err))
	})
}

// A statement that exceeds statement_timeout is cancelled, and its block fails.
func TestStatementTimeout(t *testing.T) {
	t.Parallel()
	s := boot(t, 1, 1).Engines[0].Session()
	const long = "with n (i) as (values " + "(1), (2), (3), (4), (5), (6), (7), (8), (9), (10)) select count(*) from n a, n b, n c, n d, n e, n f, n g, n h, n i, n j, n k"
	play(t, s, []step{{"begin", nil}, {"set local statement_timeout = '20ms'", nil}})
	_, err := s.Run(t.Context(), long)
	require.EqualError(t, err, "canceling statement due to statement timeout (SQLSTATE 57014)")
	play(t, s, []step{{"select 1", []string{"!25P02"}}, {"rollback", nil}, {"show statement_timeout", []string{"0"}}, {"select 1", []string{"1"}}})
}

// Errors say what is wrong, where, and what may have been meant.
func TestErrors(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		play(t, s, []step{{"create table people (id int primary key, name text, named text, city text)", nil}, {"create index by_city on people (city)", nil}})
		for _, c := range []struct{ sql, message, hint string }{
			{"select nme from people", `column "nme" does not exist (SQLSTATE 42703, at character 8)`, `Perhaps you meant "people.name".`},
			{"select namex from people", `column "namex" does not exist (SQLSTATE 42703, at character 8)`, `Perhaps you meant "people.name" or "people.named".`},
			{"select 'äö', p.ctiy from people p", `column p.ctiy does not exist (SQLSTATE 42703, at character 14)`, `Perhaps you meant "p.city".`},
			{"select xyzzy from people", `column "xyzzy" does not exist (SQLSTATE 42703, at character 8)`, ""},
			{"select peple.id from people", `missing FROM-clause entry for table "peple" (SQLSTATE 42P01, at character 8)`, `Perhaps you meant "people".`},
			{"select 1 from poeple", `relation "poeple" does not exist (SQLSTATE 42P01, at character 15)`, `Perhaps you meant "people".`},
			{"select uper(name) from people", `function uper(text) does not exist (SQLSTATE 42883, at character 8)`, `Perhaps you meant "upper".`},
			{"select x(1)", `function x(integer) does not exist (SQLSTATE 42883, at character 8)`, "No function matches the given name and argument types. You might need to add explicit type casts."},
			{"select upper(id) from people", `function upper(integer) does not exist (SQLSTATE 42883, at character 8)`, "No function matches the given name and argument types. You might need to add explicit type casts."},
			{"select 1::intger", `type "intger" does not exist (SQLSTATE 42704, at character 11)`, `Perhaps you meant "integer".`},
			{"select 1::datetime", `type "datetime" does not exist (SQLSTATE 42704, at character 11)`, `Perhaps you meant "timestamp".`},
			{"select 1::txt", `type "txt" does not exist (SQLSTATE 42704, at character 11)`, `Perhaps you meant "text".`},
			{"insert into people (id, nam) values (1, 'x')", `column "nam" of relation "people" does not exist (SQLSTATE 42703, at character 25)`, `Perhaps you meant "name".`},
			{"update people set cty = 'x'", `column "cty" of relation "people" does not exist (SQLSTATE 42703, at character 19)`, `Perhaps you meant "city".`},
			{"drop table peopel", `table "peopel" does not exist (SQLSTATE 42P01)`, `Perhaps you meant "people".`},
			{"drop index by_cty", `index "by_cty" does not exist (SQLSTATE 42704)`, `Perhaps you meant "by_city".`},
			{"set statment_timeout = 1", `unrecognized configuration parameter "statment_timeout" (SQLSTATE 42704)`, `Perhaps you meant "statement_timeout".`},
			{"alter table people not of", "ALTER TABLE ... NOT OF is not supported (SQLSTATE 0A000, at character 13)", ""},
			{"alter table people alter name type int", `column "name" cannot be cast automatically to type integer (SQLSTATE 42804)`, `You might need to specify "USING name::integer".`},
			{"alter table people add primary key (name)", `multiple primary keys for table "people" are not allowed (SQLSTATE 42P16, at character 24)`, ""},
			{"create index on people using gist (name)", `data type text has no default operator class for access method "gist" (SQLSTATE 42704)`, "Extension btree_gist has one."},
			{"create table x (a int) tablespace y", "TABLESPACE is not supported (SQLSTATE 0A000, at character 14)", ""},
			{"create table x (a text collate \"de_DE\")", `collation "de_DE" is not supported (SQLSTATE 0A000, at character 24)`, ""},
			{"create table x (a int primary key deferrable)", "a DEFERRABLE primary key is not supported (SQLSTATE 0A000, at character 23)", ""},
			{"select * from people tablesample system (random())", "a volatile argument of TABLESAMPLE is not supported (SQLSTATE 0A000, at character 42)", ""},
			{"select 'ä', id = 'y' from people", `invalid input syntax for type integer: "y" (SQLSTATE 22P02, at character 18)`, ""},
			{"select id from people where id = -1 or id = 'y'", `invalid input syntax for type integer: "y" (SQLSTATE 22P02, at character 45)`, ""},
			{"create text search parser p (start = f)", "CREATE TEXT SEARCH PARSER is not supported (SQLSTATE 0A000)", ""},
			{"drop view v", `view "v" does not exist (SQLSTATE 42P01)`, ""},
			{"select 'ä' form people", `syntax error at or near "people" (SQLSTATE 42601, at character 17)`, ""},
			{"select (1", `syntax error at end of input (SQLSTATE 42601, at character 10)`, ""},
			{"select 'x", `unterminated quoted string at or near "'x" (SQLSTATE 42601, at character 8)`, ""},
			{"select " + strings.Repeat("-(", 550) + "id" + strings.Repeat(")", 550) + " from people", "stack depth limit exceeded (SQLSTATE 54001)", ""},
			{"select 1" + strings.Repeat("+1", 50_000), "stack depth limit exceeded (SQLSTATE 54001)", ""},
		} {
			_, err := s.Run(t.Context(), c.sql)
			require.EqualError(t, err, c.message, c.sql)
			var known *sqlstate.Error
			require.ErrorAs(t, err, &known)
			require.Equal(t, c.hint, known.Hint, c.sql)
		}
	})
}

// Some assignments to a part of a column are refused. They must not overwrite the whole column.
func TestRefusedAssignmentsToSubscripts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		refused := []string{"!42804"}
		play(t, s, []step{
			{"create table t (id int primary key, a int[], j jsonb)", nil},
			{"insert into t values (1, '{1,2}', '{}')", nil},
			{"merge into t using (select 2 x) s on id = x when not matched then insert (id, a.f) values (x, '1')", refused},
			{"update t set a.f = 1", refused},
			{"update t set a[2000000] = 1", []string{"!54000"}},
			{"update t set j['k'][600000][600000] = '1'", []string{"!54000"}},
			{"select * from t", []string{"1|{1,2}|{}"}},
		})
	})
}

func TestShardByUnclosedName(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{`create table t (a int) shard by hash ("`, []string{"!42601"}}})
	})
}

func TestSetToDefaultHasTagSet(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		require.Equal(t, "SET", run(t, s, "set work_mem to default").Command)
		require.Equal(t, "RESET", run(t, s, "reset work_mem").Command)
	})
}

func TestGrantWarnsForEachDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create database a", nil}, {"create database b", nil}, {"create role r", nil}, {"set role r", nil}})
		warnings := 0
		s.Warn = func(*sqlstate.Error) { warnings++ }
		run(t, s, "grant create on database a, b to r")
		require.Equal(t, 2, warnings)
	})
}
