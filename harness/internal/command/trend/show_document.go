package trend

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// trendDocument describes the history and its findings, and with all also their changes and every series.
func trendDocument(v trendverdict.Summary, t *history.Trend, all bool) *document.Document {
	when := t.First.Format(time.DateOnly)
	if last := t.Last.Format(time.DateOnly); last != when {
		when = "from " + when + " to " + last
	}
	judged := fmt.Sprintf("%d of them with the %d runs that a change takes to show", t.Judged, history.LeastPoints)
	if t.Judged == 0 {
		judged = fmt.Sprintf("too short for a change, which takes %d runs to show", history.LeastPoints)
	}
	d := &document.Document{Headline: strings.TrimSpace(v.Sentence + " " + v.Cause), Status: trendStatus(v)}
	d.Facts = []string{fmt.Sprintf("%s %s, %d series, %s", textfmt.Plural(t.Runs, "run"), when, len(t.Series), judged)}
	if d.Status == statusRegressed {
		d.Tone = document.Bad
	}
	findings := trendverdict.Groups(t)
	d.Add(findingTable(findings, all))
	for _, f := range findings {
		d.Add(details(f)...)
	}
	if all {
		series := &document.Table{Columns: slices.Concat(document.Right("last", "noise", "runs"), document.Left("trend", "unit", "benchmark"))}
		for _, s := range t.Series {
			series.Add(document.Cells(cli.Human(s.Points[len(s.Points)-1].Value, s.Unit), fmt.Sprintf("%.1f %%", 100*s.Noise), fmt.Sprint(len(s.Points)),
				sparkline(s.Points), s.Unit+normalizedSuffix(s.By), strings.TrimSpace(benchio.ShortPackage(s.Package)+" "+s.Label))...)
		}
		d.Add(series)
	}
	return d
}

var stateTones = map[history.State]document.Tone{
	history.StateDrift: document.Good, history.StateImproved: document.Good,
	trendverdict.StateSuspect: document.Open, history.StateMachine: document.Open, history.StateChanged: document.Open,
	history.StateRecovered: document.Soft, history.StateGone: document.Soft, history.StateAccepted: document.Soft, history.StateFixed: document.Soft,
}

// findingTable has a row for each finding. With all, each change of a finding follows it.
func findingTable(findings []trendverdict.Group, all bool) *document.Table {
	t := &document.Table{Columns: slices.Concat(document.Left("state"), document.Right("change", "before", "after"), document.Left("metric", "commits", "date", "id", "benchmark"))}
	add := func(c *history.Change, indent, id, others string) {
		tone := stateTones[c.State]
		if c.New() {
			tone = document.Bad
		}
		cells := document.Cells(trendverdict.Effect(c), cli.Human(c.Before, c.Unit), cli.Human(c.After, c.Unit),
			trendverdict.Metric(c.Unit)+normalizedSuffix(c.By), c.Good+".."+c.Bad, c.Time.Format(time.DateOnly), id, benchmarkName(c)+others)
		t.Add(slices.Insert(cells, 0, document.Cell{Text: document.Judged(tone, indent+string(c.State))})...)
	}
	for _, f := range findings {
		others := ""
		if n := len(f.ByBenchmark()) - 1; n > 0 {
			others = fmt.Sprintf(" and %d more", n)
		}
		add(f.Lead(), "", f.ID, others)
		for i := 0; all && len(f.Changes) > 1 && i < len(f.Changes); i++ {
			add(&f.Changes[i], "  ", f.Changes[i].ID, "")
		}
	}
	return t
}

// maxListed bounds the benchmarks below the table for one finding.
const maxListed = 5

// details returns the annotation of a finding, or else what an open one affects and the command that finds its cause.
func details(f trendverdict.Group) (blocks []document.Block) {
	lead := f.Lead()
	if lead.Reason != "" {
		return []document.Block{document.Sayf("%s %s: %s", f.ID, lead.State, lead.Reason)}
	}
	if !f.IsOpen() {
		return nil
	}
	groups := f.ByBenchmark()
	for _, changes := range groups[:min(len(groups), maxListed)] {
		blocks = append(blocks, document.Sayf("%s: %s: %s", f.ID, benchmarkName(&changes[0]), trendverdict.Effects(changes)))
	}
	if n := len(groups) - maxListed; n > 0 {
		blocks = append(blocks, document.Sayf("%s: and %s, which --all lists", f.ID, textfmt.Plural(n, "more benchmark")))
	}
	if len(lead.Also) > 0 {
		blocks = append(blocks, document.Sayf("%s: also different from then on: %s", f.ID, strings.Join(lead.Also, ", ")))
	}
	return append(blocks, document.Listing{Label: "find the cause", Language: "sh", Text: f.Command()})
}

func benchmarkName(c *history.Change) string {
	return strings.TrimSpace(benchio.ShortPackage(c.Package) + " " + c.Label)
}

// normalizedSuffix marks values that are divided by the machine's speed.
func normalizedSuffix(by string) string {
	if by == "" {
		return ""
	}
	return " (normalized)"
}

// sparkWidth is the number of runs in a sparkline.
const sparkWidth = 30

// sparkline draws the latest points with one character each.
func sparkline(points []history.Point) string {
	bars := []rune("▁▂▃▄▅▆▇█")
	points = points[max(0, len(points)-sparkWidth):]
	low, high := math.Inf(1), math.Inf(-1)
	for _, p := range points {
		low, high = min(low, p.Value), max(high, p.Value)
	}
	var s strings.Builder
	for _, p := range points {
		i := 0
		if high > low {
			i = int((p.Value - low) / (high - low) * float64(len(bars)-1))
		}
		s.WriteRune(bars[i])
	}
	return s.String()
}
