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
	capacity   []float64 // at the sizes
	// base and slope are those of the line, and misfit is its largest relative error at the sizes.
	base, slope, misfit float64
}

// scalingRows returns the results of the scaling on processes by growing size, with their sizes.
func scalingRows(all []*results.Row) (rows []*results.Row, sizes []int) {
	size := func(r *results.Row) int {
		text, _ := r.Samples[0].Key("nodes")
		n, _ := strconv.Atoi(text) // package processes has written it
		return n
	}
	rows = slices.DeleteFunc(slices.Clone(all), func(r *results.Row) bool { return r.Package != ProcessPackage || r.Samples[0].Base != processScaling })
	slices.SortFunc(rows, func(a, b *results.Row) int { return cmp.Compare(size(a), size(b)) })
	for _, r := range rows {
		sizes = append(sizes, size(r))
	}
	return rows, sizes
}

// fitScaling returns nil if there are fewer than three sizes.
func fitScaling(set *results.Set) *scalingModel {
	rows, sizes := scalingRows(set.Rows())
	if len(rows) < 3 {
		return nil
	}
	m := &scalingModel{hasOwnCPUs: strings.HasPrefix(rows[0].Name, ScalingName(true, "")), sizes: sizes}
	var n, x, y, xx, xy float64
	for i, r := range rows {
		capacity, size := r.Median("ops/s"), float64(sizes[i])
		if !m.hasOwnCPUs {
			capacity = 1e9 / r.Median("busiest-cpu-ns/op")
		}
		m.capacity = append(m.capacity, capacity)
		n, x, y, xx, xy = n+1, x+size, y+size/capacity, xx+size*size, xy+size*size/capacity
	}
	m.slope = max((n*xy-x*y)/(n*xx-x*x), 0) // noise must not promise more than linear scaling
	m.base = (y - m.slope*x) / n
	for i, size := range sizes {
		m.misfit = max(m.misfit, math.Abs(m.at(size)/m.capacity[i]-1))
	}
	return m
}

func (m *scalingModel) at(nodes int) float64 {
	return float64(nodes) / (m.base + m.slope*float64(nodes))
}

func (m *scalingModel) largest() int { return m.sizes[len(m.sizes)-1] }

// results returns the capacities as results: those of the measured sizes, and that of the largest cluster.
func (m *scalingModel) results() *results.Set {
	text := "pkg: " + ProcessPackage + "\n"
	line := func(nodes int, capacity float64) {
		text += fmt.Sprintf("Benchmark%s 1 %g ops/s\n", ScalingName(m.hasOwnCPUs, strconv.Itoa(nodes)), capacity)
	}
	for i, size := range m.sizes {
		line(size, m.capacity[i])
	}
	if m.largest() < LargestCluster {
		line(LargestCluster, m.at(LargestCluster))
	}
	return results.Read("model", strings.NewReader(text+"PASS\n"))
}

// judgeScalingOnProcesses judges an entry of the scaling by measurements if they cover it, and otherwise by the model.
func judgeScalingOnProcesses(e *baseline.Entry, set *results.Set) (f baseline.Finding, isModel bool) {
	m := fitScaling(set)
	if m == nil {
		return baseline.Finding{Entry: e, Row: e.Bench, Verdict: baseline.Missing, Note: "no results"}, false
	}
	if e.Bench = ScalingName(m.hasOwnCPUs, "*"); e.Kind == baseline.Scaling && e.Law != baseline.LawEfficiency {
		e.To = m.largest() // steps are judged as far as they were measured
	}
	if e.Kind != baseline.Scaling || m.hasOwnCPUs && e.To <= m.largest() {
		return worst(baseline.Judge([]*baseline.Entry{e}, set)), false
	}
	f = worst(baseline.Judge([]*baseline.Entry{e}, m.results()))
	from := "the throughput"
	if !m.hasOwnCPUs {
		from = "the CPU time of the busiest node, as nodes shared CPUs"
	}
	f.Note = fmt.Sprintf("a model from %s; at %s nodes its error is up to %s",
		from, strings.ReplaceAll(strings.Trim(fmt.Sprint(m.sizes), "[]"), " ", ", "), percent(m.misfit))
	return f, true
}

// scalingCause compares the largest measured cluster with the smallest.
func scalingCause(all []*results.Row) string {
	rows, sizes := scalingRows(all)
	last := len(rows) - 1
	return fmt.Sprintf("A transaction takes %s of CPU time with %d nodes, and %s with %d.",
		cli.HumanTime(rows[last].Median("cpu-ns/op")), sizes[last], cli.HumanTime(rows[0].Median("cpu-ns/op")), sizes[0])
}
