package regression

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// adjustedMedians returns typical values of both sides, without the variation of the machine between pairs. These are the
// adjusted means of a randomized block design, with medians. effect is the logarithm of their ratio. The medians of all runs
// of each side could contradict it if the speed of the machine changes within a few pairs. If no pair has the unit on both
// sides, it returns the plain medians. An adjusted value within the resolution becomes 0.
func (u unit) adjustedMedians(pairs []Pair, effect float64) (ofBase, ofHead float64) {
	var middles []float64 // of the pairs, as logarithms
	for _, p := range pairs {
		b, inBase := p.Base[u.name]
		h, inHead := p.Head[u.name]
		if inBase && inHead {
			middles = append(middles, (math.Log(max(b, u.resolution))+math.Log(max(h, u.resolution)))/2)
		}
	}
	ofBase, ofHead = u.median(pairs, base), u.median(pairs, head)
	if len(middles) == 0 {
		return ofBase, ofHead
	}
	middle := statistics.Median(middles)
	level := func(log, median float64) float64 {
		v := math.Exp(log)
		switch {
		case v <= u.resolution*(1+1e-9):
			return 0 // below the resolution
		case math.Abs(v-median) < 1e-9*median: // 1000, and not 999.9999999999998
			return median
		}
		return v
	}
	return level(middle-effect/2, ofBase), level(middle+effect/2, ofHead)
}

// median returns the median of one side, 0 if it does not have the unit.
func (u unit) median(pairs []Pair, side func(Pair) Values) float64 {
	var list []float64
	for _, p := range pairs {
		if v, ok := side(p)[u.name]; ok {
			list = append(list, v)
		}
	}
	if len(list) == 0 {
		return 0
	}
	return results.Summarize(list).Median
}

// Change formats the relative change from Base to Head, such as "+5.0 %". It returns "from 0" if only Base is 0.
func (r *Row) Change() string { return formatChange(r.Base, r.Head, r.Effect) }

// formatChange formats an effect in percent. It returns "from 0" if only the base is 0, and -100 % if only the head
// is.
func formatChange(ofBase, ofHead float64, effect Share) string {
	switch {
	case ofBase == 0 && ofHead > 0:
		return "from 0"
	case ofHead == 0 && ofBase > 0:
		return Share(-1).String()
	}
	return effect.String()
}
