package statistics

import (
	"math"

	moremath "github.com/aclements/go-moremath/stats"
)

const (
	// Ten batches hide a slow drift, so their autocorrelation is at least minBatchCorrelation, whatever they show. Beyond
	// maxBatchCorrelation the estimate only says that they have a trend. Both come from simulated autoregressive series.
	minBatchCorrelation, maxBatchCorrelation = 0.55, 0.7
	// minBatchDegrees keeps a difference of many standard errors significant in spite of a trend.
	minBatchDegrees = 3
)

// BatchDifference estimates mean(b) - mean(a) from the means of consecutive batches of two runs (Law, 1977). Neighbouring batches are not
// independent, so the interval widens with their autocorrelation. It covers the variation within the runs, not that between runs.
func BatchDifference(a, b []float64, confidence float64) Estimate {
	e := Estimate{N: len(a) + len(b), Center: Mean(b) - Mean(a), Low: math.Inf(-1), High: math.Inf(1), P: 1}
	if min(len(a), len(b)) < 2 {
		return e
	}
	var residuals [2][]float64
	variance := 0.0
	for i, run := range [][]float64{a, b} {
		mean, deviation := Mean(run), StdDev(run)
		for _, v := range run {
			residuals[i] = append(residuals[i], v-mean)
		}
		// The noisier run counts for both: the other one may only have missed the disturbances of the same machine.
		variance = max(variance, 2*deviation*deviation/float64(len(run)))
	}
	share := IndependentShare(min(max(Autocorrelation(residuals[:]...), minBatchCorrelation), maxBatchCorrelation))
	degrees := min(max(float64(e.N)*share-2, minBatchDegrees), float64(e.N-2))
	standardError := math.Sqrt(variance / share)
	half := Student(confidence, degrees) * standardError
	if e.Low, e.High = e.Center-half, e.Center+half; e.Center != 0 {
		e.P = 2 * moremath.TDist{V: degrees}.CDF(-math.Abs(e.Center)/max(standardError, 1e-12))
	}
	return e
}
