package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A run of phantom load is one sample, which no test can judge. Its file also has the means of consecutive batches, and these take its
// place until both files have enough whole runs.

// loadBatches has what a comparison needs to know about the rows that batches have replaced.
type loadBatches struct {
	whole      map[*results.TableRow]*results.TableRow // the replaced rows, by the new ones
	quantities int                                     // that are tested; they share the significance level (Bonferroni)
}

// useBatches returns copies of two tables, in which the batches of loads replace their results or are left out.
func useBatches(before, after *results.Table, alpha float64) (_, _ *results.Table, b loadBatches) {
	tables, batches := [2]results.Table{*before, *after}, [2]map[key]*results.TableRow{{}, {}}
	runs := map[key]int{} // the fewer of both files
	for i := range tables {
		tables[i].Rows = nil
		for _, r := range []*results.Table{before, after}[i].Rows {
			if name, ok := strings.CutSuffix(r.Name, benchtext.BatchSuffix); ok && r.Package == benchtext.LoadPackage {
				renamed := *r
				renamed.Name = name
				batches[i][keyOf(&renamed)] = &renamed
				continue
			}
			if tables[i].Rows = append(tables[i].Rows, r); r.Package == benchtext.LoadPackage {
				n := len(r.Values("errors/op"))
				runs[keyOf(r)] = min(n, cmp.Or(runs[keyOf(r)], n))
			}
		}
	}
	b.whole = map[*results.TableRow]*results.TableRow{}
	for i := range tables {
		for j, r := range tables[i].Rows {
			if k := keyOf(r); r.Package == benchtext.LoadPackage && batches[0][k] != nil && batches[1][k] != nil && runs[k] < samplesNeeded(alpha) {
				tables[i].Rows[j], b.whole[batches[i][k]] = batches[i][k], r
				b.quantities += i * len(batches[i][k].ComparableUnits())
			}
		}
	}
	return &tables[0], &tables[1], b
}

// resolution replaces smaller values in ratios: a share of errors may be 0.
const resolution = 1e-3

// test estimates the log ratio of two runs from their batches. Its probability allows for the other quantities.
func (b loadBatches) test(before, after []float64, alpha float64) statistics.Estimate {
	logs := func(values []float64) (all []float64) {
		for _, v := range values {
			all = append(all, paired.LogRatio(1, v, resolution))
		}
		return all
	}
	e := statistics.BatchDifference(logs(before), logs(after), 1-alpha/float64(b.quantities))
	e.P = min(e.P*float64(b.quantities), 1)
	return e
}

// suspectFactor returns the change of a whole run beyond which it is suspect, although its batches vary too much to show it, as after one
// long stall.
func suspectFactor(r *Row, rise float64) float64 {
	switch isOfOneScript := strings.Contains(r.Benchmark, "/kind="); {
	case r.Unit == "errors/op" && rise > 0.01: // more than a few chance failures
		return 1.5
	case defaultThreshold(r.Unit) != results.SpeedFloor:
		return 3
	case isOfOneScript && r.Unit != "p50-ns": // one stall moves the mean of a rare script
		return 3
	}
	return 1.5
}

// explain gives a row that was judged by batches its interval, and doubts it if the whole runs say otherwise.
func (b loadBatches) explain(r *Row, e statistics.Estimate, was, is *results.TableRow, better int) {
	before, after := statistics.Median(b.whole[was].Values(r.Unit)), statistics.Median(b.whole[is].Values(r.Unit))
	// The medians of batches are too noisy for the rule of independent samples, unless the batches do not overlap.
	old, fresh := was.Values(r.Unit), is.Values(r.Unit)
	r.Doubt = r.Doubt && (slices.Min(fresh) > slices.Max(old) || slices.Max(fresh) < slices.Min(old))
	switch {
	case before == 0 && after == 0:
		r.Verdict, r.Note = verdict.Equivalent, ""
	case r.Verdict != verdict.Regress && -float64(better)*paired.LogRatio(before, after, resolution) > math.Log(suspectFactor(r, after-before)):
		r.Verdict, r.Doubt = verdict.Inconclusive, true
		r.Old.Median, r.New.Median, r.Effect = before, after, effect(before, after) // most batches may not show it
		r.Note = "the values are those over the whole run, and its batches do not prove the change: use a longer --for"
	case (r.Verdict == verdict.Regress || r.Verdict == verdict.Improve) && r.Old.Median > 0 && r.New.Median > 0:
		r.Note = fmt.Sprintf("%s to %s, by the variation within these two runs", paired.FormatChange(math.Expm1(e.Low)), paired.FormatChange(math.Expm1(e.High)))
	}
}

// isMedianOfAll reports whether a row of a load has the median latency of all its scripts.
func (r *Row) isMedianOfAll() bool {
	return r.Unit == "p50-ns" && !strings.Contains(r.Benchmark, "/kind=")
}

// ruledOut returns the rise of the median latency that the runs of all loads rule out, as a factor. ok says that it is below the change that
// would be suspect. Two runs can seldom show that a time is within its threshold.
func (c *Comparison) ruledOut() (factor float64, ok bool) {
	for _, r := range c.Rows {
		if r.Package != benchtext.LoadPackage && !r.counter { // a load says nothing about other benchmarks
			return 0, false
		}
		if r.isMedianOfAll() {
			if !(r.ruledOut > 0 && r.ruledOut < suspectFactor(r, 0)) {
				return 0, false
			}
			factor = max(factor, r.ruledOut, 1+r.Threshold)
		}
	}
	return factor, factor > 0
}

// compareOverload returns a row if the server kept up with a load in only one of the files. An overloaded run has no figures to compare.
func (j *comparer) compareOverload(was, is *results.TableRow) []*Row {
	overloaded := func(t *results.Table, r *results.TableRow) float64 {
		if len(r.Values("errors/op")) > 0 {
			return 0
		}
		if slices.ContainsFunc(results.SetOf(t).Skips, func(s results.Skip) bool { return s.Of(r.Package, r.Name) && strings.HasPrefix(s.Why, "overloaded") }) {
			return 1
		}
		return math.NaN()
	}
	if is.Package != benchtext.LoadPackage || strings.Contains(is.Name, "/load=") { // the rates of a curve depend on its capacity
		return nil
	}
	a, b := overloaded(j.files[0], was), overloaded(j.files[1], is)
	if a+b != 1 {
		return nil
	}
	r := &Row{Package: is.Package, Benchmark: is.Name, Processors: is.Procs, Unit: "overloaded", Better: "lower"}
	r.judge(samples{values: []float64{a}}, samples{values: []float64{b}}, true, -1, j.options.Alpha)
	r.Note = "the server kept up with this load in only one of the runs"
	return []*Row{r}
}

// addLoadCaution says what a comparison of loads covers.
func (c *Comparison) addLoadCaution(byBatches bool) {
	c.Caution = "The runs were measured one after the other: a machine that was busier meanwhile looks like a slower server."
	if byBatches {
		c.Caution = "The samples are consecutive parts of each run. Their intervals cover the variation within these two runs, not that between runs. " + c.Caution
	}
	c.Gate = program.Line() + " versus SCRIPT old=ADDRESS new=ADDRESS"
}
