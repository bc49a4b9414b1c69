package measure

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// A Trend is a robust linear trend: up to 29 % of outliers do not affect it.
type Trend struct {
	// Slope is the growth per unit of x: the median of the slopes between all
	// pairs of points (Theil 1950, Sen 1968).
	Slope float64
	// Low and High bound the slope. A Low above zero is growth that noise does
	// not explain.
	Low, High float64
	// Points is how many points it was drawn through.
	Points int
}

// maxTrendPoints bounds the pairs looked at to half a million. Longer series
// are thinned evenly.
const maxTrendPoints = 1000

// TheilSen estimates the trend of points with ascending x by the Theil-Sen estimator: the median slope of all
// pairs. It ignores points whose y is not a number.
//
// The bounds are a confidence interval of the slope, by the normal approximation of Kendall's statistic (Sen
// 1968). That assumes independent points. If neighbours are correlated, as intervals of a run are, the interval
// is widened to that of the effective number of independent points (see autocorrelation). ok is false for fewer
// than ten points, and if all x are equal.
func TheilSen(xs, ys []float64, confidence float64) (t Trend, ok bool) {
	xs, ys = finitePoints(xs, ys)
	n := len(xs)
	if n < 10 || !(confidence > 0 && confidence < 1) {
		return Trend{}, false
	}
	slopes := make([]float64, 0, n*(n-1)/2)
	for i := range xs {
		for j := i + 1; j < n; j++ {
			if dx := xs[j] - xs[i]; dx > 0 {
				slopes = append(slopes, (ys[j]-ys[i])/dx)
			}
		}
	}
	if len(slopes) == 0 {
		return Trend{}, false
	}
	slices.Sort(slopes)
	// The variance of Kendall's S without ties.
	deviation := math.Sqrt(float64(n) * float64(n-1) * float64(2*n+5) / 18)
	normal := statistics.Normal(confidence)
	reach := normal * deviation
	at := func(rank float64) float64 {
		return slopes[int(min(max(math.Round(rank), 0), float64(len(slopes)-1)))]
	}
	pairs := float64(len(slopes))
	slope := Median(slopes)
	// Widening the interval of ranks instead would hide growth that is clear but not linear, whose residuals are
	// strongly autocorrelated.
	share := statistics.IndependentShare(autocorrelation(xs, ys, slope))
	wider := studentOfLine(confidence, float64(n)*share) / normal / math.Sqrt(share)
	return Trend{
		Slope:  slope,
		Low:    slope - wider*(slope-at((pairs-reach)/2-1)),
		High:   slope + wider*(at((pairs+reach)/2)-slope),
		Points: n,
	}, true
}

// Student returns the two-sided quantile of Student's t-distribution for a line through some points: the half
// width of a confidence interval, in standard errors. Fewer than five points count as five.
func Student(confidence float64, points int) float64 {
	return studentOfLine(confidence, float64(points))
}

func studentOfLine(confidence, points float64) float64 {
	return statistics.Student(confidence, max(points-2, 3))
}

// Median returns the median of sorted values, of which there must be at least one.
func Median(sorted []float64) float64 { return statistics.Median(sorted) }

// maxAutocorrelation keeps the bounds finite: at it, 200 points are worth one.
const maxAutocorrelation = 0.99

// autocorrelation estimates the first autocorrelation of the residuals, from 0 to maxAutocorrelation. Hamed and Rao (1998) correct the
// variance of Kendall's statistic with all autocorrelations; one is less noisy, and too cautious for oscillating values.
func autocorrelation(xs, ys []float64, slope float64) float64 {
	intercept, residuals := statistics.Mean(ys)-slope*statistics.Mean(xs), make([]float64, len(xs))
	for i := range xs {
		residuals[i] = ys[i] - slope*xs[i] - intercept
	}
	return min(statistics.Autocorrelation(residuals), maxAutocorrelation)
}

// finitePoints returns the points whose y is finite, thinned evenly to at most maxTrendPoints.
func finitePoints(xs, ys []float64) (x, y []float64) {
	for i := range min(len(xs), len(ys)) {
		if v := ys[i]; !math.IsNaN(v) && !math.IsInf(v, 0) {
			x, y = append(x, xs[i]), append(y, v)
		}
	}
	step := (len(x) + maxTrendPoints - 1) / maxTrendPoints
	if step <= 1 {
		return x, y
	}
	kept := 0
	for i := 0; i < len(x); i += step {
		x[kept], y[kept] = x[i], y[i]
		kept++
	}
	return x[:kept], y[:kept]
}
