package query_test

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkLarge asks what queries over many rows cost: a sum, the ten highest, and
// sums of orders joined with customers or items, over half of all orders in 4 shards. Shards read
// them as columns or, for comparison, as rows. Both give the same results.
//
//	PHANTOM_DATA=100000000 PHANTOM_MATRIX=full go test -run='^$' -bench=Large ./query
func BenchmarkLarge(parent *testing.B) {
	var rowWise atomic.Bool
	byRows := query.MirrorPrograms(0)
	testCluster := shared(parent, 4, 4, func(b *testing.B, w *testCluster) {
		w.shop(b)
		w.analyze(b)
	}, func(o *txn.Options) {
		o.Store.MemTableBytes = 32 << 20 // so that the blocks that are too small to be ingested are not rewritten repeatedly
		o.Store.CacheBytes = 128 << 20
		for name, program := range o.Programs {
			o.Programs[name] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
				if rowWise.Load() {
					return byRows[name](ctx, rows, arg)
				}
				return program(ctx, rows, arg)
			}
		}
	})
	for _, name := range harness.Points([]string{"scatter"}, []string{"scatter", "topn", "colocated", "broadcast"}) {
		for _, scan := range harness.Points([]string{"columns"}, []string{"columns", "rows"}) {
			parent.Run(harness.Name("query", name, "scan", scan, "rows", orders()), func(b *testing.B) {
				w, q := testCluster(b), ask(name)
				rowWise.Store(scan == "rows")
				sessions := make([]*query.Session, harness.Clients())
				for i := range sessions {
					sessions[i] = w.Engines[i%len(w.Engines)].Session()
					defer sessions[i].Close(b.Context())
				}
				harness.Run(b, harness.Spec{Clients: len(sessions), Warmup: untilColumns}, func(c *harness.Client) error {
					_, err := sessions[c.ID].Run(c.Context, q.sql, q.args(c.Rand)...)
					return err
				})
				args := q.args(rand.New(rand.NewPCG(harness.Seed(), 2)))
				got, err := sessions[0].Run(b.Context(), q.sql, args...)
				require.NoError(b, err)
				rowWise.Store(scan != "rows")
				want, err := sessions[0].Run(b.Context(), q.sql, args...)
				require.NoError(b, err)
				require.Equal(b, rows(want), rows(got))
				b.ReportMetric(1, "verified-ops")
			})
		}
	}
}
