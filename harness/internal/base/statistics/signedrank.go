package statistics

import (
	"cmp"
	"math"
	"slices"
)

// SignedRank applies Wilcoxon's signed-rank test, which assumes independent values that are symmetric around their center. Without values
// the center is NaN.
func SignedRank(d []float64, confidence float64) Estimate {
	e := Estimate{N: len(d), P: SignedRankP(d), Low: math.Inf(-1), High: math.Inf(1)}
	if len(d) == 0 {
		e.Center = math.NaN()
		return e
	}
	means := walshAverages(d)
	e.Center = Median(means)
	if k := criticalRank(len(d), (1-confidence)/2); k > 0 {
		e.Low, e.High = means[k-1], means[len(means)-k]
	}
	return e
}

// HodgesLehmann returns the center of SignedRank: the median of the means of all pairs of values. A few outliers do not affect it.
func HodgesLehmann(d []float64) float64 { return Median(walshAverages(d)) }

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

// SignedRankP returns the exact two-sided p-value of the signed-rank test, also with ties. It
// ignores zeros.
func SignedRankP(d []float64) float64 {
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
