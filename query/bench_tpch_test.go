package query_test

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/tpch"
	"github.com/phantomdb/phantomdb/txn"
)

// shared returns a function by which the cases of a benchmark have one cluster, which the first of
// them boots and fills. It ends with of, the benchmark or a series of its cases.
func shared(of testing.TB, nodes, shards int, fill func(b *testing.B, w *testCluster), but ...func(o *txn.Options)) func(b *testing.B) *testCluster {
	var w *testCluster
	return func(b *testing.B) *testCluster {
		b.Helper()
		harness.Begin(b)
		if w == nil {
			next := boot(lasting{b, of}, nodes, shards, but...)
			fill(b, next)
			w = next
		}
		return w
	}
}

// A lasting benchmark is a sub-benchmark whose resources live as long as its parent.
type lasting struct {
	*testing.B
	of testing.TB
}

func (l lasting) Cleanup(f func())         { l.of.Cleanup(f) }
func (l lasting) Context() context.Context { return l.of.Context() }

// A series is some cases of a benchmark, whose resources end before the next cases begin.
type series struct {
	testing.TB
	cleanups []func()
}

func (s *series) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *series) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// untilColumns is how often a query runs as a warm-up: by then shards have columnar mirrors of the tables.
const untilColumns = 3

// BenchmarkTPCH asks how long each of 22 analytical queries takes, over 60,000 line items and their related rows in 3
// shards. It is TPC-H-derived, not comparable to TPC results: package tpch generates the rows, and testdata/tpch.sql has
// the queries. The tables are made once for all cases. Results are compared with those of PostgreSQL.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=TPCH ./query
func BenchmarkTPCH(parent *testing.B) {
	const scale = 0.01
	queries := corpus.Queries(parent, "testdata/tpch.sql")
	all := make([]int, len(queries))
	for i := range all {
		all[i] = i + 1
	}
	testCluster := shared(parent, 3, 3, func(b *testing.B, w *testCluster) { w.load(b, tpch.Tables, tpch.Rows(scale, seedTPCH)) })
	for _, i := range harness.Points([]int{1, 21}, all) {
		parent.Run(harness.Name("query", i, "scale", scale), func(b *testing.B) {
			s := testCluster(b).Engines[0].Session()
			harness.Run(b, harness.Spec{Warmup: untilColumns}, func(c *harness.Client) error {
				_, err := s.Run(c.Context, queries[i-1])
				return err
			})
			r, err := s.Run(b.Context(), queries[i-1])
			require.NoError(b, err)
			require.Equal(b, sumsTPCH[scale][i-1], sumOf(corpus.FormatCopy(r.Rows)), "another answer than that of PostgreSQL")
			b.ReportMetric(1, "verified-ops")
		})
	}
}
