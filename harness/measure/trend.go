package measure

import (
	"math"
	"slices"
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
	normal := math.Sqrt2 * math.Erfinv(confidence)
	reach := normal * deviation
	at := func(rank float64) float64 {
		return slopes[int(min(max(math.Round(rank), 0), float64(len(slopes)-1)))]
	}
	pairs := float64(len(slopes))
	slope := Median(slopes)
	// Widening the interval of ranks instead would hide growth that is clear but not linear, whose residuals are
	// strongly autocorrelated.
	r := autocorrelation(xs, ys, slope)
	wider := math.Sqrt((1+r)/(1-r)) * studentQuantile(normal, float64(n)*(1-r)/(1+r)) / normal
	return Trend{
		Slope:  slope,
		Low:    slope - wider*(slope-at((pairs-reach)/2-1)),
		High:   slope + wider*(at((pairs+reach)/2)-slope),
		Points: n,
	}, true
}

// Student approximates the two-sided quantile of Student's t-distribution for a line through some points: the half
// width of a confidence interval, in standard errors.
func Student(confidence float64, points int) float64 {
	return studentQuantile(math.Sqrt2*math.Erfinv(confidence), float64(points))
}

// studentQuantile converts a quantile of the normal distribution to that of Student's distribution, for a line
// through some independent points. It uses the first two terms of the Cornish-Fisher expansion (1960). These
// are too small below three degrees of freedom, so fewer count as three.
func studentQuantile(normal, points float64) float64 {
	z, degrees := normal, max(points-2, 3)
	return z + (z*z*z+z)/(4*degrees) + (5*math.Pow(z, 5)+16*z*z*z+3*z)/(96*degrees*degrees)
}

// Median returns the median of sorted values, of which there must be at least one.
func Median(sorted []float64) float64 {
	middle := len(sorted) / 2
	if len(sorted)%2 == 0 {
		return sorted[middle-1]/2 + sorted[middle]/2
	}
	return sorted[middle]
}

// maxAutocorrelation keeps the bounds finite: at it, 200 points are worth one.
const maxAutocorrelation = 0.99

// autocorrelation estimates the first autocorrelation of the residuals, from 0 to maxAutocorrelation. n correlated
// points have as much information about their mean as n(1-r)/(1+r) independent ones (Bayley and Hammersley
// 1946). Hamed and Rao (1998) correct the variance of Kendall's statistic in this way with all
// autocorrelations; one is less noisy, and too cautious for oscillating values. Fitting the line hides (2+4r)/n
// of the autocorrelation, which is added back (Kendall 1954, Marriott and Pope 1954).
func autocorrelation(xs, ys []float64, slope float64) float64 {
	residuals := make([]float64, len(xs))
	mean := 0.0
	for i := range xs {
		residuals[i] = ys[i] - slope*xs[i]
		mean += residuals[i] / float64(len(xs))
	}
	var products, squares float64
	for i, v := range residuals {
		squares += (v - mean) * (v - mean)
		if i > 0 {
			products += (v - mean) * (residuals[i-1] - mean)
		}
	}
	if products <= 0 {
		return 0
	}
	r := products / squares
	return min(r+(2+4*r)/float64(len(xs)), maxAutocorrelation)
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
