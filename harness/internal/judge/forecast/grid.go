package forecast

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Day is the step of daily peaks.
const Day = 24 * time.Hour

// A Grid has a value for each step from a time on. NaN is a gap.
type Grid struct {
	Name  string
	Unit  string // as in Series
	Start time.Time
	// Step is only the usual length of a step if Months is set.
	Step time.Duration
	// Months is the length of a step in calendar months, or 0.
	Months int
	Values []float64
	// Partial has the highest value of each step that is a gap, or was cut off, because it lacks too many of its values.
	Partial []Point
	// IsRate says that the values are the increase of a counter per second.
	IsRate bool
	// Restarts is the number of times that a counter began again.
	Restarts int

	dayOfMonth int // on which steps of months begin, as far as a month has it
}

// At returns the time of a step.
func (g *Grid) At(i int) time.Time {
	if g.Months == 0 {
		return g.Start.Add(time.Duration(i) * g.Step)
	}
	first := g.Start.AddDate(0, i*g.Months, 1-g.Start.Day())
	return first.AddDate(0, 0, min(g.dayOfMonth, daysInMonth(first))-1)
}

// StepsUntil returns the number of steps after the last value that begin before a time.
func (g *Grid) StepsUntil(end time.Time) int {
	n := len(g.Values)
	steps := int(math.Ceil(float64(end.Sub(g.At(n))) / float64(g.Step)))
	for g.At(n+steps).Before(end) && g.Months > 0 {
		steps++
	}
	for !g.At(n+steps-1).Before(end) && g.Months > 0 {
		steps--
	}
	return steps
}

// Week returns the number of steps in a week, at least 1.
func (g *Grid) Week() int { return max(int(7*Day/g.Step), 1) }

// Gaps returns the number of steps without a value.
func (g *Grid) Gaps() (n int) {
	for _, v := range g.Values {
		if math.IsNaN(v) {
			n++
		}
	}
	return n
}

// Options say how series become a grid.
type Options struct {
	// Select is sum or max to combine the series, or a part of the name of one. It may be empty if there is only one.
	Select string
	Kind   Kind
	// MinStep is the shortest step of the grid. Each step has the highest of its values. Default: an hour for more than two days.
	MinStep time.Duration
}

// maxSteps bounds a grid: eleven years of hours.
const maxSteps = 100_000

// Regular puts series on a grid.
func Regular(all []Series, o Options) (*Grid, error) {
	all, err := selectSeries(all, o.Select)
	if err != nil {
		return nil, err
	}
	g := &Grid{Name: all[0].Name, Unit: all[0].Unit, IsRate: o.Kind == Counter || o.Kind == AnyKind && areCounters(all)}
	if g.IsRate {
		g.Name = labels.ReplaceAllString(g.Name, "") + " per second"
		for i, s := range all {
			all[i].Points = g.rates(s.Points)
		}
	}
	points := all[0].Points
	if len(all) > 1 {
		points, g.Name = combine(all, o.Select), fmt.Sprintf("%s of %d series", o.Select, len(all))
	}
	spacing := medianSpacing(points)
	if spacing == 0 {
		g.Values, g.Step = make([]float64, min(len(points), 1)), Day // too short for a forecast
		return g, nil
	}
	first, last := points[0].At, points[len(points)-1].At
	if o.MinStep == 0 && last.Sub(first) > 2*Day {
		o.MinStep = time.Hour
	}
	if g.Start, g.Step = first, spacing; last.Sub(first)/max(spacing, o.MinStep) > maxSteps {
		return nil, fmt.Errorf("from %s to %s: expected at most %d steps of %v", first.Format(time.DateOnly), last.Format(time.DateOnly), maxSteps, max(spacing, o.MinStep))
	}
	if spacing >= o.MinStep {
		g.Months, g.dayOfMonth = monthlySteps(points, spacing)
		g.fill(points, spacing/2)
		return g, nil
	}
	_, offset := first.Zone() // days begin at the midnight of the file's zone
	zone := time.Duration(offset) * time.Second
	g.Start, g.Step = first.Add(zone).Truncate(o.MinStep).Add(-zone), o.MinStep
	g.dropIncomplete(g.fill(points, 0), float64(g.Step)/float64(spacing))
	return g, nil
}

