package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// soon makes shards close timestamps after a short delay.
func soon(o *txn.Options) { o.ClosedLag = 40 * time.Millisecond }

// eventually runs a query until it returns something.
func eventually(t *testing.T, s *query.Session, sql, want string) {
	t.Helper()
	last := ""
	require.Eventually(t, func() bool {
		r, err := s.Run(t.Context(), sql)
		if last = fmt.Sprint(err); err == nil {
			last = strings.Join(rows(r), "\n")
		}
		return last == want
	}, 30*time.Second, 5*time.Millisecond, "%s", &last)
}

// With read_staleness all read-only statements read stale rows, and writes work as usual.
func TestReadStaleness(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4, soon)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, s, []step{
			{"show read_staleness", []string{"0"}}, {"set read_staleness = 'soon'", []string{"!22023"}},
			{"set read_staleness = 1500", nil}, {"show read_staleness", []string{"1500ms"}}, {"set read_staleness = AUTO", nil}, {"show read_staleness", []string{"auto"}},
			{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 10), (2, 20)", nil},
		})
		eventually(t, s, "select sum(v) from t", "30")

		// A read from before the table's creation finds no table, and one beyond the retention fails.
		play(t, s, []step{{"set read_staleness = '1min'", nil}, {"select sum(v) from t", []string{"!42P01"}}, {"explain select sum(v) from t", []string{"!42P01"}}})
		// Statements that write read the latest rows, also in blocks.
		play(t, s, []step{
			{"update t set v = v + 1 where id = (select max(id) from t) returning v", []string{"21"}},
			{"begin", nil}, {"select sum(v) from t", []string{"31"}}, {"update t set v = v + 1 where id = 2", nil}, {"select sum(v) from t", []string{"32"}}, {"commit", nil},
		})
		play(t, s, []step{
			{"begin read only", nil}, {"select sum(v) from t", []string{"!42P01"}}, {"rollback", nil},
			{"begin", nil}, {"set transaction read only", nil}, {"select sum(v) from t", []string{"!42P01"}}, {"rollback", nil},
			{"set read_staleness = auto", nil},
		})
		eventually(t, s, "select sum(v) from t", "32")

		// A block reads at one timestamp throughout.
		play(t, s, []step{{"begin read only", nil}, {"select sum(v) from t", []string{"32"}}})
		play(t, other, []step{{"update t set v = 0", nil}})
		for range 3 {
			play(t, s, []step{{"select sum(v) from t", []string{"32"}}, {"select v from t where id = 2", []string{"22"}}})
		}
		_, err := s.Run(t.Context(), "update t set v = 1 where id = 7")
		require.EqualError(t, err, "cannot execute UPDATE in a read-only transaction (SQLSTATE 25006)")
		play(t, s, []step{{"rollback", nil}})
		eventually(t, s, "select sum(v) from t", "0")
		play(t, s, []step{{"reset read_staleness", nil}, {"insert into t values (3, 5)", nil}, {"select sum(v) from t", []string{"5"}}})
	})
}

// Stale reads use the schema of their timestamp, without a read of the catalog each time, and leave the
// latest schema in the cache.
func TestStaleSchemas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1, soon)
		e := w.Engines[0]
		s, old := e.Session(), e.Session()
		play(t, s, []step{{"create table t (id int primary key)", nil}, {"create table seen (id int)", nil}})
		require.Eventually(t, func() bool {
			play(t, s, []step{{"select * from t", nil}})
			l, err := e.LeasedBy(t.Context(), txn.TxOptions{Followers: true, Staleness: 10 * bound})
			require.NoError(t, err)
			return l
		}, 30*time.Second, time.Millisecond)

		play(t, old, []step{{"set read_staleness = '500ms'", nil}})
		eventually(t, old, "select count(*) from seen", "0")
		play(t, s, []step{{"alter table t add column c int", nil}, {"select * from t", nil}})
		latest, _ := e.CachedSchemas()
		for range 2 { // the second one finds what the first has left
			require.Len(t, run(t, old, "select * from t").Columns, 1)
		}
		now, past := e.CachedSchemas()
		require.Same(t, latest, now)
		require.NotNil(t, past)
		run(t, old, "select * from t")
		_, same := e.CachedSchemas()
		require.Same(t, past, same)
	})
}

