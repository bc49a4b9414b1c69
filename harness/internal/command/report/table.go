package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// tablesOf divides the units of a benchmark into tables: throughput and latency, cost per operation, and the rest. It leaves
// out min-ns, p90-ns and redundant units. A benchmark without a name stands for a package, and has all units in their order.
func tablesOf(x *Benchmark) []*document.Table {
	var units [4][]string
	for i := range x.Cases {
		for _, q := range x.Cases[i].Quantities {
			g := unitGroup(q.Unit)
			if x.Name == "" {
				g = otherGroup
			}
			if !slices.Contains(units[g], q.Unit) {
				units[g] = append(units[g], q.Unit)
			}
		}
	}
	if x.Name == "" {
		return splitTables(x, "", units[otherGroup], true)
	}
	slices.SortStableFunc(units[latencyGroup], func(a, b string) int {
		return slices.Index(latencyUnits, a) - slices.Index(latencyUnits, b)
	})
	rest := units[otherGroup]
	// The page lists all quantities with each case; the tables compare only these.
	latencies := slices.DeleteFunc(units[latencyGroup], func(u string) bool { return u == "min-ns" || u == "p90-ns" })
	main := append(units[rateGroup], latencies...)
	if len(main) == 0 || (slices.Contains(rest, "ns/op") && len(latencies) == 0) {
		main = append(main, "ns/op")
	}
	// With a latency distribution, the time per operation is redundant.
	rest = slices.DeleteFunc(rest, func(u string) bool { return u == "ns/op" })
	if costs := &units[costGroup]; slices.Contains(*costs, "mallocs/op") {
		// The same count, with the fraction that allocs/op loses.
		*costs = slices.DeleteFunc(*costs, func(u string) bool { return u == "allocs/op" })
	}
	return slices.Concat(splitTables(x, "Throughput and latency", main, true), splitTables(x, "Cost per operation", units[costGroup], false),
		splitTables(x, "Also measured", rest, false))
}

// maxTableUnits is the number of units that fit the page beside the names of the cases.
const maxTableUnits = 8

// splitTables is newTable for any number of units: it returns as many tables as they need, without empty ones.
func splitTables(x *Benchmark, title string, units []string, isMain bool) (list []*document.Table) {
	count := max(1, (len(units)+maxTableUnits-1)/maxTableUnits)
	for i := range count {
		if table := newTable(x, title, units[i*len(units)/count:(i+1)*len(units)/count], isMain && i == 0); len(table.Rows) > 0 {
			list = append(list, table)
		}
	}
	return list
}

// newTable returns the table of a benchmark for some units. The main table also has the noise, and the ranges of the latencies.
func newTable(x *Benchmark, title string, units []string, isMain bool) *document.Table {
	// A case without any of the units is left out, unless the main table has to say why it has no values.
	cases := slices.DeleteFunc(slices.Clone(x.Cases), func(c Case) bool {
		hasValue := slices.ContainsFunc(c.Quantities, func(q Quantity) bool { return slices.Contains(units, q.Unit) })
		needsReason := isMain && (c.Invalid != "" || len(c.Quantities) == 0)
		return !hasValue && !needsReason
	})
	table := &document.Table{Rows: make([][]document.Cell, len(cases))}
	addColumn := func(column document.Column, cell func(c *Case) document.Cell) {
		table.Columns = append(table.Columns, column)
		for i := range cases {
			table.Rows[i] = append(table.Rows[i], cell(&cases[i]))
		}
	}
	addColumn(document.Column{Title: cmp.Or(title, "case")}, func(c *Case) document.Cell {
		return document.Cell{Text: linkTo(c.ID, c.Label), Note: c.Invalid}
	})
	firstLatency := slices.IndexFunc(units, func(u string) bool { return unitGroup(u) == latencyGroup })
	for i, unit := range units {
		if isMain && i == firstLatency {
			if column, cell := latencyRanges(cases); cell != nil {
				addColumn(column, cell)
			}
		}
		addColumn(unitColumn(x, unit))
	}
	if isMain {
		addColumn(document.Column{Title: "noise", IsNumeric: true, Tooltip: "half of the 95 % interval of the median"},
			func(c *Case) document.Cell { return document.Cell{Text: document.Say(c.noiseText())} })
		addColumn(document.Column{Title: "n", IsNumeric: true}, func(c *Case) document.Cell { return document.Cell{Text: document.Sayf("%d", c.Samples)} })
	}
	return table
}

