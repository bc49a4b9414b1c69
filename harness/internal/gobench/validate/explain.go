package validate

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/finding"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A bottleneck is the row with the least headroom, and what limits it.
type bottleneck struct {
	Baseline string   `json:"baseline"`
	Summary  string   `json:"summary"`
	Cause    string   `json:"cause"`
	Evidence []string `json:"evidence,omitempty"`
}

// A recommendation is a finding as validation.json has it.
type recommendation struct {
	Subject string `json:"subject"`
	// Cause and Gain are those of an account.
	Cause    string   `json:"cause,omitempty"`
	Action   string   `json:"action"`
	Evidence []string `json:"evidence"`
	Gain     string   `json:"gain,omitempty"`
	Command  string   `json:"command,omitempty"`

	// topic tells recommendations with the same action apart. CPU time is saved in other functions for each benchmark.
	topic benchmark
}

// findings returns the bottleneck and the recommendations.
func (r *record) findings() (all []finding.Finding) {
	b := r.Bottleneck
	if b == nil {
		return nil
	}
	all = []finding.Finding{{Summary: b.Summary, Evidence: append([]string{b.Cause}, b.Evidence...)}}
	for _, x := range r.Recommendations {
		f := finding.Finding{Next: x.Action, Gain: x.Gain, Test: finding.Test{Command: x.Command}}
		switch {
		case x.Cause == "":
			f.Subject, f.Evidence = x.Subject, []string{strings.Join(x.Evidence, "; ")}
		case !slices.Equal(x.Evidence, b.Evidence): // or it is the next step for the bottleneck
			f.Summary, f.Evidence = x.Subject+": "+x.Cause, x.Evidence
		}
		all = append(all, f)
	}
	return all
}

// A diagnosis says what limits a benchmark. Its recommendations have no subject yet.
type diagnosis struct {
	cause           string
	evidence        []string
	recommendations []recommendation
	// isFault says that one part is out of order. That explains more than a lack of CPUs, which small machines always have.
	isFault bool
}

const maxRecommendations = 3

// explain sets the bottleneck and the recommendations. The rows with the least headroom come first, and no action is
// recommended twice.
func (v *validation) explain(r *record, set *results.Set) {
	rows := slices.DeleteFunc(slices.Clone(r.Rows), func(x *row) bool { return x.Value == nil })
	sorting.Stable(rows, func(a, b *row) int { return cmp.Compare(a.headroom(), b.headroom()) })
	tightest, diagnoses := slices.Clone(rows), map[*row]diagnosis{}
	for _, x := range rows {
		diagnoses[x] = v.diagnose(x, set)
	}
	sorting.Stable(rows, func(a, b *row) int { return a.rank(diagnoses[a]) - b.rank(diagnoses[b]) })
	r.Recommendations = []recommendation{}
	for _, x := range rows {
		d, state := diagnoses[x], "misses its baseline"
		if x.Unit == "ops/s" && x.Change.hasLost() && x.Verdict == baseline.Miss {
			state = "has regressed"
		} else if x == tightest[0] && x.Verdict != baseline.Miss {
			state = "has the least headroom"
		}
		if r.Bottleneck == nil {
			r.Bottleneck = &bottleneck{x.Baseline, fmt.Sprintf("%s, %s (%s, baseline %s).", x.title(), state, x.valueText(), x.limitText()), d.cause, d.evidence}
		}
		for _, one := range d.recommendations {
			one.Subject = x.Subject
			isKnown := slices.ContainsFunc(r.Recommendations, func(known recommendation) bool { return known.Action == one.Action && known.topic == one.topic })
			if !isKnown && len(r.Recommendations) < maxRecommendations {
				r.Recommendations = append(r.Recommendations, one)
			}
		}
	}
}

// rank orders the misses before the other rows: those of a fault, other measured ones, and those of a model, whose value can be far from
// its limit.
func (r *row) rank(d diagnosis) int {
	switch {
	case r.Verdict != baseline.Miss:
		return 3
	case r.benchmark.isOfOneMode(): // the other misses of such a mode are indicative
		return -1
	case r.IsModel:
		return 2
	case !d.isFault:
		return 1
	}
	return 0
}

// diagnose explains a row that has a value.
func (v *validation) diagnose(x *row, set *results.Set) diagnosis {
	rows := slices.DeleteFunc(set.Rows(), func(r *results.Row) bool {
		return r.Package != x.Package || r.Samples[0].Base != x.benchmark.function() || r.Invalid() == len(r.Samples)
	})
	switch failed := v.onProcesses.Errors[x.Benchmark]; {
	case failed != "" && x.Verdict == baseline.Miss:
		return diagnosis{cause: "Operations failed: " + failed + ".", isFault: true}
	case x.Verdict == baseline.Busy && v.accountOf(x).Account == nil:
		return diagnosis{cause: "Other programs kept the CPUs busy.", recommendations: []recommendation{{
			Action: "Stop other programs, or use another machine, and validate again.", Evidence: []string{strings.Split(x.Note, ": ")[0]},
		}}}
	case x.benchmark.isOnProcesses() && x.Verdict == baseline.Missing:
		return diagnosis{cause: "It has no verdict: " + x.Note + "."}
	case x.benchmark.isOfStorage():
		return diagnosis{cause: "Measured: " + v.onProcesses.Evidence[x.benchmark.name] + "."}
	case x.benchmark.isOfScaleOut():
		return diagnoseScaleOut(x, rows)
	case x.benchmark == overload:
		return diagnosis{cause: v.onProcesses.Evidence[x.Unit]}
	case x.benchmark == soak:
		return diagnosis{cause: "After the first third of the run, " + v.onProcesses.Growth[x.Unit] + "."}
	case x.benchmark.role == study && x.benchmark.isOnProcesses():
		return diagnoseScalingOnProcesses(x, set.Rows(), rows)
	case x.benchmark.role == study:
		return diagnoseScaling(rows)
	}
	return v.diagnoseByAccount(x, rows[slices.IndexFunc(rows, func(r *results.Row) bool { return r.Name == x.Benchmark })])
}

