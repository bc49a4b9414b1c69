package query_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A waitingStatement is a statement of one session that waits for a row which another has changed.
type waitingStatement struct {
	t        *testing.T
	s, other *query.Session
}

func bootWaitingStatement(t *testing.T) waitingStatement {
	w := bootWaiting(t, 1, 1)
	s := w.Sessions(t)[0]
	sqltest.RunEach(t, s, "create table t (id int primary key, n int)", "insert into t values (1, 0), (2, 0)")
	return waitingStatement{t, s, w.Sessions(t)[0]}
}

// run runs sql, which must read and then change row 2 of t. While it waits, the other session runs some steps, and then commits.
func (w waitingStatement) run(sql string, meanwhile ...step) []string {
	w.t.Helper()
	sqltest.RunEach(w.t, w.other, beginReadCommitted, "update t set n = n + 1 where id = 2")
	done := sqltest.Later(w.t, w.s, sql)
	sqltest.RequireWaits(w.t, done)
	play(w.t, w.other, append(meanwhile, step{"commit", nil}))
	return <-done
}

// A retry must not run without a lock that its first attempt had, so an unlock waits for the end of its statement.
func TestUnlockWaitsForLastAttempt(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		sqltest.RunEach(t, w.s, "select pg_advisory_lock(2)", beginReadCommitted)
		got := w.run("select id from t where pg_advisory_unlock(id) for update", step{"select pg_try_advisory_lock(2)", []string{"f"}})
		require.Equal(t, []string{"2"}, got)
		play(t, w.other, []step{{"select pg_try_advisory_lock(2)", []string{"t"}}})
	})
}

// A deferred unlock must not cause a deadlock or last through a sleep. The statement then cannot be retried.
func TestUnlockIsCompletedBeforeWaits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		run(t, w.s, "select pg_advisory_lock(1)")
		run(t, w.other, "select pg_advisory_lock(2)")
		done := sqltest.Later(t, w.s, "do $$ begin perform pg_advisory_unlock(1); perform pg_advisory_lock(2); end $$")
		sqltest.RequireWaits(t, done)
		sqltest.RunEach(t, w.other, "select pg_advisory_lock(1)", "select pg_advisory_unlock_all()")
		require.Empty(t, <-done)

		got := w.run("do $$ begin perform sum(n) from t; perform pg_advisory_unlock(2), pg_sleep(0.01); update t set n = 0 where id = 2; end $$",
			step{"select pg_try_advisory_lock(2)", []string{"t"}})
		require.Equal(t, []string{"!40001"}, got)

		sqltest.RunEach(t, w.s, "select pg_advisory_lock(3)", beginReadCommitted)
		require.Empty(t, w.run("do $$ begin perform pg_advisory_unlock(3); update t set n = 0 where id + 0 = 2; end $$", step{"select pg_advisory_lock(3)", nil}))
	})
}

// A statement that has drawn a number and then set its sequence back is not retried: it would draw an old number.
func TestRewoundSequenceEndsRetries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		sqltest.RunEach(t, w.s, "create sequence s start 50", "select nextval('s')")
		const conflict = "perform sum(n) from t; update t set n = v where id = 2; end $$"
		require.Empty(t, w.run("do $$ declare v int; begin perform setval('s', 10); v := nextval('s'); "+conflict))
		play(t, w.s, []step{{"select n from t where id = 2", []string{"11"}}})
		require.Equal(t, []string{"!40001"}, w.run("do $$ declare v int; begin v := nextval('s'); perform setval('s', 1); "+conflict))
	})
}

// The advisory lock of a failed attempt ends with the statement if the last attempt has not taken it.
func TestRetryReleasesLocksThatItDoesNotTake(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		run(t, w.s, beginReadCommitted)
		w.run("select from t where pg_try_advisory_lock(10 * id + n) and pg_try_advisory_xact_lock(100 * id + n) for update")
		play(t, w.other, []step{{"select objid from pg_locks where locktype = 'advisory' order by 1", []string{"10", "21", "100", "201"}}})
	})
}

// A statement whose function has moved an older cursor is not retried: it would skip rows.
func TestFetchEndsRetries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		const fetch = "perform sum(n) from t; execute 'fetch c' into v; update t set n = v where id = 2; end $$"
		require.Empty(t, w.run("do $$ declare v int; begin execute 'declare c cursor with hold for select generate_series(7, 9)'; "+fetch))
		play(t, w.s, []step{{"select n from t where id = 2", []string{"7"}}})
		require.Equal(t, []string{"!40001"}, w.run("do $$ declare v int; begin "+fetch))
	})
}

// The new transaction of a retry has the mode of the block, whatever the defaults have become.
func TestRetryKeepsModeOfBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		sqltest.RunEach(t, w.s, "begin", "set default_transaction_isolation = 'read committed'", "set default_transaction_read_only = on")
		require.Equal(t, []string{"1"}, w.run("select n from t where id + 0 = 2 for update"))
		play(t, w.s, []step{{"show transaction_isolation", []string{"serializable"}}})
	})
}

// The rows of a COPY that was a bulk load stay when the next statement is retried.
func TestRetryKeepsLoadedRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		sqltest.RunEach(t, w.s, "create table loaded (id int primary key, pad text)", beginReadCommitted)
		require.NoError(t, w.s.RunAll(t.Context(), "copy loaded from stdin", func(r *query.Result) error {
			for i := range int64(3000) {
				require.NoError(t, r.Copy.Add(t.Context(), []value.Value{value.NewInt(value.Int4, i), value.NewText(strings.Repeat("x", 1000))}))
			}
			_, err := r.Copy.Done(t.Context())
			return err
		}))
		require.Empty(t, w.run("update t set n = n + 1 where id + 0 = 2"))
		play(t, w.s, []step{{"commit", nil}, {"select count(*) from loaded", []string{"3000"}}})
	})
}

// The statements of one query string are a transaction block for LOCK TABLE and SET CONSTRAINTS, but not for savepoints.
func TestQueryStringIsBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaitingStatement(t)
		run(t, w.s, "create table child (id int references t deferrable)")
		var done <-chan []string
		require.NoError(t, w.s.RunAll(t.Context(), "lock table t in share mode; set constraints all deferred; insert into child values (3); insert into t values (3, 0)",
			func(r *query.Result) error {
				if r.Command == "LOCK TABLE" {
					done = sqltest.Later(t, w.other, "update t set n = 1 where id = 3 returning id")
					sqltest.RequireWaits(t, done)
				}
				return nil
			}))
		require.Equal(t, []string{"3"}, <-done)
		for sql, want := range map[string]sqlstate.Code{"select 1; lock table t": "", "begin; commit; lock table t": "", "lock table t": "25P01", "select 1; savepoint a": "25P01"} {
			require.Equal(t, want, sqlstate.Of(w.s.RunAll(t.Context(), sql, func(*query.Result) error { return nil })), sql)
		}
	})
}
