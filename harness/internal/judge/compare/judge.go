package compare

import (
	"fmt"
	"math"
	"slices"
	"unique"

	"golang.org/x/perf/benchmath"

	"github.com/phantomdb/phantomdb/harness/internal/base/mannwhitney"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// minOperations is the minimum number of operations of a single run for a comparison of allocations: the runtime
// makes a few allocations too.
const minOperations = 100

// suspectChange is the change for the worse that is suspect even if enough samples do not show it to be significant.
const suspectChange = 0.25

// A Side summarizes the samples of one file.
type Side struct {
	Samples int     `json:"samples"`
	Median  float64 `json:"median"`
	// Low and High bound the median at 95 %. They are absent below six samples.
	Low  *float64 `json:"low,omitempty"`
	High *float64 `json:"high,omitempty"`
	// Spread is the interval as benchstat prints it.
	Spread string `json:"-"`
}

// A samples has the values of one side, and the operations of the shortest sample.
type samples struct {
	values        []float64
	minOperations int // number of operations of the shortest sample
	// ratio replaces the test against the other side, if the values are not independent.
	ratio *statistics.Estimate
}

// summarize summarizes the samples under a statistical assumption. It sorts them.
func (s samples) summarize(assume benchmath.Assumption, alpha float64) (Side, *benchmath.Sample) {
	sample := benchmath.NewSample(s.values, &benchmath.Thresholds{CompareAlpha: alpha})
	sum := assume.Summary(sample, 0.95)
	side := Side{Samples: len(s.values), Median: sum.Center, Spread: unique.Make(sum.PctRangeString()).Value()}
	if !math.IsInf(sum.Lo, 0) && !math.IsInf(sum.Hi, 0) {
		side.Low, side.High = new(sum.Lo), new(sum.Hi)
	}
	return side, sample
}

// judge compares the samples of both files, and sets the row's statistics and verdict. better is 1 if higher values of
// the unit are better, -1 if lower ones are, and 0 if that is unknown.
func (r *Row) judge(before, after samples, exact bool, better int, alpha float64) {
	var assume benchmath.Assumption = benchmath.AssumeNothing
	if exact {
		assume = benchmath.AssumeExact
	}
	var a, b *benchmath.Sample
	r.Old, a = before.summarize(assume, alpha)
	r.New, b = after.summarize(assume, alpha)
	test := benchmath.Comparison{Alpha: alpha} // exact values differ with p = 0
	if after.ratio != nil {
		test.P = after.ratio.P
	} else if !exact {
		test.P = mannwhitney.P(a.Values, b.Values)
	}
	r.P, r.Delta = test.P, test.FormatDelta(r.Old.Median, r.New.Median)
	r.Effect = effect(r.Old.Median, r.New.Median)
	significant := test.P <= alpha || isConclusive(r.Unit, before, after)
	switch large := math.Abs(r.LogRatio()) > math.Log1p(r.Threshold); {
	case r.Old.Median == r.New.Median && (significant || exact):
		r.Verdict = verdict.Equivalent
	case significant && !large:
		r.Verdict = verdict.Equivalent
	case significant && better == 0:
		r.Verdict, r.Changed = verdict.Inconclusive, true
		r.Note = fmt.Sprintf("changed in an unknown direction: a line \"Unit %s better=higher\" or better=lower in a file sets the direction", r.Unit)
	case significant && (r.New.Median > r.Old.Median) == (better > 0):
		r.Verdict = verdict.Improve
	case significant:
		r.Verdict = verdict.Regress
	case r.isWithinThreshold():
		r.Verdict = verdict.Equivalent
	default:
		r.Verdict = verdict.Inconclusive
		worse := better != 0 && large && (r.New.Median > r.Old.Median) == (better < 0)
		r.Doubt = worse && math.Abs(r.LogRatio()) > math.Log1p(suspectChange)
		if need := samplesNeeded(alpha); min(r.Old.Samples, r.New.Samples) < need {
			// Allocations hardly vary, so one run shows that they are not much worse.
			if r.Doubt = worse; !isAllocationUnit(r.Unit) {
				r.NotJudged = tooFewSamples
			}
			r.Note = unique.Make(fmt.Sprintf("%s: no difference shows in fewer than %d", formatSampleCounts(r.Old.Samples, r.New.Samples), need)).Value()
		}
	}
}

// formatSampleCounts formats the numbers of samples of both sides, such as "6 and 10 samples" or "6 samples each".
func formatSampleCounts(a, b int) string {
	switch {
	case a != b:
		return fmt.Sprintf("%d and %d samples", a, b)
	case a == 1:
		return "1 sample each"
	}
	return fmt.Sprintf("%d samples each", a)
}

// effect returns the relative difference of two values, nil if it is undefined.
func effect(before, after float64) *float64 {
	e := after/before - 1
	if before == after {
		e = 0
	}
	if math.IsInf(e, 0) || math.IsNaN(e) {
		return nil
	}
	return &e
}

// LogRatio returns the logarithm of new/old, infinity if old is 0.
func (r *Row) LogRatio() float64 {
	if r.Old.Median == r.New.Median {
		return 0
	}
	return math.Log(math.Abs(r.New.Median) / math.Abs(r.Old.Median))
}

// isWithinThreshold reports whether the confidence intervals exclude changes above the threshold.
func (r *Row) isWithinThreshold() bool {
	if r.Old.Low == nil || r.New.Low == nil || *r.Old.Low <= 0 {
		return false
	}
	return *r.New.High / *r.Old.Low <= 1+r.Threshold && *r.New.Low / *r.Old.High >= 1/(1+r.Threshold)
}

// isConclusive reports whether the samples of an allocation counter need no statistics: all are equal, or those of
// each side are much closer to each other than to the other side's. It is false for other units.
func isConclusive(unit string, before, after samples) bool {
	if !isAllocationUnit(unit) || len(before.values) == 1 && before.minOperations < minOperations || len(after.values) == 1 && after.minOperations < minOperations {
		return false
	}
	a, b := slices.Min(before.values), slices.Max(before.values)
	c, d := slices.Min(after.values), slices.Max(after.values)
	if a == b && b == c && c == d {
		return true
	}
	if unit != "allocs/op" && min(len(before.values), len(after.values)) == 1 {
		return false // buffers that grow by doubling make B/op depend on the number of operations
	}
	gap := max(c-b, a-d)
	return gap > 0 && gap >= 3*max(b-a, d-c)
}

// samplesNeeded returns the number of samples per side that the Mann-Whitney test (1947) needs for a significant
// difference.
func samplesNeeded(alpha float64) int {
	orders := 1.0 // of the samples of both sides
	for n := 1; n < 100; n++ {
		orders *= float64(2*n) * float64(2*n-1) / float64(n*n)
		if 2/orders <= alpha {
			return n
		}
	}
	return 100
}
