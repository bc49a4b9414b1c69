package drift

import (
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A leakRule defines when the growth of a quantity counts as a leak: its trend is significantly above zero, and
// has added both a minimum share and a minimum amount.
type leakRule struct {
	column         string
	share          float64
	amount         float64 // in the column's unit
	includesRecord bool    // includes the harness's own record of the run
}

var leakRules = []leakRule{
	{"rss", 0.05, 16 << 20, true},
	{"heap-live", 0.05, 4 << 20, true},
	{"goroutines", 0.05, 10, false},
	{"disk-used", 0.05, 64 << 20, false},
	{"disk-entries", 0.05, 1000, false},
}

// HeldColumn names the column with the memory that the harness's own record of the run uses. It grows with every
// interval, by some 40 kB if latencies vary widely.
const HeldColumn = "harness-heap"

// driftRules name the columns that can degrade without a leak, and the direction of degradation.
var driftRules = []struct {
	column string
	worse  float64 // +1: a rise, -1: a fall
	share  float64
}{
	{"ops", -1, 0.1},
	{"latency-p99", +1, 0.25},
}

// driftConfidence is the confidence level of a trend, also for autocorrelated intervals. It is high because a false
// alarm costs a person an hour.
const driftConfidence = 0.999

// warmUpShare is the share of a run that is left out of trends. Meanwhile caches fill, the log reaches the size at
// which it is compacted, and the heap reaches its steady size.
const warmUpShare = 1.0 / 3

// minTrendIntervals is the minimum number of intervals for a verdict.
const minTrendIntervals = 30

// Find returns findings for quantities that leak, and for performance that degrades during the run. It ignores the first
// third of the run, and returns nil if fewer than minTrendIntervals remain.
func Find(s *artifact.Series) []artifact.Observation {
	from := int(float64(len(s.Ends)) * warmUpShare)
	ends := s.Ends[from:]
	if len(ends) < minTrendIntervals {
		return nil
	}
	length := ends[len(ends)-1] - ends[0]
	var found []artifact.Observation
	for _, r := range leakRules {
		c, ok := s.Column(r.column)
		if !ok {
			continue
		}
		ys := c.Values[from:]
		if held, ok := s.Column(HeldColumn); ok && r.includesRecord {
			ys = subtract(ys, held.Values[from:])
		}
		t, ok := measure.TheilSen(ends, ys, driftConfidence)
		level := statistics.Median(slices.DeleteFunc(slices.Clone(ys), math.IsNaN))
		if ok && t.Low > 0 && t.Low*length >= max(r.amount, r.share*level) {
			found = append(found, artifact.Observation{Reason: "leak", Text: trendText(c, t, level, length)})
		}
	}
	for _, r := range driftRules {
		c, ok := s.Column(r.column)
		if !ok {
			continue
		}
		ys := perSecond(c, s.Ends)[from:]
		t, ok := measure.TheilSen(ends, ys, driftConfidence)
		level := statistics.Median(slices.DeleteFunc(slices.Clone(ys), math.IsNaN))
		lowerBound := min(t.Low*r.worse, t.High*r.worse) // lower confidence bound of the degradation
		if ok && lowerBound > 0 && lowerBound*length >= r.share*level {
			found = append(found, artifact.Observation{Reason: "drift", Text: trendText(c, t, level, length)})
		}
	}
	return found
}

// subtract returns a minus b, element by element.
func subtract(a, b []float64) []float64 {
	rest := make([]float64, len(a))
	for i := range a {
		rest[i] = a[i] - b[i]
	}
	return rest
}

// perSecond converts a counter to a rate, as the last interval is shorter than the others. It returns other
// columns unchanged.
func perSecond(c artifact.Column, ends []float64) []float64 {
	if c.Kind != artifact.Counter {
		return c.Values
	}
	rates, before := make([]float64, len(c.Values)), 0.0
	for i, v := range c.Values {
		rates[i] = v / (ends[i] - before)
		before = ends[i]
	}
	return rates
}

// trendText describes a trend in a sentence. level is the column's median, and length the observed time in seconds.
func trendText(c artifact.Column, t measure.Trend, level, length float64) string {
	unit := ""
	if c.Unit != "1" {
		unit = " " + c.Unit
	}
	if c.Kind == artifact.Counter {
		unit += "/s"
	}
	return fmt.Sprintf("%s changes by %s%s per hour (%s to %s, %s %% sure, %d intervals, %s s) at a level of %s",
		c.Name, textfmt.Digits(t.Slope*3600, 4), unit, textfmt.Digits(t.Low*3600, 4), textfmt.Digits(t.High*3600, 4),
		textfmt.Digits(100*driftConfidence, 4), t.Points, textfmt.Digits(length, 4), textfmt.Digits(level, 4))
}
