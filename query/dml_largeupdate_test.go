package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Every read sees all or nothing of an UPDATE that exceeds one Raft command, while leaders change,
// shards are split, and others write to the same shards.
func TestLargeUpdatesAreAtomic(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		const rows = 9_000
		updates := sqltest.Rounds(2, 5)
		w := boot(t, 3, 2, sqltest.DefaultMemTable)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b int, c int)", nil},
			{"create index on t (b)", nil},
			{fmt.Sprintf("insert into t select i, 0, 0 from generate_series(0, %d) i", rows+999), nil},
		})
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var reads atomic.Int64
		retried := func(err error) bool {
			return ctx.Err() != nil || assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err)
		}
		for i, e := range w.Engines {
			work.Go(func() { // reads
				s, rng, last := e.Session(), rand.New(rand.NewPCG(seed, uint64(i))), int64(0)
				defer s.Close(context.WithoutCancel(ctx))
				for ctx.Err() == nil {
					r, err := s.Run(ctx, []string{
						fmt.Sprintf("select min(b), max(b), count(*) from t where a < %d", rows), fmt.Sprintf("select min(b), max(b), count(b) from t where a < %d", rows),
						fmt.Sprintf("select x.b, y.b, %d from t x, t y where x.a = %d and y.a = %d", rows, rng.IntN(rows), rng.IntN(rows)),
					}[rng.IntN(3)])
					if err != nil {
						if !retried(err) {
							return
						}
						continue
					}
					low, high, n := r.Rows[0][0].Int(), r.Rows[0][1].Int(), r.Rows[0][2].Int()
					if !assert.Equal(t, low, high) || !assert.EqualValues(t, rows, n) || !assert.GreaterOrEqual(t, low, last) {
						return
					}
					last = low
					reads.Add(1)
					sqltest.Pause(rng)
				}
			})
			work.Go(func() { // writes single rows
				s, rng := e.Session(), rand.New(rand.NewPCG(seed, uint64(10+i)))
				defer s.Close(context.WithoutCancel(ctx))
				for ctx.Err() == nil {
					if _, err := s.Run(ctx, fmt.Sprintf("update t set c = c + 1 where a = %d", rows+rng.IntN(1000))); err != nil && !retried(err) {
						return
					}
					sqltest.Pause(rng)
				}
			})
		}
		work.Go(func() { w.splitAndTransfer(ctx, t, rand.New(rand.NewPCG(seed, 9)), "t", rows) })
		for i := 1; i <= updates; {
			_, err := s.Run(ctx, fmt.Sprintf("update t set b = %d where a < %d", i, rows))
			if err == nil {
				i++
			} else {
				require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err)
			}
		}
		cancel()
		work.Wait()
		require.Positive(t, reads.Load())
		play(t, s, []step{
			{fmt.Sprintf("select min(b), max(b), count(*) from t where a < %d", rows), []string{fmt.Sprintf("%d|%d|%d", updates, updates, rows)}},
			{fmt.Sprintf("select count(*) from t where b = %d", updates), []string{fmt.Sprint(rows)}},
			{fmt.Sprintf("select count(*) from t where b between 1 and %d", updates-1), []string{"0"}},
		})
	})
}

// A large UPDATE succeeds although others keep writing the same rows: its retry locks them.
func TestLargeUpdateWithConcurrentWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const rows = 1_000
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b int, c int)", nil},
			{fmt.Sprintf("insert into t select i, 0, 0 from generate_series(1, %d) i", rows), nil},
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var written atomic.Int64
		for i := range 4 {
			work.Go(func() {
				s, rng := w.Engines[0].Session(), rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
				defer s.Close(context.WithoutCancel(ctx))
				for ctx.Err() == nil {
					_, err := s.Run(ctx, fmt.Sprintf("update t set c = c + 1 where a = %d", 1+rng.IntN(rows)))
					if err == nil {
						written.Add(1)
					} else if ctx.Err() == nil {
						assert.NoError(t, err)
						return
					}
				}
			})
		}
		for range 4 {
			play(t, s, []step{{"update t set b = b + 1", nil}})
		}
		cancel()
		work.Wait()
		play(t, s, []step{{"select min(b), max(b), sum(c) >= " + fmt.Sprint(written.Load()) + " from t", []string{"4|4|t"}}})
	})
}
