package results

import (
	"fmt"
	"math"

	"golang.org/x/perf/benchmath"
)

// Confidence is the confidence level of all intervals: an interval covers the true median with this
// probability.
const Confidence = 0.95

// MinSamples is the smallest number of samples with an interval at Confidence: the probability that all
// of five values lie on the same side of the median is 1/16.
const MinSamples = 6

// A Summary summarizes several samples of one quantity.
type Summary struct {
	N int
	// Median is the median. Outliers do not affect it.
	Median float64
	// Low and High are the confidence interval of the median, from the order statistics of the samples:
	// it assumes no distribution. With fewer than MinSamples, one or both are infinite.
	Low, High float64
}

// Summarize returns the summary of at least one value. It sorts values in place.
func Summarize(values []float64) Summary {
	if len(values) == 0 {
		panic("results: summary of no values")
	}
	return SummarizeAt(values, Confidence)
}

// SummarizeAt is Summarize with another confidence level of the interval.
func SummarizeAt(values []float64, confidence float64) Summary {
	s := benchmath.AssumeNothing.Summary(benchmath.NewSample(values, &benchmath.DefaultThresholds), confidence)
	return Summary{N: len(values), Median: s.Center, Low: s.Lo, High: s.Hi}
}

// Bounded reports whether both ends of the interval are finite.
func (s Summary) Bounded() bool { return !math.IsInf(s.Low, 0) && !math.IsInf(s.High, 0) }

// Covers reports whether the interval is bounded and contains v. The samples then do not show on which side of v the
// median is.
func (s Summary) Covers(v float64) bool { return s.Bounded() && s.Low <= v && v <= s.High }

// Over returns the quotient s/b. Its interval, from s.Low/b.High to s.High/b.Low, covers the true quotient whenever both
// intervals cover their medians. It is [0, +Inf) unless both are bounded and b.Low is positive.
func (s Summary) Over(b Summary) Summary {
	r := Summary{N: min(s.N, b.N), Median: s.Median / b.Median, Low: 0, High: math.Inf(1)}
	if s.Bounded() && b.Bounded() && b.Low > 0 {
		r.Low, r.High = s.Low/b.High, s.High/b.Low
	}
	return r
}

func (s Summary) String() string {
	if !s.Bounded() {
		return fmt.Sprintf("%.4g (n=%d)", s.Median, s.N)
	}
	return fmt.Sprintf("%.4g [%.4g, %.4g] (n=%d)", s.Median, s.Low, s.High, s.N)
}
