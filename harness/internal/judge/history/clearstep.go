package history

import (
	"slices"
)

const (
	// clearGap is how many times wider than a level the gap of a clear step is.
	clearGap = 3
	// steadyPoints is the length from which a single level shows the noise of its series.
	steadyPoints = 8
)

// gapBetween returns the distance between the ranges of two levels. It is not positive if they overlap.
func gapBetween(before, after []float64) float64 {
	return max(slices.Min(after)-slices.Max(before), slices.Min(before)-slices.Max(after))
}

// isClearStep reports whether the gap between two levels is much wider than their noise. Correlated points drift
// between levels without such a gap. If one level is long and steady, the other may be anything beyond the gap, such as
// several steps in quick succession.
func isClearStep(before, after []float64) bool {
	gap := gapBetween(before, after)
	if gap <= 0 {
		return false
	}
	narrow := func(xs []float64) bool { return gap > clearGap*(slices.Max(xs)-slices.Min(xs)) }
	steady := func(xs []float64) bool { return len(xs) >= steadyPoints && narrow(clipOutliers(xs)) }
	return steady(before) || steady(after) || min(len(before), len(after)) >= minLevelPoints && narrow(before) && narrow(after)
}

// An endRule has the least number of points between a clear step and the ends of a segment.
type endRule struct {
	beforeRise, beforeFall int // from the beginning
	after                  int // to the end
}

// innerEnds is the rule for ends at other change points.
var innerEnds = endRule{minLevelPoints, minLevelPoints, minLevelPoints}

// ends returns the rule for the ends of the series. No later run can lengthen the first level, so a regression after
// fewer than minLevelPoints would never be found. Disturbances make runs worse and not better, so two good runs are
// enough. Allocations and exact counters hardly depend on the machine, and need fewer runs at both ends.
func (s *Series) ends() endRule {
	good, other := 2, minLevelPoints
	if isRepeatable(s.Unit) {
		good, other = 1, 2
	}
	switch {
	case s.better < 0:
		return endRule{good, other, other}
	case s.better > 0:
		return endRule{other, good, other}
	}
	return endRule{other, other, other}
}

// widestClearStep returns the index of the clear step with the widest gap, 0 if there is none.
func widestClearStep(xs []float64, may []bool, ends endRule) (at int) {
	widest := 0.0
	for i := 1; i <= len(xs)-ends.after; i++ {
		least := ends.beforeFall
		if xs[i] > xs[i-1] {
			least = ends.beforeRise
		}
		if gap := gapBetween(xs[:i], xs[i:]); may[i] && i >= least && gap > widest && isClearStep(xs[:i], xs[i:]) {
			at, widest = i, gap
		}
	}
	return at
}
