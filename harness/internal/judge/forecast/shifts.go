package forecast

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// A Shift is a sudden and lasting change of the level, such as an import or a clean-up.
type Shift struct {
	// Step is the first one at the new level.
	Step int
	Size float64
}

const (
	// A smooth series, such as a size, changes from step to step by a standard deviation below smoothNoise of its level.
	smoothNoise = 0.01
	// A jump is a change by jumpDeviations of these in each of up to maxJumpSteps. More steps are a new trend.
	jumpDeviations, maxJumpSteps = 10, 3
)

// findJumps returns the shifts of a smooth series, and the steps within them. Unlike findShifts, it tells close shifts apart.
func findJumps(values []float64, periods []int) (shifts []Shift, halfway []int) {
	changes := differences(values, 1)
	usual, noise, level := statistics.Median(changes), robustDeviation(changes), math.Abs(statistics.Mean(known(values)))
	direction := func(i int) float64 {
		if i < len(values) && math.Abs(values[i]-values[i-1]-usual) > max(jumpDeviations*noise, smoothNoise*level) {
			return math.Copysign(1, values[i]-values[i-1]-usual)
		}
		return 0
	}
	for i := 1; i < len(values) && noise < smoothNoise*level; i++ {
		first, sign := i, direction(i)
		for sign != 0 && direction(i+1) == sign {
			i++
		}
		// A rise that still goes on may be a disk that has begun to fill.
		if steps := i - first + 1; sign != 0 && steps <= maxJumpSteps && (steps == 1 || sign < 0 || i < len(values)-1) {
			shifts = append(shifts, Shift{i, values[i] - values[first-1] - usual*float64(steps)})
			for k := first; k < i; k++ {
				halfway = append(halfway, k)
			}
		}
	}
	const minStepsPerJump = 8
	if len(shifts)*minStepsPerJump > len(values) || len(withoutCyclic(shifts, periods)) < len(shifts) {
		return nil, nil // the series is not smooth after all
	}
	return shifts, halfway
}

// lagChanges has the change of each value over a lag, less the usual one. A shift shows as a box: it raises one lag of them alike. A change
// of the trend shows as a ramp that does not return.
type lagChanges struct {
	lag    int
	values []float64 // 0 within the first lag
	noise  float64   // their standard deviation
}

func newLagChanges(values []float64, periods []int) lagChanges {
	const minLags = 5 // a box must be a minority of the changes
	c := lagChanges{lag: min(max(len(values)/minLags, 3), 7), values: make([]float64, len(values))}
	for _, p := range periods {
		if p >= 3 && minLags*p <= len(values) {
			c.lag = p
		}
	}
	changes, filled := differences(values, c.lag), newHistory(values, periods).values
	usual := statistics.Median(changes)
	for i := c.lag; i < len(values); i++ {
		c.values[i] = filled[i] - filled[i-c.lag] - usual
	}
	c.noise = max(robustDeviation(changes), roundingError*math.Abs(statistics.Mean(filled)))
	return c
}

// between returns the changes of some steps, as far as they exist.
func (c lagChanges) between(from, to int) []float64 {
	to = min(to, len(c.values))
	return c.values[min(max(from, c.lag), to):to]
}

// threshold returns the least size of a shift that shows in n changes. Few may be outliers.
func (c lagChanges) threshold(n int) float64 { return c.noise * (3 + 4/float64(n)) }

// shiftAt returns the size of the box that begins at a step, 0 if there is none.
func (c lagChanges) shiftAt(step int) float64 {
	box, edge := c.between(step, step+c.lag), max(c.lag/2, 2)
	size, before, after := statistics.Median(box), c.between(step-edge, step), c.between(step+c.lag, step+c.lag+edge)
	switch {
	case math.Abs(size) <= c.threshold(len(box)):
		return 0
	case math.Abs(statistics.Median(before)/size) > 0.5 || math.Abs(statistics.Median(after)/size) > 0.5:
		return 0
	case len(after) < edge && (c.values[step]-c.values[step-1])/size < 0.6: // too recent to have returned, and not sudden
		return 0
	case len(box) <= maxJumpSteps && box[len(box)-1]/size > 1.25: // it still grows
		return 0
	}
	return size
}

