package tunesearch

import (
	"math"
	"math/rand/v2"
	"slices"
)

const (
	trees = 40
	// minSplit is the least number of samples in a node that is split.
	minSplit = 3
	// featureShare of the features are tried at each split, each with one random threshold (Geurts, Ernst and Wehenkel, 2006).
	featureShare = 0.8
)

// A sample is a configuration with its measured value.
type sample struct {
	features []float64
	value    float64
}

// A tree is a regression tree. A leaf has only a mean.
type tree struct {
	mean, threshold float64
	feature         int
	below, above    *tree
}

// A forest predicts the value of a configuration, and how uncertain that is.
type forest []*tree

func newForest(samples []sample, random *rand.Rand) (f forest) {
	for range trees {
		f = append(f, growTree(slices.Clone(samples), random))
	}
	return f
}

// growTree splits samples recursively where that lowers the squared error most. It reorders them.
func growTree(samples []sample, random *rand.Rand) *tree {
	t, total := &tree{}, 0.0
	for _, s := range samples {
		total += s.value
	}
	if t.mean = total / float64(len(samples)); len(samples) < minSplit {
		return t
	}
	best := math.Inf(-1)
	for feature := range samples[0].features {
		if random.Float64() > featureShare {
			continue
		}
		low, high := math.Inf(1), math.Inf(-1)
		for _, s := range samples {
			low, high = min(low, s.features[feature]), max(high, s.features[feature])
		}
		threshold, n, sum := low+random.Float64()*(high-low), 0.0, 0.0
		for _, s := range samples {
			if s.features[feature] <= threshold {
				n, sum = n+1, sum+s.value
			}
		}
		if rest := float64(len(samples)) - n; rest > 0 {
			if explained := sum*sum/n + (total-sum)*(total-sum)/rest; explained > best {
				best, t.feature, t.threshold = explained, feature, threshold
			}
		}
	}
	if math.IsInf(best, -1) {
		return t
	}
	n := 0
	for i, s := range samples {
		if s.features[t.feature] <= t.threshold {
			samples[n], samples[i] = s, samples[n]
			n++
		}
	}
	t.below, t.above = growTree(samples[:n], random), growTree(samples[n:], random)
	return t
}

// predict returns the mean of the trees' predictions, and their standard deviation.
func (f forest) predict(features []float64) (mean, deviation float64) {
	squares := 0.0
	for _, t := range f {
		for t.below != nil {
			if features[t.feature] <= t.threshold {
				t = t.below
			} else {
				t = t.above
			}
		}
		mean, squares = mean+t.mean/float64(len(f)), squares+t.mean*t.mean/float64(len(f))
	}
	return mean, math.Sqrt(max(squares-mean*mean, 0))
}
