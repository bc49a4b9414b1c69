package query_test

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Sessions that read a row and then change it do not fail at READ COMMITTED, and lose no change, however they find the row.
func TestReadCommittedLosesNoIncrement(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (id int primary key, n int, name text unique)", nil},
			{"insert into t values (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c'), (4, 0, 'd')", nil},
		})
		const sessions, each = 8, 12
		var work sync.WaitGroup
		for i := range sessions {
			work.Go(func() {
				s := w.Engines[i%3].Session()
				defer s.Close(t.Context())
				_, err := s.Run(t.Context(), "set default_transaction_isolation = 'read committed'")
				assert.NoError(t, err)
				for range each {
					_, err := s.Run(t.Context(), "update t set n = n + 1 where id = 4")
					assert.NoError(t, err)
					assert.NoError(t, sqltest.RunBlock(t.Context(), s, "select n from t where id = 1", "update t set n = n + 1 where id = 1", "update t set n = n + 1 where n >= 0 and id = 1 + 1",
						"insert into t values (9, 1, 'c') on conflict (name) do update set n = t.n + 1"))
				}
			})
		}
		work.Wait()
		n := fmt.Sprint(sessions * each)
		play(t, s, []step{{"select id, n from t order by id", []string{"1|" + n, "2|" + n, "3|" + n, "4|" + n}}})
	})
}

// Of two blocks that wait for each other one fails, as on other levels.
func TestReadCommittedDeadlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{{"create table t (id int primary key, n int)", nil}, {"insert into t select i, 0 from generate_series(1, 8) i", nil}})
		play(t, s, []step{{"begin isolation level read committed", nil}, {"update t set n = 1 where id = 1", nil}})
		play(t, other, []step{{"begin isolation level read committed", nil}, {"update t set n = 2 where id = 2", nil}})
		first, second := sqltest.Later(t, s, "update t set n = 1 where id = 2"), sqltest.Later(t, other, "update t set n = 2 where id = 1")
		select {
		case a := <-first:
			require.Equal(t, []string{"!40P01"}, a)
			play(t, s, []step{{"rollback", nil}})
			require.Empty(t, <-second)
		case a := <-second:
			require.Equal(t, []string{"!40P01"}, a)
			play(t, other, []step{{"rollback", nil}})
			require.Empty(t, <-first)
		}
	})
}

// No acknowledged increment is lost while shards change their leaders.
func TestReadCommittedSurvivesLeaders(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		w := bootWaiting(t, 3, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (id int primary key, n int)", nil}, {"insert into t select i, 0 from generate_series(1, 4) i", nil}})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		var work sync.WaitGroup
		var acknowledged, unknown atomic.Int64
		for i := range 6 {
			work.Go(func() {
				rng := rand.New(rand.NewPCG(seed, uint64(i)))
				s := w.Engines[i%3].Session()
				defer s.Close(t.Context())
				for ctx.Err() == nil {
					add := func() string { return fmt.Sprintf("update t set n = n + 1 where id = %d", 1+rng.IntN(4)) }
					switch err := sqltest.RunBlock(t.Context(), s, add(), add()); sqlstate.Of(err) {
					case "":
						acknowledged.Add(2)
					case sqlstate.StatementUnknown:
						unknown.Add(2)
					case sqlstate.SerializationFailure, sqlstate.DeadlockDetected, sqlstate.CannotConnectNow:
					default:
						assert.NoError(t, err)
					}
				}
			})
		}
		work.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 100))
			for ctx.Err() == nil {
				view, _ := w.Node(1).View()
				for _, shard := range view.Shards() {
					to := shard.Members[rng.IntN(len(shard.Members))]
					for _, n := range w.Nodes() {
						if g := consensus.GroupID(shard.ID); n.Host().Leader(g).Node == n.ID() && to.Node != n.ID() {
							_ = n.Host().Transfer(ctx, g, to.Replica) // fails if the leader has changed meanwhile
						}
					}
				}
				time.Sleep(time.Duration(rng.IntN(60)) * time.Millisecond)
			}
		})
		work.Wait()
		var total int64
		_, err := fmt.Sscan(rows(run(t, s, "select sum(n) from t"))[0], &total)
		require.NoError(t, err)
		require.GreaterOrEqual(t, total, acknowledged.Load())
		require.LessOrEqual(t, total, acknowledged.Load()+unknown.Load())
		require.Positive(t, acknowledged.Load())
	})
}

// The level comes from the engine, the database or the session, whichever is the narrowest, and also holds for the driver of
// package database/sql.
func TestDefaultReadCommitted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 1)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{ReadCommitted: true})
		require.NoError(t, err)
		show := []step{{"show transaction_isolation", []string{"read committed"}}, {"begin", nil}, {"show transaction_isolation", []string{"read committed"}}, {"rollback", nil}}
		s := e.Session()
		defer s.Close(t.Context())
		play(t, s, show)
		play(t, s, []step{{"set default_transaction_isolation = 'serializable'", nil}, {"begin", nil}, {"show transaction_isolation", []string{"serializable"}}, {"rollback", nil}})

		play(t, w.Engines[0].Session(), []step{
			{"show transaction_isolation", []string{"serializable"}},
			{"create database shop", nil}, {"alter database shop set default_transaction_isolation = 'read committed'", nil},
		})
		db := w.Engines[0].OpenDB("shop")
		defer db.Close()
		var level string
		require.NoError(t, db.QueryRowContext(t.Context(), "show transaction_isolation").Scan(&level))
		require.Equal(t, "read committed", level)

		first := w.Engines[0].DB()
		defer first.Close()
		tx, err := first.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
		require.NoError(t, err)
		defer func() { _ = tx.Rollback() }()
		require.NoError(t, tx.QueryRowContext(t.Context(), "show transaction_isolation").Scan(&level))
		require.Equal(t, "read committed", level)
	})
}
