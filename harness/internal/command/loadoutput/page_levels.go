package loadoutput

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// levelLines returns a level for each statistic of the latency that a level limits, other than the p50 and p99 that all charts have.
func levelLines(levels slo.Levels) (lines []slo.Level) {
	names := []string{"p50", "p99"}
	for _, l := range levels {
		if l.Latency > 0 && !slices.Contains(names, lineName(l)) {
			names = append(names, lineName(l))
			lines = append(lines, l)
		}
	}
	return lines
}

func lineName(l slo.Level) string { return strings.TrimSpace(l.Script + " " + l.Statistic) }

// lineNanos returns the statistic of a level, or NaN if it is unknown. Failed transactions count as the slowest.
func lineNanos(l slo.Level, h *measure.Histogram, failed int64) float64 {
	if h.Count() == 0 {
		return math.NaN()
	}
	if l.Statistic == "avg" {
		return h.Mean()
	}
	if d, ok := slo.Quantile(h, failed, cmp.Or(l.Quantile, 1)); ok {
		return float64(d)
	}
	return math.NaN()
}
