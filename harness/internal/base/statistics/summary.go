package statistics

import (
	"math"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// Mean returns the arithmetic mean, 0 of no values.
func Mean(values []float64) (mean float64) {
	for _, v := range values {
		mean += v / float64(len(values))
	}
	return mean
}

// Median returns the median, 0 of no values.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	if !slices.IsSorted(values) {
		values = slices.Sorted(slices.Values(values))
	}
	middle := len(values) / 2
	if len(values)%2 == 0 {
		return values[middle-1]/2 + values[middle]/2
	}
	return values[middle]
}

// StdDev returns the standard deviation of a sample, 0 of fewer than two values.
func StdDev(values []float64) float64 {
	mean, squares := Mean(values), 0.0
	for _, v := range values {
		squares += (v - mean) * (v - mean)
	}
	return math.Sqrt(squares / float64(max(len(values)-1, 1)))
}

// MedianDeviation returns the median distance of values from their median.
func MedianDeviation(values []float64) float64 {
	center, distances := Median(values), make([]float64, len(values))
	for i, v := range values {
		distances[i] = math.Abs(v - center)
	}
	return Median(distances)
}

// Normal returns the half width of a confidence interval under the normal distribution, in standard errors.
func Normal(confidence float64) float64 { return math.Sqrt2 * math.Erfinv(confidence) }

// Student is Normal for a standard error that was estimated with some degrees of freedom, which need not be whole.
func Student(confidence, degrees float64) float64 {
	return moremath.InvCDF(moremath.TDist{V: degrees})((1 + confidence) / 2)
}

// Autocorrelation estimates the correlation of neighbouring values, from the residuals of a line through each of some segments. The
// result is not negative, and can exceed 1.
//
// Fitting a line hides (2+4r)/n of it, which is added back (Kendall 1954, Marriott and Pope 1954).
func Autocorrelation(residuals ...[]float64) float64 {
	var products, squares, n float64
	for _, segment := range residuals {
		last := 0.0
		for _, v := range segment {
			products, squares, n, last = products+v*last, squares+v*v, n+1, v
		}
	}
	if products <= 0 {
		return 0
	}
	r := products / squares
	return r + float64(len(residuals))*(2+4*r)/n
}

// IndependentShare returns how many independent values one value is worth for a mean, at an autocorrelation below 1 (Bayley and
// Hammersley 1946).
func IndependentShare(autocorrelation float64) float64 {
	return (1 - autocorrelation) / (1 + autocorrelation)
}
