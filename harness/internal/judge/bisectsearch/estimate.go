package bisectsearch

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// An estimate summarizes the scores of some pairs: their center, its confidence interval, and the p-value of no change.
type estimate struct{ center, low, high, p float64 }

// epsilon absorbs rounding errors in scores.
const epsilon = 1e-12

// estimateScores applies paired.Typical. Fewer scores than that needs are those of a counter, and are judged
// by their standard deviation, which is at least jitter.
func estimateScores(scores []float64, jitter float64) estimate {
	if len(scores) < paired.MinRanked {
		// The standard error of a median is a quarter more than that of a mean.
		center, half := statistics.Median(scores), 2*1.25*max(jitter, statistics.StdDev(scores))/math.Sqrt(float64(len(scores)))
		return estimate{center, center - half, center + half, 1}
	}
	e := paired.Typical(scores)
	return estimate{e.Center, e.Low, e.High, e.P}
}

// exceeds reports whether the interval excludes zero, and the center is beyond a floor.
func (e estimate) exceeds(floor float64) bool {
	return (e.low > epsilon || e.high < -epsilon) && math.Abs(e.center) > floor+epsilon
}

// within reports whether the interval lies within a margin around zero.
func (e estimate) within(margin float64) bool {
	return -margin-epsilon <= e.low && e.high <= margin+epsilon
}

// minus returns the difference of two independent estimates.
func (e estimate) minus(o estimate) estimate {
	center, half := e.center-o.center, math.Hypot(e.high-e.low, o.high-o.low)/2
	return estimate{center, center - half, center + half, 1}
}
