package ddl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Other sessions see the schema changes of a block from its COMMIT on, on every node, and writers that
// began before cannot write rows in the old form.
func TestSchemaChangesInBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 2)
		s, other, third := w.Engines[0].Session(), w.Engines[1].Session(), w.Engines[2].Session()
		play(t, s, []step{{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 2)", nil}})
		for range 10 { // with a lease of the schema
			play(t, other, []step{{"select * from t", []string{"1|2"}}})
		}
		play(t, s, []step{
			{"begin", nil}, {"create table u (id int primary key)", nil}, {"insert into u values (7)", nil},
			{"alter table t add column w int default 3", nil}, {"create index t_v on t (v)", nil}, {"update t set v = 4", nil},
			{"select * from t", []string{"1|4|3"}},
		})
		play(t, other, []step{{"select * from t", []string{"1|2"}}, {"select * from u", []string{"!42P01"}}})
		run(t, third, "begin")
		require.Empty(t, sqltest.RunAfterCommit(t, s, third, "insert into t values (2, 5)"))
		for _, e := range w.Engines {
			play(t, e.Session(), []step{
				{"select * from t", []string{"1|4|3"}}, {"select id from t where v = 4", []string{"1"}}, {"select * from u", []string{"7"}},
			})
		}
		play(t, third, []step{{"commit", nil}, {"select id from t where v = 5", []string{"2"}}})

		// Another schema change waits for the block, and finds what it has left.
		play(t, s, []step{{"begin", nil}, {"alter table t drop column w", nil}})
		done := sqltest.Later(t, other, "alter table t add column w text default 'new'")
		sqltest.RequireWaits(t, done)
		play(t, s, []step{{"commit", nil}})
		require.Empty(t, <-done)
		play(t, third, []step{{"select * from t order by id", []string{"1|4|new", "2|5|new"}}})
	})
}

// The statements of one text are one transaction, also if they change the schema.
func TestScriptsWithSchemaChanges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		run := func(sql string) error { return s.RunAll(t.Context(), sql, func(*query.Result) error { return nil }) }
		require.Error(t, run("create table t (id int primary key); insert into t values (1); create table t (a int)"))
		play(t, s, []step{{"select * from t", []string{"!42P01"}}})
		require.NoError(t, run("create table t (id int primary key); insert into t values (1); create index on t (id)"))
		play(t, s, []step{{"select * from t", []string{"1"}}})
		require.Error(t, run("drop table t; select nothing"))
		play(t, s, []step{{"select * from t", []string{"1"}}})
		require.NoError(t, run("begin; alter table t add column b int; commit; insert into t values (2, 3)"))
		play(t, s, []step{{"select * from t order by id", []string{"1|NULL", "2|3"}}})
	})
}

// SELECT INTO makes a table, by each protocol.
func TestSelectInto(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 1).Engines[0].Session()
		play(t, s, []step{{"create table t (a int)", nil}, {"insert into t values (1), (2)", nil}, {"select a * 2 as b into u from t", nil}, {"select sum(b) from u", []string{"6"}}})
		p, err := s.Prepare(t.Context(), "select a into v from t", nil)
		require.NoError(t, err)
		r, err := s.RunPrepared(t.Context(), p, nil)
		require.NoError(t, err)
		require.Equal(t, "SELECT 2", r.Command)
		play(t, s, []step{{"select count(*) from v", []string{"2"}}})
	})
}
