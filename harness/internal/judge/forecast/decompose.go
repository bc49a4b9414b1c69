package forecast

import (
	"maps"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// A decomposition separates what would mislead the rules from a history.
type decomposition struct {
	recurring []recurringPeak
	outliers  []int
	shifts    []Shift
	// spiky has the values without the recurring peaks, moved to the level after the last shift. plain also lacks the outliers.
	spiky, plain []float64
}

// decompose splits the values of a grid times a sign. Recurring peaks come first, or they would count as outliers.
func decompose(g *Grid, periods []int, sign float64) *decomposition {
	d := &decomposition{}
	for _, v := range g.Values {
		d.spiky = append(d.spiky, sign*v)
	}
	d.recurring = extractRecurring(g, d.spiky, periods)
	d.plain = slices.Clone(d.spiky)
	outliers := findOutliers(d.plain, periods[len(periods)-1])
	if endsWithShift(d.plain, outliers) {
		outliers = nil
	}
	for i, v := range outliers {
		d.plain[i] = v
	}
	d.outliers = slices.Sorted(maps.Keys(outliers))
	d.remove(findJumps(d.plain, periods))
	d.remove(findShifts(d.plain, periods, max(int(2*Day/g.Step), maxOutlierRun+1)))
	return d
}

// remove moves the values before each shift to the level after it, and makes gaps of the steps between two levels.
func (d *decomposition) remove(shifts []Shift, halfway []int) {
	for _, values := range [][]float64{d.spiky, d.plain} {
		for _, s := range shifts {
			for i := range s.Step {
				values[i] += s.Size
			}
		}
		for _, i := range halfway {
			values[i] = math.NaN()
		}
	}
	d.shifts = append(d.shifts, shifts...)
	slices.SortFunc(d.shifts, func(a, b Shift) int { return a.Step - b.Step })
}

// endsWithShift reports whether the only outliers are the last values of a series as smooth as a size. Those are rather yesterday's import
// or clean-up. Zero is an outage.
func endsWithShift(values []float64, outliers map[int]float64) bool {
	last := len(values) - 1
	for i := range len(outliers) {
		if _, ok := outliers[last-i]; !ok || values[last-i] == 0 {
			return false
		}
	}
	return robustDeviation(differences(values, 1)) < smoothNoise*math.Abs(outliers[last])
}

// Falls reports whether the history has a clear downward trend, apart from its level shifts.
func (g *Grid) Falls() bool {
	if len(g.Values)-g.Gaps() < MinValues {
		return false
	}
	periods := periodsOf(g)
	h, cycle := newHistory(decompose(g, periods, 1).plain, periods), periods[len(periods)-1]
	lag := max(len(h.values)/2/cycle, 1) * cycle
	changes := differences(h.values, lag)
	return statistics.Median(changes) < -robustDeviation(changes)
}
