package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// MaxCases is the number of cases that the page and the Markdown show. The JSON
// form holds all.
const MaxCases = 3000

// WriteHTML writes the report as one page.
func (m *Model) WriteHTML(w io.Writer) error { return m.Document().WriteHTML(w) }

// WriteMarkdown writes the report for the summary of a job.
func (m *Model) WriteMarkdown(w io.Writer) error { return m.Document().WriteMarkdown(w) }

var stateTones = map[string]document.Tone{StateKept: document.Good, StateOpen: document.Open, StateMissed: document.Bad}

// Document returns the report for people.
func (m *Model) Document() *document.Document {
	d := &document.Document{Title: "Benchmark report", Headline: m.Verdict.Sentence, Detail: m.Verdict.Detail, Facts: m.facts()}
	d.Tone = cmp.Or(stateTones[m.Verdict.State], document.Soft)

	// Problems precede all numbers. Remarks and notes interpret them, and follow.
	var problems, remarks, notes []Notice
	for _, n := range m.Notices {
		switch n.Kind {
		case "bottleneck", "advice", "change":
			remarks = append(remarks, n)
		case "note":
			notes = append(notes, n)
		default:
			problems = append(problems, n)
		}
	}
	d.Add(problemList(problems))
	if m.Cases > MaxCases {
		d.Add(document.Sayf("The tables stop after %d cases; %d more are only in the JSON report.", MaxCases, m.Cases-MaxCases))
	}
	var overview document.Grid
	if len(m.Scaling) > 0 {
		overview = append(overview, m.Scaling[0].plot())
	}
	d.Add(append(overview, m.breakdown()), m.baselineSection(), m.adviceSection(remarks, notes), m.benchmarkSection(), m.machineSection())
	return d
}

// facts says what was measured, and where. It does not count cases: validate counts those that it runs, and one of them can have a
// row for each kind of operation.
func (m *Model) facts() []string {
	list := []string{m.project()}
	if !m.isPlain() {
		list = append(list, strings.Join(m.Modes, ", ")+" mode")
	}
	list = append(list, textfmt.Plural(m.Cases, "row")+", "+textfmt.Plural(m.Samples, "sample"))
	for _, machine := range m.Machines {
		list = append(list, machine.describe())
	}
	for _, commit := range m.Commits {
		list = append(list, "commit "+commit)
	}
	return append(list, m.Made.Format("2 January 2006, 15:04 UTC"))
}

// problemList folds more than two problems, which would push the results off the first screen.
func problemList(problems []Notice) document.Block {
	list := noticeList(problems, document.Open)
	if len(problems) <= 2 {
		return list
	}
	var kinds []string
	for _, n := range problems {
		if !slices.Contains(kinds, n.Kind) {
			kinds = append(kinds, n.Kind)
		}
	}
	return document.Fold{Blocks: list, Summary: document.Text{
		{Text: textfmt.Plural(len(problems), "problem") + " with the measurements:", Style: document.Strong, Tone: document.Open}, {Text: " " + strings.Join(kinds, ", ")},
	}}
}
