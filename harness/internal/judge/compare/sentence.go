package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// countBenchmarks counts the benchmarks that have a matching row.
//
//go:noinline
func (c *Comparison) countBenchmarks(is func(*Row) bool) int {
	n, last := 0, key{}
	for _, r := range c.Rows { // those of a benchmark are adjacent
		if k := (key{pkg: r.Package, name: r.Benchmark, procs: r.Processors}); is(r) && k != last {
			n, last = n+1, k
		}
	}
	return n
}

// summarize derives the exit status and its sentence from the rows. incomplete says that a run has failed or was cut short.
func (c *Comparison) summarize(failOn threshold.FailOn, incomplete bool) {
	asked := func(r *Row) bool { return r.Better != "" && (r.counter || failOn != threshold.FailOnCounters) }
	count := func(is func(*Row) bool) int { return c.countBenchmarks(func(r *Row) bool { return asked(r) && is(r) }) }
	regresses := func(r *Row) bool { return r.Verdict == verdict.Regress }
	hasVerdict := func(r *Row) bool { return r.Verdict != verdict.Inconclusive }
	regressed, doubtful, open := count(regresses), count(func(r *Row) bool { return r.Doubt }), count(func(r *Row) bool { return !hasVerdict(r) })
	times, judgedTimes := count(func(r *Row) bool { return !r.counter }), count(func(r *Row) bool { return !r.counter && hasVerdict(r) })
	first := slices.IndexFunc(c.Rows, func(r *Row) bool { return asked(r) && r.NotJudged != "" })
	of, missing := "of "+textfmt.Plural(c.countBenchmarks(func(*Row) bool { return true }), "benchmark"), incomplete || len(c.OnlyOld) > 0
	rise, isBounded := c.ruledOut()
	switch c.Status = statusMissing; {
	case regressed > 0:
		c.Status, c.Sentence = statusRegressed, fmt.Sprintf("%d %s regressed", regressed, of)
	case doubtful > 0:
		c.Sentence = fmt.Sprintf("%d %s may have regressed: the samples are too few or too noisy to decide", doubtful, of)
	case first >= 0:
		x := c.Rows[first]
		c.Sentence = fmt.Sprintf("%s of %d %s not judged: %s", x.Unit, count(func(r *Row) bool { return r.NotJudged != "" && r.Unit == x.Unit }), of, x.NotJudged)
	case open+count(hasVerdict) == 0:
		c.Sentence = "nothing could be compared"
	case count(hasVerdict) == 0:
		c.Sentence = "these samples are inconclusive"
	case open > 0 && isBounded:
		c.Status, c.Sentence = 0, fmt.Sprintf("no regression seen: the p50 of all scripts together is at most %.0f %% higher, and %d %s undecided", 100*(rise-1), open, of)
	case times > 0 && judgedTimes == 0: // equal counters must not stand in for them
		c.Sentence = "times not judged: their samples are inconclusive"
	case open > 0:
		c.Status, c.Sentence = 0, fmt.Sprintf("no regression seen, and %d %s undecided", open, of)
	case missing:
		c.Sentence = "no regression seen"
	case failOn == threshold.FailOnCounters:
		c.Status, c.Sentence = 0, "no counter regressed"
	default:
		c.Status, c.Sentence = 0, "nothing regressed"
	}
	for _, clause := range []struct {
		count int
		text  string
	}{
		{c.countBenchmarks(func(r *Row) bool { return !asked(r) && regresses(r) }), "slower, which only warns"},
		{c.countBenchmarks(func(r *Row) bool { return r.Verdict == verdict.Improve }), "improved"},
		{c.countBenchmarks(func(r *Row) bool { return r.Changed }), "changed in a unit without a known direction"},
	} {
		if clause.count > 0 {
			c.Sentence += fmt.Sprintf(", %d %s", clause.count, clause.text)
		}
	}
	if missing {
		c.Status, c.Sentence = cmp.Or(c.Status, statusMissing), c.Sentence+", and results are missing"
	}
}

// maxGateBenchmarks bounds the benchmarks of the gate's command.
const maxGateBenchmarks = 5

// addCaution explains the limits of comparing two files, and gives a command that measures both versions
// alternately.
func (c *Comparison) addCaution(all []*results.TableRow) {
	c.Caution = "Two files are weak evidence for times: they were measured one after the other, and a machine that was busier meanwhile looks like slower code."
	if n := c.countBenchmarks(func(r *Row) bool { return !isAllocationUnit(r.Unit) }); n >= 20 {
		c.Caution += fmt.Sprintf(" Of %d benchmarks, about %d differ by chance alone.", n, (n+10)/20)
	}
	var cases []results.Case
	add := func(pkg, name string) {
		if function, _, _ := strings.Cut(name, "/"); benchtext.IsOfValidate(pkg, function) {
			return // go test does not have it
		}
		one := results.Case{Package: pkg, Name: name}
		for _, have := range cases {
			if have == one {
				return
			}
		}
		if len(cases) < maxGateBenchmarks {
			cases = append(cases, one)
		}
	}
	for _, r := range c.Changes {
		add(r.Package, r.Benchmark)
	}
	if len(cases) == 0 {
		for _, r := range all {
			add(r.Package, r.Name)
		}
	}
	if len(cases) > 0 {
		c.Gate = results.GateOf(cases).String()
	}
}
