package ddl_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

var blockLevels = []string{"serializable", "repeatable read", "read committed"}

// runBehind starts a statement, and lets some time pass. The channel gets its error.
func runBehind(t *testing.T, s *query.Session, sql string, pause time.Duration) chan error {
	done := make(chan error, 1)
	go func() {
		_, err := s.Run(t.Context(), sql)
		done <- err
	}()
	time.Sleep(pause)
	return done
}

// writerAndAdmin returns sessions on two nodes of a new cluster.
func writerAndAdmin(t *testing.T) (w *sqltest.Cluster, writer, admin *query.Session) {
	w = sqltest.Boot(t, 3, 2)
	writer, admin = w.Engines[0].Session(), w.Engines[1].Session()
	return w, writer, admin
}

// requireEntries checks that the last index of the table t has one entry for each row.
func requireEntries(t *testing.T, w *sqltest.Cluster, s *query.Session) {
	entries, err := w.EntriesOfLastIndex(t.Context(), "t")
	require.NoError(t, err)
	play(t, s, []step{{"select count(*) from t", []string{fmt.Sprint(entries)}}})
}

func TestHarmlessDDLWaitsForNoWriter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, writer, admin := writerAndAdmin(t)
		defer writer.Close(t.Context())
		defer admin.Close(t.Context())
		run(t, admin, "create table t (id serial primary key, n int)")
		for _, level := range blockLevels {
			run(t, admin, "alter table t add constraint positive check (n > 0) not valid")
			for _, ddl := range []string{
				"comment on table t is 'a'", "comment on column t.n is 'b'", "comment on index t_pkey is 'c'", "grant select on t to public",
				"alter table t set (fillfactor = 70, autovacuum_enabled = off)", "alter table t reset (autovacuum_enabled)",
				"alter table t alter n set statistics 500", "alter table t validate constraint positive",
			} {
				run(t, writer, "begin isolation level "+level)
				run(t, writer, "insert into t (n) values (1)")
				run(t, admin, ddl)
				run(t, writer, "insert into t (n) values (2)")
				_, err := writer.Run(t.Context(), "commit")
				require.NoError(t, err, "%s: %s", level, ddl)
			}
			run(t, writer, "begin isolation level "+level)
			run(t, writer, "insert into t (n) values (1)")
			require.Empty(t, sqltest.RunAfterCommit(t, writer, admin, "alter table t set (fillfactor = 80), drop constraint positive"))
		}
		play(t, writer, []step{{"select obj_description('t'::regclass), count(*) from t", []string{"a|51"}}})
	})
}

func TestConcurrentIndexWaitsForOldWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, old, admin := writerAndAdmin(t)
		later := w.Engines[2].Session()
		for _, s := range []*query.Session{old, admin, later} {
			defer s.Close(t.Context())
		}
		run(t, admin, "create table t (id serial primary key, n int)")
		for _, level := range blockLevels {
			for _, ddl := range []string{"create index concurrently x on t (n)", "drop index concurrently x"} {
				run(t, old, "begin isolation level "+level)
				run(t, old, "insert into t (n) values (1)")
				done := runBehind(t, admin, ddl, 5*time.Second)
				require.Empty(t, done, "%s must wait", ddl)
				run(t, later, "begin isolation level "+level)
				run(t, later, "insert into t (n) values (2)")
				run(t, old, "commit")
				time.Sleep(5 * time.Second) // the later writer outlasts the next step
				run(t, later, "commit")
				require.NoError(t, <-done)
				if ddl[0] == 'c' {
					requireEntries(t, w, admin)
				}
			}
			play(t, admin, []step{{"select indexname from pg_indexes where tablename = 't'", []string{"t_pkey"}}})
		}
		play(t, admin, []step{
			{"drop index concurrently if exists x", nil}, {"drop index concurrently x", []string{"!42704"}},
			{"drop index concurrently x, y", []string{"!0A000"}},
		})
	})
}

