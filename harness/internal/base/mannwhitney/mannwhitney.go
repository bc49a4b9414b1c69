package mannwhitney

import (
	"math"
	"slices"
)

const (
	// maxSteps bounds the estimated work of the exact test, to a few milliseconds.
	maxSteps = 8e6
	// maxUntied is the sample size up to which benchstat's test is exact without ties. This one is too, so both agree.
	maxUntied = 50
	// maxLogOrders keeps the number of permutations within a float64.
	maxLogOrders = 700
)

// A ranking has all that the test needs to know of two samples.
type ranking struct {
	m, n int   // the sizes, m <= n
	ties []int // how often each distinct value occurs, in ascending order
	// twiceU counts the pairs in which the smaller sample has the larger value twice, and tied pairs once.
	twiceU int
}

// P returns the probability that two samples of one distribution differ at least as much as a and b. It is 1 if one of
// them is empty. It does not modify them.
func P(a, b []float64) float64 {
	r := rank(a, b)
	switch {
	case r.m == 0 || len(r.ties) == 1:
		return 1
	case r.isExactAffordable():
		return r.exactP()
	}
	return r.normalP()
}

// rank merges the samples. It reverses the order of the values if that makes U smaller, which leaves p unchanged.
func rank(a, b []float64) ranking {
	if len(a) > len(b) {
		a, b = b, a
	}
	a, b = sorted(a), sorted(b)
	r := ranking{m: len(a), n: len(b)}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		var v float64
		fromA, fromB := i, j
		if j == len(b) || i < len(a) && a[i] <= b[j] {
			v, i = a[i], i+1
		} else {
			v, j = b[j], j+1
		}
		for i < len(a) && a[i] == v {
			i++
		}
		for j < len(b) && b[j] == v {
			j++
		}
		r.ties = append(r.ties, i-fromA+j-fromB)
		r.twiceU += (i - fromA) * (fromB + j)
	}
	if r.twiceU > r.m*r.n {
		slices.Reverse(r.ties)
		r.twiceU = 2*r.m*r.n - r.twiceU
	}
	return r
}

// sorted returns xs if it is sorted, and otherwise a sorted copy.
func sorted(xs []float64) []float64 {
	if slices.IsSorted(xs) {
		return xs
	}
	return slices.Sorted(slices.Values(xs))
}

// isExactAffordable estimates the steps of exactP: for each distinct value it scans a table, and extends the cells that
// are not zero.
func (r ranking) isExactAffordable() bool {
	if len(r.ties) == r.m+r.n && r.n <= maxUntied {
		return true
	}
	cells := float64(r.m+1) * (float64(r.m)*float64(r.n) + 1)
	steps, filled := 0.0, 1.0
	for _, t := range r.ties {
		choices := float64(min(t, r.m) + 1)
		steps += cells + filled*choices
		filled = min(cells, filled*choices)
	}
	return steps <= maxSteps && float64(r.m)*math.Log(float64(r.m+r.n)) <= maxLogOrders
}

// exactP counts the ways to choose the smaller sample from all values, one distinct value after the other. Row k of the
// table has the ways to choose k of the values so far, by twiceU, up to the observed one.
func (r ranking) exactP() float64 {
	width := r.twiceU + 1
	table := make([]float64, (r.m+1)*width)
	table[0] = 1
	seen := 0
	for _, t := range r.ties {
		choose := binomials(t, min(t, r.m))
		// Choosing none of the t values leaves a cell as it is, so the rows are updated in place, from the last.
		for k := min(seen, r.m-1); k >= max(0, seen-r.n); k-- {
			for u, ways := range table[k*width:][:min(width, 2*k*(seen-k)+1)] {
				if ways == 0 {
					continue
				}
				for j := 1; j <= min(t, r.m-k); j++ {
					if to := u + j*(2*(seen-k)+t-j); to < width {
						table[(k+j)*width+to] += ways * choose[j]
					}
				}
			}
		}
		seen += t
	}
	last, below := table[r.m*width:], 0.0
	for _, ways := range last[:r.twiceU] {
		below += ways
	}
	all := binomials(seen, r.m)[r.m]
	return min(1, 2*min(below+last[r.twiceU], all-below)/all)
}

// binomials returns the binomial coefficients of n over 0 to k.
func binomials(n, k int) []float64 {
	list := make([]float64, k+1)
	list[0] = 1
	for j := 1; j <= k; j++ {
		list[j] = list[j-1] * float64(n-j+1) / float64(j)
	}
	return list
}

// normalP approximates the distribution of U by a normal one.
func (r ranking) normalP() float64 {
	pairs, all, tied := float64(r.m)*float64(r.n), float64(r.m+r.n), 0.0
	for _, t := range r.ties {
		t := float64(t)
		tied += t*t*t - t
	}
	deviation := math.Sqrt(pairs * (all + 1 - tied/(all*(all-1))) / 12)
	distance := max(0, (pairs-float64(r.twiceU))/2-0.5)
	return math.Erfc(distance / deviation / math.Sqrt2)
}
