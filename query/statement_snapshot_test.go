package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Every query reads a consistent snapshot of all shards: the sum of all accounts never changes during
// transfers.
func TestSumIsConstantDuringTransfers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const accounts, each = 20, 100
		w := boot(t, 3, 4)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table accounts (id int primary key, balance int not null)", nil}})
		rows := make([]string, accounts)
		for i := range rows {
			rows[i] = fmt.Sprintf("(%d, %d)", i, each)
		}
		play(t, s, []step{{"insert into accounts values " + strings.Join(rows, ", "), nil}})

		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var moved atomic.Int64
		for i, e := range w.Engines {
			work.Go(func() { transfers(ctx, t, e.Session(), rand.New(rand.NewPCG(seed, uint64(i))), accounts, &moved) })
		}
		for i := 0; i < slowtest.Rounds(20, 60) || moved.Load() < int64(slowtest.Rounds(10, 30)); i++ {
			r, err := w.Engines[i%3].Session().Run(t.Context(), "select sum(balance), count(*), min(balance) is not null from accounts")
			require.NoError(t, err)
			require.EqualValues(t, accounts*each, r.Rows[0][0].Int())
			require.EqualValues(t, accounts, r.Rows[0][1].Int())
		}
		cancel()
		work.Wait()
	})
}

// transfers moves money from account to account until ctx ends, and counts how often.
func transfers(ctx context.Context, t testing.TB, s *query.Session, rng *rand.Rand, accounts int, moved *atomic.Int64) {
	for ctx.Err() == nil {
		from, to, much := rng.IntN(accounts), rng.IntN(accounts), rng.IntN(10)
		if from == to {
			continue
		}
		_, err := s.Run(ctx, fmt.Sprintf("update accounts set balance = balance + case id when %d then -%d else %d end where id in (%d, %d)", from, much, much, from, to))
		if err == nil {
			moved.Add(1)
		} else if ctx.Err() == nil && !assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err) {
			return
		}
	}
}

// Concurrent INSERT ... ON CONFLICT DO UPDATE lose no update.
func TestConcurrentUpserts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const each = 25
		w := boot(t, 3, 3)
		play(t, w.Engines[0].Session(), []step{{"create table hits (page text primary key, n int not null)", nil}})
		var work sync.WaitGroup
		for i, e := range w.Engines {
			work.Go(func() {
				s := e.Session()
				for j := range each {
					for {
						_, err := s.Run(t.Context(), fmt.Sprintf("insert into hits values ('p%d', 1), ('q%d', 1) on conflict (page) do update set n = hits.n + excluded.n", j%2, (i+j)%3))
						if err == nil {
							break
						}
						if !assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err) {
							return
						}
					}
				}
			})
		}
		work.Wait()
		play(t, w.Engines[1].Session(), []step{{"select sum(n), count(*) from hits", []string{fmt.Sprintf("%d|5", 2*3*each)}}})
	})
}
