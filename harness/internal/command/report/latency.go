package report

import (
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// latencyCurve returns latency by percentile, or nil if there are too few values.
func latencyCurve(h *measure.Histogram) *Curve {
	nines, nanos := latencyseries.Curve(h)
	if nines == nil {
		return nil
	}
	return &Curve{Count: h.Count(), Nines: nines, Nanos: nanos}
}

// Bounds of a heat map: columns of time, and rows of latency, eight per decade.
const (
	maxColumns = 100
	perDecade  = 8
)

// latencyHeatMap returns the number of operations by time and latency. The latency axis is logarithmic. It returns nil
// without operations, or for fewer than two intervals.
func latencyHeatMap(intervals []measure.Interval) *Heat {
	least, most := time.Duration(math.MaxInt64), time.Duration(0)
	for _, in := range intervals {
		if in.Latency.Count() > 0 {
			least, most = min(least, in.Latency.Min()), max(most, in.Latency.Max())
		}
	}
	if least > most || len(intervals) < 2 {
		return nil
	}
	row := func(d float64) int { return int(math.Floor(math.Log10(math.Max(d, 1)) * perDecade)) }
	low, high := row(float64(least)), row(float64(most))
	h := &Heat{}
	for i := low; i <= high+1; i++ {
		h.Edges = append(h.Edges, latencyseries.Round(math.Pow(10, float64(i)/perDecade)))
	}
	group := (len(intervals) + maxColumns - 1) / maxColumns
	for part := range slices.Chunk(intervals, group) {
		counts := make([]int64, high-low+1)
		for _, in := range part {
			for bucket := range in.Latency.Buckets() {
				// A bucket may begin below the minimum and end beyond the maximum.
				counts[min(max(row(float64(bucket.Low+bucket.High)/2)-low, 0), high-low)] += bucket.Count
			}
		}
		h.Ends = append(h.Ends, latencyseries.Round(part[len(part)-1].To.Seconds()))
		h.Counts = append(h.Counts, counts)
	}
	return h
}
