package forecast

import (
	"math"
	"time"
)

// A history has the values of a grid without gaps, and their running sums.
type history struct {
	values, sums []float64
	isKnown      []bool // it was no gap
}

// periodsOf returns the steps of a day and of a week, or of a year of months, as far as these are cycles of the grid, after 1 for no cycle.
func periodsOf(g *Grid) []int {
	periods := []int{1}
	if p := 12 / max(g.Months, 1); g.Months > 0 && p > 1 && p*g.Months == 12 && 2*p <= len(g.Values) {
		return append(periods, p)
	}
	for _, cycle := range []time.Duration{Day, 7 * Day} {
		if p := int(cycle / g.Step); p > 1 && cycle%g.Step == 0 && 2*p < len(g.Values) {
			periods = append(periods, p)
		}
	}
	return periods
}

// newHistory fills each gap with the value one cycle earlier, or else with the last one. Only the past may be used, or the errors of
// earlier forecasts would be too small.
func newHistory(values []float64, periods []int) *history {
	h := &history{sums: []float64{0}}
	for i, v := range values {
		if h.isKnown = append(h.isKnown, !math.IsNaN(v)); math.IsNaN(v) {
			v = h.values[i-1]
			for _, p := range periods[1:] {
				if i >= 2*p {
					v = h.values[i-p] + h.mean(i, p) - h.mean(i-p, p)
				} else if i >= p {
					v = h.values[i-p]
				}
			}
		}
		h.values, h.sums = append(h.values, v), append(h.sums, h.sums[i]+v)
	}
	return h
}

// mean returns the mean of the n values before an end.
func (h *history) mean(end, n int) float64 { return (h.sums[end] - h.sums[end-n]) / float64(n) }

// A rule predicts the mean of the last cycles at the same phase.
type rule struct {
	period, cycles int
	// drift is the number of cycles over which a trend is measured, 0 for none. It may exceed the history.
	drift int
	// driftsByPhase takes the trend of the same phase instead of that of the cycle's mean.
	driftsByPhase bool
	// persistence is the share of the latest deviation from the rule that remains after each step.
	persistence float64
}

// all is a number of cycles that stands for the whole history.
const all = math.MaxInt32

// rulesOf returns the rules for some periods.
func rulesOf(periods []int) (rules []rule) {
	for _, p := range periods {
		cycles, drifts := []int{1, 3, 7}, []int{0, 1, 4, all}
		if p == 1 {
			cycles, drifts = []int{1, 4, 16}, []int{0, 8, 32, all}
		}
		for _, c := range cycles {
			for _, d := range drifts {
				rules = append(rules, rule{period: p, cycles: c, drift: d})
				if p > 1 {
					rules = append(rules, rule{period: p, cycles: c, drift: d, persistence: 0.9})
				}
				if p > 1 && d > 0 {
					rules = append(rules, rule{period: p, cycles: c, drift: d, driftsByPhase: true})
				}
			}
		}
	}
	return rules
}

// predict fills a forecast from the values before an origin. Without a whole cycle it repeats the last value.
func (r rule) predict(h *history, origin int, forecast []float64) {
	if origin < r.period {
		r = rule{period: 1, cycles: 1}
	}
	deviation := 0.0
	if r.persistence > 0 && origin > r.period {
		deviation = h.values[origin-1] - r.at(h, origin-1, origin-1)
	}
	for i := range forecast {
		deviation *= r.persistence
		forecast[i] = r.at(h, origin, origin+i) + deviation
	}
}

// at predicts one step from the values before an origin, of which there must be a whole cycle.
func (r rule) at(h *history, origin, step int) float64 {
	p := r.period
	latest := step - ((step-origin)/p+1)*p // with the same phase
	cycles, sum := min(r.cycles, origin/p), 0.0
	for c := range cycles {
		sum += h.values[latest-c*p]
	}
	perCycle := 0.0
	if d := min(r.drift, origin/p-1); d > 0 && r.driftsByPhase {
		perCycle = (h.values[latest] - h.values[latest-d*p]) / float64(d)
	} else if d > 0 {
		width := max(d/4, 1) // means at both ends, which one outlier hardly moves
		d -= width - 1
		perCycle = (h.mean(origin, width*p) - h.mean(origin-d*p, width*p)) / float64(d)
	}
	return sum/float64(cycles) + perCycle*(float64((step-latest)/p)+float64(cycles-1)/2)
}
