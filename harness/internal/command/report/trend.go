package report

import (
	"cmp"
	_ "embed" // the page
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A TrendPage is the report of a benchmark history.
type TrendPage struct {
	Trend    *history.Trend
	Problems []results.Problem // of the store
	Made     time.Time
}

// A trendView is the input of the HTML template.
type trendView struct{ *TrendPage }

// A trendPackage has the series of a package's benchmarks.
type trendPackage struct {
	Name       string
	Benchmarks []trendBenchmark
}

// A trendBenchmark has a series for each unit and machine.
type trendBenchmark struct {
	Name   string
	Series []*history.Series
}

// maxOpenCharts is the number of open findings that the page shows unfolded.
const maxOpenCharts = 3

// Verdict returns the summary of the page.
func (p trendView) Verdict() Verdict {
	v, state := trendverdict.Of(p.Trend, len(p.Problems)), StateOpen
	switch v.Kind {
	case trendverdict.Regressed:
		state = StateMissed
	case trendverdict.OK:
		state = StateKept
	}
	return Verdict{State: state, Sentence: v.Sentence, Detail: v.Cause}
}

// Project returns the name of the measured project.
func (p trendView) Project() string {
	var packages []string
	for _, s := range p.Trend.Series {
		packages = append(packages, s.Package)
	}
	return Project(packages)
}

// Findings returns the open findings, or all others.
func (p trendView) Findings(areOpen bool) []trendverdict.Group {
	return slices.DeleteFunc(trendverdict.Groups(p.Trend), func(f trendverdict.Group) bool { return f.IsOpen() != areOpen })
}

// Packages groups the shown series, which are sorted by package and benchmark.
func (p trendView) Packages() (list []trendPackage) {
	for _, s := range p.Shown() {
		if name := cmp.Or(shortPackage(s.Package), "benchmarks"); len(list) == 0 || list[len(list)-1].Name != name {
			list = append(list, trendPackage{Name: name})
		}
		last := &list[len(list)-1]
		if n := len(last.Benchmarks); n == 0 || last.Benchmarks[n-1].Name != s.Benchmark {
			last.Benchmarks = append(last.Benchmarks, trendBenchmark{Name: s.Benchmark})
		}
		b := &last.Benchmarks[len(last.Benchmarks)-1]
		b.Series = append(b.Series, s)
	}
	return list
}

// Facts describes the history: its runs and their time span.
func (p trendView) Facts() string {
	t := p.Trend
	return fmt.Sprintf("%s from %s to %s, %d series, %d of them long enough to judge", textfmt.Plural(t.Runs, "run"), t.First.Format(time.DateOnly), t.Last.Format(time.DateOnly),
		len(t.Series), t.Judged)
}

// Shown returns the series that the page draws, up to a limit.
func (p trendView) Shown() []*history.Series {
	return p.Trend.Series[:min(len(p.Trend.Series), MaxCases)]
}

var (
	//go:embed page/trend.html
	trendText string
	trendPage = sync.OnceValue(func() *template.Template {
		return template.Must(template.New("trend").Funcs(template.FuncMap{
			"css": webpage.Style, "sign": verdictSign, "number": NumberOf, "short": shortPackage, "plural": textfmt.Plural,
			"metric": trendverdict.Metric, "normalization": trendverdict.Normalization, "join": strings.Join, "finding": findingViewOf,

			"effect": formatEffect, "share": func(v float64) string { return fmt.Sprintf("%.1f %%", 100*v) }, "day": func(t time.Time) string { return t.Format(time.DateOnly) },
			"mark": stateClass, "last": func(s *history.Series) float64 { return s.Points[len(s.Points)-1].Value },
		}).Parse(trendText))
	})
)

// A findingView is the input of the template of a finding.
type findingView struct {
	trendverdict.Group

	Page       trendView
	IsUnfolded bool
}

func findingViewOf(p trendView, f trendverdict.Group, position int) findingView {
	return findingView{f, p, f.IsOpen() && position < maxOpenCharts}
}

// WriteHTML writes a single self-contained page without scripts.
func (p *TrendPage) WriteHTML(w io.Writer) error {
	if err := trendPage().Execute(w, trendView{p}); err != nil {
		return fmt.Errorf("report: trend: %w", err)
	}
	return nil
}

// WriteMarkdown writes the findings for the summary of a CI job.
func (p *TrendPage) WriteMarkdown(w io.Writer) error {
	var s strings.Builder
	view := trendView{p}
	v := view.Verdict()
	fmt.Fprintf(&s, "## %s %s\n\n%s.\n\n", verdictSign(v.State), v.Sentence, strings.TrimSpace(textfmt.EscapeMarkdown(v.Detail)+" "+view.Facts()))
	for _, one := range p.Problems[:min(len(p.Problems), maxNotices)] {
		fmt.Fprintf(&s, "- %s\n", textfmt.EscapeMarkdown(one.String()))
	}
	if len(p.Problems) > 0 {
		s.WriteByte('\n')
	}
	findings := trendverdict.Groups(p.Trend)
	if len(findings) > 0 {
		s.WriteString("| | change | before | after | metric | benchmark | commits | id |\n|---|--:|--:|--:|---|---|---|---|\n")
	}
	var details strings.Builder
	for i, f := range findings {
		if s.Len()+details.Len() > maxMarkdown {
			fmt.Fprintf(&details, "\n%d more.\n", len(findings)-i)
			break
		}
		writeFindingRow(&s, f)
		if f.IsOpen() {
			writeFindingDetails(&details, f)
		}
	}
	s.WriteString(details.String())
	if _, err := io.WriteString(w, s.String()); err != nil {
		return fmt.Errorf("report: trend: %w", err)
	}
	return nil
}

func writeFindingRow(s *strings.Builder, f trendverdict.Group) {
	c := f.Lead()
	state, metric, name := string(c.State), trendverdict.Metric(c.Unit), benchmarkTitle(c)
	if c.Reason != "" {
		state += ": " + c.Reason
	}
	if c.By != "" {
		metric += " (normalized)"
	}
	if n := len(f.ByBenchmark()) - 1; n > 0 {
		name += fmt.Sprintf(" and %d more", n)
	}
	escape := textfmt.EscapeMarkdown
	fmt.Fprintf(s, "| %s | %s | %s | %s | %s | %s | %s to %s | %s |\n",
		escape(state), formatEffect(c), formatNumber(c.Before, c.Unit), formatNumber(c.After, c.Unit), escape(metric), escape(name), escape(c.Good), escape(c.Bad), escape(f.ID))
}

// writeFindingDetails lists what a finding affects, and the command that finds its cause.
func writeFindingDetails(s *strings.Builder, f trendverdict.Group) {
	const maxListed = 10
	fmt.Fprintf(s, "\n### %s\n\n", textfmt.EscapeMarkdown(f.ID))
	groups := f.ByBenchmark()
	for _, changes := range groups[:min(len(groups), maxListed)] {
		fmt.Fprintf(s, "- %s\n", textfmt.EscapeMarkdown(benchmarkTitle(&changes[0])+": "+trendverdict.Effects(changes)))
	}
	if n := len(groups) - maxListed; n > 0 {
		fmt.Fprintf(s, "- and %s\n", textfmt.Plural(n, "more benchmark"))
	}
	// No text can end an indented block, and a reader copies the command as it is.
	if command := f.Command(); command != "" {
		fmt.Fprintf(s, "\nFind the cause ([manual](https://github.com/phantomdb/phantomdb/blob/main/docs/benchmarking/trend.md)):\n\n    %s\n", strings.NewReplacer("\n", " ", "\r", " ").Replace(command))
	}
}

func benchmarkTitle(c *history.Change) string {
	return strings.TrimSpace(shortPackage(c.Package) + " " + cmp.Or(c.Label, c.Benchmark))
}

func formatEffect(c *history.Change) string {
	return strings.Replace(trendverdict.Effect(c), "-", "−", 1)
}

// stateClass returns the CSS class of a change's state.
func stateClass(c *history.Change) string {
	if c.New() {
		return "v-miss"
	}
	switch c.State {
	case trendverdict.StateSuspect, history.StateMachine, history.StateChanged:
		return "v-missing"
	case history.StateImproved, history.StateDrift:
		return "v-pass"
	}
	return "v-not"
}
