package forecast

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

const (
	// An outlier is further from its neighbours than outlierFactor times the deviation that nine of ten values keep, and than outlierShare
	// of their level.
	outlierFactor, outlierShare = 6, 0.25
	// maxOutlierRun is the number of consecutive outliers. More are a new level.
	maxOutlierRun = 2
	outlierWindow = 2*maxOutlierRun + 1
)

// findOutliers returns the steps of isolated spikes and outages, with the value that each would have had. One of them would otherwise
// turn a trend.
func findOutliers(values []float64, period int) map[int]float64 {
	if len(values) < period+MinValues {
		return nil
	}
	expected := runningMedian(values, period, outlierWindow)
	var deviations []float64
	for i, v := range values {
		deviations = appendKnown(deviations, math.Abs(v-expected[i]))
	}
	slices.Sort(deviations)
	limit, found := outlierFactor*deviations[len(deviations)*9/10], map[int]float64{}
	clean := slices.Clone(values)
	isFar := func(i int) bool {
		return i < len(values) && math.Abs(values[i]-expected[i]) > max(limit, outlierShare*math.Abs(expected[i]))
	}
	for i := 0; i < len(values); i++ {
		first := i
		for isFar(i) {
			i++
		}
		if i == first || i-first > maxOutlierRun {
			continue
		}
		// After a recent shift, most values of the same phase are at the old level. But then the step before is as far from its own.
		if before := first - 1; before >= period && period > 1 {
			if jump := clean[first] - clean[first-period] - (clean[before] - clean[before-period]); math.Abs(jump) < math.Abs(values[first]-expected[first])/2 {
				continue
			}
		}
		for k := first; k < i; k++ {
			found[k], clean[k] = expected[k], expected[k]
		}
	}
	return found
}

// runningMedian returns for each step the median of the nearest values at the same phase of a period, without their trend. It ignores
// spikes, and follows a level shift at once.
func runningMedian(values []float64, period, window int) []float64 {
	rise, medians := statistics.Median(differences(values, period)), slices.Clone(values)
	var near []float64
	for i, v := range values {
		near = appendKnown(near[:0], v)
		for cycles := 1; cycles < window && len(near) < window; cycles++ {
			for _, c := range []int{-cycles, cycles} {
				if k := i + c*period; k >= 0 && k < len(values) {
					near = appendKnown(near, values[k]-float64(c)*rise)
				}
			}
		}
		if slices.Sort(near); len(near) >= 4 { // of fewer, half may be spikes
			medians[i] = statistics.Median(near)
		}
	}
	return medians
}

// differences returns the known changes over a lag.
func differences(values []float64, lag int) (list []float64) {
	for i := lag; i < len(values); i++ {
		list = appendKnown(list, values[i]-values[i-lag])
	}
	return list
}

// robustDeviation estimates the standard deviation of normal values of which some are outliers.
func robustDeviation(values []float64) float64 { return 1.4826 * statistics.MedianDeviation(values) }

// known returns the values without the gaps.
func known(values []float64) []float64 { return slices.DeleteFunc(slices.Clone(values), math.IsNaN) }

func appendKnown(list []float64, v float64) []float64 {
	if math.IsNaN(v) {
		return list
	}
	return append(list, v)
}
