package statistics

import (
	"math"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// An Estimate is the center of some values, with a confidence interval.
type Estimate struct {
	N int // the number of values
	// Low and High are infinite if the values are too few.
	Center, Low, High float64
	// P is the probability of a center at least this far from 0 if the true one is 0.
	P float64
}

// HalfWidth returns half the width of the interval.
func (e Estimate) HalfWidth() float64 { return (e.High - e.Low) / 2 }

// StudentMean returns the mean of independent values, with Student's interval.
func StudentMean(values []float64, confidence float64) Estimate {
	n := float64(len(values))
	return studentEstimate(len(values), Mean(values), StdDev(values)/math.Sqrt(n), n-1, confidence)
}

// TrimmedMean returns the mean without a tenth of the values at each end, with the interval of Tukey and McLaughlin (1963).
func TrimmedMean(values []float64, confidence float64) Estimate {
	sorted := slices.Sorted(slices.Values(values))
	n, cut := len(sorted), len(sorted)/10
	kept := sorted[cut : n-cut]
	center := Mean(kept)
	for i := range cut {
		sorted[i], sorted[n-1-i] = kept[0], kept[len(kept)-1]
	}
	return studentEstimate(n, center, StdDev(sorted)*math.Sqrt(float64(n))/float64(len(kept)), float64(len(kept)-1), confidence)
}

func studentEstimate(n int, center, standardError, degrees, confidence float64) Estimate {
	e := Estimate{N: n, Center: center, Low: math.Inf(-1), High: math.Inf(1), P: 1}
	if degrees < 1 {
		return e
	}
	half := Student(confidence, degrees) * standardError
	e.Low, e.High = center-half, center+half
	switch {
	case standardError > 0:
		e.P = 2 * moremath.TDist{V: degrees}.CDF(-math.Abs(center)/standardError)
	case center != 0:
		e.P = 0
	}
	return e
}
