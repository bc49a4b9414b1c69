package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A TrendPage is the report of a benchmark history.
type TrendPage struct {
	Trend    *history.Trend
	Problems []results.Problem // of the store
	Made     time.Time
}

const (
	maxOpenFindings     = 3  // those that are unfolded
	maxListedBenchmarks = 10 // of a finding; only the page has the others

	trendManual = "https://github.com/phantomdb/phantomdb/blob/main/docs/benchmarking/trend.md"
)

// WriteHTML writes the findings and all series as one page.
func (p *TrendPage) WriteHTML(w io.Writer) error { return p.Document().WriteHTML(w) }

// WriteMarkdown writes the findings for the summary of a CI job.
func (p *TrendPage) WriteMarkdown(w io.Writer) error { return p.Document().WriteMarkdown(w) }

// Document returns the findings and all series for people.
func (p *TrendPage) Document() *document.Document {
	t := p.Trend
	var packages []string
	for _, s := range t.Series {
		packages = append(packages, s.Package)
	}
	v := trendverdict.Of(t, len(p.Problems))
	d := &document.Document{
		Title: "Benchmark trend", Headline: v.Sentence, Detail: v.Cause,
		Tone: cmp.Or(map[trendverdict.Kind]document.Tone{trendverdict.Regressed: document.Bad, trendverdict.OK: document.Good}[v.Kind], document.Open),
		Facts: []string{
			projectOf(packages), fmt.Sprintf("%s from %s to %s", textfmt.Plural(t.Runs, "run"), t.First.Format(time.DateOnly), t.Last.Format(time.DateOnly)),
			fmt.Sprintf("%d series, %d of them long enough to judge", len(t.Series), t.Judged), p.Made.Format(time.DateOnly),
		},
	}
	var unread []Notice
	for _, problem := range p.Problems {
		unread = append(unread, Notice{Kind: "unread", Text: problem.String()})
	}
	findings := trendverdict.Groups(t)
	d.Add(noticeList(unread, document.Open), trendTable(findings))

	var open, others []document.Block
	for _, f := range findings {
		fold := p.findingFold(f)
		if f.IsOpen() {
			fold.IsOpen = len(open) < maxOpenFindings
			open = append(open, fold)
		} else {
			fold.IsPageOnly = true
			others = append(others, fold)
		}
	}
	d.Add(open...)
	d.Add(document.Section{Title: "Other changes", ID: "changes", Blocks: others}, p.seriesSection())
	return d
}

// trendTable has a row for each finding.
func trendTable(findings []trendverdict.Group) *document.Table {
	table := &document.Table{HasCards: true, Columns: slices.Concat(
		document.Left("state"), document.Right("change", "before", "after"), document.Left("metric", "benchmark", "commits", "id"),
	)}
	for _, f := range findings {
		c := f.Lead()
		metric := trendverdict.Metric(c.Unit)
		if c.By != "" {
			metric += " (normalized)"
		}
		row := []document.Cell{{Text: document.Judged(stateTone(c), string(c.State)), Note: c.Reason}}
		row = append(row, document.Cells(formatEffect(c), formatNumber(c.Before, c.Unit).String(), formatNumber(c.After, c.Unit).String(),
			metric, findingSubject(f), c.Good+" to "+c.Bad)...)
		table.Add(append(row, document.Cell{Text: linkTo(f.ID, f.ID)})...)
	}
	return table
}

