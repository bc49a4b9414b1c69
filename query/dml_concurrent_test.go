package query_test

import (
	"errors"
	"testing"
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
		virtualtime.Test(t, func(t *testing.T) {
			a, b := partitionsAndExclusions(t)
			play(t, a, []step{{"begin isolation level read committed", nil}, {c.open, nil}})
			done := make(chan error, 1)
			go func() {
				_, err := b.Run(t.Context(), c.waits)
				done <- err
			}()
			time.Sleep(time.Second)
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
	a, b = w.engines[0].Session(), w.engines[1].Session()
	play(t, a, []step{
		{"create table p (id int, k int, primary key (id, k)) partition by list (k)", nil}, {"create table p1 partition of p for values in (1)", nil},
		{"create table p2 partition of p for values in (2)", nil}, {"insert into p values (1, 1)", nil},
		{"create table e (r int4range, exclude using gist (r with &&))", nil}, {"insert into e values ('[1,5)')", nil},
	})
	return a, b
}
