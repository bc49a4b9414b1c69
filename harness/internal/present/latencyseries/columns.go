package latencyseries

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Columns returns operations, failures and quantiles of latencies by interval. tag names a kind of operations, and is empty for all.
// A quantile is unknown if its interval has too few values.
func Columns(tag string, latencies []measure.Capture, failed []int64) []artifact.Column {
	suffix := ""
	if tag != "" {
		suffix = "-" + tag
	}
	column := func(name, unit, kind string, f func(i int) float64) artifact.Column {
		c := artifact.Column{Name: name + suffix, Unit: unit, Kind: kind, Source: "the run's clients"}
		for i := range latencies {
			c.Values = append(c.Values, f(i))
		}
		return c
	}
	known := func(i int, v float64) float64 {
		if latencies[i].Count() == 0 {
			return math.NaN()
		}
		return v
	}
	list := []artifact.Column{
		column("ops", "1", artifact.Counter, func(i int) float64 { return float64(latencies[i].Count()) }),
		column("errors", "1", artifact.Counter, func(i int) float64 { return float64(failed[i]) }),
		column("latency-mean", "ns", artifact.Gauge, func(i int) float64 { return known(i, latencies[i].Mean()) }),
		column("latency-max", "ns", artifact.Gauge, func(i int) float64 { return known(i, float64(latencies[i].Max())) }),
	}
	for _, q := range []struct {
		name string
		q    float64
	}{{"latency-p50", 0.5}, {"latency-p90", 0.9}, {"latency-p99", 0.99}, {"latency-p99.9", 0.999}} {
		list = append(list, column(q.name, "ns", artifact.Gauge, func(i int) float64 {
			if !slices.ContainsFunc(measure.Percentiles(latencies[i].Count()), func(p measure.Percentile) bool { return p.Q == q.q }) {
				return math.NaN()
			}
			return float64(latencies[i].Quantile(q.q))
		}))
	}
	return list
}
