package tune

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
)

// A sample is the result of one run.
type sample struct {
	Rate         float64
	P99          time.Duration
	Done, Failed int64
	// Statements has the time and count of each statement, by its index in the profile.
	Statements map[int]statementSum
}

type statementSum struct {
	Count int64
	Total time.Duration
}

// mean is in nanoseconds, and above 0. The statement must have run.
func (s statementSum) mean() float64 { return float64(max(s.Total, 1)) / float64(s.Count) }

// A pair has two consecutive runs, without and with a change. The machine's speed drifts, but little within a pair.
type pair struct{ Before, After sample }

// throughputRatio returns the logarithm of the ratio of the throughputs.
func (p pair) throughputRatio() float64 { return paired.LogRatio(p.Before.Rate, p.After.Rate, 1e-3) }

func (p pair) p99Ratio() float64 {
	return paired.LogRatio(float64(p.Before.P99), float64(p.After.P99), 1)
}

// estimateOf returns the mean change of a figure over two or more pairs.
func estimateOf(pairs []pair, logRatio func(pair) float64, confidence float64) paired.Change {
	return paired.Mean(paired.LogRatios(pairs, logRatio), confidence)
}

const (
	// minGain is the least gain in throughput that is worth a change.
	minGain = 0.03
	// Screening takes minScreening to maxScreening pairs. It only has to drop the hopeless changes, so its confidence is low.
	minScreening, maxScreening = 4, 12
	screeningConfidence        = 0.8
	// A confirmation looks at its pairs after firstLook, and then whenever they have doubled. Each look confirms a useless change once
	// in 200 times.
	firstLook, lastLook = 6, 96
	confidence          = 0.99
	// p99Slack is the rise of the p99 latency that counts as noise, whatever its interval.
	p99Slack = 0.1
	// failureSlack is the same for the share of transactions that fail.
	failureSlack = 0.01
)

// screen reports whether a change may gain.
func screen(s *paired.Sequence[pair]) (isPromising bool, err error) {
	if err := s.Extend(2); err != nil {
		return false, err
	}
	if min(s.Pairs[0].throughputRatio(), s.Pairs[1].throughputRatio()) > math.Ln2 {
		return true, nil
	}
	for n := minScreening; n <= maxScreening; n += 2 { // an even number has both orders equally often
		if err := s.Extend(n); err != nil {
			return false, err
		}
		switch gain := estimateOf(s.Pairs, pair.throughputRatio, screeningConfidence); {
		case gain.High < minGain || gain.Mean < 0 && n >= 2*minScreening:
			return deservesPatience(s.Pairs), nil
		case gain.Mean >= minGain && (gain.Low > 0 || n == maxScreening):
			return true, nil
		}
	}
	return deservesPatience(s.Pairs), nil
}

// confirm measures fresh pairs, and returns why they do not confirm a change, or "".
func confirm(s *paired.Sequence[pair]) (objection string, err error) {
	for look := firstLook; ; look *= 2 {
		if err := s.Extend(look); err != nil {
			return "", err
		}
		pairs := s.Pairs
		gain, tail := estimateOf(pairs, pair.throughputRatio, confidence), estimateOf(pairs, pair.p99Ratio, screeningConfidence)
		gains := gain.Low > 0 && gain.Mean >= minGain
		switch before, after := failureShares(pairs); {
		case after > 1.5*before+failureSlack:
			return fmt.Sprintf("%.1f %% of the transactions fail with it, and %.1f %% without", 100*after, 100*before), nil
		case gains && tail.Mean <= p99Slack:
			return "", nil
		case gains && (tail.Low > 0 || look == lastLook):
			return "it raises the p99 latency: " + tail.String(), nil
		case isHopeless(pairs) || look == lastLook:
			return "fresh pairs did not confirm a gain", nil
		}
	}
}

// isHopeless reports whether more pairs are unlikely to confirm a gain. On a noisy machine the mean of a few misses a real one.
func isHopeless(pairs []pair) bool {
	gain, few := estimateOf(pairs, pair.throughputRatio, screeningConfidence), firstLook
	if deservesPatience(pairs) {
		few *= 2
	} else if gain.High < minGain {
		return true
	}
	return gain.Mean < 0 && len(pairs) > few || gain.Mean < minGain && len(pairs) > 2*few
}

// deservesPatience reports whether a change halves the time of some statement, and a gain in throughput is not ruled out. A few pairs show
// the first, where the noise of the whole mix still hides the second.
func deservesPatience(pairs []pair) bool {
	const maxLoss = 0.15 // the interval of a few pairs rules out almost nothing
	if gain := estimateOf(pairs, pair.throughputRatio, confidence); gain.High < minGain || gain.Mean < -maxLoss {
		return false
	}
	statements := map[int]statementSum{} // a rare one is missing from some runs
	for _, p := range pairs {
		maps.Copy(statements, p.Before.Statements)
	}
	for i := range statements {
		ran := slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return p.Before.Statements[i].Count == 0 || p.After.Statements[i].Count == 0 })
		if len(ran) < minScreening {
			continue
		}
		slowdown := estimateOf(ran, func(p pair) float64 { return math.Log(p.After.Statements[i].mean() / p.Before.Statements[i].mean()) }, screeningConfidence)
		if slowdown.Mean <= -0.5 && slowdown.High < 0 {
			return true
		}
	}
	return false
}

// failureShares returns the shares of the transactions that failed on each side.
func failureShares(pairs []pair) (before, after float64) {
	share := func(s sample) float64 {
		return float64(s.Failed) / float64(max(s.Done+s.Failed, 1)) / float64(len(pairs))
	}
	for _, p := range pairs {
		before, after = before+share(p.Before), after+share(p.After)
	}
	return before, after
}

// errBudget is the error of a measurement for which there is no time.
var errBudget = errors.New("the budget has ended")