// A read beyond the retention fails with an error that says so.
func TestReadStalenessBeyondRetention(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1, soon, func(o *txn.Options) { o.Retention = 100 * time.Millisecond })
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 0)", nil}, {"set read_staleness = '5s'", nil}})
		require.Eventually(t, func() bool {
			play(t, w.Engines[1].Session(), []step{{"update t set v = v + 1", nil}})
			_, err := s.Run(t.Context(), "select v from t")
			return err != nil && strings.Contains(err.Error(), "72000")
		}, 30*time.Second, 10*time.Millisecond)
	})
}

// EXPLAIN shows which replicas have answered.
func TestExplainReplicas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4, soon)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 10), (2, 20)", nil}})
		const sql = "explain (analyze, dist, verify) select sum(v) from t"
		text := sqltest.FirstColumn(t, s, sql)
		require.Equal(t, 4, strings.Count(text, "(leader)"))
		here := fmt.Sprintf("on node %d ", w.Node(1).ID())
		if strings.Count(text, here) == 4 { // this node has no follower
			s, here = w.Engines[1].Session(), fmt.Sprintf("on node %d ", w.Node(2).ID())
		}
		play(t, s, []step{{"set read_staleness = '500ms'", nil}}) // a closed timestamp stays valid for some time
		require.Eventually(t, func() bool {
			r, err := s.Run(t.Context(), sql)
			if err != nil {
				require.ErrorContains(t, err, "does not exist")
				return false
			}
			text := strings.Join(rows(r), "\n")
			return strings.Count(text, here) == 4 && strings.Contains(text, "(follower)")
		}, 30*time.Second, 5*time.Millisecond)
		require.Contains(t, sqltest.FirstColumn(t, s, "explain (analyze, dist, format json) select sum(v) from t"), `"Replicas": [`)
	})
}

// Every stale read is a consistent snapshot, equal to what leaseholders return for its timestamp, while
// transfers run, shards are split and leaders change.
func TestStaleSums(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const accounts, each = 20, 100
		w := boot(t, 5, 3, soon)
		s := w.Engines[0].Session()
		list := make([]string, accounts)
		for i := range list {
			list[i] = fmt.Sprintf("(%d, %d)", i, each)
		}
		play(t, s, []step{{"create table accounts (id int primary key, balance int not null)", nil}, {"insert into accounts values " + strings.Join(list, ", "), nil}, {"set read_staleness = '250ms'", nil}})
		eventually(t, s, "select count(*) from accounts", fmt.Sprint(accounts))

		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var moved atomic.Int64
		for i := range 2 {
			work.Go(func() {
				transfers(ctx, t, w.Engines[i].Session(), rand.New(rand.NewPCG(seed, uint64(i))), accounts, &moved)
			})
		}
		work.Go(func() { w.splitAndTransfer(ctx, t, rand.New(rand.NewPCG(seed, 9)), "accounts", accounts) })
		followers, least := 0, sqltest.Rounds(slowtest.Rounds(15, 45), 100)
		for i := 0; i < least || moved.Load() < int64(least); i++ {
			s := w.Engines[i%5].Session()
			play(t, s, []step{
				{"set read_staleness = " + []string{"auto", "'30ms'", "'200ms'"}[i%3], nil},
				{"select sum(balance), count(*) from accounts", []string{fmt.Sprintf("%d|%d", accounts*each, accounts)}},
			})
			followers += strings.Count(sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) "+[]string{
				"select id % 3, sum(balance) from accounts group by 1",
				"select a.id, b.balance from accounts a join accounts b on b.id = a.balance % 20",
				"select balance from accounts where id in (3, 5)",
				"select max(a.balance) from accounts a, accounts b where a.id = b.id and b.balance > 100",
				"select id from accounts order by balance, id",
			}[i%5]), "(follower)")
		}
		cancel()
		work.Wait()
		t.Logf("%d transfers, %d answers of followers", moved.Load(), followers)
		require.Positive(t, followers)
	})
}
