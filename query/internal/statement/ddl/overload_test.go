package ddl_test

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// storedCallers have each kind of stored SQL call f(numeric), which returns 1, with an integer.
var storedCallers = []step{
	{"create function f(numeric) returns int language sql immutable as 'select 1'", nil},
	{"create function fire() returns trigger language plpgsql as 'begin new.fired = 1; return new; end'", nil},
	{"create function g(n int default f(5)) returns int language sql as 'select n'", nil},
	{"create domain d as int default f(5) check (f(value) = 1)", nil},
	{"create table t (a int check (f(a) = 1), b int default f(5), c int generated always as (f(a)) stored, d d, fired int)", nil},
	{"create unique index x on t (f(a)) where f(a) = 1", nil},
	{"create trigger w before insert on t for each row when (f(new.a) = 1) execute function fire()", nil},
	{"create view v as select f(5)", nil},
	{"create materialized view m as select f(5)", nil},
}

// callersKeepMeaning passes if all storedCallers still call f(numeric).
var callersKeepMeaning = []step{
	{"alter table t set (autovacuum_enabled = off)", nil}, // which renews the table's copies of its functions
	{"delete from t", nil}, {"refresh materialized view m", nil},
	{"insert into t (a) values (5) returning b, c, d, fired", []string{"1|1|1|1"}},
	{"insert into t (a) values (6)", []string{"!23505"}},
	{"select v.f, m.f, g() from v, m", []string{"1|1|1"}},
}

const (
	betterOverload    = "create function f(int) returns int language sql immutable as 'select 2'"
	ambiguousOverload = "create function f(numeric, b int default 0) returns int language sql immutable as 'select 3'"
)

// A role must not make the views and tables of others call its code, by an overload that suits their arguments better.
func TestOverloadCannotCaptureStoredCalls(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := sqltest.Boot(t, 1, 1).Engines[0]
		s := sqltest.LogIn(t, e, "admin")
		play(t, s, append([]step{{"create user app", nil}, {"grant create on schema public to app", nil}}, storedCallers...))
		play(t, sqltest.LogIn(t, e, "app"), []step{{betterOverload, nil}, {ambiguousOverload, nil}})
		play(t, s, callersKeepMeaning)
	})
}

// Releases up to 0.3.0 stored calls by name, without casts.
func TestCallsByNameKeepTheirMeaning(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, storedCallers)
		removePinsAndCasts(t, w)
		require.Empty(t, storedSQL(t, w, `"#`))
		play(t, s, []step{{"select pg_get_viewdef('v')", []string{" SELECT f(5);"}}, {ambiguousOverload, nil}, {betterOverload, nil}})
		play(t, s, callersKeepMeaning)
		play(t, s, []step{{"select pg_get_viewdef('v')", []string{" SELECT f(5::numeric);"}}, {"drop function f(int), f(numeric, int)", nil}})
	})
}

// removePinsAndCasts gives the storedCallers the text that 0.3.0 has for them.
func removePinsAndCasts(t *testing.T, w *sqltest.Cluster) {
	w.ChangeCatalog(t, func(tx *txn.Tx, schema *catalog.Schema) error {
		_, err := schema.RewriteSQL(tx, func(string) bool { return true }, func(p catalog.StoredSQL) string {
			return strings.ReplaceAll(storedsql.WithoutPins(p.Text), "::numeric", "")
		})
		return err
	})
}

// storedSQL returns the stored SQL that has a string.
func storedSQL(t *testing.T, w *sqltest.Cluster, part string) (list []catalog.StoredSQL) {
	w.ChangeCatalog(t, func(_ *txn.Tx, schema *catalog.Schema) error {
		list = schema.FindSQL(func(sql string) bool { return strings.Contains(sql, part) })
		return nil
	})
	return list
}

// A new overload in the body of a function must not change what an index has stored.
func TestOverloadCannotChangeIndexEntries(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create function f(numeric) returns int language sql immutable as 'select 1'", nil},
		{"create function outside(n int) returns int language sql immutable as 'select f(n)'", nil},
		{"create table t (a int check (outside(a) = 1))", nil}, {"create index x on t (outside(a))", nil},
		{betterOverload, []string{"!0A000"}}, {"drop function f cascade", []string{"!2BP01"}},
		{"drop index x", nil}, {betterOverload, nil}, {"insert into t values (1)", []string{"!23514"}},
	})
}

// Nor must one that fits better than a built-in function or operator. If the body cannot be inspected, the index keeps its functions.
func TestOverloadOfBuiltInCannotChangeIndexEntries(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create function inlined(varchar) returns text language sql immutable as 'select lower($1)'", nil},
		{"create function called(varchar) returns text language plpgsql immutable as $$ begin return nullif(upper($1), 'B'::varchar); end $$", nil},
		{"create function same(text, varchar) returns boolean language sql immutable as 'select true'", nil},
		{"create table t (a varchar)", nil}, {"create index on t (inlined(a))", nil}, {"create unique index on t (called(a))", nil},
		{"insert into t values ('a')", nil},
		{"create function lower(varchar) returns text language sql immutable as $$ select 'x' $$", []string{"!0A000"}},
		{"create function upper(varchar) returns text language sql immutable as $$ select 'x' $$", nil},
		{"create operator = (leftarg = text, rightarg = varchar, function = same)", nil},
		{"insert into t values ('A')", []string{"!23505"}},
	})
}

// Binding a view takes hundreds of allocations. CREATE FUNCTION must not take one for each view, even if all call its name.
func TestOverloadDoesNotBindViews(t *testing.T) {
	s := sqltest.Boot(t, 1, 1).Engines[0].Session()
	defer s.Close(t.Context())
	run(t, s, "create function f(numeric) returns int language sql as 'select 1'")
	views := 0
	allocations := func(withViews int) (least uint64) {
		run(t, s, "begin")
		for ; views < withViews; views++ {
			run(t, s, fmt.Sprintf("create view v%d as select f(%d)", views, views))
		}
		run(t, s, "commit")
		least = math.MaxUint64
		for range 5 { // the node also allocates in the background
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run(t, s, "create function f(int) returns int language sql as 'select 2'")
			runtime.ReadMemStats(&after)
			run(t, s, "drop function f(int)")
			least = min(least, after.Mallocs-before.Mallocs)
		}
		return least
	}
	few, many := allocations(10), allocations(510)
	t.Logf("%d allocations with 10 views, %d with 510", few, many)
	require.Less(t, many, few+250)
}
