package history

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/mannwhitney"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// minRankZ is the smallest z-score of a rank test for two levels to differ. Equal levels exceed it in one of a
// hundred cases.
const minRankZ = 2.58

// rankZScore compares two adjacent levels by the Mann-Whitney test (1947), and returns the absolute z-score. The
// test assumes independent points. If neighbours are correlated, for example because a machine is slow for days, the
// result shrinks to that of fewer independent points. A clear step needs no test, and scores infinity.
func rankZScore(before, after []float64) float64 {
	if isClearStep(before, after) {
		return math.Inf(1)
	}
	p, r := mannwhitney.P(before, after), autocorrelation(before, after)
	return statistics.Normal(1-max(p, 1e-15)) * math.Sqrt(statistics.IndependentShare(r))
}

// minSlopeZ is the smallest z-score of a slope for a drift to be a regression. It is far above minRankZ, because the points were chosen
// for their slope, and the line absorbs some of their autocorrelation.
const minSlopeZ = 6

// slopeZScore returns the absolute slope of a linear regression in standard errors. As in rankZScore, correlated points count as fewer.
func slopeZScore(xs []float64) float64 {
	rest, line := detrend(xs), make([]float64, len(xs))
	for i, x := range xs {
		line[i] = x - rest[i]
	}
	rest = clipOutliers(rest)
	return statistics.StdDev(line) / statistics.StdDev(rest) * math.Sqrt(float64(len(xs))*statistics.IndependentShare(min(statistics.Autocorrelation(rest), 0.95)))
}

// isSteadyClimb reports whether values move one way from run to run, and by more than floor in all. It finds a smooth curve, whose distances
// from a line look like autocorrelation. It is a t-test of the increments, so even a random walk hardly ever passes it.
func isSteadyClimb(xs []float64, floor float64) bool {
	const minScore = 5
	increments := make([]float64, len(xs)-1)
	for i := range increments {
		increments[i] = effect(xs[i], xs[i+1])
	}
	return math.Abs(statistics.Mean(increments))*math.Sqrt(float64(len(increments))) > minScore*statistics.StdDev(increments) &&
		math.Abs(effect(xs[0], xs[len(xs)-1])) >= floor
}

// autocorrelation estimates the autocorrelation of neighbouring points within their levels, from 0 to 0.95.
func autocorrelation(before, after []float64) float64 {
	return min(statistics.Autocorrelation(detrend(clipOutliers(before)), detrend(clipOutliers(after))), 0.95)
}

// rounding bounds the relative errors of floating-point sums. Smaller distances count as 0: the
// errors of a constant counter all have the same sign, which would look like autocorrelation.
const rounding = 1e-9

// detrend returns the residuals of a linear regression.
func detrend(xs []float64) []float64 {
	middle, mean, largest := float64(len(xs)-1)/2, 0.0, 0.0
	for _, x := range xs {
		mean += x / float64(len(xs))
		largest = max(largest, math.Abs(x))
	}
	var products, squares float64
	for i, x := range xs {
		at := float64(i) - middle
		products, squares = products+at*(x-mean), squares+at*at
	}
	rest := make([]float64, len(xs))
	for i, x := range xs {
		if d := x - mean - products/squares*(float64(i)-middle); math.Abs(d) > rounding*largest {
			rest[i] = d
		}
	}
	return rest
}

// effect returns the relative change of a level: 0.1 is a tenth more. From zero, it is 1 or -1.
func effect(before, after float64) float64 {
	if before == 0 && after != 0 {
		return math.Copysign(1, after)
	}
	if before == after {
		return 0
	}
	return (after - before) / math.Abs(before)
}

// absoluteDeviations returns the sum of the distances from the median.
func absoluteDeviations(xs []float64) (sum float64) {
	middle := statistics.Median(xs)
	for _, x := range xs {
		sum += math.Abs(x - middle)
	}
	return sum
}
