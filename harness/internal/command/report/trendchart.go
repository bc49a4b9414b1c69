package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// seriesPlot returns the chart of a series, with its latest value and its noise.
func seriesPlot(s *history.Series) document.Plot {
	plot := plotRuns(s)
	plot.Title = trendverdict.Metric(s.Unit)
	if s.Label != "" && s.Label != s.Benchmark {
		plot.Title += ", " + s.Label
	}
	latest := NumberOf(s.Points[len(s.Points)-1].Value, s.Unit)
	plot.Note = joinKnown("; ", fmt.Sprintf("%s: latest %v, noise %.1f %%, %s", s.Unit, latest, 100*s.Noise, textfmt.Plural(len(s.Points), "run")),
		trendverdict.Normalization(s.By))
	return plot
}

// changePlot returns the chart of the series that has a change. It is empty if the series is gone. The levels reach to the
// neighbouring changes.
func (p *TrendPage) changePlot(c *history.Change) document.Plot {
	i := slices.IndexFunc(p.Trend.Series, func(s *history.Series) bool { return s.Key == c.Key && s.Machine == c.Machine })
	if i < 0 {
		return document.Plot{}
	}
	s := p.Trend.Series[i]
	plot := plotRuns(s, c.Before, c.After)
	plot.Title = fmt.Sprintf("%s %s: %v before, %v after", trendverdict.Metric(c.Unit), formatEffect(c), NumberOf(c.Before, c.Unit), NumberOf(c.After, c.Unit))
	position := func(run string) float64 {
		return float64(slices.IndexFunc(s.Points, func(p history.Point) bool { return p.Run >= run })) - 0.5
	}
	from, at, to := 0.0, position(c.From), float64(len(s.Points)-1)
	for _, other := range p.Trend.Changes {
		switch {
		case other.Key != c.Key || other.Machine != c.Machine:
		case other.From < c.From:
			from = max(from, position(other.From))
		case other.From > c.From:
			to = max(at, min(to, position(other.From)))
		}
	}
	if at > 0 {
		plot.Lines = append(plot.Lines, document.Line{Points: []document.Point{{X: from, Y: c.Before}, {X: at, Y: c.Before}, {X: at, Y: c.After}, {X: to, Y: c.After}}})
	}
	return plot
}

// plotRuns returns the line and the axes of a series, with evenly spaced runs. The axis of values also covers the given levels.
func plotRuns(s *history.Series, levels ...float64) document.Plot {
	var line document.Line
	for i, p := range s.Points {
		levels = append(levels, p.Value)
		line.Points = append(line.Points, document.Point{X: float64(i), Y: p.Value})
	}
	ticks := roundTicks(slices.Min(levels), slices.Max(levels))
	values := document.Axis{From: ticks[0], To: ticks[len(ticks)-1]}
	for _, v := range ticks {
		values.Ticks = append(values.Ticks, document.Tick{At: v, Label: NumberOf(v, s.Unit).String()})
	}
	first, last := s.Points[0], s.Points[len(s.Points)-1]
	return document.Plot{X: dateAxis(s.Points), Y: values, Lines: []document.Line{line}, Description: fmt.Sprintf("From %v on %s to %v on %s",
		formatNumber(first.Value, s.Unit), first.Time.Format(time.DateOnly), formatNumber(last.Value, s.Unit), last.Time.Format(time.DateOnly))}
}

// roundTicks returns three to five multiples of a round step that enclose a range. The axis spans at least 5 % of the
// values, so that slight noise looks slight, and labels of three digits differ.
func roundTicks(low, high float64) []float64 {
	if least := 0.05 * max(math.Abs(low), math.Abs(high)); high-low < least {
		low, high = (low+high-least)/2, (low+high+least)/2
	}
	third := high/3 - low/3
	if third < 1e-300 {
		return []float64{0, 0.5, 1}
	}
	power := math.Pow(10, math.Floor(math.Log10(third)))
	steps := []float64{power, 2 * power, 5 * power, 10 * power, 20 * power}
	step := steps[slices.IndexFunc(steps, func(step float64) bool { return step >= third })]
	var ticks []float64
	for i := math.Floor(low / step); len(ticks) < 3 || ticks[len(ticks)-1] < high; i++ {
		ticks = append(ticks, i*step)
	}
	return ticks
}

// dateAxis labels the first, the middle and the last run with their dates, and with their times if the dates are equal.
func dateAxis(points []history.Point) document.Axis {
	last := len(points) - 1
	layout := time.DateOnly
	if last > 0 && points[0].Time.Format(layout) == points[last].Time.Format(layout) {
		layout += " 15:04"
	}
	runs := []int{0, last}
	if last > 3 && layout == time.DateOnly { // three labels with times would overlap
		runs = append(runs, last/2)
	}
	axis := document.Axis{To: float64(last)}
	for _, i := range slices.Compact(runs) {
		axis.Ticks = append(axis.Ticks, document.Tick{At: float64(i), Label: points[i].Time.Format(layout)})
	}
	return axis
}
