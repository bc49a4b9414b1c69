package query_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
)

// A statement waits for the open transaction whose outcome decides its own, and then both succeed.
func TestWaitsForPartitionsAndExclusions(t *testing.T) {
	for _, c := range []struct{ open, waits, then string }{
		{"delete from e", "insert into e values ('[2,3)')", "select 1"},
		{"update e set r = '[8,9)'", "insert into e values ('[2,3)')", "select 1"},
		{"insert into e values ('[2,3)') on conflict do nothing", "delete from e", "select 1"},
		{"insert into p values (5, 1)", "drop table p2", "table p"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := partitionsAndExclusions(t)
			play(t, a, []step{{"begin isolation level read committed", nil}, {c.open, nil}})
			done := make(chan error, 1)
			go func() {
				_, err := b.Run(t.Context(), c.waits)
				done <- err
			}()
			time.Sleep(time.Second) // virtual time: the other statement reaches its wait
			require.Empty(t, done, c.waits)
			play(t, a, []step{{c.then, nil}, {"commit", nil}})
			require.NoError(t, <-done, c.waits)
		})
	}
}

// A transaction whose snapshot still has a partition commits no reference to its rows.
func TestDetachOutdatesReferences(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		a, b := partitionsAndExclusions(t)
		play(t, a, []step{{"create table c (id int, k int, foreign key (id, k) references p)", nil}, {"begin isolation level repeatable read", nil}, {"table e", nil}})
		play(t, b, []step{{"alter table p detach partition p1", nil}})
		_, inserted := a.Run(t.Context(), "insert into c values (1, 1)")
		_, committed := a.Run(t.Context(), "commit")
		require.Error(t, errors.Join(inserted, committed))
	})
}

func partitionsAndExclusions(t *testing.T) (a, b *query.Session) {
	w := boot(t, 2, 0)
	a, b = w.Engines[0].Session(), w.Engines[1].Session()
	play(t, a, []step{
		{"create table p (id int, k int, primary key (id, k)) partition by list (k)", nil}, {"create table p1 partition of p for values in (1)", nil},
		{"create table p2 partition of p for values in (2)", nil}, {"insert into p values (1, 1)", nil},
		{"create table e (r int4range, exclude using gist (r with &&))", nil}, {"insert into e values ('[1,5)')", nil},
	})
	return a, b
}

// At READ COMMITTED a statement that has waited for the delete of its key can write the same entries of an index again.
func TestReinsertAfterWaitingForDelete(t *testing.T) {
	for _, sql := range []string{
		"insert into t values (1, 7)", "insert into t values (1, 7), (3, 7) on conflict do nothing", "update t set id = 1 where id = 2",
		"insert into t values (2, 7) on conflict (id) do update set id = 1",
	} {
		synctest.Test(t, func(t *testing.T) {
			e := boot(t, 1, 1).Engines[0]
			a, b := e.Session(), e.Session()
			play(t, a, []step{
				{"create table t (id int primary key, v int)", nil}, {"create index on t (v)", nil}, {"insert into t values (1, 7), (2, 7)", nil},
				{"begin isolation level read committed", nil}, {"delete from t where id = 1", nil},
			})
			play(t, b, []step{{"begin isolation level read committed", nil}})
			done := make(chan error, 1)
			go func() {
				_, err := b.Run(t.Context(), sql)
				done <- err
			}()
			time.Sleep(time.Second) // virtual time: the other statement reaches its wait
			play(t, a, []step{{"commit", nil}})
			require.NoError(t, <-done, sql)
			play(t, b, []step{{"commit", nil}, {"select min(id) from t where v = 7", []string{"1"}}})
		})
	}
}
