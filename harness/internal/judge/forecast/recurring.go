package forecast

import (
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

const (
	// A peak exceeds the running median by peakDeviations standard deviations, and by peakShare of the level.
	peakDeviations, peakShare = 4, 0.05
	// minHitShare is the share of a calendar's days that must have a peak. A holiday may move some.
	minHitShare, minFreeHitShare = 0.6, 0.8
	// maxChance bounds the probability that peaks on random days fit a calendar as well.
	maxChance = 0.02
)

// A recurringPeak is an excess on the days that have one key of a calendar.
type recurringPeak struct {
	calendar calendar
	key      int
	// days had the peak, in their order. heights are its excess on them.
	days    []int
	heights []float64
	// shape is the share of the height at each step of the last of these days.
	shape []float64
}

// dayOf returns the day of a step, counted from that of the first one, and the step's position in it. Steps must divide a day.
func (g *Grid) dayOf(step int) (day, phase int) {
	hour, minute, second := g.Start.Clock()
	step += int(time.Duration(hour*3600+minute*60+second) * time.Second / g.Step)
	return step / int(Day/g.Step), step % int(Day/g.Step)
}

// extractRecurring finds the peaks that follow a calendar, and subtracts them from the values. The rules would miss a monthly one, and
// would dilute a weekly one of an hour, which hardly counts in their errors.
func extractRecurring(g *Grid, values []float64, periods []int) (peaks []recurringPeak) {
	if Day%g.Step != 0 {
		return nil
	}
	deviations := peakDeviations + math.Log(float64(Day/g.Step)) // a day of more steps has more chances of a peak
	// The same weekday of other weeks is the closer baseline. Weekly peaks only show against the other days.
	for _, baseline := range []struct{ days, window int }{{7, 7}, {1, 15}} {
		period := baseline.days * int(Day/g.Step)
		if !slices.Contains(periods, period) {
			continue
		}
		// The highest peaks are tried by themselves first, since many low ones on random days would hide their calendar.
		// Of those, two on the same date prove too little.
		for _, pass := range []struct{ shareOfHighest, minHits float64 }{{0.4, 3}, {0, 2}} {
			excess := excessOver(values, runningMedian(values, period, baseline.window), deviations)
			days := newPeakDays(g, values, excess, pass.shareOfHighest*slices.Max(excess))
			for p, ok := days.takeBest(pass.minHits); ok; p, ok = days.takeBest(pass.minHits) {
				p.subtract(g, values, excess)
				peaks = append(peaks, p)
			}
		}
	}
	return peaks
}

// excessOver returns how far each value is above its baseline, 0 unless it is a peak.
func excessOver(values, baseline []float64, deviations float64) []float64 {
	var residuals []float64
	for i, v := range values {
		if v != baseline[i] { // a median is often the value itself, which says nothing about the noise
			residuals = appendKnown(residuals, v-baseline[i])
		}
	}
	noise, excess := 0.0, make([]float64, len(values))
	if 2*len(residuals) > len(known(values)) {
		noise = robustDeviation(residuals)
	}
	for i, v := range values {
		if over := v - baseline[i]; over > max(deviations*noise, peakShare*math.Abs(baseline[i])) {
			excess[i] = over
		}
	}
	return excess
}

// A dayState says whether a day of the history has a peak that no calendar explains yet.
type dayState int

const (
	undecided dayState = iota // a gap, or explained
	ordinary
	peaked
)

// peakDays are the days of a history.
type peakDays struct {
	dates  []date
	states []dayState
}

func newPeakDays(g *Grid, values, excess []float64, least float64) *peakDays {
	days := &peakDays{}
	for i, v := range values {
		day, _ := g.dayOf(i)
		if day == len(days.dates) {
			days.dates, days.states = append(days.dates, dateOf(g.Start, day)), append(days.states, undecided)
		}
		if excess[i] > least {
			days.states[day] = peaked
		} else if !math.IsNaN(v) {
			days.states[day] = max(days.states[day], ordinary)
		}
	}
	return days
}

// takeBest returns the key of a calendar that is least likely to fit the latest peaks by chance, and marks its peaks as explained.
func (p *peakDays) takeBest(minHits float64) (best recurringPeak, ok bool) {
	peaks, runs := 0.0, 0.0
	for i, state := range p.states {
		if state == peaked {
			if peaks++; i == 0 || p.states[i-1] != peaked {
				runs++
			}
		}
	}
	if runs < 2 {
		return best, false
	}
	least := 1.0
	for _, c := range calendars() {
		type tally struct{ days, hits, ways float64 } // ways is the logarithm of the binomial coefficient
		tallies, minHits, minShare, tries := make([]tally, c.keys), minHits, minHitShare, float64(c.keys)
		if c.isFree {
			minHits, minShare, tries = 3, minFreeHitShare, tries*maxFreePeriod
		}
		seen := 0.0
		for day, state := range slices.Backward(p.states) {
			if state == peaked {
				seen++
			}
			key := c.key(p.dates[day])
			if key < 0 || state == undecided || tallies[key].days >= 2 && tallies[key].hits == 0 { // or it has stopped
				continue
			}
			t := &tallies[key]
			if t.days++; state != peaked {
				t.ways += math.Log(t.days / (t.days - t.hits))
				continue
			}
			t.hits++
			t.ways += math.Log(t.days / t.hits)
			// The other peaks tell how often a day has one by chance: in the whole history, and since this day, for peaks cluster.
			share := max(max(runs-t.hits, 1)*peaks/runs/float64(len(p.states)), (seen-t.hits)/float64(len(p.states)-day))
			chance := t.ways + t.hits*math.Log(share)
			isRegular := t.hits >= minHits && t.hits >= minShare*t.days && (t.hits > 2 || t.hits == t.days)
			if isRegular && chance+math.Log(tries) < math.Log(maxChance) && chance < least-roundingError {
				least, best, ok = chance, recurringPeak{calendar: c, key: key}, true
			}
		}
	}
	for day, state := range p.states {
		if ok && state == peaked && best.calendar.key(p.dates[day]) == best.key {
			best.days, p.states[day] = append(best.days, day), undecided
		}
	}
	return best, ok
}

// subtract moves the excess of the peak's days from the values to the peak.
func (p *recurringPeak) subtract(g *Grid, values, excess []float64) {
	p.heights, p.shape = make([]float64, len(p.days)), make([]float64, Day/g.Step)
	for i := range values {
		day, phase := g.dayOf(i)
		if k, ok := slices.BinarySearch(p.days, day); ok && excess[i] > 0 {
			values[i] -= excess[i]
			if p.heights[k] = max(p.heights[k], excess[i]); k >= len(p.days)-2 { // the last day may be incomplete
				p.shape[phase] = max(p.shape[phase], excess[i])
			}
		}
	}
	top := slices.Max(p.shape)
	for phase := range p.shape {
		p.shape[phase] /= top
	}
}

// heightOn returns the height of the peak on a later day, and half the width of its interval. It follows a line through the latest
// heights (Theil and Sen), but does not count on the peak to shrink.
func (p *recurringPeak) heightOn(day int) (height, width float64) {
	const latest = 12
	from := max(len(p.days)-latest, 0)
	days, heights := p.days[from:], p.heights[from:]
	var slopes, moved []float64
	for i := range days {
		for k := range i {
			slopes = append(slopes, (heights[i]-heights[k])/float64(days[i]-days[k]))
		}
	}
	slope := max(statistics.Median(slopes), 0)
	if len(days) < 3 {
		slope = 0
	}
	for i, h := range heights {
		moved = append(moved, h+slope*float64(day-days[i]))
	}
	height = statistics.Median(moved)
	// Student's factor for two or three heights would make the bound useless.
	return height, max(statistics.Student(Confidence, float64(max(len(days)-1, 4)))*statistics.StdDev(moved), slices.Max(moved)-height)
}

// addRecurring adds the peaks on their days. A weekly one adds to a monthly one, but two others on one day are rather the same peak, as on
// the 28th and two days before the end of June.
func (f *Forecast) addRecurring(peaks []recurringPeak) {
	g := f.History
	for _, p := range peaks {
		if !slices.Contains(f.Recurring, p.calendar.name) {
			f.Recurring = append(f.Recurring, p.calendar.name)
		}
	}
	for i := range f.Values {
		var added struct{ value, low, high float64 }
		for _, p := range peaks {
			day, phase := g.dayOf(len(g.Values) + i)
			if p.shape[phase] == 0 || p.calendar.key(dateOf(g.Start, day)) != p.key {
				continue
			}
			height, width := p.heightOn(day)
			value, low, high := p.shape[phase]*height, p.shape[phase]*max(height-width, 0), p.shape[phase]*(height+width)
			if p.calendar.name == weekly {
				f.Values[i], f.Low[i], f.High[i] = f.Values[i]+value, f.Low[i]+low, f.High[i]+high
			} else {
				added.value, added.low, added.high = max(added.value, value), max(added.low, low), max(added.high, high)
			}
		}
		f.Values[i], f.Low[i], f.High[i] = f.Values[i]+added.value, f.Low[i]+added.low, f.High[i]+added.high
	}
}
