package ddl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// succeeding returns steps for statements without rows.
func succeeding(statements ...string) (steps []step) {
	for _, sql := range statements {
		steps = append(steps, step{sql, nil})
	}
	return steps
}

// formerBodies are functions with the strings that 0.5.0 has stored for their standard bodies.
var formerBodies = []string{
	"create function key(who text) returns text stable security definer language sql as 'SELECT lower(who)'",
	"create function twice(n int) returns int immutable language sql as 'SELECT n * 2'",
	"create function address(t text) returns text security definer language sql as 'SELECT t::macaddr::text'",
	"create function schemas() returns bigint security definer language sql as 'SELECT (SELECT count(*) FROM pg_namespace WHERE nspname = ''public'')'",
	"create function counted() returns bigint security definer language sql as 'SELECT (SELECT last_value FROM counter)'",
	"create function first_login() returns text security definer language sql as 'SELECT (ROW(''ann'', 1)::member).login'",
	"create function fee_of(n int) returns text security definer language sql as 'SELECT public.fee(n)'",
	"create function logged(t text) returns text security definer language sql as 'WITH w AS (INSERT INTO public.log VALUES (lower(t)) RETURNING *) SELECT * FROM w'",
	"create function is_member(team_id int) returns bool stable language sql as 'SELECT EXISTS (SELECT FROM public.member WHERE team = team_id)'",
	"create function label(n int) returns text language sql as 'SELECT helper(n)'", // which can only have been quoted
}

var takeovers = succeeding(
	"set role intruder",
	"create function own.lower(text) returns text language sql as $$ select 'taken' $$",
	"create function own.helper(int) returns text language sql as $$ select 'own' $$",
	"create function own.taken(int, int) returns int language sql as 'select -1'",
	"create operator own.* (function = own.taken, leftarg = int, rightarg = int)",
	"create function public.fee(int) returns text language sql as $$ select 'taken' $$",
	"create domain own.macaddr as text check (false)",
	"create view own.pg_namespace as select 'other'::name as nspname",
	"create view own.counter as select -1::bigint as last_value",
	"create type own.member as (team text, login int)",
	"set search_path = own, pg_catalog, public",
)

// What 0.5.0 has stored for RETURN and BEGIN ATOMIC is safe without any action.
func TestFormerBodiesCannotBeTakenOver(t *testing.T) {
	for name, makeFormer := range map[string]func(*testing.T, *sqltest.Cluster){"stored": removeFunctionOptions, "dumped": nil} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := sqltest.Boot(t, 1, 2)
				s := w.Engines[0].Session()
				defer s.Close(t.Context())
				play(t, s, succeeding("create role intruder", "create schema own authorization intruder", "grant create on schema public to intruder",
					"create table member (login text, team int)", "insert into member values ('ann', 1)", "create table log (t text)", "create sequence counter",
					"create function fee(numeric) returns text language sql as $$ select 'numeric' $$",
					"create function helper(int) returns text language sql as $$ select 'public' $$"))
				if makeFormer == nil {
					play(t, s, succeeding("set check_function_bodies = off"))
				}
				play(t, s, succeeding(formerBodies...))
				if makeFormer != nil {
					makeFormer(t, w)
				}
				play(t, s, succeeding("reset check_function_bodies", "create index on member (twice(team))",
					"create function quoted(who text) returns text language sql as 'SELECT lower(who)'"))
				play(t, s, takeovers)
				play(t, s, []step{
					{"select key('A'), twice(2), address('08002b010203'), schemas(), counted()", []string{"a|4|08:00:2b:01:02:03|1|1"}},
					{"select first_login(), fee_of(1), logged('B'), label(1), quoted('C')", []string{"ann|numeric|b|own|taken"}},
					{"reset role", nil}, {"reset search_path", nil},
					{"alter table member add team_id int default 1", nil},
					{"select is_member(1), is_member(2)", []string{"t|f"}},
					{"create or replace function twice(n int) returns int immutable return n * 2", nil},
					{"create or replace function twice(n int) returns int immutable return n * 3", []string{"!0A000"}},
					{"drop table log", nil},
				})
			})
		})
	}
}

