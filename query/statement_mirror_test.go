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

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Columnar mirrors return the same as rows at any timestamp, while rows change, shards are split and
// leaders change.
func TestMirrorsWhileRowsChange(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		const rows = 3_000
		w := boot(t, 3, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b int, c text)", nil},
			{"insert into t select i * 60 + j, i, 'c' || j from (values " + sqltest.Numbers(50) + ") x (i), (values " + sqltest.Numbers(60) + ") y (j)", nil},
		})
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var changed atomic.Int64
		for i, e := range w.Engines {
			work.Go(func() {
				s, rng := e.Session(), rand.New(rand.NewPCG(seed, uint64(i)))
				for ctx.Err() == nil {
					a := rng.IntN(rows)
					_, err := s.Run(ctx, []string{
						fmt.Sprintf("update t set b = b + 1 where a = %d", a), fmt.Sprintf("delete from t where a = %d", a),
						fmt.Sprintf("insert into t values (%d, 7, null) on conflict do nothing", a),
					}[rng.IntN(3)])
					if err == nil {
						changed.Add(1)
					} else if ctx.Err() == nil && !assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err) {
						return
					}
				}
			})
		}
		work.Go(func() { w.splitAndTransfer(ctx, t, rand.New(rand.NewPCG(seed, 9)), "t", rows) })
		sessions, columns, left, length := 0, 0, 0, time.Duration(sqltest.Rounds(300, 1000))*time.Millisecond
		for began := time.Now(); sessions < 40 || changed.Load() < 40 || time.Since(began) < length; sessions++ {
			s := w.Engines[sessions%3].Session()
			r, err := s.Run(t.Context(), "explain (analyze, dist, verify) "+[]string{
				"select c, count(*), sum(b) from t where b > 3 group by c", "select count(*), sum(a) from t where b > 45",
				"select a, b, c from t where b > 47", "select a, b from t order by b desc, a limit 4",
				"select c, count(*), sum(b) from t where a between 700 and 2400 group by c",
			}[sessions%5])
			require.NoError(t, err)
			for _, line := range r.Rows {
				if strings.Contains(line[0].Text(), "as columns") {
					columns++
				}
				if strings.Contains(line[0].Text(), "groups left out") {
					left++
				}
			}
			s.Close(t.Context())
		}
		cancel()
		work.Wait()
		require.Greater(t, columns, 20, "of %d answers", sessions)
		require.Positive(t, left, "of %d answers", sessions)
	})
}

// A node limits the memory of its mirrors: it reads tables by
// row if they do not fit. The results are the same.
func TestMirrorsBeyondMemoryLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1, func(o *txn.Options) { o.Programs = query.MirrorPrograms(100_000) })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table small (a int primary key, b int)", nil},
			{"create table other (a int primary key, b int)", nil},
			{"create table large (a int primary key, b text)", nil},
			{"insert into small select 60 * i + j, i from (values " + sqltest.Numbers(40) + ") x (i), (values " + sqltest.Numbers(60) + ") y (j)", nil},
			{"insert into other select a, b from small", nil},
			{"insert into large select a, a || '" + strings.Repeat("x", 100) + "' from small", nil},
		})
		columns := func(table string) bool {
			return strings.Contains(sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) select count(b) from "+table), "as columns")
		}
		for range 3 {
			require.True(t, columns("small"))
			require.True(t, columns("other"))
			require.False(t, columns("large"))
		}
	})
}

// A scan reads the cached groups by column and the others by row.
func TestMirrorsServePartialHits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1, func(o *txn.Options) { o.Programs = query.MirrorPrograms(200_000) })
		s := w.Engines[1].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b text, c text, d int)", nil},
			{"insert into t select i, i || repeat('x', 100), repeat('y', i % 200), nullif(i % 7, 0) from generate_series(1, 2500) i", nil},
			{"alter table t add e int default 5", nil},
		})
		for _, sql := range []string{
			"select count(b), sum(a), sum(d), sum(e) from t", "select count(b), sum(a) from t where a between 500 and 2200",
			"select a, b from t where d = 3 order by a desc limit 300", "select a, b from t where d = 3 order by a limit 200",
			"select a, b from t order by b desc limit 3",
		} {
			require.Contains(t, sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) "+sql), "as columns", sql)
			play(t, s, []step{{"update t set d = d + 1 where a in (9, 700, 1500, 2400)", nil}})
		}
	})
}