// A transaction reads, thinks, and then writes. Another one begins during each wait of the DDL, so each step meets one.
func TestConcurrentIndexAbortsNoBystander(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, first, admin := writerAndAdmin(t)
		clerks := []*query.Session{first, w.Engines[2].Session()}
		for _, s := range append(clerks, admin) {
			defer s.Close(t.Context())
		}
		run(t, admin, "create table t (id int primary key, n int, tags int[], note int)")
		run(t, admin, "create table other (id int primary key)")
		run(t, admin, "insert into t select i, i, array[i], 0 from generate_series(0, 999) i")
		id := 0
		besideClerks := func(level, write, ddl string) {
			begin := func() {
				id++
				run(t, clerks[id%2], "begin isolation level "+level)
				run(t, clerks[id%2], []string{fmt.Sprint("select n from t where id = ", id), "select from other"}[id/2%2])
			}
			begin()
			done := runBehind(t, admin, ddl, 2*time.Second)
			for isLast := false; !isLast; time.Sleep(2 * time.Second) { // each transaction stays open across a step of the DDL
				own := id
				isLast = len(done) > 0
				if !isLast {
					begin()
				}
				for _, sql := range []string{fmt.Sprintf(write, own), "commit"} {
					_, err := clerks[own%2].Run(t.Context(), sql)
					require.NoError(t, err, "%s beside %s at %s", write, ddl, level)
				}
			}
			require.NoError(t, <-done)
		}
		for _, level := range blockLevels[:2] {
			for _, index := range []string{"index concurrently x on t (n)", "unique index concurrently x on t (n)", "index concurrently x on t using gin (tags)"} {
				for _, write := range []string{
					"update t set note = 1 where id = %d", "update t set n = -n, tags = array[-n] where id = %d", "delete from t where id = %d",
					"insert into t (id) values (%d) on conflict (id) do update set n = -t.n, tags = array[-t.n]",
				} {
					besideClerks(level, write, "create "+index)
					requireEntries(t, w, admin)
					besideClerks(level, write, "drop index concurrently x")
				}
			}
		}
	})
}

// At REPEATABLE READ a transaction may have read what another has changed since. So it cannot move its snapshot beyond the backfill.
func TestConcurrentIndexSparesStaleSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, first, admin := writerAndAdmin(t)
		clerk, rival := w.Engines[2].Session(), w.Engines[2].Session()
		for _, s := range []*query.Session{first, admin, clerk, rival} {
			defer s.Close(t.Context())
		}
		run(t, admin, "create table t (id int primary key, n int)")
		run(t, admin, "insert into t select i, i from generate_series(0, 19999) i")
		for _, rows := range []string{"id = 1", "id > 0"} {
			// The build waits before its first step, and again before the backfill.
			sqltest.RunEach(t, rival, "begin", "select from t where id = 0")
			done := runBehind(t, admin, "create index concurrently x on t (n)", time.Second)
			sqltest.RunEach(t, first, "begin", "select from t where id = 0")
			run(t, rival, "commit")
			time.Sleep(time.Second) // the build goes on until it waits for first
			for _, s := range []*query.Session{clerk, rival} {
				sqltest.RunEach(t, s, "begin isolation level repeatable read", "select n from t where id = 0")
			}
			sqltest.RunEach(t, first, "update t set n = n + 1 where id = 0", "commit")
			time.Sleep(2 * time.Second) // the build writes entries above the snapshots of clerk and rival
			sqltest.RunEach(t, clerk, "update t set n = n + 1 where "+rows, "commit")
			_, err := rival.Run(t.Context(), "update t set n = 0 where id = 1")
			if err == nil {
				_, err = rival.Run(t.Context(), "commit")
			}
			require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "the first committer still wins the row")
			run(t, rival, "rollback")
			require.NoError(t, <-done)
			requireEntries(t, w, admin)
			run(t, admin, "drop index x")
		}
	})
}

