package query_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/tpch"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkParallel asks how much a query gains from running in several shards at once. The query (the first of
// testdata/tpch.sql, over 12,000 line items) does all its work in 8 shards, and the case limits how many of them run at a
// time in the cluster. Workers beyond the number of processors gain nothing.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Parallel -count=10 ./query
func BenchmarkParallel(parent *testing.B) {
	var free atomic.Pointer[chan struct{}]
	loaded := shared(parent, 4, 8, func(b *testing.B, w *testCluster) { w.load(b, tpch.Tables, tpch.Rows(smallTPCH, seedTPCH)) },
		around(func(work func() ([]byte, error)) ([]byte, error) {
			if free := free.Load(); free != nil {
				*free <- struct{}{}
				defer func() { <-*free }()
			}
			return work()
		}))
	for _, workers := range harness.Points([]int{4}, []int{1, 2, 4, 8}) {
		parent.Run(harness.Name("workers", workers), func(b *testing.B) {
			sql, s := corpus.Queries(b, "testdata/tpch.sql")[0], loaded(b).Engines[0].Session()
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

// around wraps the execution of fragments on all nodes in a function.
func around(fn func(work func() ([]byte, error)) ([]byte, error)) func(o *txn.Options) {
	return func(o *txn.Options) {
		for name, program := range o.Programs {
			o.Programs[name] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
				return fn(func() ([]byte, error) { return program(ctx, rows, arg) })
			}
		}
	}
}
