package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A grid is a table of the cases of one benchmark, for HTML and Markdown.
type grid struct {
	Title   string
	Columns []column
	Rows    []gridRow
	// Axis describes the range glyphs of the rows; empty if there are none. They precede column RangeAt, the first of
	// the latencies.
	Axis    string
	RangeAt int
}

type column struct {
	Unit, Title string
	Better      string // "higher", "lower"
}

type gridRow struct {
	Case  *Case
	Cells []gridCell
	Range *glyph
	Noise string
}

// A gridCell is one number. Bar is its percentage of the largest number in the column, 0 for no bar.
type gridCell struct {
	Number
	Note string // the interval in words
	Few  string // the number of samples with this value, if some lack it
	Bar  float64
}

// A glyph draws p50, p99 and the maximum latency on a common logarithmic axis, in percent of its width.
type glyph struct{ P50, P99, Max float64 }

// grids divides the units of a benchmark into tables: throughput and latency, cost per operation, and the rest. It leaves
// out min-ns, p90-ns and redundant units. A benchmark without a name stands for a package, and gets packageGrids.
func grids(x *Benchmark) []grid {
	if x.Name == "" {
		return packageGrids(x)
	}
	var units [4][]string
	for i := range x.Cases {
		for _, q := range x.Cases[i].Quantities {
			g := unitGroup(q.Unit)
			if !slices.Contains(units[g], q.Unit) {
				units[g] = append(units[g], q.Unit)
			}
		}
	}
	slices.SortStableFunc(units[latencyGroup], func(a, b string) int {
		return slices.Index(latencyUnits, a) - slices.Index(latencyUnits, b)
	})
	rest := units[otherGroup]
	// The page lists all quantities with each case; the tables compare only these.
	latencies := slices.DeleteFunc(units[latencyGroup], func(u string) bool { return u == "min-ns" || u == "p90-ns" })
	main := append(units[rateGroup], latencies...)
	if len(main) == 0 || slices.Contains(rest, "ns/op") && len(latencies) == 0 {
		main = append(main, "ns/op")
	}
	// With a latency distribution, the time per operation is redundant.
	rest = slices.DeleteFunc(rest, func(u string) bool { return u == "ns/op" })
	if costs := &units[costGroup]; slices.Contains(*costs, "mallocs/op") {
		// The same count, with the fraction that allocs/op loses.
		*costs = slices.DeleteFunc(*costs, func(u string) bool { return u == "allocs/op" })
	}
	return slices.Concat(splitGrids(x, "Throughput and latency", main, true), splitGrids(x, "Cost per operation", units[costGroup], false),
		splitGrids(x, "Also measured", rest, false))
}

// maxTableUnits is the number of units that fit the page beside the names of the cases.
const maxTableUnits = 8

// splitGrids is newGrid for any number of units: it returns as many tables as they need, without empty ones.
func splitGrids(x *Benchmark, name string, units []string, first bool) (list []grid) {
	tables := max(1, (len(units)+maxTableUnits-1)/maxTableUnits)
	for i := range tables {
		if g := newGrid(x, name, units[i*len(units)/tables:(i+1)*len(units)/tables], first && i == 0); len(g.Rows) > 0 {
			list, name = append(list, g), ""
		}
	}
	return list
}