// The wait for an old snapshot shows in the wait graph, and ends at the database's border.
func TestConcurrentIndexWaitsForSnapshotsOfItsDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, old, admin := writerAndAdmin(t)
		defer old.Close(t.Context())
		defer admin.Close(t.Context())
		run(t, admin, "create table t (id int primary key, n int)")
		run(t, admin, "create database elsewhere")
		stranger, err := w.Engines[2].Connect(t.Context(), query.Client{User: "root", Database: "elsewhere"}, func(*sqlstate.Error) {}, nil)
		require.NoError(t, err)
		defer stranger.Close(t.Context())
		sqltest.RunEach(t, stranger, "create table t (id int)", "begin", "select from t")
		sqltest.RunEach(t, old, "begin read only", "select from t")
		run(t, admin, "create index concurrently x on t (n)")

		sqltest.RunEach(t, old, "commit", "begin", "select from t")
		run(t, admin, "select pg_advisory_lock(1)")
		waits := runBehind(t, old, "select pg_advisory_xact_lock(1)", time.Second)
		_, err = admin.Run(t.Context(), "create index concurrently y on t (n)")
		if sqlstate.Of(err) != sqlstate.DeadlockDetected {
			require.Equal(t, sqlstate.DeadlockDetected, sqlstate.Of(<-waits))
		}
	})
}

// A second migrator waits for the lock of the first, outside of a transaction.
func TestConcurrentIndexIgnoresWaitingMigrator(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, second, first := writerAndAdmin(t)
		defer second.Close(t.Context())
		defer first.Close(t.Context())
		sqltest.RunEach(t, first, "create table t (id int primary key, n int)", "select pg_advisory_lock(1)")
		waits := runBehind(t, second, "select pg_advisory_lock(1)", time.Second)
		sqltest.RunEach(t, first, "create index concurrently x on t (n)", "select pg_advisory_unlock(1)")
		require.NoError(t, <-waits)
	})
}

// The build writes the entry of a row after a writer has begun to replace it.
func TestConcurrentIndexSparesWriterOfBackfilledRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, old, admin := writerAndAdmin(t)
		later := w.Engines[2].Session()
		for _, s := range []*query.Session{old, admin, later} {
			defer s.Close(t.Context())
		}
		run(t, admin, "create table t (id int primary key, n int)")
		run(t, admin, "insert into t values (1, 1)")
		run(t, old, "begin")
		run(t, old, "insert into t values (2, 2)")
		done := runBehind(t, admin, "create index concurrently x on t (n)", 5*time.Second)
		run(t, later, "begin isolation level read committed")
		run(t, later, "update t set n = 10 where id = 1")
		run(t, old, "commit")
		time.Sleep(5 * time.Second)
		run(t, later, "commit")
		require.NoError(t, <-done)
		requireEntries(t, w, admin)
	})
}

// The build has waited for one writer, and so is older than the next one, whose entries it needs in the opposite order.
func TestConcurrentIndexYieldsToLaterWriter(t *testing.T) {
	for _, policy := range []lock.Policy{lock.Detect, lock.WoundWait} {
		for _, level := range blockLevels {
			t.Run(fmt.Sprint(policy, "/", level), func(t *testing.T) {
				virtualtime.Test(t, func(t *testing.T) {
					w := sqltest.Boot(t, 3, 2, func(o *txn.Options) { o.Policy = policy })
					sessions := w.Sessions(t)
					admin, first, second := sessions[0], sessions[1], sessions[2]
					sqltest.RunEach(t, admin, "create table t (id int primary key, n int)", "insert into t values (1, 1), (2, 2), (3, 3)")
					sqltest.RunEach(t, first, "begin", "insert into t values (4, 4)")
					done := runBehind(t, admin, "create unique index concurrently x on t (n)", 5*time.Second)
					// Each writer begins while the build waits for the one before it.
					for _, next := range [][]string{
						{"begin", "insert into t values (5, 5)"},
						{"begin", "update t set n = 20 where id = 2"},
						{"begin isolation level " + level, "update t set n = 30 where id = 3"},
					} {
						sqltest.RunEach(t, second, next...)
						run(t, first, "rollback")
						time.Sleep(5 * time.Second) // of virtual time: the build goes on until the next writer stops it
						first, second = second, first
					}
					sqltest.RunEach(t, first, "delete from t where id = 1", "commit")
					require.NoError(t, <-done)
					requireEntries(t, w, admin)
				})
			})
		}
	}
}

