package validate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/stats"
	"github.com/phantomdb/phantomdb/harness/results"
)

// LargestCluster is the number of nodes up to which the baselines ask for linear scaling.
const LargestCluster = 50

// A scalingModel gives the capacity of a cluster whose nodes have their own machines.
//
// Where nodes share CPUs, the throughput only shows the number of these. The capacity is then the rate at which the busiest node would
// keep one CPU busy. Beyond the measured sizes the time of a node per operation goes on growing in a line, which is Amdahl's law.
type scalingModel struct {
	hasOwnCPUs bool
	sizes      []int
	rows       []*results.Row // at the sizes
}

// maxMisfit is the relative error at the measured sizes from which a model supports no verdict.
const maxMisfit = 0.25

// scalingRows returns the results of the scaling on processes by growing size, with their sizes.
func scalingRows(all []*results.Row) (rows []*results.Row, sizes []int) {
	size := func(r *results.Row) int {
		text, _ := r.Samples[0].Key("nodes")
		n, _ := strconv.Atoi(text) // package processes has written it
		return n
	}
	rows = slices.DeleteFunc(slices.Clone(all), func(r *results.Row) bool { return r.Package != ProcessPackage || r.Samples[0].Base != processScaling })
	sorting.Func(rows, func(a, b *results.Row) int { return cmp.Compare(size(a), size(b)) })
	for _, r := range rows {
		sizes = append(sizes, size(r))
	}
	return rows, sizes
}

// capacity returns that of a sample.
func (m *scalingModel) capacity(s *results.Sample) float64 {
	if m.hasOwnCPUs {
		rate, _ := s.Get("ops/s")
		return rate
	}
	ns, _ := s.Get("busiest-cpu-ns/op")
	return 1e9 / ns
}

// capacities returns those of the valid samples, by size.
func (m *scalingModel) capacities() [][]float64 {
	all := make([][]float64, len(m.rows))
	for i, r := range m.rows {
		for _, s := range r.Samples {
			if !s.Invalid {
				all[i] = append(all[i], m.capacity(s))
			}
		}
	}
	return all
}

// fit returns the curve through one capacity of each size, and its largest relative error there.
func (m *scalingModel) fit(capacities [][]float64, choose func([]float64) float64) (at func(nodes int) float64, misfit float64) {
	var n, x, y, xx, xy float64
	for i, nodes := range m.sizes {
		size, capacity := float64(nodes), choose(capacities[i])
		n, x, y, xx, xy = n+1, x+size, y+size/capacity, xx+size*size, xy+size*size/capacity
	}
	slope := max((n*xy-x*y)/(n*xx-x*x), 0) // noise must not promise more than linear scaling
	base := (y - slope*x) / n
	at = func(nodes int) float64 { return float64(nodes) / (base + slope*float64(nodes)) }
	for i, nodes := range m.sizes {
		misfit = max(misfit, math.Abs(at(nodes)/choose(capacities[i])-1))
	}
	return at, misfit
}

func (m *scalingModel) largest() int { return m.sizes[len(m.sizes)-1] }

// results returns the samples with their capacities as the throughput, and the error of the model. The largest cluster gets a sample from
// each round of the measured ones, so that its interval shows how the model magnifies their noise.
func (m *scalingModel) results() (set *results.Set, misfit float64) {
	var text strings.Builder
	fmt.Fprintf(&text, "pkg: %s\n", ProcessPackage)
	for _, r := range m.rows {
		for _, s := range r.Samples {
			fmt.Fprintf(&text, "Benchmark%s %d", s.Name, s.Iterations)
			if s.Invalid {
				text.WriteString(" 1 invalid\n")
				continue
			}
			for _, unit := range []string{"errors/op", machineload.Unit} {
				if v, ok := s.Get(unit); ok {
					fmt.Fprintf(&text, " %g %s", v, unit)
				}
			}
			fmt.Fprintf(&text, " %g ops/s\n", m.capacity(s))
		}
	}
	capacities := m.capacities()
	rounds := len(slices.MinFunc(capacities, func(a, b []float64) int { return len(a) - len(b) }))
	for i := 0; i < rounds && m.largest() < LargestCluster; i++ {
		at, _ := m.fit(capacities, func(all []float64) float64 { return all[i] })
		fmt.Fprintf(&text, "Benchmark%s 1 %g ops/s\n", ScalingName(m.hasOwnCPUs, strconv.Itoa(LargestCluster)), at(LargestCluster))
	}
	if rounds > 0 {
		_, misfit = m.fit(capacities, stats.Median)
	}
	return results.Read("model", strings.NewReader(text.String()+"PASS\n")), misfit
}

// judgeScalingOnProcesses judges an entry of the scaling by measurements as far as they go, and beyond them by the model.
func judgeScalingOnProcesses(e *baseline.Entry, set *results.Set) (f baseline.Finding, isModel bool) {
	rows, sizes := scalingRows(set.Rows())
	if len(rows) < 3 { // the model has two parameters
		return baseline.Finding{Entry: e, Row: e.Bench, Verdict: baseline.Missing, Note: "no results"}, false
	}
	m := &scalingModel{hasOwnCPUs: strings.HasPrefix(rows[0].Name, ScalingName(true, "")), sizes: sizes, rows: rows}
	if e.Bench = ScalingName(m.hasOwnCPUs, "*"); e.Kind != baseline.Scaling || m.hasOwnCPUs && e.To <= m.largest() {
		return worst(baseline.Judge([]*baseline.Entry{e}, set)), false
	}
	modeled, misfit := m.results()
	asFar := *e
	asFar.To = m.largest()
	near := worst(baseline.Judge([]*baseline.Entry{&asFar}, modeled))
	if near.Verdict == baseline.Miss && e.Law != baseline.LawEfficiency && m.hasOwnCPUs { // a measured step
		return near, false
	}
	f = worst(baseline.Judge([]*baseline.Entry{e}, modeled))
	from := "the throughput"
	if !m.hasOwnCPUs {
		from = "the CPU time of the busiest node, as nodes shared CPUs"
	}
	note := fmt.Sprintf("a model from %s; at %s nodes its error is up to %s",
		from, listSizes(m.sizes), percent(misfit))
	switch {
	case f.Verdict == baseline.Missing || f.Verdict == baseline.Busy:
		return f, true
	case near.Verdict == baseline.Miss: // more nodes do not make up for it
		f.Verdict = baseline.Miss
	case misfit > maxMisfit:
		f.Verdict, note = baseline.Noise, note+", too much for a verdict"
	}
	f.Note = note
	return f, true
}

func listSizes(sizes []int) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(sizes), "[]"), " ", ", ")
}

// scalingCause compares the largest measured cluster with the smallest.
func scalingCause(all []*results.Row) string {
	rows, sizes := scalingRows(all)
	last := len(rows) - 1
	return fmt.Sprintf("A transaction takes %s of CPU time with %d nodes, and %s with %d.",
		cli.HumanTime(rows[last].Median("cpu-ns/op")), sizes[last], cli.HumanTime(rows[0].Median("cpu-ns/op")), sizes[0])
}
