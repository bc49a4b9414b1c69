package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// The plot area of a trend chart, within the viewBox of page/trend.html. The labels of the axes are outside of it.
const plotLeft, plotRight, plotTop, plotBottom = 68, 432, 9, 104

// A trendChart is the drawing of a series. Its runs are evenly spaced.
type trendChart struct {
	Description   string
	Points        string
	Levels        string // the path of the levels around a change, if there is one
	Values, Dates []axisTick
}

// An axisTick is a labelled position on an axis.
type axisTick struct {
	At     float64
	Label  string
	Anchor string // the end of a date that is at its position, as in SVG's text-anchor
}

// A chartScale maps runs and values to the plot area.
type chartScale struct {
	runs      int
	low, high float64
}

func (s chartScale) x(run float64) float64 {
	return math.Round(10*(plotLeft+(plotRight-plotLeft)*run/float64(max(s.runs-1, 1)))) / 10
}

func (s chartScale) y(v float64) float64 {
	return math.Round(10*(plotBottom-(plotBottom-plotTop)*(v-s.low)/(s.high-s.low))) / 10
}

// SeriesChart returns the drawing of a series.
func (p trendView) SeriesChart(s *history.Series) *trendChart {
	chart, _ := drawSeries(s)
	return chart
}

// ChangeChart returns the drawing of the series that has a change, nil if the series is gone. The levels reach to the
// neighbouring changes.
func (p trendView) ChangeChart(c *history.Change) *trendChart {
	i := slices.IndexFunc(p.Trend.Series, func(s *history.Series) bool { return s.Key == c.Key && s.Machine == c.Machine })
	if i < 0 {
		return nil
	}
	s := p.Trend.Series[i]
	chart, scale := drawSeries(s, c.Before, c.After)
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
		chart.Levels = fmt.Sprintf("M%g %gH%gV%gH%g", scale.x(from), scale.y(c.Before), scale.x(at), scale.y(c.After), scale.x(to))
	}
	return chart
}

// drawSeries draws the line and the axes of a series. The axis of values also covers the given levels.
func drawSeries(s *history.Series, levels ...float64) (*trendChart, chartScale) {
	for _, p := range s.Points {
		levels = append(levels, p.Value)
	}
	ticks := roundTicks(slices.Min(levels), slices.Max(levels))
	scale := chartScale{len(s.Points), ticks[0], ticks[len(ticks)-1]}
	first, last := s.Points[0], s.Points[len(s.Points)-1]
	chart := &trendChart{Dates: dateTicks(s.Points, scale), Description: fmt.Sprintf("From %v on %s to %v on %s",
		formatNumber(first.Value, s.Unit), first.Time.Format(time.DateOnly), formatNumber(last.Value, s.Unit), last.Time.Format(time.DateOnly))}
	for _, v := range ticks {
		chart.Values = append(chart.Values, axisTick{At: scale.y(v), Label: NumberOf(v, s.Unit).String()})
	}
	points := make([]string, len(s.Points))
	for i, p := range s.Points {
		points[i] = fmt.Sprintf("%g,%g", scale.x(float64(i)), scale.y(p.Value))
	}
	if len(points) == 1 {
		points = append(points, points[0]) // a line of no length shows as a dot
	}
	chart.Points = strings.Join(points, " ")
	return chart, scale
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

// dateTicks labels the first, the middle and the last run with their dates, and with their times if the dates are equal.
func dateTicks(points []history.Point, scale chartScale) (ticks []axisTick) {
	last := len(points) - 1
	layout := time.DateOnly
	if last > 0 && points[0].Time.Format(layout) == points[last].Time.Format(layout) {
		layout += " 15:04"
	}
	add := func(i int, anchor string) {
		ticks = append(ticks, axisTick{scale.x(float64(i)), points[i].Time.Format(layout), anchor})
	}
	add(0, "start")
	if last > 3 && layout == time.DateOnly { // three labels with times would overlap
		add(last/2, "middle")
	}
	if last > 0 {
		add(last, "end")
	}
	return ticks
}
