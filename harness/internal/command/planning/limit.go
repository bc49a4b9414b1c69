package planning

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
)

// A limit is a value that a metric must stay below, or above if it is a floor.
type limit struct {
	value   float64
	isFloor bool
	// isGuess says that the limit may be meant the other way, and would then be exceeded.
	isGuess bool
}

// excess returns how far a value is beyond the limit, NaN for a gap.
func (l limit) excess(v float64) float64 {
	if l.isFloor {
		return l.value - v
	}
	return v - l.value
}

func (l limit) isReachedBy(v float64) bool {
	const roundingError = 1e-9
	return l.excess(v) >= -roundingError*math.Abs(l.value)
}

// A crossing says when a history and its forecast are beyond a limit.
type crossing struct {
	forecast   *forecast.Forecast
	conclusion conclusion
	// earliest, expected and latest are the first steps at which the nearer bound, the forecast and the other bound reach the limit, or -1.
	earliest, expected, latest int
	// episodes is the number of times that the history went beyond the limit. last is its last value there, and worst the worst recent one.
	episodes    int
	last, worst forecast.Point
	isOngoing   bool
	// doubt replaces the outlook of a limit that the forecast does not reach, but that is not safe either.
	doubt string
}

const (
	// If the intervals held for less than minHeldShare of minChecked or more past values, the limit must be distrust times as far.
	minHeldShare, minChecked = 0.75, 10
	distrust                 = 3
)

// judge derives the verdict from the rows of a history and its forecast. It uses the history as it was measured, with its outliers and
// incomplete steps, so that no fault of the model can hide a value beyond the limit.
func (l limit) judge(f *forecast.Forecast) crossing {
	near, far := f.High, f.Low
	if l.isFloor {
		near, far = far, near
	}
	first := func(values []float64) int { return slices.IndexFunc(values, l.isReachedBy) }
	c := crossing{forecast: f, earliest: first(near), expected: first(f.Values), latest: first(far)}
	g := f.History
	lastWeek := g.At(len(g.Values) - g.Week())
	for _, p := range measured(g) {
		isBeyond := l.isReachedBy(p.Value)
		if isBeyond && !c.isOngoing {
			c.episodes++
		}
		if c.isOngoing = isBeyond; isBeyond {
			c.last = p
		}
		if isBeyond && !p.At.Before(lastWeek) && (c.conclusion != exceeded || l.excess(p.Value) >= l.excess(c.worst.Value)) {
			c.conclusion, c.worst = exceeded, p
		}
	}
	switch {
	case c.conclusion == exceeded:
	case c.expected >= 0:
		c.conclusion = reached
	case c.earliest >= 0 || c.episodes > 1:
		c.conclusion = possiblyReached
	default:
		c.conclusion = notReached
		for i, v := range f.Values {
			if f.Checked >= minChecked && float64(f.Held) < minHeldShare*float64(f.Checked) && l.isReachedBy(v+distrust*(near[i]-v)) {
				c.conclusion = notJudged
			}
		}
		if step, ok := l.stepAtLatestPace(f); ok {
			c.conclusion, c.doubt = possiblyReached, "may be reached on "+c.date(step)+" if the pace of the last values goes on, which the forecast does not follow yet"
		} else if l.isGuess {
			c.conclusion, c.doubt = notJudged, "is not judged: add --floor if the values must stay above it, and --floor=false if below"
		}
	}
	return c
}

// stepAtLatestPace returns the step of the forecast at which the limit is reached if the history has just turned towards it: each of its
// last changes is far larger than usual, and its last value is the nearest so far.
func (l limit) stepAtLatestPace(f *forecast.Forecast) (step int, ok bool) {
	const steps, timesUsual = 3, 4
	var excess, changes []float64
	for _, v := range f.History.Values {
		if !math.IsNaN(v) {
			excess = append(excess, l.excess(v))
		}
	}
	for i := 1; i < len(excess); i++ {
		changes = append(changes, math.Abs(excess[i]-excess[i-1]))
	}
	n := len(excess)
	if n < 3*steps || excess[n-1] < slices.Max(excess) {
		return 0, false
	}
	for i := n - steps; i < n; i++ {
		if excess[i]-excess[i-1] <= timesUsual*statistics.Median(changes) {
			return 0, false
		}
	}
	needed := math.Ceil(-excess[n-1] * steps / (excess[n-1] - excess[n-1-steps]))
	return max(int(needed)-1, 0), needed <= float64(len(f.Values))
}

// measured returns the values of a history in their order, with those of incomplete steps.
func measured(g *forecast.Grid) []forecast.Point {
	points := slices.Clone(g.Partial)
	for i, v := range g.Values {
		if !math.IsNaN(v) {
			points = append(points, forecast.Point{At: g.At(i), Value: v})
		}
	}
	slices.SortFunc(points, func(a, b forecast.Point) int { return a.At.Compare(b.At) })
	return points
}

// A wording has the words for a limit.
type wording struct {
	subject string
	verb    string // a participle, such as "reached"
	already string // such as "is exceeded"
	number  func(float64) string
}

// clause says the verdict and its cause.
func (c crossing) clause(w wording) clause {
	text := w.subject + " " + c.outlook(w.verb)
	switch last := fmt.Sprintf("%s on %s", w.number(c.last.Value), c.format(c.last.At)); {
	case c.conclusion == exceeded:
		text = fmt.Sprintf("%s %s already, with %s on %s", w.subject, w.already, w.number(c.worst.Value), c.format(c.worst.At))
		if !c.isOngoing && c.expected >= 0 {
			text += ", and most likely again on " + c.date(c.expected)
		}
	case c.episodes > 1 && c.earliest < 0:
		text = fmt.Sprintf("%s may be %s again: the history went beyond it %d times, last with %s", w.subject, w.verb, c.episodes, last)
	case c.episodes > 1:
		text += fmt.Sprintf("; the history went beyond it %d times, last with %s", c.episodes, last)
	case c.episodes == 1:
		text += "; the history went beyond it in one period, last with " + last
	}
	return clause{c.conclusion, text}
}

// outlook says when the forecast reaches the limit.
func (c crossing) outlook(verb string) string {
	switch f, end := c.forecast, c.date(len(c.forecast.Values)-1); {
	case c.doubt != "":
		return c.doubt
	case c.conclusion == notJudged:
		return fmt.Sprintf("is not judged: the forecast stays near it, and its intervals held for only %d of %d past values", f.Held, f.Checked)
	case c.earliest < 0:
		return fmt.Sprintf("is not %s by %s, where the forecast ends", verb, end)
	case c.expected < 0:
		return fmt.Sprintf("may be %s from %s on, but most likely not by %s, where the forecast ends", verb, c.date(c.earliest), end)
	case c.latest < 0 && c.earliest == c.expected:
		return fmt.Sprintf("is most likely %s on %s", verb, c.date(c.expected))
	case c.latest < 0:
		return fmt.Sprintf("is most likely %s on %s, and not before %s", verb, c.date(c.expected), c.date(c.earliest))
	case c.earliest == c.latest:
		return fmt.Sprintf("is %s on %s", verb, c.date(c.expected))
	}
	return fmt.Sprintf("is %s between %s and %s, most likely on %s", verb, c.date(c.earliest), c.date(c.latest), c.date(c.expected))
}

func (c crossing) date(step int) string { return c.format(c.forecast.At(step)) }

func (c crossing) format(t time.Time) string {
	if c.forecast.History.Step%forecast.Day == 0 {
		return t.Format("2 January 2006")
	}
	return t.Format("2 January 2006, 15:04")
}