// endsWithRecord reports whether the last shift is twice as large as any earlier change that no shift explains.
func (c lagChanges) endsWithRecord(shifts []Shift) bool {
	last := shifts[len(shifts)-1]
	for i, change := range c.values[:last.Step] {
		if 2*math.Abs(change) > math.Abs(last.Size) && !slices.ContainsFunc(shifts, func(s Shift) bool { return i >= s.Step-2 && i < s.Step+c.lag+2 }) {
			return false
		}
	}
	return true
}

// findShifts returns the level shifts in their order, and the steps on the way from one level to the other. A change that is
// younger than lasting steps may be a holiday or a burst.
func findShifts(values []float64, periods []int, lasting int) (shifts []Shift, halfway []int) {
	c := newLagChanges(values, periods)
	var candidates []int
	scores := make([]float64, len(values))
	for step := 1; step < len(values); step++ {
		box := c.between(step, step+c.lag)
		if mean := math.Abs(statistics.Mean(box)); mean > c.noise {
			candidates, scores[step] = append(candidates, step), mean*math.Sqrt(float64(len(box)))
		}
	}
	slices.SortStableFunc(candidates, func(a, b int) int { return cmp.Compare(scores[b], scores[a]) })
	for _, step := range candidates {
		if slices.Max(scores[max(step-c.lag/2, 0):min(step+c.lag/2+1, len(scores))]) > scores[step] ||
			slices.ContainsFunc(shifts, func(s Shift) bool { return max(s.Step-step, step-s.Step) < c.lag }) {
			continue
		}
		if size := c.shiftAt(step); size != 0 {
			shifts = append(shifts, Shift{step, size})
		}
	}
	slices.SortFunc(shifts, func(a, b Shift) int { return a.Step - b.Step })
	if n := len(shifts); n > 0 && len(values)-shifts[n-1].Step < lasting && !c.endsWithRecord(shifts) {
		shifts = shifts[:n-1]
	}
	shifts = withoutCyclic(shifts, periods)
	for _, s := range shifts {
		for i := max(s.Step-2, c.lag); i < min(s.Step+2, len(values)); i++ {
			off := c.values[i]
			if i >= s.Step {
				off -= s.Size
			}
			if math.Abs(off) > max(c.threshold(c.lag), math.Abs(s.Size)/10) && math.Abs(off) < math.Abs(s.Size) {
				halfway = append(halfway, i)
			}
		}
	}
	return shifts, halfway
}

// withoutCyclic omits the shifts that repeat after a cycle, such as the start of each weekend. The rules forecast them.
func withoutCyclic(shifts []Shift, periods []int) []Shift {
	return slices.DeleteFunc(slices.Clone(shifts), func(s Shift) bool {
		return slices.ContainsFunc(shifts, func(twin Shift) bool {
			apart := max(s.Step-twin.Step, twin.Step-s.Step)
			return s.Size*twin.Size > 0 && slices.ContainsFunc(periods[1:], func(p int) bool { return max(apart-p, p-apart) <= p/20 })
		})
	})
}

// minRepeatedShifts is the number of shifts in one direction from which they are expected to go on.
const minRepeatedShifts = 3

// continueShifts adds the shifts to come. Repeated rises are growth in steps. Falls go on only if they keep a schedule: a forecast must
// not count on a clean-up that someone has to think of.
func (f *Forecast) continueShifts() {
	var sizes, intervals []float64
	for i, s := range f.Shifts {
		if sizes = append(sizes, s.Size); i > 0 {
			intervals = append(intervals, float64(s.Step-f.Shifts[i-1].Step))
		}
	}
	if len(sizes) < minRepeatedShifts || slices.Min(sizes)*slices.Max(sizes) < 0 {
		return
	}
	size, every := statistics.Mean(sizes), statistics.Mean(intervals)
	since := float64(len(f.History.Values) - f.Shifts[len(sizes)-1].Step)
	slack := math.Ceil(max(slices.Max(intervals)-every, every-slices.Min(intervals)))
	if size < 0 && (slack > every/4 || since > every+slack) {
		return
	}
	f.ShiftsEvery, since = every, min(since, every)
	for i := range f.Values {
		moved := func(early float64) float64 { return size * max(math.Floor((since+float64(i)+early+0.5)/every), 0) }
		f.Values[i] += moved(0)
		f.Low[i] += min(moved(slack), moved(-slack))
		f.High[i] += max(moved(slack), moved(-slack))
	}
}
