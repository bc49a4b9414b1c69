package regression

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Instructions is the unit of a twin's instruction count.
const Instructions = "instructions/op"

const (
	// twinNoise is how far the log ratio of a twin's pair may be off, if each count repeats within 0.3 %.
	twinNoise = 0.004
	// maxTwinPairs bounds the pairs of a twin.
	maxTwinPairs = 3
)

// IsTwin reports whether the benchmark runs a fixed list of operations in virtual time, which its name says by the element clock=virtual.
// Its counts repeat, so they need no statistics. Its times are not judged.
func (s *Series) IsTwin() bool {
	return slices.Contains(strings.Split(s.Benchmark, "/"), "clock=virtual")
}

// twinUnits returns the counts of a twin. Exact ones have the threshold of the others: a change of the code may shift a heartbeat.
func (s *Series) twinUnits() (list []unit) {
	all := append([]unit{{Instructions, Counter, 1}, {"virtual-ns/op", Counter, 1}}, judged...)
	if !s.hasUnit("mallocs/op", head) {
		all = append(all, memory...)
	}
	for _, u := range all {
		if u.class.IsCount() && (s.hasUnit(u.name, base) || s.hasUnit(u.name, head)) {
			list = append(list, unit{u.name, Counter, u.resolution})
		}
	}
	return list
}

// judgeTwinCount judges a count of a twin by the log ratios of its pairs. A count takes long, so one pair passes a row that is clearly
// below its threshold. A regression takes two.
func (r *Row) judgeTwinCount(d []float64) {
	low, center, high := slices.Min(d), statistics.Median(d), slices.Max(d)
	r.setEstimate(Estimate{Center: center, Low: low, High: high, P: 1})
	r.Detectable, r.steady, r.screenedEffect = r.Floor, true, center
	below := max(r.logFloor()-twinNoise, 0)
	isClearlyBelow := high <= below || (len(d) >= maxTwinPairs && center <= below)
	isClearlyAbove := len(d) > 1 && low > r.logFloor()
	switch isClear := isClearlyBelow || isClearlyAbove; {
	case !isClear && len(d) < maxTwinPairs:
		r.Verdict, r.Unconfirmed = verdict.Inconclusive, true
	case !isClear && high > r.logFloor() && high-low > 2*twinNoise:
		r.Verdict, r.Unconfirmed = verdict.Unstable, true
		r.Note = fmt.Sprintf("varies by %.1f %% between pairs, which a count in virtual time must not", 100*math.Expm1(high-low))
	case r.exceedsFloor(center):
		r.Verdict, r.Confirmed, r.P = r.direction(center), true, 0
	default:
		r.Verdict = verdict.Equivalent
	}
}

// isTwinSettled reports whether a twin needs no further pair.
func (s *Series) isTwinSettled() bool {
	isOpen := func(r *Row) bool { return r.Verdict == verdict.Inconclusive }
	return len(s.Screen) >= maxTwinPairs || (len(s.Screen) > 0 && !slices.ContainsFunc(s.screen(), isOpen))
}