// unitColumn returns the column of a unit. Rates and times get bars, except in the table of a package, whose benchmarks are not comparable.
func unitColumn(x *Benchmark, unit string) (document.Column, func(c *Case) document.Cell) {
	better, largest := "lower", 0.0
	if measure.HigherIsBetter(unit) {
		better = "higher"
	}
	for i := range x.Cases {
		if q, ok := x.Cases[i].Get(unit); ok {
			better, largest = cmp.Or(q.Better, better), max(largest, q.Median)
		}
	}
	format, hasBars := formatNumber, unitGroup(unit) == rateGroup || unit == "ns/op" || unit == "cpu-ns/op"
	if x.Name == "" {
		format, hasBars = NumberOf, false
	}
	return document.Column{Title: unitTitle(unit), IsNumeric: true, Tooltip: unit + ", " + better + " is better"}, func(c *Case) document.Cell {
		q, ok := c.Get(unit)
		if !ok {
			return absent
		}
		cell := format(q.Median, unit).cell()
		cell.Tooltip = q.intervalText()
		if q.N < c.Samples {
			cell.Note = fmt.Sprintf("n = %d", q.N)
		}
		if hasBars && largest > 0 && len(x.Cases) > 1 {
			cell.Bar = &document.Bar{From: 1 - q.Median/largest, To: 1}
		}
		return cell
	}
}

// intervalText describes the confidence interval in words.
func (q Quantity) intervalText() string {
	if q.Low == nil || q.High == nil {
		return fmt.Sprintf("n = %d", q.N)
	}
	return fmt.Sprintf("%v to %v, n = %d", formatNumber(*q.Low, q.Unit), formatNumber(*q.High, q.Unit), q.N)
}

// intervalEnds formats the ends of the confidence interval.
func (q Quantity) intervalEnds() string {
	switch {
	case q.Low == nil || q.High == nil:
		return "–"
	case *q.Low == *q.High:
		return "no spread"
	}
	return fmt.Sprintf("%v to %v", formatNumber(*q.Low, q.Unit), formatNumber(*q.High, q.Unit))
}

// noiseText describes the relative width of the main quantity's confidence interval.
func (c *Case) noiseText() string {
	q, ok := c.Get("ops/s")
	if !ok {
		q, ok = c.Get("ns/op")
	}
	if s, bounded := q.relativeSpread(); ok && bounded {
		return "±" + textfmt.Digits(100*s, 2) + " %"
	}
	return "–"
}

// latencyRanges returns a column that places p50, p99 and the maximum of each case on a common logarithmic axis. Without latencies
// the function is nil.
func latencyRanges(cases []Case) (document.Column, func(c *Case) document.Cell) {
	get := func(c *Case, units ...string) float64 {
		for _, u := range units {
			if q, ok := c.Get(u); ok && q.Median > 0 {
				return q.Median
			}
		}
		return 0
	}
	low, high := math.Inf(1), 0.0
	for _, c := range cases {
		if p50 := get(&c, "p50-ns"); p50 > 0 {
			low, high = min(low, p50), max(high, get(&c, "max-ns", "p99-ns", "p50-ns"))
		}
	}
	if high <= 0 {
		return document.Column{}, nil
	}
	from := math.Floor(math.Log10(low))
	to := max(math.Ceil(math.Log10(high)), from+1)
	at := func(v float64) float64 { return (math.Log10(v) - from) / (to - from) }
	title := fmt.Sprintf("● p50 │ p99 ━ max; log axis, %v to %v", formatNanoseconds(math.Pow(10, from)), formatNanoseconds(math.Pow(10, to)))
	return document.Column{Title: title, IsPageOnly: true}, func(c *Case) document.Cell {
		p50 := get(c, "p50-ns")
		if p50 == 0 {
			return absent
		}
		bar := &document.Bar{From: at(p50), To: at(get(c, "max-ns", "p99-ns", "p50-ns")), Dots: []float64{at(p50)}}
		if p99 := get(c, "p99-ns"); p99 > 0 {
			bar.Rules = []float64{at(p99)}
		}
		return document.Cell{Bar: bar}
	}
}