// findingFold has the chart of a finding, what it affects, and the command that finds its cause.
func (p *TrendPage) findingFold(f trendverdict.Group) document.Fold {
	lead, groups := f.Lead(), f.ByBenchmark()
	commits := fmt.Sprintf("%s has the old level, and %s the new one.", lead.Good, lead.Bad)
	if len(lead.Also) > 0 {
		commits += " Also different from then on: " + strings.Join(lead.Also, ", ") + "."
	}
	var effects document.List
	for _, changes := range groups[:min(len(groups), maxListedBenchmarks)] {
		effects = append(effects, document.Say(benchmarkTitle(&changes[0])+": "+trendverdict.Effects(changes)))
	}
	if n := len(groups) - maxListedBenchmarks; n > 0 {
		effects = append(effects, document.Say("and "+textfmt.Plural(n, "more benchmark")))
	}
	text := document.Stack{document.Say(commits), effects, document.Listing{Label: "find the cause", Language: "sh", Text: f.Command()}}
	if f.IsOpen() {
		text = append(text, document.Text{
			{Text: "If the change is intended: "}, {Text: "trend annotate " + f.ID + " --accept REASON", Style: document.Code},
			{Text: " ("}, {Text: "manual", Link: trendManual}, {Text: ")"},
		})
	}
	chart := p.changePlot(lead)
	chart.Note = "The dashed line is the median before and after the change."
	if by := trendverdict.Normalization(lead.By); by != "" {
		chart.Note += " The values are " + by + "."
	}
	fold := document.Fold{ID: f.ID, Blocks: []document.Block{document.Grid{chart, text}}, Summary: document.Text{
		{Text: string(lead.State), Style: document.Verdict, Tone: stateTone(lead)},
		{Text: " " + trendverdict.Metric(lead.Unit) + " " + formatEffect(lead), Style: document.Strong},
		{Text: " in " + findingSubject(f)}, {Text: " " + lead.Time.Format(time.DateOnly), Tone: document.Soft},
	}}
	if len(f.Changes) > 1 {
		var charts document.Grid
		for _, c := range slices.Concat(groups...) {
			chart := p.changePlot(&c)
			chart.Note = joinKnown("; ", benchmarkTitle(&c), fmt.Sprintf("%s, %s to %s, %s", c.State, c.Good, c.Bad, c.ID), trendverdict.Normalization(c.By))
			charts = append(charts, chart)
		}
		fold.Blocks = append(fold.Blocks, document.Fold{Summary: document.Sayf("All %d changes of this finding", len(f.Changes)), Blocks: []document.Block{charts}, IsPageOnly: true})
	}
	return fold
}

// seriesSection has a chart of each series, by package and benchmark. The series are sorted by these.
func (p *TrendPage) seriesSection() document.Section {
	shown := p.Trend.Series[:min(len(p.Trend.Series), MaxCases)]
	about := "Charts space the runs evenly. Noise is the standard deviation between consecutive runs."
	if len(shown) < len(p.Trend.Series) {
		about += fmt.Sprintf(" The first %d of %d; trend show --all --json has them all.", len(shown), len(p.Trend.Series))
	}
	section := document.Section{Title: "All series", ID: "series"}
	packages := splitBy(shown, func(s *history.Series) string { return s.Package })
	for _, ofPackage := range packages {
		benchmarks := splitBy(ofPackage, func(s *history.Series) string { return s.Benchmark })
		blocks := []document.Block{document.Toned(document.Soft, about)}
		for _, ofBenchmark := range benchmarks {
			var charts document.Grid
			for _, s := range ofBenchmark {
				charts = append(charts, seriesPlot(s))
			}
			blocks = append(blocks, document.Fold{
				Summary: foldTitle(ofBenchmark[0].Benchmark, fmt.Sprint(len(charts), " series")), Blocks: []document.Block{charts}, IsOpen: len(benchmarks) == 1,
			})
		}
		section.Blocks = append(section.Blocks, document.Fold{
			Summary: foldTitle(cmp.Or(shortPackage(ofPackage[0].Package), "benchmarks"), textfmt.Plural(len(benchmarks), "benchmark")),
			Blocks:  blocks, IsOpen: len(packages) == 1, IsPageOnly: true,
		})
	}
	return section
}

// splitBy splits series where their key changes.
func splitBy(series []*history.Series, key func(*history.Series) string) (groups [][]*history.Series) {
	for i, s := range series {
		if i == 0 || key(s) != key(series[i-1]) {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], s)
	}
	return groups
}

func findingSubject(f trendverdict.Group) string {
	if n := len(f.ByBenchmark()) - 1; n > 0 {
		return fmt.Sprintf("%s and %d more", benchmarkTitle(f.Lead()), n)
	}
	return benchmarkTitle(f.Lead())
}

func benchmarkTitle(c *history.Change) string {
	return joinKnown(" ", shortPackage(c.Package), cmp.Or(c.Label, c.Benchmark))
}

func formatEffect(c *history.Change) string {
	return strings.Replace(trendverdict.Effect(c), "-", "−", 1)
}

func stateTone(c *history.Change) document.Tone {
	if c.New() {
		return document.Bad
	}
	switch c.State {
	case trendverdict.StateSuspect, history.StateMachine, history.StateChanged:
		return document.Open
	case history.StateImproved, history.StateDrift:
		return document.Good
	}
	return document.Soft
}
