package history

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// minLevelPoints is the least number of points in a level. Among thousands of series, three slow nights in a
// row are common by chance. Series.ends has the exceptions.
const minLevelPoints = 4

// A permutation test asks how often random orders of the points split as clearly as the real one. A
// split is significant if the fraction is at most significanceLevel.
const (
	permutations      = 999
	significanceLevel = 0.001
)

// A divider finds the change points of a series by E-divisive (Matteson and James, A nonparametric
// approach for multiple change point analysis of multivariate data, 2014) with an exponent of 1.
type divider struct {
	random *rand.Rand
	// Buffers of maxEnergySplit: the distance of each point to those before it, and to the first ones.
	before, first []float64
	inverse       []float64 // 1/i at index i: a division takes as long as the rest of a step
}

// findEdges returns the bounds of the levels: level i has the values from edges[i] up to edges[i+1]. name seeds the permutations.
func findEdges(name string, xs []float64, may []bool, ends endRule) []int {
	seed := fnv.New64a()
	fmt.Fprint(seed, name)
	d := &divider{random: rand.New(rand.NewPCG(seed.Sum64(), 0))}
	return slices.Concat([]int{0}, d.changePoints(xs, may, ends), []int{len(xs)})
}

// changePoints returns the change points, sorted: the indexes at which a new level begins. Index i is
// only allowed if may[i].
func (d *divider) changePoints(xs []float64, may []bool, ends endRule) []int {
	// A clear step needs no permutation test: at most 2 in 1001 orders split as clearly (with LeastPoints), and random
	// ones could be among these. It comes first because clipping hides the shape of a short level.
	at := widestClearStep(xs, may, ends)
	if at == 0 {
		var found bool
		if at, found = d.bestSplit(xs, may); !found {
			return nil
		}
	}
	left, right := ends, innerEnds
	left.after, right.after = innerEnds.after, ends.after
	list := append(d.changePoints(xs[:at], may[:at], left), at)
	for _, i := range d.changePoints(xs[at:], may[at:], right) {
		list = append(list, at+i)
	}
	return list
}

// bestSplit finds the best split of xs, and reports whether it is significant.
func (d *divider) bestSplit(xs []float64, may []bool) (at int, ok bool) {
	clipped := clipOutliers(xs)
	at, score := d.maxEnergySplit(clipped, may)
	if at == 0 || score <= 0 {
		return 0, false
	}
	mixed, above := slices.Clone(clipped), 0
	for range permutations {
		d.random.Shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
		if _, s := d.maxEnergySplit(mixed, may); s >= score {
			above++
		}
		// The real order counts as one of the permutations.
		if float64(above+1) > significanceLevel*(permutations+1) {
			return 0, false
		}
	}
	return at, true
}

// maxEnergySplit returns the split with the largest energy distance: the distance between both sets, minus
// the distances within them, scaled by their sizes. It returns 0 if no split is allowed.
func (d *divider) maxEnergySplit(xs []float64, may []bool) (at int, score float64) {
	n := len(xs)
	d.before, d.first = append(d.before[:0], make([]float64, n)...), append(d.first[:0], make([]float64, n)...)
	for i := range xs {
		for j := range i {
			d.before[i] += math.Abs(xs[i] - xs[j])
		}
	}
	for i := len(d.inverse); i <= n; i++ {
		d.inverse = append(d.inverse, 1/float64(max(i, 1)))
	}
	left := 0.0 // the distances among the first i points
	for i := 1; i <= n-minLevelPoints; i++ {
		left += d.first[i-1]
		for j := i; j < n; j++ {
			d.first[j] += math.Abs(xs[i-1] - xs[j])
		}
		if i < minLevelPoints || !may[i] {
			continue
		}
		between, right := 0.0, 0.0
		for j := i; j < n; j++ {
			between += d.first[j]
			right += d.before[j] - d.first[j]
			if j-i+1 < minLevelPoints {
				continue
			}
			// ab/(a+b) times 2between/ab - 2left/a(a-1) - 2right/b(b-1), with a points on the left and b
			// on the right.
			a, b := i, j-i+1
			if s := 2 * d.inverse[a+b] * (between - left*float64(b)*d.inverse[a-1] - right*float64(a)*d.inverse[b-1]); s > score {
				at, score = i, s
			}
		}
	}
	return at, score
}

// outlierDeviations is how many standard deviations from the median a point still has its full weight.
const outlierDeviations = 4

// clipOutliers returns the values clamped to outlierDeviations standard deviations around their median, so that
// a single point cannot cause a split. It does not change xs.
func clipOutliers(xs []float64) []float64 {
	reach := outlierDeviations * robustStdDev(xs)
	if reach == 0 {
		return xs
	}
	middle := statistics.Median(xs)
	out := make([]float64, len(xs))
	for i, x := range xs {
		out[i] = max(middle-reach, min(middle+reach, x))
	}
	return out
}

// robustStdDev estimates the standard deviation by the median distance of neighbours. A new level only
// affects one of these.
func robustStdDev(xs []float64) float64 {
	steps := make([]float64, 0, len(xs))
	for i := 1; i < len(xs); i++ {
		steps = append(steps, math.Abs(xs[i]-xs[i-1]))
	}
	return statistics.Median(steps) / 0.954 // the median distance of two values of a standard normal distribution
}
