package baseline

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A point is the throughput per node of a cluster with n nodes.
type point struct {
	n       int
	perNode results.Summary
}

// judgeScaling judges a scaling law by the rows of one benchmark. Rows with different numbers of processors or modes are
// judged separately. The verdict is Missing if a required size was not measured, or a row lacks usable samples.
func (e *Entry) judgeScaling(rows []*results.Row, set *results.Set) []Outcome {
	type curve struct {
		procs int
		mode  string
	}
	var curves []curve
	members := map[curve][]*results.Row{}
	for _, row := range rows {
		c := curve{row.Procs, row.Mode}
		if members[c] == nil {
			curves = append(curves, c)
		}
		members[c] = append(members[c], row)
	}
	var list []Outcome
	for _, c := range curves {
		f := Outcome{Entry: e, Row: e.Bench, Procs: c.procs, Mode: c.mode}
		points, note := e.perNodeThroughput(members[c], set)
		if note == "" {
			note = e.missingPoints(points)
		}
		switch {
		case note != "":
			f.Verdict, f.Note = verdict.Missing, note
		case e.Law == LawEfficiency:
			f.judgeEfficiency(points)
		default:
			f.judgeSteps(points)
		}
		f.checkBusyCurve(members[c])
		list = append(list, f)
	}
	return list
}

// perNodeThroughput returns the throughput per node by number of nodes, or a note why that cannot be derived.
func (e *Entry) perNodeThroughput(rows []*results.Row, set *results.Set) (points []point, note string) {
	before, after, _ := strings.Cut(e.Bench, "=*")
	for _, row := range rows {
		text := strings.TrimSuffix(strings.TrimPrefix(row.Name, before+"="), after)
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Sprintf("%s: %q is not a number of nodes", row.Name, text)
		}
		if note := missingSamples(row, set); note != "" {
			return nil, row.Name + ": " + note
		}
		kept, note := e.usableSamples(row)
		values := kept.Values(e.Unit)
		if len(values) == 0 {
			if note == "" {
				note = "the benchmark does not print " + e.Unit
			}
			return nil, row.Name + ": " + note
		}
		per := results.Summarize(values)
		per.Median /= float64(n)
		per.Low /= float64(n)
		per.High /= float64(n)
		if per.Median <= 0 {
			return nil, fmt.Sprintf("%s: %g %s: nothing was done", row.Name, per.Median, e.Unit)
		}
		points = append(points, point{n, per})
	}
	slices.SortFunc(points, func(a, b point) int { return a.n - b.n })
	return points, ""
}

// missingPoints names the cluster sizes of the law that were not measured, "" if there are none.
func (e *Entry) missingPoints(points []point) string {
	want := append([]int{e.From, e.To}, e.Points...)
	slices.Sort(want)
	want = slices.Compact(want)
	for _, n := range want {
		if !slices.ContainsFunc(points, func(p point) bool { return p.n == n }) {
			return fmt.Sprintf("measured at %s: expected %s", nodeCounts(points), joinInts(want))
		}
	}
	return ""
}

// judgeEfficiency sets f's summary and verdict from the scaling efficiency: the throughput per node with Entry.To
// nodes, relative to that with Entry.From nodes.
func (f *Outcome) judgeEfficiency(points []point) {
	at := func(n int) results.Summary {
		return points[slices.IndexFunc(points, func(p point) bool { return p.n == n })].perNode
	}
	f.Summary = at(f.Entry.To).Over(at(f.Entry.From))
	f.judgeLimit()
}

// judgeSteps judges the loss or the gain for each added node, between neighbouring sizes. The result is that of the worst pair: one
// that misses the limit, else one within noise, and among equals the one with the least margin.
func (f *Outcome) judgeSteps(points []point) {
	first := points[slices.IndexFunc(points, func(p point) bool { return p.n == f.Entry.From })]
	rank := map[verdict.Limit]int{verdict.Pass: 0, verdict.WithinNoise: 1, verdict.KnownMiss: 2, verdict.Miss: 3}
	worst := Outcome{}
	for i, p := range points[1:] {
		last := points[i]
		if last.n < f.Entry.From || p.n > f.Entry.To {
			continue
		}
		r := p.perNode.Over(last.perNode)
		added, extreme := float64(p.n-last.n), "largest"
		lost := func(share float64) float64 { return 1 - math.Pow(share, 1/added) }
		pair := Outcome{Entry: f.Entry, Summary: results.Summary{N: r.N, Median: lost(r.Median), Low: lost(r.High), High: lost(r.Low)}}
		if f.Entry.Law == lawGain {
			gained := func(share float64) float64 {
				return (share*float64(p.n) - float64(last.n)) / added * last.perNode.Median / first.perNode.Median
			}
			pair.Summary, extreme = results.Summary{N: r.N, Median: gained(r.Median), Low: gained(r.Low), High: gained(r.High)}, "smallest"
		}
		pair.judgeLimit()
		pair.Note = fmt.Sprintf("the %s, from %d to %d", extreme, last.n, p.n)
		by := rank[pair.Verdict] - rank[worst.Verdict]
		if worst.Entry == nil || by > 0 || by == 0 && pair.Margin < worst.Margin {
			worst = pair
		}
	}
	f.Summary, f.Verdict, f.Margin, f.Note = worst.Summary, worst.Verdict, worst.Margin, worst.Note
}

// nodeCounts lists the numbers of nodes of some points.
func nodeCounts(points []point) string {
	var list []int
	for _, p := range points {
		list = append(list, p.n)
	}
	return joinInts(list)
}

// joinInts returns the numbers separated by commas.
func joinInts(list []int) string {
	return strings.Trim(strings.Join(strings.Fields(fmt.Sprint(list)), ", "), "[]")
}
