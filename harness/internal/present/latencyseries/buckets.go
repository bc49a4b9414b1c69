package latencyseries

import (
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// bounds are the upper bounds of the buckets. They equal those of a node, so that the two can be compared. Importing them would link
// the whole database.
var bounds = []time.Duration{
	50 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// Buckets returns latencies as the samples of a histogram for Prometheus. labels are alternating names and values.
func Buckets(h *measure.Histogram, labels ...string) (list []exposition.Sample) {
	counts := make([]int64, len(bounds)+1)
	for b := range h.Buckets() {
		i, _ := slices.BinarySearch(bounds, b.Low)
		counts[i] += b.Count
	}
	total := int64(0)
	for i, count := range counts {
		total += count
		bound := math.Inf(1)
		if i < len(bounds) {
			bound = bounds[i].Seconds()
		}
		list = append(list, exposition.Bucket(float64(total), bound, labels...))
	}
	return append(list, exposition.Sum(h.Mean()*float64(h.Count())/1e9, labels...), exposition.Count(float64(total), labels...))
}