// An old writer neither adds entries nor deletes those of new writers.
func TestConcurrentIndexAfterOldWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, old, admin := writerAndAdmin(t)
		other := w.Engines[2].Session()
		for _, s := range []*query.Session{old, admin, other} {
			defer s.Close(t.Context())
		}
		run(t, admin, "create table t (id int primary key, n int)")
		run(t, admin, "insert into t values (1, 1)")

		run(t, old, "begin")
		run(t, old, "insert into t values (2, 2)")
		done := runBehind(t, admin, "create unique index concurrently x on t (n)", 5*time.Second)
		run(t, other, "insert into t values (3, 2)")
		run(t, old, "commit")
		require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(<-done))

		run(t, old, "begin isolation level serializable")
		run(t, old, "insert into t values (4, 4)")
		done = runBehind(t, admin, "create index concurrently x on t (n)", 5*time.Second)
		run(t, other, "update t set n = 10 where id = 1")
		run(t, old, "update t set n = 20 where id = 1") // its lock moves the snapshot, after the plan is made
		run(t, old, "commit")
		require.NoError(t, <-done)
		requireEntries(t, w, admin)

		run(t, old, "begin")
		run(t, old, "insert into t values (6, 6)")
		play(t, admin, []step{
			{"set lock_timeout = '2s'", nil}, {"create index concurrently z on t (n)", []string{"!55P03"}},
			{"select count(*) from pg_class where relname = 'z'", []string{"0"}},
		})
	})
}

// Transactions overlap all the time, so there is no moment without a writer.
func TestConcurrentIndexUnderLoad(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 2)
		admin := w.Engines[1].Session()
		defer admin.Close(t.Context())
		run(t, admin, "create table t (id int primary key, n int)")
		var writers sync.WaitGroup
		var stop atomic.Bool
		for i, level := range blockLevels {
			writers.Go(func() {
				s, r := w.Engines[i].Session(), rand.New(rand.NewPCG(1, uint64(i)))
				defer s.Close(t.Context())
				for !stop.Load() {
					for _, sql := range []string{
						"begin isolation level " + level,
						fmt.Sprintf("insert into t values (%d, %d) on conflict (id) do update set n = excluded.n", 100*i+r.IntN(20), r.Int32()),
						fmt.Sprint("delete from t where id = ", 100*i+r.IntN(20)), "commit",
					} {
						_, err := s.Run(t.Context(), sql)
						assert.NoError(t, err, "%s: %s", level, sql)
						time.Sleep(time.Duration(r.IntN(40)) * time.Millisecond)
					}
				}
			})
		}
		for _, ddl := range []string{"create index concurrently x on t (n)", "drop index concurrently x", "create unique index concurrently y on t (n)"} {
			assert.NoError(t, <-runBehind(t, admin, ddl, 300*time.Millisecond))
		}
		stop.Store(true)
		writers.Wait()
		requireEntries(t, w, admin)
	})
}

// An index has no comment of an earlier one with its name.
func TestCommentStaysWithItsIndex(t *testing.T) {
	steps := []step{{"create table t (id int primary key, n int)", nil}, {"create index x on t (n)", nil}}
	for _, ddl := range []string{"drop index x", "drop index concurrently x", "alter index x rename to y"} {
		steps = append(steps, step{"comment on index x is 'old'", nil}, step{ddl, nil}, step{"create index x on t (n)", nil},
			step{"select count(obj_description('x'::regclass, 'pg_class'))", []string{"0"}})
	}
	sqltest.PlayAlone(t, append(steps, step{"select obj_description('y'::regclass, 'pg_class')", []string{"old"}}))
}
