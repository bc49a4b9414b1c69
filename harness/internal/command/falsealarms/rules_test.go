package falsealarms

import (
	"math"
	"slices"

	"golang.org/x/perf/benchmath"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// span is how many runs a tool has for both versions: what the gate takes at most, 12 pairs and 24 to confirm.
const span = 2 * (12 + 24)

// A comparison has the measurements of an old version and a new one.
type comparison struct {
	runs    []float64       // as they came, span of them
	earlier []float64       // as many from another part of the measurement
	slower  float64         // what the times of the new version are multiplied by
	plan    regression.Plan // with a seed of its own
}

// A rule is a way to say that the new version is slower.
type rule struct {
	name   string
	alarms func(c *comparison) bool
}

var rules = []rule{
	{"the pairs of `phantom gate`: regressed, or may have (status 1 or 3)", func(c *comparison) bool { r := c.gate(); return r.Verdict == verdict.Regress || r.Unconfirmed }},
	{"github-action-benchmark, 200 % (its default)", func(c *comparison) bool { return c.lastRun() > 2 }},
	{"github-action-benchmark, 110 %", func(c *comparison) bool { return c.lastRun() > 1.1 }},
	{"benchstat, any change with p < 0.05", func(c *comparison) bool { return c.benchstat(c.oneAfterTheOther()) > 1 }},
	{"benchstat, more than 5 % with p < 0.05", func(c *comparison) bool { return c.benchstat(c.oneAfterTheOther()) > 1.05 }},
	{"benchstat, old results of minutes ago, any change", func(c *comparison) bool { return c.benchstat(c.withKept()) > 1 }},
	{"benchstat, old results of minutes ago, more than 5 %", func(c *comparison) bool { return c.benchstat(c.withKept()) > 1.05 }},
	{"benchstat, interleaved versions, any change", func(c *comparison) bool { return c.benchstat(c.inTurns()) > 1 }},
	{"benchstat, interleaved versions, more than 5 %", func(c *comparison) bool { return c.benchstat(c.inTurns()) > 1.05 }},
}

// gate measures in pairs, and again what the first ones flag.
func (c *comparison) gate() *regression.Row {
	s := regression.Series{Benchmark: "X"}
	at := 0
	pairs := func(stage regression.Stage, count int) (list []regression.Pair) {
		for i := range count {
			base, head := c.runs[at], c.runs[at+1]
			if c.plan.HeadFirst(stage, i, 0) {
				base, head = head, base
			}
			list = append(list, regression.Pair{Base: regression.Values{"ns/op": base}, Head: regression.Values{"ns/op": head * c.slower}})
			at += 2
		}
		return list
	}
	s.Screen = pairs(regression.Screening, c.plan.Screen)
	row := regression.Judge([]regression.Series{s})[0]
	if row.NeedsConfirmation() {
		s.Confirm = pairs(regression.Confirming, c.plan.Confirm)
		row = regression.Judge([]regression.Series{s})[0]
	}
	return row
}

// lastRun is the ratio by which github-action-benchmark decides (getRatio and findAlerts in src/write.ts): the one result of
// this job over that of the last commit's job. Each is as long as half of all runs.
func (c *comparison) lastRun() float64 {
	return mean(c.runs[span/2:]) * c.slower / mean(c.earlier[:span/2])
}

// samplesEach is what benchstat has of each version; its documentation asks for 10 at least.
const samplesEach = 12

// split makes samples of runs, each a few of them long.
func split(runs []float64) (list []float64) {
	for part := range slices.Chunk(runs, span/(2*samplesEach)) {
		list = append(list, mean(part))
	}
	return list
}

// oneAfterTheOther returns samples of the old version and the new one as go test -count makes them.
func (c *comparison) oneAfterTheOther() (before, after []float64) {
	return split(c.runs[:span/2]), split(c.runs[span/2:])
}

// withKept takes a file of old results, as one has it of a suite that runs for minutes.
func (c *comparison) withKept() (before, after []float64) {
	return split(c.earlier[:span/2]), split(c.runs[span/2:])
}

func (c *comparison) inTurns() (before, after []float64) {
	for i, v := range split(c.runs) {
		if i%2 == 0 {
			before = append(before, v)
		} else {
			after = append(after, v)
		}
	}
	return before, after
}

// benchstat returns the ratio of the medians if they differ significantly, and 1 otherwise.
func (c *comparison) benchstat(before, after []float64) float64 {
	for i := range after {
		after[i] *= c.slower
	}
	thresholds := benchmath.DefaultThresholds
	a, b := benchmath.NewSample(before, &thresholds), benchmath.NewSample(after, &thresholds)
	if benchmath.AssumeNothing.Compare(a, b).P > thresholds.CompareAlpha {
		return 1
	}
	return benchmath.AssumeNothing.Summary(b, 0.95).Center / benchmath.AssumeNothing.Summary(a, 0.95).Center
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / math.Max(1, float64(len(values)))
}
