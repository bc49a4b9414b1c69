package plan

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Load is the measured load at a time, in operations per second.
type Load struct {
	At   time.Time
	Rate float64
}

// maxLoads bounds a history.
const maxLoads = 100_000

// ReadLoads reads a history of loads. Each line has a date or time (2006-01-02 or RFC 3339) and a load,
// separated by a space or a comma. Lines that begin with # are ignored. The result is sorted by time.
func ReadLoads(r io.Reader) ([]Load, error) {
	var list []Load
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		text := strings.TrimSpace(lines.Text())
		if text == "" || text[0] == '#' {
			continue
		}
		fields := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
		if len(fields) != 2 {
			return nil, fmt.Errorf("line %d: %d words: expected a day and a load, such as 2026-05-04 1200", n, len(fields))
		}
		at, err := time.Parse(time.DateOnly, fields[0])
		if err != nil {
			at, err = time.Parse(time.RFC3339, fields[0])
		}
		rate, bad := strconv.ParseFloat(fields[1], 64)
		if err != nil || bad != nil || !(rate >= 0) || math.IsInf(rate, 0) {
			return nil, fmt.Errorf("line %d: %.80q: expected a day and a load, such as 2026-05-04 1200", n, text)
		}
		if list = append(list, Load{at, rate}); len(list) > maxLoads {
			return nil, fmt.Errorf("line %d: expected at most %d loads", n, maxLoads)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(list, func(a, b Load) int { return a.At.Compare(b.At) })
	return list, nil
}

// MinLoads is the minimum number of loads for a forecast. With fewer, the prediction interval is too wide to be
// useful.
const MinLoads = 8

// A Forecast is a linear regression of loads over time.
type Forecast struct {
	Loads []Load
	// PerDay is the growth of the load per day.
	PerDay float64
	// Error is the median relative error of a forecast of the last third of the loads from the first half. It is NaN
	// if there are too few loads.
	Error float64

	origin               time.Time
	start, mean, squares float64 // of the line: its value at the mean day, that day, and the days' scatter
	deviation            float64 // of loads from the line
}

// NewForecast fits the line by least squares. It returns an error for fewer than MinLoads loads, and if all
// have the same time.
//
// Deprecated: A line knows no daily or weekly cycle. phantom plan --forecast does.
func NewForecast(loads []Load) (*Forecast, error) {
	f, err := fit(loads)
	if err != nil {
		return nil, err
	}
	f.Error = f.backtest()
	return f, nil
}

// fit fits a line to the loads by least squares, and computes the standard deviation of the residuals.
func fit(loads []Load) (*Forecast, error) {
	if len(loads) < MinLoads {
		return nil, fmt.Errorf("%d loads: expected at least %d for a forecast", len(loads), MinLoads)
	}
	f := &Forecast{Loads: loads, origin: loads[0].At}
	n := float64(len(loads))
	for _, l := range loads {
		f.mean += f.day(l.At) / n
		f.start += l.Rate / n
	}
	var both float64
	for _, l := range loads {
		d := f.day(l.At) - f.mean
		f.squares += d * d
		both += d * (l.Rate - f.start)
	}
	if f.squares == 0 {
		return nil, errors.New("all loads are of one time: expected a history")
	}
	f.PerDay = both / f.squares
	for _, l := range loads {
		r := l.Rate - f.valueAt(l.At)
		f.deviation += r * r / (n - 2)
	}
	f.deviation = math.Sqrt(f.deviation)
	return f, nil
}

// day returns the days from the first load to t.
func (f *Forecast) day(t time.Time) float64 { return t.Sub(f.origin).Hours() / 24 }

// valueAt returns the fitted load at t.
func (f *Forecast) valueAt(t time.Time) float64 { return f.start + f.PerDay*(f.day(t)-f.mean) }

// backtest returns the error of the method on this history: it predicts the last third of the loads from the
// first half.
func (f *Forecast) backtest() float64 {
	before, err := fit(f.Loads[:len(f.Loads)/2])
	if err != nil {
		return math.NaN()
	}
	var off []float64
	for _, l := range f.Loads[len(f.Loads)-len(f.Loads)/3:] {
		if l.Rate > 0 {
			off = append(off, math.Abs(before.valueAt(l.At)-l.Rate)/l.Rate)
		}
	}
	if len(off) == 0 {
		return math.NaN()
	}
	slices.Sort(off)
	return off[len(off)/2]
}

// Confidence is the level of a forecast's prediction interval.
const Confidence = 0.95

// Last returns the latest time that can be predicted: the history, extended by half of its length.
func (f *Forecast) Last() time.Time {
	first, last := f.Loads[0].At, f.Loads[len(f.Loads)-1].At
	return last.Add(last.Sub(first) / 2)
}

// At returns the expected load at a time, with the prediction interval. It returns an error for a time after
// Last.
func (f *Forecast) At(t time.Time) (rate, low, high float64, err error) {
	if t.After(f.Last()) {
		return 0, 0, 0, fmt.Errorf("a forecast for %s: the history supports one up to %s", t.Format(time.DateOnly), f.Last().Format(time.DateOnly))
	}
	n, d := float64(len(f.Loads)), f.day(t)-f.mean
	half := measure.Student(Confidence, len(f.Loads)) * f.deviation * math.Sqrt(1+1/n+d*d/f.squares)
	rate = f.valueAt(t)
	return max(rate, 0), max(rate-half, 0), max(rate+half, 0), nil
}

// Reaches returns the first days on which the expected load, and the upper end of its interval, reach a limit.
// A zero time means that it does not happen before Last.
func (f *Forecast) Reaches(limit float64) (expected, earliest time.Time) {
	const day = 24 * time.Hour
	for t := f.Loads[len(f.Loads)-1].At; !t.After(f.Last()); t = t.Add(day) {
		rate, _, high, _ := f.At(t)
		if earliest.IsZero() && high >= limit {
			earliest = t
		}
		if rate >= limit {
			return t, earliest
		}
	}
	return time.Time{}, earliest
}