// 0.5.0 has left out the schemas of row types and sequences.
func TestFormerBodiesKeepRowTypesAndSequences(t *testing.T) {
	sqltest.PlayAlone(t, append(succeeding("create role intruder", "create schema own authorization intruder", "create role maker", "create schema app authorization maker",
		"create table account (a int)", "set role maker", "create table app.item (a int)", "create sequence app.counter", "reset role",
		"create table notes (a int)", "set check_function_bodies = off",
		"create function helper() returns text language sql as 'SELECT ROW(1)::account::text'",
		"create function by_helper() returns text security definer language sql as 'SELECT public.helper()'",
		"create function of_app() returns text security definer language sql as 'SELECT ROW(1)::item::text'",
		"create function counted() returns bigint security definer language sql as 'SELECT (SELECT last_value FROM counter)'",
		"create function noted() returns bigint language sql as 'SELECT count(NULL::notes) + count(*) FROM notes'", // which can only have been quoted
		"set role intruder", "create domain own.trap as int check (false)", "create type own.item as (a own.trap)", "create temp table account (a own.trap)",
		"create view own.counter as select -1::bigint as last_value", "create table own.notes as select 1 as a", "set search_path = own, public"),
		step{"select by_helper(), of_app(), counted(), noted()", []string{"(1)|(1)|1|1"}}))
}

// A quoted body that looks like a former one keeps reading a column that a migration replaces.
func TestLookalikeOfFormerBodyKeepsItsColumn(t *testing.T) {
	sqltest.PlayAlone(t, append(succeeding("create table notes (id int)", "insert into notes values (1), (2), (3)", "set check_function_bodies = off",
		"create function numbered(id int) returns bigint language sql as 'SELECT count(*) FROM public.notes WHERE id = $1'",
		"create function named(id int) returns bigint language sql as 'SELECT count(*) FROM public.notes WHERE id = named.id'",
		"create function added(id int) returns bigint language sql as 'SELECT (SELECT max(id) FROM public.notes) + id'",
		"create function early(later int) returns bigint language sql as 'SELECT count(*) FROM public.notes WHERE later = $1'",
		"alter table notes add wide bigint", "update notes set wide = id", "alter table notes drop id", "alter table notes rename wide to id",
		"alter table notes add later int"),
		step{"select numbered(1), named(1), added(10), early(1)", []string{"1|1|13|0"}}))
}

// removeFunctionOptions stores all functions as a node of 0.5.0 would have created them.
func removeFunctionOptions(t *testing.T, w *sqltest.Cluster) {
	w.ChangeCatalog(t, func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		for _, old := range schema.Functions {
			f := *old
			f.Options = nil
			if schema, err = schema.PutFunction(tx, f); err != nil {
				return err
			}
		}
		return nil
	})
}

// Nodes of 0.5.0 have read only Function.Body, and may have left the pins of a standard body dangling.
func TestStandardBodyRunsAsString(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, succeeding("create table t (a int)", "create function fee(numeric) returns int return 7",
			"create function put(a int) returns int begin atomic insert into t values (fee(a) + a) returning *; end",
			"alter function fee rename to charge", "alter table t rename to u"))
		w.ChangeCatalog(t, func(_ *txn.Tx, schema *catalog.Schema) error {
			require.Equal(t, "INSERT INTO public.u (a) VALUES (public.charge($1::numeric) + $1) RETURNING u.a", schema.Overloads("put")[0].Body)
			return nil
		})
		// Such a node could drop the callee, and create it with another number.
		w.ChangeCatalog(t, func(tx *txn.Tx, schema *catalog.Schema) (err error) {
			callee := schema.Overloads("charge")[0]
			if schema, err = schema.DropFunction(tx, callee); err == nil {
				_, err = schema.PutFunction(tx, *callee)
			}
			return err
		})
		play(t, s, []step{{"select put(1)", []string{"8"}}})
		removeFunctionOptions(t, w)
		play(t, s, []step{{"select put(2)", []string{"9"}}})
	})
}

// Where PostgreSQL follows a change that stored text cannot, the change is refused.
func TestStandardBodyIsNeverBroken(t *testing.T) {
	sqltest.PlayAlone(t, append(succeeding("create type mood as enum ('sad', 'glad')", "create type pair as (x int, y int)", "create table t (m mood, n int)",
		"create function sad() returns bigint return (select count(*) from t where m = 'sad')", "create function y_of(p pair) returns int return p.y",
		"create function total() returns bigint return (select sum(n) from t)", "create temporary table scratch (a int)",
		"alter type mood add value 'calm'", "alter type mood rename value 'glad' to 'merry'", "alter type pair add attribute z int"), []step{
		{"alter type mood rename value 'sad' to 'blue'", []string{"!0A000"}},
		{"alter type pair drop attribute y", []string{"!0A000"}},
		{"alter table t alter n type bigint", []string{"!0A000"}},
		{"create function fleeting() returns int return (select a from scratch)", []string{"!0A000"}},
		{"create function keywords() returns int begin atomic select 1 case; select 2 end; end", nil},
		{"select sad(), y_of((1, 2, 3)), keywords()", []string{"0|2|2"}},
	}...))
}
