package gate

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/measure"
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
const Confidence = 0.95

// MinPairs is the minimum number of pairs for a confidence interval at Confidence: five values have the same sign by
// chance with a probability of 1/16.
const MinPairs = 6

// signedRankEstimate applies the Wilcoxon signed-rank test to log ratios. It returns the p-value, and the center with its
// confidence interval. Without ratios the center is NaN.
func signedRankEstimate(d []float64) Estimate {
	e := Estimate{N: len(d), P: signedRankP(d), Low: math.Inf(-1), High: math.Inf(1)}
	if len(d) == 0 {
		e.Center = math.NaN()
		return e
	}
	means := walshAverages(d)
	e.Center = measure.Median(means)
	if k := criticalRank(len(d), (1-Confidence)/2); k > 0 {
		e.Low, e.High = means[k-1], means[len(means)-k]
	}
	return e
}

// halfWidth returns half the width of the interval.
func (e Estimate) halfWidth() float64 { return (e.High - e.Low) / 2 }

// walshAverages returns the sorted Walsh averages: the means of all pairs of values, including each value
// with itself.
func walshAverages(d []float64) []float64 {
	means := make([]float64, 0, len(d)*(len(d)+1)/2)
	for i, a := range d {
		for _, b := range d[i:] {
			means = append(means, (a+b)/2)
		}
	}
	slices.Sort(means)
	return means
}

// criticalRank returns the largest k for which the k-th smallest Walsh average lies above the center
// with a probability of at most alpha, 0 if there is none. That is the case if the rank sum is
// below k.
func criticalRank(n int, alpha float64) int {
	ranks := make([]int, n)
	for i := range ranks {
		ranks[i] = i + 1
	}
	sum := 0.0
	for k, p := range rankSumDistribution(ranks, n*(n+1)/2) {
		if sum += p; sum > alpha {
			return k
		}
	}
	return 0
}

// signedRankP returns the exact two-sided p-value of the signed-rank test, also with ties. It
// ignores zeros.
func signedRankP(d []float64) float64 {
	values := make([]float64, 0, len(d))
	for _, v := range d {
		if v != 0 {
			values = append(values, v)
		}
	}
	if len(values) == 0 {
		return 1
	}
	slices.SortFunc(values, func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) })
	ranks := make([]int, 0, len(values))
	up, all := 0, 0
	for first := 0; first < len(values); first = len(ranks) {
		end := first + 1
		for end < len(values) && math.Abs(values[end]) == math.Abs(values[first]) {
			end++
		}
		// Ties get the mean of the ranks first+1 to end. All ranks are doubled, to be integers.
		rank := first + 1 + end
		for _, v := range values[first:end] {
			ranks = append(ranks, rank)
			if all += rank; v > 0 {
				up += rank
			}
		}
	}
	p := 0.0
	for _, chance := range rankSumDistribution(ranks, min(up, all-up)) {
		p += chance
	}
	return min(1, 2*p)
}

// rankSumDistribution returns the probability of each rank sum up to limit, if every rank is included with probability 1/2.
// The work grows with limit, which is small for a clear effect.
func rankSumDistribution(ranks []int, limit int) []float64 {
	chance := make([]float64, limit+1)
	chance[0] = 1
	reach := 0
	for _, r := range ranks {
		for s := reach; s >= 0; s-- {
			half := chance[s] / 2
			chance[s] = half
			if s+r <= limit {
				chance[s+r] += half
			}
		}
		reach = min(reach+r, limit)
	}
	return chance
}
