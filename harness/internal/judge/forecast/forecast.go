package forecast

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Confidence is the share of the values that an interval should contain.
const Confidence = 0.95

// MinValues is the least number of values for a forecast.
const MinValues = 8

// A Forecast continues a grid.
type Forecast struct {
	History *Grid
	// Values, Low and High have an element for each step after the history. The highest of High up to a step also bounds the peak up to there.
	Values, Low, High []float64
	// Outliers are the steps of the history that count as gaps, because they are isolated spikes or outages.
	Outliers []int
	// Shifts are the level shifts of the history. They are no part of the trend, and go on only if ShiftsEvery is set.
	Shifts []Shift
	// ShiftsEvery is the number of steps between the shifts of the forecast, or 0.
	ShiftsEvery float64
	// Recurring says in words when the peaks recur that the forecast repeats.
	Recurring []string
	// Checked is the number of past values that had an interval, of a forecast made only from earlier values. Held were inside it.
	Checked, Held int
	// Error is the sum of the absolute errors of these forecasts over that of the values, and NaN if there were none.
	Error float64
}

// At returns the time of a step of the forecast.
func (f *Forecast) At(i int) time.Time { return f.History.At(len(f.History.Values) + i) }

// MaxHorizon returns the number of steps that a grid supports.
func MaxHorizon(g *Grid) int { return len(g.Values) / 2 }

const (
	// maxOrigins bounds the earlier forecasts.
	maxOrigins = 60
	// A rule's weight is its error, relative to the best one's, to the power of -sharpness.
	sharpness = 8
	// memory is the weight of a forecast's errors relative to those of the next.
	memory = 0.95
)

// A backtest is a forecast from an earlier origin.
type backtest struct {
	origin int
	byRule [][]float64
	mixed  []float64
	// errs has the sum of the absolute errors of each rule on the first scored steps.
	errs   []float64
	scored int
}

// scoreUntil adds the errors on the values before an origin, which must not be earlier than in the last call.
func (b *backtest) scoreUntil(h *history, origin int) {
	for ; b.scored < min(len(b.mixed), origin-b.origin); b.scored++ {
		if step := b.origin + b.scored; h.isKnown[step] {
			for r, forecast := range b.byRule {
				b.errs[r] += math.Abs(forecast[b.scored] - h.values[step])
			}
		}
	}
}

// newBacktest forecasts some steps from an origin, with the weights that the rules have earned in earlier forecasts.
func newBacktest(h *history, rules []rule, past []*backtest, origin, horizon int) *backtest {
	b := &backtest{origin: origin, byRule: make([][]float64, len(rules)), errs: make([]float64, len(rules))}
	for i, r := range rules {
		b.byRule[i] = make([]float64, horizon)
		r.predict(h, origin, b.byRule[i])
	}
	b.mixed = mix(b.byRule, weights(h, past, origin, len(rules)))
	return b
}

// New forecasts some steps, up to MaxHorizon. Values that were never negative stay so.
func New(g *Grid, horizon int) (*Forecast, error) { return newForecast(g, horizon, 1) }

// NewOfTroughs is New for a metric whose low values matter, such as free space: what New does for peaks, it does for troughs.
func NewOfTroughs(g *Grid, horizon int) (*Forecast, error) { return newForecast(g, horizon, -1) }

// newForecast forecasts the peaks of the values times a sign.
func newForecast(g *Grid, horizon int, sign float64) (*Forecast, error) {
	n := len(g.Values)
	if gaps := g.Gaps(); n-gaps < MinValues || 2*gaps > n {
		return nil, fmt.Errorf("%d values and %d gaps: expected at least %d for a forecast, and no more gaps than values", n-gaps, gaps, MinValues)
	}
	if horizon < 1 || horizon > MaxHorizon(g) {
		return nil, fmt.Errorf("a forecast for %s: the history supports one from %s up to %s", g.Format(n+horizon-1), g.Format(n), g.Format(n+MaxHorizon(g)-1))
	}
	periods := periodsOf(g)
	d := decompose(g, periods, sign)
	h, rules := newHistory(d.plain, periods), rulesOf(periods)
	for _, i := range d.outliers {
		h.isKnown[i] = false
	}
	var past []*backtest
	for _, origin := range origins(n, horizon, periods) {
		past = append(past, newBacktest(h, rules, past, origin, horizon))
	}
	f := &Forecast{History: g, Values: slices.Clone(past[len(past)-1].mixed), Outliers: d.outliers, Shifts: d.shifts}
	for i, width := range halfWidths(h, past[1:], periods) {
		f.Low, f.High = append(f.Low, f.Values[i]-width), append(f.High, f.Values[i]+width)
	}
	f.continueShifts()
	block, cycle := 1, periods[min(1, len(periods)-1)]
	if time.Duration(cycle)*g.Step == Day {
		block = cycle
	}
	f.coverPeaks(h, d.spiky, newBacktest(h, rules, past[:len(past)-1], n, (max(horizon, cycle)+block-1)/block*block).mixed, block, cycle)
	f.addRecurring(d.recurring)
	f.check(h, past[1:], periods)
	f.restoreSign(sign)
	return f, nil
}

