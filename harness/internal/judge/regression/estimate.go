package regression

import (
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// An Estimate summarizes the log ratios of some pairs.
type Estimate struct {
	// N is the number of pairs.
	N int
	// Center is the Hodges-Lehmann estimate: the median of the means of all pairs of values. A few
	// outliers do not affect it.
	Center float64
	// Low and High bound the center with Confidence, by the distribution of the
	// signed-rank statistic. With fewer than MinPairs they are infinite.
	Low, High float64
	// P is the probability of ranks at least this uneven if each ratio were as likely as its
	// inverse.
	P float64
}

// Confidence is the level of the intervals: with this probability they cover the
// true effect.
const Confidence = paired.Confidence

// MinPairs is the minimum number of pairs for a confidence interval at Confidence: five values have the same sign by
// chance with a probability of 1/16.
const MinPairs = paired.MinRanked

// signedRankEstimate estimates the effect of some pairs from their log ratios. Without ratios the center is NaN.
func signedRankEstimate(d []float64) Estimate { return Estimate(paired.Typical(d)) }

// halfWidth returns half the width of the interval.
func (e Estimate) halfWidth() float64 { return statistics.Estimate(e).HalfWidth() }
