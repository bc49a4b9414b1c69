package forecast

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// minErrors is the least number of past errors from which those of a horizon are estimated.
const minErrors = 4

// halfWidths returns half the width of the interval at each step of the last of some forecasts, from the errors of the others on the
// values before it. An error is taken relative to the level at its origin, and to the usual errors at its horizon and phase.
func halfWidths(h *history, past []*backtest, periods []int) []float64 {
	last, cycle := past[len(past)-1], periods[len(periods)-1]
	level := func(origin int) float64 { return math.Abs(h.mean(origin, min(cycle, origin))) }
	scaleTo := func(origin int) float64 { // a level near zero says nothing about errors
		return min(max(level(last.origin)/max(level(origin), 1e-300), 0.5), 2)
	}
	eachError := func(visit func(horizon, step int, e float64)) {
		for _, b := range past[:len(past)-1] {
			scale := scaleTo(b.origin)
			for i, v := range b.mixed[:min(len(b.mixed), last.origin-b.origin)] {
				if step := b.origin + i; h.isKnown[step] {
					visit(i, step, math.Abs(v-h.values[step])*scale)
				}
			}
		}
	}
	byPhase := make([]float64, periods[min(1, len(periods)-1)])
	eachError(func(_, step int, e float64) { byPhase[step%len(byPhase)] += e })
	byPhase = phaseFactors(byPhase)
	errs := make([][]float64, len(last.mixed))
	eachError(func(i, step int, e float64) { errs[i] = append(errs[i], e/byPhase[step%len(byPhase)]) })
	usual := usualErrors(errs)
	var relative []float64
	for i, list := range errs {
		for _, e := range list {
			relative = append(relative, e/max(usual[i], 1e-300))
		}
	}
	if len(relative) == 0 {
		return usual
	}
	slices.Sort(relative)
	const normalFactor = 2.45 // of the mean absolute error, for a normal distribution: few errors may not show their tail
	factor := max(relative[min(int(Confidence*float64(len(relative)+1)), len(relative)-1)], normalFactor)
	for i := range usual {
		usual[i] *= factor * byPhase[(last.origin+i)%len(byPhase)]
	}
	return usual
}

// phaseFactors returns how large the errors at each phase of a cycle are, relative to all, from their sums: a load varies more at noon than
// at night. The sums are noisy, so they are smoothed over their neighbours and shrunk towards their mean.
func phaseFactors(sums []float64) []float64 {
	const shrinkage = 0.3
	n, mean := len(sums), statistics.Mean(sums)
	factors := slices.Repeat([]float64{1}, n)
	for i := 0; i < n && mean > 0; i++ {
		factors[i] = shrinkage + (1-shrinkage)*(sums[(i+n-1)%n]+2*sums[i]+sums[(i+1)%n])/4/mean
	}
	return factors
}

// usualErrors returns the mean error at each horizon, smoothed over its neighbours. It never falls, and grows in proportion to the
// horizon where there are too few errors, as that of a trend does.
func usualErrors(errs [][]float64) []float64 {
	sums, counts := make([]float64, len(errs)+1), make([]float64, len(errs)+1)
	for i, list := range errs {
		sums[i+1], counts[i+1] = sums[i], counts[i]+float64(len(list))
		for _, e := range list {
			sums[i+1] += e
		}
	}
	usual := make([]float64, len(errs))
	for i := range usual {
		from, to := i-i/3, min(i+i/3+1, len(errs))
		if n := counts[to] - counts[from]; n > 0 {
			usual[i] = (sums[to] - sums[from]) / n
		}
		if i > 0 && len(errs[i]) < minErrors {
			usual[i] = max(usual[i], usual[i-1]*float64(i+1)/float64(i))
		} else if i > 0 {
			usual[i] = max(usual[i], usual[i-1])
		}
	}
	return usual
}
