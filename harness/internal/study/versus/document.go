package versus

import (
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
)

const chartLegend = "A dashed vertical line marks the capacity of a server. The rounds at each rate are interleaved. Transactions start on schedule, " +
	"and their latency counts from the scheduled start. A curve has no point where the server was overloaded, more than 1 % of the transactions " +
	"failed, or fewer than 1000 succeeded."

// Document returns the results with the whole errors of the servers. These can quote rows, so only the terminal may get it.
func (v *Comparison) Document() *document.Document { return v.document(v.table()) }

// PublishedDocument returns the results for a file.
func (v *Comparison) PublishedDocument() *document.Document { return v.document(v.table().published()) }

// document opens with the first wrong result. Without one it opens with the first ratio, unless the comparison has a gap.
func (v *Comparison) document(t table) *document.Document {
	d := &document.Document{Title: "phantom versus, " + time.Now().Format("2006-01-02 15:04 MST"), Status: v.Status()}
	d.Facts = []string{v.Config.Title(), textfmt.Plural(v.Config.Clients, "client"), textfmt.Plural(v.Rounds, "round") + " of " + v.Config.Length.String()}
	lines := slices.Concat(t.Checks, t.Ratios)
	if d.Status == cli.StatusMissing { // a server can be faster because its transactions fail
		lines = slices.Insert(lines, 0, "no verdict: the comparison is incomplete")
	}
	for i, line := range lines {
		switch {
		case i == 0:
			d.Headline = line
		case i < len(t.Checks):
			d.Add(document.Toned(document.Bad, line))
		default:
			d.Add(document.Say(line))
		}
	}
	byServer := func(rows []row) *document.Table {
		table := &document.Table{HasCards: true, Columns: append(document.Left(""), document.Right(t.Servers...)...)}
		for _, r := range rows {
			table.Add(append(document.Cells(r.Name), document.Cells(r.Cells...)...)...)
		}
		return table
	}
	curves, _ := json.Marshal(v.loadChart()) // its rates are finite, and its latencies encode NaN as null
	d.Add(
		document.Chart{Title: "99th percentile over transactions per second", Kind: document.LoadCurves, Data: curves},
		document.Fold{Summary: document.Say("How to read the chart"), Blocks: []document.Block{document.Say(chartLegend)}},
		byServer(t.Figures),
		document.Section{Title: "Servers", Blocks: []document.Block{byServer(t.Facts)}},
	)
	return d
}

// newLoadLine returns the line of a quantile over the rounds at each rate. It has no point where the rounds lack the quantile, or the
// server was overloaded.
func newLoadLine(name string, capacity, q float64, byRate []rounds) livepage.LoadLine {
	l := livepage.LoadLine{Name: name, Capacity: capacity}
	for _, all := range byRate {
		nanos := math.NaN()
		if d, whyNot := all.quantile(q); whyNot == "" && !all.isOverloaded() {
			nanos = float64(d)
		}
		l.Nanos = append(l.Nanos, nanos)
	}
	return l
}

// loadChart returns a line for each server, with its median capacity and its p99 at each rate.
func (v *Comparison) loadChart() *livepage.LoadChart {
	c := &livepage.LoadChart{Rates: v.Rates}
	for _, x := range v.compared {
		c.Lines = append(c.Lines, newLoadLine(x.name, x.medianCapacity(), 0.99, x.runs))
	}
	return c
}
