package bisectsearch

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

const (
	// firstAlpha is the p-value that confirms a change in the first confirmPairs pairs, the least number that can reach it.
	// Each later test is another chance of a false alarm, and needs laterAlpha. Together they are about the gate's 0.005.
	firstAlpha, laterAlpha = 0.002, 0.0004
	confirmPairs           = 10
	// A counter starts with steadyRuns if it did not vary at the ends, and otherwise with jitteryRuns.
	steadyRuns, jitteryRuns = 2, 3
	// maxRuns bounds the runs of a counter. If more are needed, the commits differ by less than its runs do.
	maxRuns = 50
	// maxTimedPairs bounds the pairs of a time. They confirm 15 % where pairs deviate by 60 %.
	maxTimedPairs = 600
)

// A comparison has the measurements of two commits.
type comparison struct {
	base, head string
	stage      regression.Stage
	// offset is subtracted from each score: the part of a merge that its branches explain.
	offset        float64
	bases, scores []float64
	estimate
}

// extend measures the first pairs of a comparison, or half as many again as it has.
func (s *search) extend(c *comparison) error {
	want := min(max(s.firstPairs(c), (3*len(c.scores)+1)/2), s.maxPairs())
	for n := len(c.scores); n < want; n++ {
		base, head, err := s.measure(c, n)
		if err != nil {
			return err
		}
		c.bases, c.scores = append(c.bases, base), append(c.scores, s.scale.score(base, head)-c.offset)
	}
	c.estimate = estimateScores(c.scores, s.jitter)
	return nil
}

// measure returns pair n of a comparison.
func (s *search) measure(c *comparison, n int) (base, head float64, err error) {
	if s.paired || c.stage == regression.Confirming {
		return s.lab.Pair(c.base, c.head, c.stage, n)
	}
	if base, err = s.lab.Run(c.base, n); err != nil {
		return 0, 0, err
	}
	head, err = s.lab.Run(c.head, n)
	return base, head, err
}

func (s *search) firstPairs(c *comparison) int {
	switch {
	case c.stage == regression.Confirming || c == s.whole:
		return confirmPairs
	case s.paired:
		return regression.MinPairs
	case s.jitter > epsilon:
		return jitteryRuns
	}
	return steadyRuns
}

func (s *search) maxPairs() int {
	if s.Counter {
		return maxRuns
	}
	return maxTimedPairs
}

// exhausted reports whether a comparison may have no more pairs.
func (s *search) exhausted(c *comparison) bool { return len(c.scores) >= s.maxPairs() }

// judge returns the verdict of a comparison that is significant beyond floor, lies within margin, or has all of its pairs.
// It returns "" if the comparison needs more pairs.
func (s *search) judge(c *comparison, floor, margin float64) verdict.Change {
	alpha := laterAlpha
	if len(c.scores) <= confirmPairs {
		alpha = firstAlpha
	}
	switch significant := c.p < alpha && c.exceeds(floor); {
	case len(c.scores) == 0:
		return ""
	case significant && c.center > 0:
		return verdict.Regress
	case significant:
		return verdict.Improve
	case c.within(margin) && !c.exceeds(floor):
		return verdict.Equivalent
	case s.exhausted(c):
		return verdict.Inconclusive
	}
	return ""
}

// compareEnds measures the ends of the whole path, by which it sets the scale, the jitter and the smallest step.
func (s *search) compareEnds() (verdict.Change, error) {
	s.step = math.Log1p(s.Threshold) / 2
	if s.Counter {
		base, head, err := s.measure(s.whole, 0)
		if err != nil {
			return verdict.Inconclusive, err
		}
		if s.scale.level = base; base <= 0 {
			s.scale.level = max(head, smallestValue)
		}
		if err := s.extend(s.whole); err != nil {
			return verdict.Inconclusive, err
		}
		s.fitToJitter()
	}
	for {
		if verdict := s.judge(s.whole, 2*s.step, 2*s.step); verdict != "" {
			return verdict, nil
		}
		if err := s.extend(s.whole); err != nil {
			return verdict.Inconclusive, err
		}
	}
}

// fitToJitter adapts the search of a counter to its variation at the ends.
func (s *search) fitToJitter() {
	s.jitter = statistics.StdDev(s.whole.scores)
	usual := statistics.MedianDeviation(s.whole.scores) // without outliers
	if resolution := s.Resolution / s.scale.level; resolution > 0 {
		s.step = min(s.step, max(resolution, usual))
		// Small differences take many runs to rule out, and are mostly background work.
		s.step = max(s.step, min(resolution, 4*usual))
	}
	// A counter that varies this much includes work that depends on the time of a run, and so drifts with the machine.
	s.paired = s.paired || usual > s.step+epsilon
}

// change describes the comparison of the ends of a span.
func (s *search) change(x *span, c *comparison, why string) Change {
	r := Change{Path: x.path, Merges: x.merges, Why: why, Pairs: len(c.scores), Worse: c.center > 0, score: c.center}
	if len(c.bases) == 0 {
		return r
	}
	r.Base = statistics.Median(c.bases)
	r.Head = s.scale.head(r.Base, c.center)
	effect := func(score float64) regression.Share { return regression.Share(s.scale.head(r.Base, score)/r.Base - 1) }
	r.Effect, r.Low, r.High = effect(c.center), min(effect(c.low), effect(c.high)), max(effect(c.low), effect(c.high))
	if s.whole.center != 0 {
		r.Share = c.center / s.whole.center
	}
	return r
}
