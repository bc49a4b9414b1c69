package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// The same text means another table under another search path, also if its plan is cached, if it was prepared, or if the
// session has a lease of the schema in which there was no other table yet.
func TestSearchPath(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		ctx := t.Context()
		a, b := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, a, []step{
			{"create schema one", nil}, {"create schema two", nil}, {"create table one.t (id int primary key, v text)", nil},
			{"create table two.t (id int primary key, v text)", nil}, {"insert into one.t values (1, 'one')", nil}, {"insert into two.t values (1, 'two')", nil},
			{"set search_path to one", nil},
		})
		play(t, b, []step{{"set search_path to two", nil}})
		const sql = "select v from t where id = $1"
		p, err := a.Prepare(ctx, sql, nil)
		require.NoError(t, err)
		is := func(want string, r *query.Result, err error) {
			t.Helper()
			require.NoError(t, err)
			require.Equal(t, []string{want}, rows(r))
		}
		for range 3 {
			for s, want := range map[*query.Session]string{a: "one", b: "two"} {
				r, err := s.Run(ctx, sql, value.NewInt(value.Int4, 1))
				is(want, r, err)
			}
			r, err := a.RunPrepared(ctx, p, []value.Value{value.NewInt(value.Int4, 1)})
			is("one", r, err)
		}
		play(t, a, []step{{"set search_path to two", nil}})
		r, err := a.RunPrepared(ctx, p, []value.Value{value.NewInt(value.Int4, 1)})
		is("two", r, err)

		play(t, a, []step{{"create table two.u (v text)", nil}, {"insert into two.u values ('two')", nil}})
		play(t, b, []step{{"set search_path to one, two", nil}})
		require.Eventually(t, func() bool {
			play(t, b, []step{{"select * from u", []string{"two"}}})
			leased, err := w.Engines[1].Leased(ctx)
			return err == nil && leased
		}, time.Minute, time.Millisecond)
		play(t, a, []step{{"create table one.u (v text)", nil}})
		play(t, b, []step{{"select * from u", []string{}}})
	})
}

// "$user" in the search path is the schema that is named like the user.
func TestOwnSchema(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		ann := createAndEnter(t, w.Engines[0], "shop")
		play(t, ann.Session, []step{
			{"create schema authorization ann", nil}, {"create table t (id int primary key)", nil}, {"select 't'::regclass, current_schema", []string{"t|ann"}},
			{"select * from public.t", []string{"!42P01"}}, {"select * from ann.t", []string{}},
		})
	})
}