// newGrid returns the table of a benchmark for some units. first says that it is the benchmark's main table,
// which also has the noise and the latency ranges.
func newGrid(x *Benchmark, name string, units []string, first bool) grid {
	g := grid{Title: name}
	largest := make([]float64, len(units))
	for i, u := range units {
		better := "lower"
		if measure.HigherIsBetter(u) {
			better = "higher"
		}
		for k := range x.Cases {
			if q, ok := x.Cases[k].Get(u); ok && q.Better != "" {
				better = q.Better
			}
		}
		g.Columns = append(g.Columns, column{u, unitTitle(u), better})
		for k := range x.Cases {
			if q, ok := x.Cases[k].Get(u); ok {
				largest[i] = max(largest[i], q.Median)
			}
		}
	}
	for k := range x.Cases {
		c := &x.Cases[k]
		row := gridRow{Case: c}
		for i, u := range units {
			var one gridCell
			if q, ok := c.Get(u); ok {
				one = gridCell{Number: formatNumber(q.Median, u), Note: q.intervalText()}
				if q.N < c.Samples {
					one.Few = fmt.Sprintf("n = %d", q.N)
				}
				barred := unitGroup(u) == rateGroup || u == "ns/op" || u == "cpu-ns/op"
				if barred && largest[i] > 0 && len(x.Cases) > 1 {
					one.Bar = math.Round(1000*max(q.Median, 0)/largest[i]) / 10
				}
			}
			row.Cells = append(row.Cells, one)
		}
		if first {
			row.Noise = c.noiseText()
		}
		// A case without any of the units is left out, unless the main table has to say why it has no values.
		if slices.ContainsFunc(row.Cells, func(c gridCell) bool { return c.Digits != "" }) || first && (c.Invalid != "" || len(c.Quantities) == 0) {
			g.Rows = append(g.Rows, row)
		}
	}
	if first && slices.ContainsFunc(units, func(u string) bool { return unitGroup(u) == latencyGroup }) {
		g.drawLatencyRanges()
	}
	return g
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

// drawLatencyRanges places p50, p99 and the maximum of each row on a common logarithmic axis: it sets the rows' Range,
// and Axis and RangeAt. It does nothing without latencies.
func (g *grid) drawLatencyRanges() {
	low, high := math.Inf(1), 0.0
	get := func(c *Case, units ...string) float64 {
		for _, u := range units {
			if q, ok := c.Get(u); ok && q.Median > 0 {
				return q.Median
			}
		}
		return 0
	}
	for _, r := range g.Rows {
		if p50 := get(r.Case, "p50-ns"); p50 > 0 {
			low, high = min(low, p50), max(high, get(r.Case, "max-ns", "p99-ns", "p50-ns"))
		}
	}
	if high <= 0 {
		return
	}
	from, to := math.Floor(math.Log10(low)), math.Ceil(math.Log10(high))
	if to <= from {
		to = from + 1
	}
	at := func(v float64) float64 {
		if v <= 0 {
			return 0
		}
		return math.Round(1000*(math.Log10(v)-from)/(to-from)) / 10
	}
	for i := range g.Rows {
		c := g.Rows[i].Case
		if p50 := get(c, "p50-ns"); p50 > 0 {
			g.Rows[i].Range = &glyph{at(p50), at(get(c, "p99-ns")), at(get(c, "max-ns", "p99-ns", "p50-ns"))}
		}
	}
	g.RangeAt = slices.IndexFunc(g.Columns, func(c column) bool { return unitGroup(c.Unit) == latencyGroup })
	g.Axis = fmt.Sprintf("%v to %v", formatNanoseconds(math.Pow(10, from)), formatNanoseconds(math.Pow(10, to)))
}

// verdictSign returns the symbol of a verdict, because colours alone are not accessible.
func verdictSign(v string) string {
	switch v {
	case "pass", StateKept:
		return "✓"
	case "miss", StateMissed:
		return "✕"
	case "missing", "within noise", "busy machine", StateOpen:
		return "?"
	}
	return "–"
}

func (e *Expectation) isUnmeasured() bool {
	return e.Verdict == verdict.Missing || e.Verdict == verdict.NotApplicable
}

// title returns the name of the baseline, and says if a model has measured it.
func (e *Expectation) title() string {
	if !isModel(e.Benchmark) || strings.Contains(e.Baseline, "(model)") {
		return e.Baseline
	}
	if _, nodes := splitNodes(e.Benchmark); nodes > 0 && e.Kind != baseline.Scaling { // a level has a row for each size
		return fmt.Sprintf("%s, %s (model)", e.Baseline, textfmt.Plural(nodes, "node"))
	}
	return e.Baseline + " (model)"
}

// measuredText formats the value that was compared with the expectation.
func (e *Expectation) measuredText() string {
	if e.Value == nil {
		return "–"
	}
	s := formatNumber(*e.Value, e.Unit).String()
	if i := e.intervalText(); i != "" {
		s += " (" + i + ")"
	}
	return s
}

// intervalText formats the ends of the confidence interval, if they differ.
func (e *Expectation) intervalText() string {
	if e.Low == nil || e.High == nil {
		return ""
	}
	low, high := formatNumber(*e.Low, e.Unit), formatNumber(*e.High, e.Unit)
	if low == high {
		return ""
	}
	return fmt.Sprintf("%v to %v", low, high)
}

// marginText formats Margin as a signed percentage, or returns a dash if there is none to show.
func (e *Expectation) marginText() string {
	if marginBar(*e) == nil {
		return "–"
	}
	return strings.Replace(fmt.Sprintf("%+.0f %%", 100**e.Margin), "-", "−", 1)
}
