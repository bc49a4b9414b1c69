package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

const (
	maxUnfoldedBenchmarks = 3 // if nothing else sums up the results
	maxOverlay            = 6 // curves in one chart, which is the number of distinguishable colours
)

// benchmarkSection has a fold for each benchmark, with the first MaxCases cases.
func (m *Model) benchmarkSection() document.Section {
	subsystems, benchmarks := m.subsystemTables(), 0
	for _, f := range subsystems {
		benchmarks += len(f.Benchmarks)
	}
	listed, _, _ := m.splitBaselines()
	hasSummary := len(listed)+len(m.Scaling)+len(m.Accounts) > 0
	isOpen := !hasSummary && (m.isPlain() || benchmarks <= maxUnfoldedBenchmarks)

	all, room := document.Section{Title: "Benchmarks", ID: "benchmarks"}, MaxCases
	for _, f := range subsystems {
		section := document.Section{Title: f.Title, ID: f.Name}
		for _, x := range f.Benchmarks {
			x.Cases = x.Cases[:min(len(x.Cases), room)]
			room -= len(x.Cases)
			if len(x.Cases) > 0 {
				section.Blocks = append(section.Blocks, m.benchmarkFold(&x, isOpen))
			}
		}
		all.Blocks = append(all.Blocks, section)
	}
	return all
}

func (m *Model) benchmarkFold(x *Benchmark, isOpen bool) document.Fold {
	summary := foldTitle(cmp.Or(x.Name, "Results"), "")
	if x.Name != "" {
		summary = foldTitle(x.Name, shortPackage(x.Package))
	}
	var blocks []document.Block
	// The first screen has the first study.
	if i := slices.IndexFunc(m.Scaling, func(s scalingStudy) bool { return s.Benchmark == x.Name }); i > 0 {
		blocks = append(blocks, m.Scaling[i].plot())
	}
	if x.Common != "" {
		blocks = append(blocks, document.Text{{Text: "All with ", Tone: document.Soft}, {Text: x.Common, Style: document.Code}})
	}
	blocks = append(blocks, overlayChart(x))
	for _, table := range tablesOf(x) {
		blocks = append(blocks, table)
	}
	cases := document.Section{Title: "Each case in detail"}
	for i := range x.Cases {
		cases.Blocks = append(cases.Blocks, caseFold(&x.Cases[i]))
	}
	return document.Fold{Summary: markModel(summary, x.Cases[0].Name), Blocks: append(blocks, cases), IsOpen: isOpen}
}

// markModel adds a warning to a title if its case is simulated.
func markModel(title document.Text, name string) document.Text {
	if !isModel(name) {
		return title
	}
	return append(title, document.Span{Text: " (model)", Style: document.Strong, Tone: document.Open})
}

// A namedCurve is a line of a chart of the kind document.LatencyCurves.
type namedCurve struct {
	Name  string `json:"name"`
	Curve *Curve `json:"curve"`
}

// overlayChart compares the latencies of the first cases of a benchmark.
func overlayChart(x *Benchmark) document.Chart {
	var curves []namedCurve
	for _, c := range x.Cases {
		if c.Evidence != nil && c.Evidence.Curve != nil && len(curves) < maxOverlay {
			curves = append(curves, namedCurve{c.Label, c.Evidence.Curve})
		}
	}
	if len(curves) == 0 {
		return document.Chart{}
	}
	title := "Latency by percentile"
	if len(curves) < len(x.Cases) {
		title += fmt.Sprintf(", the first %d of %d cases", len(curves), len(x.Cases))
	}
	return newChart(title, document.LatencyCurves, curves)
}

func newChart(title string, kind document.ChartKind, data any) document.Chart {
	text, _ := json.Marshal(data) // it cannot fail: latencies are finite, and artifact.Floats encodes NaN
	return document.Chart{Title: title, Kind: kind, Data: text}
}

// caseFold has all that is known about a case, and the command that reproduces it.
func caseFold(c *Case) document.Fold {
	numbers := &document.Table{Caption: "All numbers", Columns: append(document.Left("quantity"), document.Right("median", "95 % interval", "n")...)}
	for _, q := range c.Quantities {
		row := []document.Cell{{Text: document.Say(quantityTitle(q.Unit)), Tooltip: q.Unit}, formatNumber(q.Median, q.Unit).cell()}
		numbers.Add(append(row, document.Cells(q.intervalEnds(), fmt.Sprint(q.N))...)...)
	}
	fold := document.Fold{Summary: document.Say(c.Label), ID: c.ID, IsPageOnly: true, Blocks: []document.Block{document.Listing{Language: "sh", Text: c.Command}}}
	tables := document.Grid{numbers}
	source := fmt.Sprintf("%s in %s: %s", textfmt.Plural(c.Operations, "operation"), textfmt.Plural(c.Samples, "sample"), strings.Join(c.Lines, ", "))
	if e := c.Evidence; e != nil {
		fold.Summary = append(fold.Summary, document.Span{Text: " (charts)", Tone: document.Soft})
		fold.Blocks = append(fold.Blocks, e.charts()...)
		tables = append(tables, resourceTable(e.Resources))
		if len(e.Profiles) > 0 {
			source += "; profiles: " + strings.Join(e.Profiles, ", ")
		}
	}
	fold.Blocks = append(fold.Blocks, tables, document.Toned(document.Soft, source))
	return fold
}

// charts returns the charts of a case, behind a sentence on their samples.
func (e *Evidence) charts() []document.Block {
	about := fmt.Sprintf("Percentiles cover all samples; the charts over time show %s, seed %d", e.Sample, e.Seed)
	if e.Commit != "" {
		about += fmt.Sprintf(", commit %.12s", e.Commit)
	}
	var grid document.Grid
	if e.Curve != nil {
		grid = append(grid, newChart("Latency by percentile", document.LatencyCurves, []namedCurve{{"all samples", e.Curve}}))
	}
	if e.Heat != nil {
		grid = append(grid, newChart("Latency over time", document.HeatMap, e.Heat))
	}
	for _, panel := range e.Series {
		grid = append(grid, newChart(panel.Title, document.TimeSeries, panel))
	}
	return []document.Block{document.Toned(document.Soft, about+"."), grid}
}

func resourceTable(meters []Meter) *document.Table {
	table := &document.Table{Caption: "Resources of the measured part", Columns: append(document.Left("meter"), document.Right("total", "per op", "highest")...)}
	for _, x := range meters {
		table.Add(document.Cell{Text: document.Say(x.Name), Tooltip: x.From}, optionalCell(x.Total, x.Unit), optionalCell(x.PerOp, x.Unit), optionalCell(x.Peak, x.Unit))
	}
	return table
}
