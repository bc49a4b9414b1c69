package processes

import (
	"math"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func TestMetricThatANodeLacksIsNotWritten(t *testing.T) {
	s := &session{results: validate.ProcessResults{Evidence: map[string]string{}}}
	u := usage{before: scrape{{readMetric: 1, syncsMetric: 1}, {syncsMetric: 1}}, after: scrape{{readMetric: 1, syncsMetric: 2}, {syncsMetric: 4}}}
	s.writeStorageLine("Idle", figures{validate.ReadUnit: u.increase(readMetric), validate.SyncRatioUnit: u.increase(syncsMetric)}, "why")
	require.Equal(t, "# Idle: why\nBenchmarkIdle\t1\t2 sync-ratio\n", s.text.String())
}

func TestAgeCountsASawtoothAndSteadyGrowth(t *testing.T) {
	series := ageSeries{firstHeap: &profile.Profile{}, lastHeap: &profile.Profile{}}
	for i := range minAgeRounds {
		series.oldestNanos = append(series.oldestNanos, float64(1+i%7)) // it ends just after a compaction
		series.transactionNanos = append(series.transactionNanos, 5)
		series.heapBytes = append(series.heapBytes, math.NaN())
		series.diskBytes = append(series.diskBytes, 1e8+4e6*float64(i))
		series.shards = append(series.shards, float64(min(i, 8)))
	}
	series.transactionNanos[minAgeRounds-1] = 50
	s := &session{results: validate.ProcessResults{Evidence: map[string]string{}}}
	s.writeAge("Age", series)
	rows := map[string]*results.Row{}
	for _, r := range results.Read("results", strings.NewReader(s.text.String())).Rows() {
		rows[strings.TrimPrefix(r.Name, "Age")] = r
	}
	require.Greater(t, rows[validate.OfOldest].Median(validate.CostRatioUnit), 3.0)
	require.Equal(t, 1.0, rows[validate.OfTransaction].Median(validate.CostRatioUnit))
	require.NotContains(t, rows, validate.OfHeap)
	require.Greater(t, rows[validate.OfDisk].Median(validate.GrowthUnit), 0.2)
	require.Zero(t, rows[validate.OfShards].Median(validate.GrowthUnit))
}