// diagnoseScalingOnProcesses explains a row of the scaling on hosts. sizes has its results.
func diagnoseScalingOnProcesses(x *row, all, sizes []*results.Row) diagnosis {
	d, action := diagnosis{cause: scalingCause(all)}, "Keep a transaction in one shard, and run it on the node that leads that shard."
	if i := slices.IndexFunc(sizes, func(r *results.Row) bool { return r.Name == x.Benchmark }); i >= 0 && x.Unit == "load-cv" {
		d.cause = fmt.Sprintf("The busiest node has %.2g times the mean load, in %s.", sizes[i].Median("load-max"), x.Benchmark)
		action = "Look for a node that leads more shards or has more clients than the others: use more shards, and a longer --duration."
	}
	if x.Verdict != baseline.Pass {
		d.recommendations = []recommendation{{Action: action, Evidence: []string{x.Quantity + " " + x.valueText() + ", baseline " + x.limitText()}}}
	}
	return d
}

// inSource returns a go test command for the shell, such that it works in the working directory. It returns "" if the
// source is a temporary copy.
func (v *validation) inSource(c results.Command) string {
	if v.workspace != nil || strings.HasPrefix(v.source.Dir, v.scratch) {
		return ""
	}
	if here, err := os.Getwd(); err != nil || here != v.source.Dir {
		c.Args = append([]string{"-C", v.source.Dir}, c.Args...)
	}
	return c.String()
}

const (
	// saturated is the utilization from which a resource of the simulated nodes limits the throughput.
	saturated = 0.7
	// skewed is the coefficient of variation of the load from which the busiest node does.
	skewed = 0.2
)

// diagnoseScaling compares the largest cluster of the study with the smallest.
func diagnoseScaling(rows []*results.Row) diagnosis {
	size := func(r *results.Row) string {
		nodes, _ := r.Samples[0].Key("nodes")
		return nodes
	}
	bySize := func(a, b *results.Row) int { return cmp.Or(len(size(a))-len(size(b)), cmp.Compare(size(a), size(b))) }
	small, large := slices.MinFunc(rows, bySize), slices.MaxFunc(rows, bySize)
	both := func(what, unit string) string {
		return fmt.Sprintf("%s %s with %s nodes, %s with %s", what, format(large.Median(unit), unit), size(large), format(small.Median(unit), unit), size(small))
	}
	grows := func(unit string) bool { return large.Median(unit) > 1.05*small.Median(unit) }
	cpu, disk := large.Median("cpu-busy"), large.Median("disk-busy")
	d := diagnosis{cause: fmt.Sprintf("With %s nodes, CPUs are %s busy and disks %s", size(large), percent(math.Min(cpu, 1)), percent(math.Min(disk, 1)))}
	switch {
	case cpu >= saturated && grows("cpu-ns/op"):
		d.cause += fmt.Sprintf(", and a transaction takes %s more CPU time than with %s.", percent(large.Median("cpu-ns/op")/small.Median("cpu-ns/op")-1), size(small))
		if grows("frames/op") {
			d.recommendations = append(d.recommendations, recommendation{
				Action:   "Send fewer network frames: keep a transaction in one shard, and run it on the node that leads that shard.",
				Evidence: []string{both("frames per transaction", "frames/op"), both("CPU time", "cpu-ns/op")},
			})
		}
	case max(cpu, disk) < saturated:
		d.cause += ": neither is the limit."
	default:
		d.cause += "."
	}
	if large.Median("load-cv") >= skewed {
		d.recommendations = append(d.recommendations, recommendation{
			Action: "Use more shards than nodes, and rebalance leaders by load.", Evidence: []string{both("load of the busiest node over the mean", "load-max")},
		})
	}
	return d
}

// format formats a value in a unit of a benchmark line or of an advice.Fact.
func format(v float64, unit string) string {
	switch unit {
	case "share", "load-cv", GoodputUnit:
		return percent(v)
	case "ops/s":
		return textfmt.Thousands(v) + "/s"
	case "ns":
		return cli.HumanTime(v)
	case CostRatioUnit, SyncRatioUnit:
		return fmt.Sprintf("%.1fx", v)
	case ReadUnit:
		return textfmt.SI(v) + "B"
	case "B/op":
		return textfmt.Thousands(v) + " B"
	case "1", "frames/op", "load-max":
		return fmt.Sprintf("%.3g", v)
	}
	return cli.Human(v, unit)
}
