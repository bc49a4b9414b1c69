package validate

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/results"
)

// modelBaseNodes is the size to which the efficiency of the scaling study is relative. The model cannot be wrong there.
const modelBaseNodes = 3

// A modelError compares the efficiency of the scaling study with that of transfers on hashed tables in the scale-out.
type modelError struct {
	// Sizes are the numbers of nodes that both have measured.
	Sizes []int `json:"sizes"`
	// Nodes is the size at which they differ most. Model and Processes are the efficiencies there.
	Nodes     int     `json:"nodes"`
	Model     float64 `json:"model"`
	Processes float64 `json:"processes"`
}

// studyName returns the name of a size of the scaling study.
func studyName(nodes int) string { return strings.Replace(scaling.name, "*", strconv.Itoa(nodes), 1) }

// modelErrorOf returns nil if the study and the scale-out have no valid samples of the same size above modelBaseNodes.
func modelErrorOf(set *results.Set) *modelError {
	rows := set.Rows()
	median := func(pkg, name, unit string) float64 {
		i := slices.IndexFunc(rows, func(r *results.Row) bool { return r.Package == pkg && r.Name == name })
		if i < 0 || len(rows[i].Values(unit)) == 0 {
			return math.NaN()
		}
		return rows[i].Median(unit)
	}
	ratePerNode := func(nodes int) float64 {
		return median(scaling.importPath(), studyName(nodes), "ops/s") / float64(nodes)
	}
	base, transfers := ratePerNode(modelBaseNodes), ScaleOutCase{Tables: HashedTables, Mix: Transfers}
	var e modelError
	for nodes := modelBaseNodes + 1; nodes <= LargestCluster; nodes++ {
		model, processes := ratePerNode(nodes)/base, median(ProcessPackage, transfers.Name(strconv.Itoa(nodes)), EfficiencyUnit)
		difference := math.Abs(model - processes)
		if math.IsNaN(difference) || math.IsInf(difference, 0) {
			continue
		}
		if len(e.Sizes) == 0 || difference > math.Abs(e.Model-e.Processes) {
			e.Nodes, e.Model, e.Processes = nodes, model, processes
		}
		e.Sizes = append(e.Sizes, nodes)
	}
	if len(e.Sizes) == 0 {
		return nil
	}
	return &e
}

// addModelError makes the row of the model's efficiency say how far the processes are from it.
func (r *row) addModelError(set *results.Set) {
	if r.Value == nil { // its note says why the model has no answer
		return
	}
	r.ModelError = modelErrorOf(set)
	switch e := r.ModelError; {
	case e != nil:
		r.Note += fmt.Sprintf("; compared with hashed transfers on %s processes, its largest error is %+.1f points: %.1f %% with %d nodes, where the processes have %.1f %%",
			listSizes(e.Sizes), 100*(e.Model-e.Processes), 100*e.Model, e.Nodes, 100*e.Processes)
	case scaleOutOf(set) == nil:
		r.Note += "; not checked against processes, because their scaling was not measured"
	default:
		r.Note += fmt.Sprintf("; not checked against processes, because they share no valid size above %d nodes", modelBaseNodes)
	}
}

// withoutUnjudgedSizes returns the set without the sizes of the study that only serve the comparison with the processes.
func (p modePlan) withoutUnjudgedSizes(set *results.Set) *results.Set {
	judged := *set
	judged.Samples = slices.DeleteFunc(slices.Clone(set.Samples), func(s *results.Sample) bool {
		return slices.ContainsFunc(p.unjudgedSizes, func(nodes int) bool { return s.Name == studyName(nodes) })
	})
	return &judged
}
