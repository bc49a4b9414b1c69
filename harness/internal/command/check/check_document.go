package check

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// checkDocument describes the baselines that are not met, and then the others, which release notes omit.
func checkDocument(findings []baseline.Outcome, status int, sentence string) *document.Document {
	var unmet, others []baseline.Outcome
	var order []verdict.Limit
	var reasons document.List
	count := map[verdict.Limit]int{}
	for _, f := range findings {
		if count[f.Verdict] == 0 {
			order = append(order, f.Verdict)
		}
		count[f.Verdict]++
		if f.Verdict == verdict.Pass || f.Verdict == verdict.NotApplicable {
			others = append(others, f)
			continue
		}
		unmet = append(unmet, f)
		reasons = append(reasons, append(document.Named(f.Entry.Name), document.Span{Text: ": " + f.Entry.Reason}))
	}
	var counts []string
	for _, v := range order {
		counts = append(counts, fmt.Sprintf("%d %s", count[v], v))
	}
	passed := fmt.Sprintf("%d of %s passed", count[verdict.Pass], textfmt.Plural(len(findings)-count[verdict.NotApplicable], "check"))
	d := &document.Document{Title: "Baselines", Headline: sentence, Status: status, Facts: []string{passed, strings.Join(counts, ", ")}}
	d.Add(outcomeBlocks(unmet)...)
	d.Add(document.Fold{Summary: document.Say("the reasons for these baselines"), Blocks: []document.Block{reasons}})
	d.Add(document.Fold{Summary: document.Say("met or not applicable"), IsOpen: true, IsPageOnly: true, Blocks: outcomeBlocks(others)})
	if n := countSmallSamples(findings); n > 0 {
		d.Add(document.Sayf("%s on fewer than %d samples: without an interval, so by the median alone", textfmt.Plural(n, "verdict"), results.MinSamples))
	}
	return d
}

// outcomeBlocks returns a table of findings, and their notes.
func outcomeBlocks(findings []baseline.Outcome) []document.Block {
	t := &document.Table{Columns: slices.Concat(document.Left("verdict", "baseline"), document.Right("measured", "expected", "margin", "n"), document.Left("benchmark"))}
	blocks := []document.Block{t}
	for _, f := range findings {
		names := []document.Cell{{Text: document.Judged(f.Verdict.Tone(), string(f.Verdict))}, {Text: document.Named(f.Entry.Name)}}
		if f.Verdict == verdict.KnownMiss {
			names[0].Note = "within its known bound " + f.Entry.Known.Text
		}
		figures := document.Cells(formatMeasured(f), f.Entry.Expected(), formatMargin(f), formatSampleCount(f))
		t.Add(slices.Concat(names, figures, []document.Cell{{Text: document.Named(f.Row)}})...)
		if f.Note != "" && f.Verdict != verdict.NotApplicable {
			blocks = append(blocks, document.Sayf("%s: %s", f.Entry.Name, f.Note))
		}
	}
	return blocks
}

// formatMeasured formats the median with its interval.
func formatMeasured(f baseline.Outcome) string {
	s, unit := f.Summary, f.Entry.Unit
	if f.Entry.Kind == baseline.Scaling {
		unit = "" // a ratio
	}
	switch {
	case s.N == 0:
		return "-"
	case !s.Bounded() || s.Low == s.High:
		return cli.Human(s.Median, unit)
	}
	return fmt.Sprintf("%s [%s, %s]", cli.Human(s.Median, unit), cli.Human(s.Low, unit), cli.Human(s.High, unit))
}

// countSmallSamples counts the verdicts that are based on too few samples for an interval. Exact counters do not
// need one.
func countSmallSamples(findings []baseline.Outcome) (n int) {
	for _, f := range findings {
		exact := f.Entry.Kind == baseline.Band && f.Entry.Allow == 0
		if f.Summary.N > 0 && f.Summary.N < results.MinSamples && !exact {
			n++
		}
	}
	return n
}

// formatSampleCount formats the number of samples of a finding, "-" if there are none.
func formatSampleCount(f baseline.Outcome) string {
	if f.Summary.N == 0 {
		return "-"
	}
	return strconv.Itoa(f.Summary.N)
}

// formatMargin formats the finding's margin as a signed percentage, "-" without samples.
func formatMargin(f baseline.Outcome) string {
	if f.Summary.N == 0 {
		return "-"
	}
	return fmt.Sprintf("%+.0f %%", 100*f.Margin)
}