func selectSeries(all []Series, wanted string) ([]Series, error) {
	found := slices.Clone(all)
	if wanted == "sum" || wanted == "max" {
		return found, nil
	}
	if i := slices.IndexFunc(all, func(s Series) bool { return s.Name == wanted }); i >= 0 && wanted != "" {
		return found[i : i+1], nil
	}
	if found = slices.DeleteFunc(found, func(s Series) bool { return !strings.Contains(s.Name, wanted) }); len(found) == 1 {
		return found, nil
	}
	const maxNames = 6
	var names []string
	for _, s := range all[:min(len(all), maxNames)] {
		names = append(names, fmt.Sprintf("%.80q", s.Name))
	}
	return nil, fmt.Errorf("%d series, such as %s: %w", len(all), strings.Join(names, ", "), ErrAmbiguous)
}

// ErrAmbiguous says that Options.Select does not name one series.
var ErrAmbiguous = errors.New("expected the name of one, sum or max")

// rates returns the increase of a counter per second. It omits an interval in which the counter began again, and one across a gap, whose
// mean would be no peak.
func (g *Grid) rates(points []Point) (rates []Point) {
	spacing := medianSpacing(points)
	for i := 1; i < len(points); i++ {
		switch between, rise := points[i].At.Sub(points[i-1].At), points[i].Value-points[i-1].Value; {
		case rise < 0:
			g.Restarts++
		case between > 0 && between < 3*spacing:
			rates = append(rates, Point{At: points[i-1].At, Value: rise / between.Seconds()})
		}
	}
	return rates
}

// combine returns the sum or the maximum of the series at each time. A sum lacks the times at which one is missing within its own span:
// a node that restarts must not look like a drop of the load.
func combine(all []Series, how string) (points []Point) {
	values, counts := map[int64]Point{}, map[int64]int{}
	for _, s := range all {
		for _, p := range s.Points {
			key := p.At.UnixMilli()
			if old, ok := values[key]; ok && how == "sum" {
				p.Value += old.Value
			} else if ok {
				p.Value = max(p.Value, old.Value)
			}
			values[key], counts[key] = p, counts[key]+1
		}
	}
	for key, p := range values {
		expected := 0
		for _, s := range all {
			if len(s.Points) > 0 && !p.At.Before(s.Points[0].At) && !p.At.After(s.Points[len(s.Points)-1].At) {
				expected++
			}
		}
		if how != "sum" || counts[key] >= expected {
			points = append(points, p)
		}
	}
	slices.SortFunc(points, func(a, b Point) int { return a.At.Compare(b.At) })
	return points
}

// medianSpacing returns the usual time between two points, in whole seconds or days if it is about that; 0 if all have the same time.
func medianSpacing(points []Point) time.Duration {
	var all []time.Duration
	for i := 1; i < len(points); i++ {
		if d := points[i].At.Sub(points[i-1].At); d > 0 {
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	median := all[(len(all)-1)/2]
	for _, unit := range []time.Duration{Day, time.Hour, time.Minute, time.Second} {
		if rounded := median.Round(unit); (rounded - median).Abs() < median/10 {
			return rounded
		}
	}
	return median
}

// fill gives each step the highest value of the points that, shifted by a time, lie in it. It returns how many each has.
func (g *Grid) fill(points []Point, shift time.Duration) (counts []int) {
	for _, p := range points {
		i := int((p.At.Sub(g.Start) + shift) / g.Step)
		if g.Months > 0 {
			i = int(math.Round(float64(p.At.Sub(g.Start)) / float64(meanMonth) / float64(g.Months)))
		}
		for len(g.Values) <= i {
			g.Values, counts = append(g.Values, math.NaN()), append(counts, 0)
		}
		if counts[i]++; !(g.Values[i] >= p.Value) {
			g.Values[i] = p.Value
		}
	}
	return counts
}

// dropIncomplete makes gaps of the steps that have less than three quarters of their points, and so may lack their peak. It removes
// gaps at both ends.
func (g *Grid) dropIncomplete(counts []int, full float64) {
	full = min(full, float64(slices.Sorted(slices.Values(counts))[len(counts)/2])) // a metric may exist only in office hours
	for i, n := range counts {
		if n > 0 && float64(n) < 0.75*math.Floor(full) {
			g.Partial = append(g.Partial, Point{At: g.At(i), Value: g.Values[i]})
			g.Values[i] = math.NaN()
		}
	}
	for math.IsNaN(g.Values[len(g.Values)-1]) {
		g.Values = g.Values[:len(g.Values)-1]
	}
	for math.IsNaN(g.Values[0]) {
		g.Values, g.Start = g.Values[1:], g.Start.Add(g.Step)
	}
}
