package query_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/corpus"
	"github.com/phantomdb/phantomdb/query/tpch"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkParallel asks what it is worth that shards work at a time: of a question whose work is
// all in 8 shards (the first of testdata/tpch.sql, over 12,000 lines of orders), so many may
// work at once in the whole cluster. More workers than there are processors can gain nothing.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Parallel -count=10 ./query
func BenchmarkParallel(parent *testing.B) {
	var free atomic.Pointer[chan struct{}]
	world := shared(parent, 4, 8, func(b *testing.B, w *world) { w.load(b, tpch.Tables, tpch.Rows(smallTPCH, seedTPCH)) },
		around(func(work func() ([]byte, error)) ([]byte, error) {
			if free := free.Load(); free != nil {
				*free <- struct{}{}
				defer func() { <-*free }()
			}
			return work()
		}))
	for _, workers := range harness.Points([]int{4}, []int{1, 2, 4, 8}) {
		parent.Run(harness.Name("workers", workers), func(b *testing.B) {
			sql, s := corpus.Queries(b, "testdata/tpch.sql")[0], world(b).engines[0].Session()
			slots := make(chan struct{}, workers)
			free.Store(&slots)
			harness.Run(b, harness.Spec{Warmup: untilColumns}, func(c *harness.Client) error {
				_, err := s.Run(c.Context, sql)
				return err
			})
			r, err := s.Run(b.Context(), sql)
			require.NoError(b, err)
			require.Equal(b, sumsTPCH[smallTPCH][0], sumOf(corpus.FormatCopy(r.Rows)), "another answer than that of PostgreSQL")
			b.ReportMetric(1, "verified-ops")
		})
	}
}

// around has what nodes do for fragments done by a function.
func around(fn func(work func() ([]byte, error)) ([]byte, error)) func(o *txn.Options) {
	return func(o *txn.Options) {
		for name, program := range o.Programs {
			o.Programs[name] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
				return fn(func() ([]byte, error) { return program(ctx, rows, arg) })
			}
		}
	}
}
