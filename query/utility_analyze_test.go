package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// The node that runs ANALYZE uses the new statistics at once, the others soon. Concurrent readers and
// writers of the table are not affected.
func TestAnalyze(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, s, []step{
			{"create table numbers (i int primary key, half int, text text)", nil},
			{"create table empty (i int)", nil},
			{"insert into numbers select a.i * 10 + b.i, (a.i * 10 + b.i) / 2, null from (values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) a (i), (values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) b (i)", nil},
		})
		play(t, other, []step{{"vacuum (analyze false)", nil}})
		require.Nil(t, w.Engines[1].Statistics(t.Context(), "numbers"))
		play(t, other, []step{{"begin", nil}, {"update numbers set text = 'x' where i = 5", nil}})
		play(t, s, []step{{"analyze", nil}})
		play(t, other, []step{{"commit", nil}})
		n := w.Engines[0].Statistics(t.Context(), "numbers")
		require.NotNil(t, n)
		require.Equal(t, int64(100), n.Rows)
		require.Equal(t, int64(100), n.Columns[0].Distinct)
		require.InDelta(t, 50, n.Columns[1].Distinct, 1)
		require.InDelta(t, 1, n.Columns[2].Nulls, 0)
		require.Zero(t, w.Engines[0].Statistics(t.Context(), "empty").Rows)
		require.Eventually(t, func() bool { return w.Engines[1].Statistics(t.Context(), "numbers") != nil }, 10*time.Second, 20*time.Millisecond)

		play(t, s, []step{{"delete from numbers where i >= 10", nil}, {"analyze numbers", nil}})
		require.Equal(t, int64(10), w.Engines[0].Statistics(t.Context(), "numbers").Rows)
		play(t, s, []step{{"select count(*) from numbers a, numbers b where a.i = b.half", []string{"10"}}})
		// More than is read at a time.
		play(t, s, []step{
			{"create table many (i int primary key) shard by range", nil},
			{"insert into many select a.i + 10 * b.i + 100 * c.i + 1000 * d.i + 10000 * e.i from numbers a, numbers b, numbers c, numbers d, numbers e where e.i < 2", nil},
			{"analyze many", nil},
		})
		require.Equal(t, int64(20_000), w.Engines[0].Statistics(t.Context(), "many").Rows)
		play(t, s, []step{{"analyze nothing", []string{"!" + string(sqlstate.UndefinedTable)}}, {"vacuum", nil}, {"begin", nil}, {"vacuum", []string{"!" + string(sqlstate.ActiveTransaction)}}, {"rollback", nil}})
	})
}

// ANALYZE counts the rows of many shards exactly and estimates the rest.
func TestAnalyzeOfShards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s := w.Engines[0].Session()
		play(t, s, []step{
			{"create table things (i int primary key, few int, half int, skewed int, note text)", nil},
			{"insert into things select i, i % 7, i / 2, case when i % 10 = 0 then i else -1 end, case when i % 4 = 0 then 'x' end from generate_series(1, 12000) i", nil},
			{"create table long (i int primary key, text text)", nil},
		})
		for i := range 4 { // which are in pieces
			_, err := s.Run(t.Context(), "insert into long values ($1, $2)", value.NewInt(value.Int4, int64(i)), value.NewText(strings.Repeat(string(rune('a'+i%2)), 400_000)))
			require.NoError(t, err)
		}
		play(t, s, []step{{"analyze", nil}})
		n := w.Engines[0].Statistics(t.Context(), "things")
		require.Equal(t, int64(12_000), n.Rows)
		for c, distinct := range []int{12_000, 7, 6_001, 1_201, 1} {
			require.InEpsilon(t, distinct, n.Columns[c].Distinct, 0.03, "column %d", c)
		}
		require.InDelta(t, 0.75, n.Columns[4].Nulls, 1e-9)
		require.InDelta(t, 0.9, n.Columns[3].Equal(value.NewInt(value.Int4, -1)), 0.02)
		require.InDelta(t, 0.5, n.Columns[0].Below(value.NewInt(value.Int4, 6_000), false, false), 0.05)
		l := w.Engines[0].Statistics(t.Context(), "long")
		require.Equal(t, int64(4), l.Rows)
		require.Equal(t, int64(2), l.Columns[1].Distinct)
		require.Empty(t, l.Columns[1].Common)
	})
}

// Rows that exist during the whole ANALYZE are counted once, while other rows are written, and shards
// are split and change leaders.
func TestAnalyzeWhileWritten(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const rows, more = 20_000, 100
		w := boot(t, 3, 2)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, s, []step{
			{"create table busy (i int primary key, n int, text text) shard by range", nil},
			{fmt.Sprintf("insert into busy select i, 0, 'x' from generate_series(1, %d) i", rows), nil},
		})
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		defer work.Wait()
		defer cancel()
		work.Go(func() { w.splitAndTransfer(ctx, t, rand.New(rand.NewPCG(1, 1)), "busy", rows) })
		work.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				for _, sql := range []string{"update busy set n = n + 1 where i = %d", "insert into busy values (-%d, 0, 'y')", "delete from busy where i = -%d"} {
					if _, err := other.Run(ctx, fmt.Sprintf(sql, i%more+1)); err != nil && ctx.Err() == nil {
						assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err)
						break
					}
				}
			}
		})
		for range 8 {
			play(t, s, []step{{"analyze busy", nil}})
			n := w.Engines[0].Statistics(t.Context(), "busy")
			require.GreaterOrEqual(t, n.Rows, int64(rows))
			require.LessOrEqual(t, n.Rows, int64(rows+more))
		}
	})
}

// A client that cancels ANALYZE does not wait for the nodes that count.
func TestAnalyzeIsCanceled(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		counting, ended := make(chan struct{}, 100), make(chan struct{}, 100)
		w := boot(t, 3, 4, func(o *txn.Options) {
			o.Programs["query.analyze"] = func(ctx context.Context, _ *txn.Rows, _ []byte) ([]byte, error) {
				counting <- struct{}{}
				<-ctx.Done()
				ended <- struct{}{}
				return nil, ctx.Err()
			}
		})
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table many (i int primary key)", nil}, {"insert into many select generate_series(1, 100)", nil}})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() {
			<-counting
			cancel()
		}()
		_, err := s.Run(ctx, "analyze many")
		require.Equal(t, sqlstate.QueryCanceled, sqlstate.Of(err), "%v", err)
		<-ended
	})
}
