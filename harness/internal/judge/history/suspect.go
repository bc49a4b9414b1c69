package history

import (
	"math"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

const (
	// Each run of a suspect is worse than the level before by suspectFloors times the floor of the unit, and by suspectDeviations standard
	// deviations.
	suspectFloors     = 3
	suspectDeviations = 5
	// The level before a suspect has from minBasePoints to maxBasePoints points.
	minBasePoints, maxBasePoints = 5, 30
)

// suspect returns a change for the last points if all are far worse than those before. confirmed are the changes that were found, in the
// order of time. One slow run is no suspect, because shared machines have them often. One run with more allocations is.
func (s *Series) suspect(may []bool, confirmed []Change) (Change, bool) {
	first, xs, floor := 0, s.values(), classOf(s.Unit).floor()
	if len(confirmed) > 0 {
		first = s.position(confirmed[len(confirmed)-1].From)
	}
	n, least := len(xs), 2
	if isRepeatable(s.Unit) {
		least = 1
	}
	for at := max(first+minBasePoints, n-LeastPoints); at <= n-least; at++ {
		edges := []int{max(first, at-maxBasePoints), at, n}
		if !may[at] || !standsOut(s.costs(xs[edges[0]:]), at-edges[0]) {
			continue
		}
		before, after := outerLevels(xs, edges)
		c := s.newChange(statistics.Median(before), statistics.Median(after), at, at, at)
		if slices.ContainsFunc(after, func(x float64) bool { return math.Abs(effect(c.Before, x)) < suspectFloors*floor }) {
			continue
		}
		if c.State = s.classify(&c, edges, after, floor); c.State == StateRegressed {
			c.State = stateSuspect
		}
		return c, true
	}
	return s.intermittentSuspect(may, first)
}

// intermittentSuspect returns a change if many runs since some point, and one of the latest, are far worse than all before, although
// others are not. A median does not show that.
func (s *Series) intermittentSuspect(may []bool, first int) (Change, bool) {
	const leastBase, leastBad, latest, badShare = 12, 5, 3, 0.3
	xs := s.values()
	if s.better == 0 || len(xs) < first+leastBase+leastBad {
		return Change{}, false
	}
	costs, floor := s.costs(xs), classOf(s.Unit).floor()
	for at := first + leastBase; at <= len(xs)-leastBad; at++ {
		from := max(first, at-maxBasePoints)
		level, usual := statistics.Median(costs[from:at]), statistics.Median(xs[from:at])
		bound := level + max(2*(slices.Max(costs[from:at])-level), suspectDeviations*robustStdDev(costs[from:at]))
		isBad := func(i int) bool { return costs[i] > bound && math.Abs(effect(usual, xs[i])) >= 2*suspectFloors*floor }
		if !may[at] || !isBad(at) {
			continue
		}
		bad, last := []float64(nil), 0
		for i := at; i < len(xs); i++ {
			if isBad(i) {
				bad, last = append(bad, xs[i]), i
			}
		}
		if len(bad) >= leastBad && float64(len(bad)) >= badShare*float64(len(xs)-at) && last >= len(xs)-latest {
			c := s.newChange(usual, statistics.Median(bad), at, at, at)
			c.State = stateSuspect
			return c, true
		}
	}
	return Change{}, false
}

// position returns the index of the first point that is not before a run.
func (s *Series) position(run string) int {
	return sort.Search(len(s.Points), func(i int) bool { return s.Points[i].Run >= run })
}

// costs returns values on a scale on which more is worse. It is logarithmic if possible, so that a third of a rate is as far from it as
// three times a time.
func (s *Series) costs(xs []float64) []float64 {
	costs, isPositive, worse := slices.Clone(xs), slices.Min(xs) > 0, -float64(s.better)
	if s.better == 0 { // either direction may be
		worse = math.Copysign(1, xs[len(xs)-1]-xs[0])
	}
	for i, x := range xs {
		if isPositive {
			x = math.Log(x)
		}
		costs[i] = worse * x
	}
	return costs
}

// standsOut reports whether the costs from an index on are all far above the earlier ones. Earlier spikes of such a height show that the
// machine makes them: the fewer the last costs are, the fewer spikes there may be.
func standsOut(costs []float64, at int) bool {
	before, after := costs[:at], costs[at:]
	level := statistics.Median(before)
	rise, spikes := slices.Min(after)-level, 0
	for _, cost := range before {
		if cost > level+rise/2 {
			spikes++
		}
	}
	// A few values often understate their deviation, and Student's distribution allows for that.
	deviations := max(suspectDeviations, statistics.Student(0.999, float64(at-1)))
	return rise > deviations*robustStdDev(before) && spikes <= min(2*max(len(after)-2, 0), at/5)
}
