package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
)

// The transactions of SQL sessions split a hashed table between its buckets, and a table that is sharded by range between its rows. They
// do so at READ COMMITTED too, which forgets the reads of earlier statements.
func TestTablesSplitByLoad(t *testing.T) {
	slowtest.Mark(t)
	const rows = 1000
	row := func(r *rand.Rand) string { return fmt.Sprintf("select v from t where k = %d;", r.IntN(rows)) }
	for name, c := range map[string]struct {
		sharding  string
		statement func(*rand.Rand) string
		decision  string
	}{
		"hash":      {"shard by hash (k)", row, "split shard"},
		"range":     {"", row, "split shard"},
		"reference": {"shard by reference", row, "one row or bucket"},
		"read committed": {"shard by hash (k)", func(r *rand.Rand) string {
			return "begin isolation level read committed;" + row(r) + row(r) + row(r) + row(r) + "select 1; commit"
		}, "split shard"},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			const window = 500 * time.Millisecond
			l := testnodes.Start(t, 5, func(o *cluster.Options, po *txn.Options) {
				o.LoadWindow, o.SplitRate = window, 100
				po.Store.MemTableBytes, po.Programs = 1<<20, query.Programs()
			})
			ctx, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer func() { stop(); clients.Wait() }()
			for i, p := range l.Participants {
				client, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{})
				require.NoError(t, err)
				e, err := query.New(l.Node(i+1), client, query.Options{Tended: true})
				require.NoError(t, err)
				s, r := e.Session(), rand.New(rand.NewPCG(uint64(i), 0))
				if i == 0 {
					play(t, s, []step{{"create table t (k int primary key, v int) " + c.sharding, nil}, {fmt.Sprintf("insert into t select g, g from generate_series(0, %d) g", rows), nil}})
				}
				clients.Go(func() {
					defer s.Close(t.Context())
					for ; ctx.Err() == nil; time.Sleep(3 * testnodes.Latency) {
						for sql := range strings.SplitSeq(strings.TrimSuffix(c.statement(r), ";"), ";") {
							if _, err := s.Run(t.Context(), sql); err != nil {
								t.Errorf("%s: %v", sql, err)
								return
							}
						}
					}
				})
			}
			var decisions []string
			require.Eventually(t, func() bool {
				decisions = l.Node(1).Status(t.Context()).SplitDecisions
				return len(decisions) > 0
			}, 20*window, window)
			require.Contains(t, decisions[0], c.decision)
			time.Sleep(2 * window)
			shards, status := l.Node(1).Parts(meta.Span{Start: catalog.Home}), l.Node(1).Status(t.Context())
			splitsRows := slices.ContainsFunc(shards, func(r cluster.Route) bool { return len(r.Span.Start) > catalog.IndexPrefixBytes })
			require.Equal(t, name == "range", splitsRows, "%v", status)
			require.Equal(t, name != "reference", len(shards) > 1, "%v", status)
		})
	}
}
