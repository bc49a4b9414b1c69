package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// lock_timeout ends a statement that waits for a lock, whichever kind of lock it is, and statement_timeout does too.
func TestLockTimeout(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 2)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{
			{"create table l (id int primary key, n int)", nil}, {"insert into l values (1, 1)", nil}, {"begin", nil},
			{"select pg_advisory_lock(5)", []string{""}}, {"lock table l", nil}, {"update l set n = 2 where id = 1", nil}, {"alter table l add m int", nil},
		})
		play(t, other, []step{{"set lock_timeout = '20ms'", nil}, {"show lock_timeout", []string{"20ms"}}})
		for _, level := range []string{"serializable", "read committed"} {
			for _, sql := range []string{
				"select pg_advisory_lock(5)", "lock table l", "select n from l where id = 1 for update", "select n from l for share",
				"update l set n = 3 where id = 1", "create table m (a int references l)",
			} {
				play(t, other, []step{{"begin isolation level " + level, nil}, {sql, []string{"!55P03"}}, {"rollback", nil}})
			}
		}
		for _, sql := range []string{"update l set n = 3 where id = 1", "update l set n = 3 where n = 1", "delete from l", "insert into l values (1, 1)", "insert into l values (1, 1) on conflict (id) do update set n = 3"} {
			play(t, other, []step{{sql, []string{"!55P03"}}}) // each in a transaction of its own
		}
		play(t, other, []step{
			{"drop table l", []string{"!55P03"}}, {"set lock_timeout = 0", nil}, {"set statement_timeout = '20ms'", nil},
			{"select pg_advisory_lock(5)", []string{"!57014"}},
			{"begin", nil}, {"update l set n = 3 where id = 1", []string{"!57014"}}, {"rollback", nil},
		})
		play(t, s, []step{{"commit", nil}})
		play(t, other, []step{{"update l set n = n + 1 where id = 1", nil}, {"select n from l", []string{"3"}}})
	})
}