// restoreSign turns a forecast of negated values back, and keeps values that were never negative so.
func (f *Forecast) restoreSign(sign float64) {
	floor := math.Inf(-1)
	if !slices.ContainsFunc(f.History.Values, func(v float64) bool { return v < 0 }) {
		floor = 0
	}
	for i, v := range f.Values {
		a, b := sign*f.Low[i], sign*f.High[i]
		f.Values[i], f.Low[i], f.High[i] = max(sign*v, floor), max(min(a, b), floor), max(a, b, floor)
	}
	for i := range f.Shifts {
		f.Shifts[i].Size *= sign
	}
}

// Format returns the time of a step: its date, with the time of day if steps are shorter than days.
func (g *Grid) Format(i int) string {
	if g.Step%Day == 0 {
		return g.At(i).Format(time.DateOnly)
	}
	return g.At(i).Format(time.RFC3339)
}

// origins returns the origins of the earlier forecasts, and then that of the real one. They are half a day apart, or as far as it takes
// to cover two horizons, and begin after two cycles.
func origins(n, horizon int, periods []int) (list []int) {
	cycle := periods[min(1, len(periods)-1)]
	first, stride := max(min(2*cycle, n/2), 3), max(cycle/2-1, (2*horizon+maxOrigins-1)/maxOrigins, 1)
	if cycle <= 12 { // days or months
		stride = max((min(3*horizon, n)+maxOrigins-1)/maxOrigins, 1)
	}
	for origin := n; origin >= first && len(list) <= maxOrigins; origin -= stride {
		list = append(list, origin)
	}
	slices.Reverse(list)
	return list
}

// weights returns the weight of each rule, from its errors on the values before an origin.
func weights(h *history, past []*backtest, origin, rules int) []float64 {
	errs, age := make([]float64, rules), 1.0
	for _, b := range slices.Backward(past) {
		b.scoreUntil(h, origin)
		for r, e := range b.errs {
			errs[r] += age * e
		}
		age *= memory
	}
	const tiny = 1e-300 // for a rule without any error
	best := slices.Min(errs)
	for r, e := range errs {
		errs[r] = math.Pow((best+tiny)/(e+tiny), sharpness)
	}
	return errs
}

// mix returns the weighted mean of forecasts.
func mix(forecasts [][]float64, weights []float64) []float64 {
	mixed, total := make([]float64, len(forecasts[0])), 0.0
	for r, forecast := range forecasts {
		total += weights[r]
		for i, v := range forecast {
			mixed[i] += weights[r] * v
		}
	}
	for i := range mixed {
		mixed[i] /= total
	}
	return mixed
}

// check compares the later half of the earlier forecasts, with the intervals that they would have had, with the values.
func (f *Forecast) check(h *history, past []*backtest, periods []int) {
	off, total := 0.0, 0.0
	for k := len(past) / 2; k < len(past)-1; k++ {
		b := past[k]
		for i, width := range halfWidths(h, past[:k+1], periods) {
			if step := b.origin + i; step < len(h.values) && h.isKnown[step] {
				e := math.Abs(b.mixed[i] - h.values[step])
				if f.Checked, off, total = f.Checked+1, off+e, total+math.Abs(h.values[step]); e <= width+roundingError*math.Abs(h.values[step]) {
					f.Held++
				}
			}
		}
	}
	f.Error = off / total
}

const roundingError = 1e-9
