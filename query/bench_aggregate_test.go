package query_test

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/value"
)

// BenchmarkAggregate asks how the cost of sums over 100,000 rows in 4 shards grows with the number of groups: one, a
// hundred in each shard, and one for each row. partial-share is the share of the time that the slowest shard takes for its
// partial aggregate, transfer-share that of sending the groups to the client's node, and merge-share that of the final
// aggregate.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Aggregate -count=10 ./query
func BenchmarkAggregate(parent *testing.B) {
	const rows = 100_000
	testCluster := shared(parent, 4, 4, func(b *testing.B, w *testCluster) {
		w.load(b, []string{"create table fact (id int primary key, few int not null, many int not null, amount bigint not null)"},
			func(yield func(string, []string) bool) {
				for i := 0; i < rows && yield("fact", []string{strconv.Itoa(i), strconv.Itoa(i % 100), strconv.Itoa(i * 7919 % rows), strconv.Itoa(i * 31 % 1000)}); i++ {
				}
			})
	})
	sql := map[int]string{
		1:    "select count(*), sum(amount) from fact",
		100:  "select few, count(*), sum(amount) from fact group by few",
		rows: "select many, count(*), sum(amount) from fact group by many",
	}
	for _, groups := range harness.Points([]int{rows}, []int{1, 100, rows}) {
		parent.Run(harness.Name("groups", groups, "rows", rows), func(b *testing.B) {
			w := testCluster(b)
			w.measure(b, harness.Spec{Warmup: untilColumns}, &benchQuery{sql: sql[groups], args: func(*rand.Rand) []value.Value { return nil }})
			w.stages(b, sql[groups])
		})
	}
}

// stages reports which part of its time each stage of an aggregate takes.
func (w *testCluster) stages(b *testing.B, sql string) {
	b.Helper()
	type operator struct {
		Actual  exec.Counts
		Buckets []exec.Fragment
		Inputs  []operator
	}
	var partial, gather, all time.Duration
	for range 5 {
		r, err := w.Engines[0].Session().Run(b.Context(), "explain (analyze, dist, format json) "+sql)
		require.NoError(b, err)
		var list [1]struct{ Plan operator }
		require.NoError(b, json.Unmarshal([]byte(r.Rows[0][0].String()), &list))
		d := list[0]
		require.Len(b, d.Plan.Inputs, 1, "an aggregate of what is gathered")
		var slowest time.Duration
		for _, f := range d.Plan.Inputs[0].Buckets {
			slowest = max(slowest, f.Time)
		}
		require.Positive(b, slowest, "shards sum up their rows")
		partial, gather, all = partial+slowest, gather+d.Plan.Inputs[0].Actual.Time, all+d.Plan.Actual.Time
	}
	b.ReportMetric(float64(partial)/float64(all), "partial-share")
	b.ReportMetric(float64(gather-partial)/float64(all), "transfer-share")
	b.ReportMetric(float64(all-gather)/float64(all), "merge-share")
}
