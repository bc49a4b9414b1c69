package ddl_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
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

func TestDDLWaitsBrieflyForWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWithoutTableLocks(t, 3, 2)
		writer, admin := w.Engines[0].Session(), w.Engines[1].Session()
		defer writer.Close(t.Context())
		defer admin.Close(t.Context())
		run(t, admin, "create table t (id serial primary key)")
		for _, ddl := range []string{"alter table t add n int", "create index on t (n)", "truncate t"} {
			run(t, writer, "begin")
			run(t, writer, "insert into t default values")
			done := runBehind(t, admin, ddl, 700*time.Millisecond)
			run(t, writer, "commit")
			require.NoError(t, <-done)
		}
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

		run(t, old, "begin isolation level repeatable read")
		run(t, old, "select 1")
		run(t, admin, "create index concurrently y on t (n)") // it does not wait for ever for a transaction that may never write
		run(t, old, "insert into t values (5, 5)")
		run(t, old, "commit")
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
						var aborted *txn.AbortedError
						if errors.As(err, &aborted) && level != "read committed" && !strings.HasPrefix(aborted.Key, catalog.Home) {
							// The backfill has written an entry after the snapshot.
							t.Logf("%s: %s: %v", level, sql, aborted)
							_, _ = s.Run(t.Context(), "rollback") // there is no transaction after a failed COMMIT
							break
						}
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
