package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
)

// maxAdvised is the number of cases of a rule that the page and the Markdown show.
const maxAdvised = 4

func (m *Model) adviceSection(remarks, notes []Notice) document.Section {
	blocks := []document.Block{
		noticeList(remarks, document.Soft),
		document.Fold{Summary: foldTitle(textfmt.Plural(len(notes), "note")+" on the run", ""), Blocks: noticeList(notes, document.Soft)},
	}
	if len(m.Advice) > 0 {
		blocks = append(blocks, document.Toned(document.Soft,
			"Each test changes one parameter: a result other than the expected one refutes the advice. report --verify-advice runs the tests."))
	}
	for i := range m.Advice {
		blocks = append(blocks, m.Advice[i].fold())
	}
	for i := range m.Guide {
		blocks = append(blocks, m.pathFold(&m.Guide[i]))
	}
	return document.Section{Title: "Advice", ID: "advice", Blocks: blocks}
}

// fold has a finding for each of the first cases. Only the first one names the cause and the remedy.
func (b *Bottleneck) fold() document.Fold {
	fold := document.Fold{Summary: foldTitle(b.Title, textfmt.Plural(len(b.Cases), "case"))}
	for i, a := range b.Cases[:min(len(b.Cases), maxAdvised)] {
		f := a.finding()
		if i == 0 {
			f.Summary, f.Next = b.Premise, b.Remedy
		}
		fields := document.Fields{{Label: "case", Value: linkTo(a.Case, a.Name)}}
		fold.Blocks = append(fold.Blocks, append(fields, document.Findings([]finding.Finding{f}, 1)...))
	}
	if n := len(b.Cases) - maxAdvised; n > 0 {
		fold.Blocks = append(fold.Blocks, document.Sayf("And %s, in the JSON report.", textfmt.Plural(n, "more case")))
	}
	return fold
}

// finding puts the typed evidence into words.
func (a *Advised) finding() finding.Finding {
	f := finding.Finding{
		Kind: a.Rule, Evidence: []string{listFacts(a.Evidence)}, Gain: describeChange(a.Gain) + ", at most",
		Test: finding.Test{Command: a.Command, Expect: describeChange(a.Test)},
	}
	if len(a.Against) > 0 {
		f.Evidence = append(f.Evidence, "against it: "+listFacts(a.Against))
	}
	switch o := a.Outcome; {
	case o == nil:
	case o.Pairs == 0:
		f.Test.Expect += "; " + o.Verdict
	default:
		f.Test.Expect += fmt.Sprintf("; measured %v → %v in %s: %s",
			formatNumber(o.From, a.Test.Unit), formatNumber(o.To, a.Test.Unit), textfmt.Plural(o.Pairs, "pair"), o.Verdict)
	}
	return f
}

func listFacts(list []advice.Fact) string {
	var parts []string
	for _, f := range list {
		value := formatNumber(f.Value, f.Unit)
		if f.Unit == "1" {
			value = Number{Digits: threeDigits(f.Value)}
		}
		parts = append(parts, f.Name+" "+value.String())
	}
	return strings.Join(parts, "; ")
}

func describeChange(c advice.Change) string {
	return fmt.Sprintf("%s %v → %v (%s)", unitTitle(c.Unit), formatNumber(c.From, c.Unit), formatNumber(c.To, c.Unit), c.How)
}

// pathFold has a question with the facts, charts and profiles that answer it.
func (m *Model) pathFold(p *Path) document.Fold {
	subject := linkTo(p.Case, p.Name)
	if len(p.Facts) > 0 {
		subject = append(subject, document.Span{Text: ": " + listFacts(p.Facts)})
	}
	steps := &document.Table{Columns: append(document.Left("size"), document.Right("throughput", "speedup", "mean latency")...)}
	for _, x := range p.Steps {
		latency := absent
		if x.Latency != 0 {
			latency = formatNumber(x.Latency, "ns").cell()
		}
		steps.Add(document.Cell{Text: document.Say(x.Size)}, formatNumber(x.Rate, "ops/s").cell(), formatNumber(x.Factor, "1").cell(), latency)
	}
	var charts, profiles document.Grid
	for _, c := range p.Charts {
		panel := m.evidenceOf(p.Case).Series[c.Panel]
		chart := newChart(panel.Title, document.TimeSeries, panel)
		for _, l := range panel.Lines {
			highest := formatNumber(mergeIntervals(l.Values, artifact.Gauge), panel.Unit)
			chart.Instead = append(chart.Instead, document.Sayf("%s, %s: %s up to %v", panel.Title, l.Name, sparkline(l.Values), highest))
		}
		charts = append(charts, chart)
	}
	for _, x := range p.Profiles {
		table := &document.Table{Columns: append(document.Left(x.Title), document.Right("of "+formatNumber(x.Total, "ns").String())...)}
		for _, f := range x.Top {
			table.Add(document.Cell{Text: document.Say(f.Name)}, formatNumber(f.Share, "share").cell())
		}
		profiles = append(profiles, table)
	}
	missing := document.Listing{Label: "There is no profile of this case. This command records one, for report --artifacts", Language: "sh", Text: p.Missing}
	return document.Fold{Summary: markModel(foldTitle(p.Question, ""), p.Name), Blocks: []document.Block{subject, steps, charts, profiles, missing}}
}

// sparks are the characters of a sparkline, the lowest first.
var sparks = []rune("▁▂▃▄▅▆▇█")

// sparkline draws values over time as a line of text, for reports without charts.
func sparkline(values artifact.Floats) string {
	const most = 40
	var s strings.Builder
	group := (len(values) + most - 1) / most
	highest := mergeIntervals(values, artifact.Gauge)
	for part := range slices.Chunk(values, max(group, 1)) {
		v := mergeIntervals(part, artifact.Gauge)
		switch {
		case v != v:
			s.WriteByte(' ')
		case highest <= 0:
			s.WriteRune(sparks[0])
		default:
			s.WriteRune(sparks[int(min(max(v, 0)/highest, 1)*float64(len(sparks)-1)+0.5)])
		}
	}
	return s.String()
}