// Values that are stored apart are cached too, unless they are longer than a row can be.
func TestMirrorsOfLargeValues(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b text, c text, d int)", nil},
			{"insert into t select i, repeat('b', i % 2 * 200000) || i, repeat('c', i % 2 * 70000), i from generate_series(1, 16) i", nil},
		})
		const sql = "explain (analyze, dist, verify) select sum(length(b) * a), sum(d) from t"
		for _, change := range []string{"d = 0 where a = 2", "d = 0 where a = 3", "b = b || 'x' where a = 15", "b = b || b where a = 1"} {
			require.Contains(t, sqltest.FirstColumn(t, s, sql), "as columns", "before %s", change)
			play(t, s, []step{{"update t set " + change, nil}})
			require.Contains(t, sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) select sum(d) from t"), "as columns")
		}
		sqltest.FirstColumn(t, s, sql)
	})
}

// A large key range is read by column once there is a mirror, even if other rows have changed since. A
// small one never is.
func TestMirrorsOfRangesOfKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b int) shard by hash (a) buckets 2", nil},
			{"insert into t select i, i from generate_series(1, 3000) i", nil},
		})
		columns := func(cond string) bool {
			return strings.Contains(sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) select count(b), sum(b) from t where "+cond), "as columns")
		}
		require.False(t, columns("a > 1000"))
		require.True(t, columns("b > 0"))
		require.True(t, columns("a > 1000"))
		require.False(t, columns("a between 1000 and 1020"))
		play(t, s, []step{{"delete from t where a % 10 = 0", nil}, {"update t set b = 0 where a = 1001", nil}, {"insert into t values (1010, 7), (4000, 1)", nil}})
		require.True(t, columns("a > 1000"))
		play(t, s, []step{{"select count(*), sum(b) from t where a > 1000", []string{"1802|3599007"}}})
	})
}

// After a merge of shards, the next query builds a mirror of the merged shard.
func TestMirrorsAfterMerge(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int primary key, b int) shard by hash (a) buckets 2", nil},
			{"insert into t select i, i from generate_series(1, 1000) i", nil},
		})
		columns := func() int {
			return strings.Count(sqltest.FirstColumn(t, s, "explain (analyze, dist, verify) select count(b) from t"), "as columns")
		}
		before := columns()
		require.Positive(t, before)
		shards := w.Node(1).Parts(meta.Span{Start: catalog.Prefix})
		require.NoError(t, w.Node(1).Merge(t.Context(), shards[len(shards)-2].Shard))
		require.Equal(t, before, columns())
	})
}

// splitAndTransfer splits the shards of a table, and transfers their leadership.
func (w *testCluster) splitAndTransfer(ctx context.Context, t *testing.T, rng *rand.Rand, name string, rows int) {
	var table *catalog.Table
	if err := w.Clients[0].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		schema, err := catalog.Load(ctx, tx, nil)
		if err == nil {
			table = schema.Table(name)
		}
		return err
	}); !assert.NoError(t, err) {
		return
	}
	for i := 0; ctx.Err() == nil; i++ {
		key := table.RowKey([]value.Value{value.NewInt(value.Int4, int64(rng.IntN(rows))), {}, {}})
		if i < 4 {
			_, err := w.Node(1).Split(ctx, key)
			assert.True(t, err == nil || ctx.Err() != nil, "%v", err)
		}
		at := w.Node(1).Parts(meta.Span{Start: key, End: key + "\x00"})[0]
		for _, n := range w.Nodes() {
			g := consensus.GroupID(at.Shard)
			if to := at.Members[rng.IntN(len(at.Members))]; n.Host().Leader(g).Node == n.ID() && to.Node != n.ID() {
				_ = n.Host().Transfer(ctx, g, to.Replica) // fails if the leader has changed meanwhile
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}
