package forecast

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// These constants were chosen on the first half of TestPublicPeaks, and on TestM4Hourly.
const (
	// peakRisk is the probability that the peak exceeds its bound if the tail is exponential. Real tails are heavier.
	peakRisk = 0.01
	// The tail of n values is the highest tailSize√n of them.
	tailSize = 1.4
	// levelWindow is the number of blocks whose median is the level.
	levelWindow = 31
	// steepness says how fast the bound of the peak falls away from the top of a cycle, relative to the forecast.
	steepness = 12
)

// coverPeaks raises the upper bound so that its highest value up to a step bounds the highest real value up to there. Bounds of single
// steps do not: one in forty values exceeds them, and they leave out the spikes.
//
// The bound is the level, plus a bound for the excess of a block's peak over the level. A block is a day, or a step that is no shorter.
// plain is the forecast of the rules, for at least a cycle and in whole blocks.
func (f *Forecast) coverPeaks(h *history, spiky, plain []float64, block, cycle int) {
	skipped := len(spiky) % block
	spiky = spiky[skipped:]
	levels := levelsOf(slices.Concat(h.values[skipped:], plain), block)
	var excess []float64
	for from := 0; from < len(spiky); from += block {
		var over []float64
		for i := from; i < from+block; i++ {
			over = appendKnown(over, spiky[i]-levels[i])
		}
		if len(over) > 0 {
			excess = append(excess, slices.Max(over))
		}
	}
	slices.Sort(excess)
	levels = levels[len(spiky):]
	swings := make([]float64, len(plain))
	for i, v := range plain {
		swings[i] = v - levels[i]
	}
	for i := range f.High {
		from := max(min(i-cycle/2, len(plain)-cycle), 0)
		top := slices.Max(swings[from : from+cycle])
		peak := max(highestOf(excess, i/block+1), top+f.likelyRise(i+1))
		f.High[i] = max(f.High[i], f.Values[i]-swings[i]+peak-steepness*(top-swings[i]))
	}
}

// levelsOf returns the level at each step of some whole blocks: the running median of their means, with its trend within each block.
func levelsOf(values []float64, block int) (levels []float64) {
	var means []float64
	for chunk := range slices.Chunk(values, block) {
		means = append(means, statistics.Mean(chunk))
	}
	slope := statistics.Median(differences(means, 1)) / float64(block)
	for _, level := range runningMedian(means, 1, levelWindow) {
		for i := range block {
			levels = append(levels, level+slope*(float64(i)-float64(block-1)/2))
		}
	}
	return levels
}

// likelyRise returns the highest shift that may recur within some steps. A single shift is taken for a single event.
func (f *Forecast) likelyRise(steps int) (rise float64) {
	if len(f.Shifts) < 2 || f.ShiftsEvery > 0 || float64(steps*len(f.Shifts)) < peakRisk*float64(len(f.History.Values)) {
		return 0
	}
	for _, s := range f.Shifts {
		rise = max(rise, s.Size)
	}
	return rise
}

// highestOf returns a bound for the highest of some further values, from a sorted sample. Beyond the sample it takes the peaks over a
// threshold for exponential (Davison and Smith 1990), with the predictive distribution that allows for their small number.
func highestOf(sorted []float64, further int) float64 {
	n := len(sorted)
	if n < 2 {
		return math.Inf(-1)
	}
	// The sample is expected to have rank values above the bound.
	rank := peakRisk / float64(further) * float64(n+1)
	k := min(max(int(tailSize*math.Sqrt(float64(n))), 3), n-1)
	if rank > float64(k) {
		return sorted[n-int(rank)]
	}
	threshold := sorted[n-1-k]
	bound := threshold + float64(k)*(statistics.Mean(sorted[n-k:])-threshold)*(math.Pow(float64(k+1)/rank, 1/float64(k))-1)
	if rank < 1 {
		return max(bound, sorted[n-1])
	}
	return bound
}
