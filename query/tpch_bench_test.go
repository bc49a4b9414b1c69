package query_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/corpus"
	"github.com/phantomdb/phantomdb/query/tpch"
	"github.com/phantomdb/phantomdb/txn"
)

// shared returns a function by which the cases of a benchmark have one cluster, which the first of
// them boots and fills. It ends with the benchmark.
func shared(of *testing.B, nodes, shards int, fill func(b *testing.B, w *world), but ...func(o *txn.Options)) func(b *testing.B) *world {
	var w *world
	return func(b *testing.B) *world {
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

// A lasting benchmark is a case of another one, as long as which what it makes lasts.
type lasting struct {
	*testing.B
	of *testing.B
}

func (l lasting) Cleanup(f func())         { l.of.Cleanup(f) }
func (l lasting) Context() context.Context { return l.of.Context() }

// untilColumns is how often a question is asked before its time counts: by then shards have the
// tables as columns.
const untilColumns = 3

// BenchmarkTPCH asks how long each of 22 analytical questions takes, over 60,000 lines of orders
// and what belongs to them in 3 shards. It is TPC-H-derived, not comparable to TPC results: package
// tpch makes up the rows, and testdata/tpch.sql has the questions. The tables are made once for
// all cases. Answers are held against those of PostgreSQL.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=TPCH ./query
func BenchmarkTPCH(parent *testing.B) {
	const scale = 0.01
	questions := corpus.Queries(parent, "testdata/tpch.sql")
	all := make([]int, len(questions))
	for i := range all {
		all[i] = i + 1
	}
	world := shared(parent, 3, 3, func(b *testing.B, w *world) { w.load(b, tpch.Tables, tpch.Rows(scale, seedTPCH)) })
	for _, i := range harness.Points([]int{1, 21}, all) {
		parent.Run(harness.Name("query", i, "scale", scale), func(b *testing.B) {
			s := world(b).engines[0].Session()
			harness.Run(b, harness.Spec{Warmup: untilColumns}, func(c *harness.Client) error {
				_, err := s.Run(c.Context, questions[i-1])
				return err
			})
			r, err := s.Run(b.Context(), questions[i-1])
			require.NoError(b, err)
			require.Equal(b, sumsTPCH[scale][i-1], sumOf(corpus.FormatCopy(r.Rows)), "another answer than that of PostgreSQL")
			b.ReportMetric(1, "verified-ops")
		})
	}
}
