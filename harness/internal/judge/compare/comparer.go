package compare

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A comparer compares the benchmarks that two files share.
type comparer struct {
	files         [2]*results.Table // as they were read
	before, after *results.Table
	batches       loadBatches
	options       Options
	otherMachine  bool
	hasRules      bool // options has thresholds
	units         map[string]unitFacts
	compared      []threshold.Quantity // for the check of the thresholds; empty without any
}

// unitFacts has what the files declare about a unit, or else what its name implies.
type unitFacts struct {
	better    int
	exact     bool
	threshold float64 // the default
}

// facts returns the facts of a unit. The declaration of the new file wins.
func (j *comparer) facts(unit string) unitFacts {
	f, ok := j.units[unit]
	if !ok {
		f = unitFacts{j.before.Better(unit), j.before.Exact(unit) || j.after.Exact(unit), defaultThreshold(unit)}
		if j.after.Declares(unit) {
			f.better = j.after.Better(unit)
		}
		j.units[unit] = f
	}
	return f
}

// compareBenchmark returns a row for each unit that both versions of a benchmark have.
func (j *comparer) compareBenchmark(was, is *results.TableRow) (rows []*Row) {
	q := threshold.Quantity{Package: is.Package, Benchmark: is.Name, Processors: is.Procs, Reported: is.Units()}
	a, b := samples{minOperations: was.MinIterations()}, samples{minOperations: is.MinIterations()}
	for _, q.Unit = range is.ComparableUnits() {
		if a.values, b.values = was.Values(q.Unit), is.Values(q.Unit); len(a.values) == 0 || len(b.values) == 0 {
			continue
		}
		f := j.facts(q.Unit)
		r := &Row{Package: q.Package, Benchmark: q.Benchmark, Processors: q.Processors, Unit: q.Unit, Threshold: f.threshold, counter: f.exact || isCounter(q.Unit)}
		r.Better = [...]string{"lower", "", "higher"}[f.better+1]
		if share, ok := j.options.Thresholds.Lookup(q); ok {
			r.Threshold = share
		}
		if j.hasRules {
			j.compared = append(j.compared, q)
		}
		if b.ratio = nil; j.batches.whole[is] != nil {
			b.ratio = new(j.batches.test(a.values, b.values, j.options.Alpha))
			if r.isMedianOfAll() { // one statement, which shares its level with no other
				r.ruledOut = math.Exp(loadBatches{quantities: 1}.test(a.values, b.values, j.options.Alpha).High)
			}
		}
		if r.judge(a, b, f.exact, f.better, j.options.Alpha); b.ratio != nil {
			j.batches.explain(r, *b.ratio, was, is, f.better)
		}
		if j.otherMachine && !isAllocationUnit(r.Unit) && !f.exact {
			r.Verdict, r.Doubt, r.Changed, r.Note, r.NotJudged = verdict.Inconclusive, false, false, otherMachine, otherMachine
		}
		rows = append(rows, r)
	}
	joinRestated(rows)
	return append(rows, j.compareOverload(was, is)...)
}

// lostUnits returns the units of package testing for which only the old version of a benchmark has valid samples. Other units may
// be optional.
func (j *comparer) lostUnits(was, is *results.TableRow) []string {
	return slices.DeleteFunc(slices.Clone(was.Units()), func(unit string) bool {
		asked := isAllocationUnit(unit) || unit == "ns/op" && j.options.FailOn != threshold.FailOnCounters
		return !asked || len(is.Values(unit)) > 0 || len(was.Values(unit)) == 0
	})
}

// joinRestated makes one change of a benchmark's ns/op and MB/s, unless they disagree. Their product is the bytes of an
// operation, so they are separate changes if those differ.
func joinRestated(rows []*Row) {
	const rounding = 0.02 // of the printed values, and of medians of an even number of them
	i := slices.IndexFunc(rows, func(r *Row) bool { return r.Unit == "ns/op" })
	k := slices.IndexFunc(rows, func(r *Row) bool { return r.Unit == "MB/s" })
	if i < 0 || k < 0 {
		return
	}
	time, rate := rows[i], rows[k]
	if time.HasMoved() && time.Verdict == rate.Verdict && time.Doubt == rate.Doubt && math.Abs(time.LogRatio()+rate.LogRatio()) <= rounding {
		time.Restated, rate.restates = rate, true
	}
}
