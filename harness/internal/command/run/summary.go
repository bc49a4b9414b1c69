package run

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A summaryRow has the medians of a benchmark's valid samples by unit.
type summaryRow struct {
	Package    string             `json:"package"`
	Benchmark  string             `json:"benchmark"`
	Processors int                `json:"processors"`
	Samples    int                `json:"samples"`
	Values     map[string]float64 `json:"values"`
}

// summaryRows returns a row for each benchmark, with its number of samples and the median of each unit.
func summaryRows(set *results.Set) []summaryRow {
	list := []summaryRow{}
	for _, row := range set.Rows() {
		s := summaryRow{row.Package, row.Name, row.Procs, len(row.Samples), map[string]float64{}}
		for _, sample := range row.Samples {
			if sample.Invalid {
				continue // it may be the only one
			}
			for _, v := range sample.Values {
				if _, done := s.Values[v.Unit]; !done {
					s.Values[v.Unit] = statistics.Median(row.Values(v.Unit))
				}
			}
		}
		list = append(list, s)
	}
	return list
}

// A column is a column of the table. It shows the first of its units that a row has.
type column struct {
	head  string
	units []string
}

// columns are the standard columns. The mean of a benchmark without latencies is its time per operation.
var columns = []column{
	{"ops/s", []string{"ops/s"}}, {"mean", []string{"avg-ns", "ns/op"}}, {"p99", []string{"p99-ns"}}, {"max", []string{"max-ns"}},
	{"CPU/op", []string{"cpu-ns/op"}}, {"MB/s", []string{"MB/s"}}, {"B/op", []string{"B/op"}}, {"allocs/op", []string{"allocs/op"}},
}

// maxCustomColumns bounds the columns for units that only these benchmarks have.
const maxCustomColumns = 4

// columnsOf returns the columns that at least one row has, including those for the benchmarks' own units.
func columnsOf(rows []summaryRow) []column {
	var own []string
	has := func(c column) bool {
		return slices.ContainsFunc(rows, func(r summaryRow) bool { _, ok := c.valueIn(r); return ok })
	}
	list := slices.DeleteFunc(slices.Clone(columns), func(c column) bool { return !has(c) })
	for _, row := range rows {
		for _, unit := range slices.Sorted(maps.Keys(row.Values)) {
			standard := slices.ContainsFunc(columns, func(c column) bool { return slices.Contains(c.units, unit) })
			if !standard && !measure.Known(unit) && !slices.Contains(own, unit) {
				own = append(own, unit)
			}
		}
	}
	for _, unit := range own[:min(len(own), maxCustomColumns)] {
		list = append(list, column{unit, []string{unit}})
	}
	return list
}

// valueIn returns the formatted value of a row, or "-" and false if it has none of the column's units.
func (c column) valueIn(row summaryRow) (text string, ok bool) {
	for _, unit := range c.units {
		if v, ok := row.Values[unit]; ok {
			return cli.Human(v, unit), true
		}
	}
	return "-", false
}

// runDocument says how a run has ended, and has the medians of each benchmark, grouped by package.
func runDocument(rows []summaryRow, status int) *document.Document {
	d := &document.Document{Headline: textfmt.Plural(len(rows), "benchmark") + " measured", Status: status}
	switch status {
	case cli.StatusOK:
		d.Tone = document.Soft // nothing is judged yet
	case cli.StatusInterrupted:
		d.Headline = "interrupted; " + d.Headline
	default:
		d.Headline = "the run has failed; " + d.Headline
	}
	list := columnsOf(rows)
	t := &document.Table{Columns: document.Left("benchmark")}
	for _, x := range list {
		t.Columns = append(t.Columns, document.Right(x.head)...)
	}
	failing := slices.ContainsFunc(rows, func(r summaryRow) bool { _, ok := r.Values["errors/op"]; return ok })
	if failing {
		t.Columns = append(t.Columns, document.Right("errors")...)
	}
	pkg := ""
	for _, row := range rows {
		if row.Package != pkg {
			pkg = row.Package
			t.Add(document.Cell{Text: document.Toned(document.Soft, benchio.ShortPackage(pkg))})
		}
		cells := document.Cells("  " + row.Benchmark)
		for _, x := range list {
			text, _ := x.valueIn(row)
			cells = append(cells, document.Cells(text)...)
		}
		if failing {
			cells = append(cells, document.Cell{Text: errorShare(row)})
		}
		t.Add(cells...)
	}
	d.Add(t)
	return d
}

// errorShare formats the share of failed operations.
func errorShare(row summaryRow) document.Text {
	v, ok := row.Values["errors/op"]
	switch {
	case !ok:
		return document.Say("-")
	case v > 0:
		return document.Toned(document.Bad, textfmt.Digits(100*v, 2)+" %")
	}
	return document.Say("0")
}
