package drift

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// WarmUp returns how many of the first values of a run are left out of its trend.
func WarmUp(values int) int { return int(float64(values) * warmUpShare) }

// Sustained returns by how much evenly spaced values have grown after their warm-up, as a share of their median or of a larger
// floor. Growth only counts as far as it goes on in the last half of that time: a cache that has filled is no leak.
// But it counts in any shape if it has more than doubled the level. It needs 30 values.
func Sustained(values []float64, floor float64) float64 {
	values = values[WarmUp(len(values)):]
	at := make([]float64, len(values))
	for i := range at {
		at[i] = float64(i) / float64(len(at))
	}
	// Quartiles leave out the noise. The confidence interval of a slope would also leave out a smooth curve, for its autocorrelation.
	n := len(values) / 4
	before := slices.Sorted(slices.Values(values[:n]))[3*n/4]
	growth := slices.Sorted(slices.Values(values[len(values)-n:]))[n/4] - before
	if growth <= max(before, floor) {
		last, _ := measure.TheilSen(at[len(at)/2:], values[len(at)/2:], driftConfidence)
		growth = min(growth, last.Slope)
	}
	if growth > 0 {
		return growth / max(statistics.Median(values), floor)
	}
	return 0
}
