package validate

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/finding"

	"github.com/phantomdb/phantomdb/harness/advice"
	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A bottleneck is the row with the least headroom, and the resource that limits it.
type bottleneck struct {
	Baseline string `json:"baseline"`
	Summary  string `json:"summary"`
	Cause    string `json:"cause"`
}

// A recommendation is a finding as validation.json has it.
type recommendation struct {
	Subject  string   `json:"subject"`
	Action   string   `json:"action"`
	Evidence []string `json:"evidence"`
	Command  string   `json:"command,omitempty"`

	// resource names what the action asks for an amount of, if it does. Only the largest amount is recommended.
	resource string
	amount   float64
}

// findings returns the bottleneck and the recommendations.
func (r *record) findings() (all []finding.Finding) {
	if b := r.Bottleneck; b != nil {
		all = append(all, finding.Finding{Summary: b.Summary, Evidence: []string{b.Cause}})
	}
	for _, x := range r.Recommendations {
		all = append(all, finding.Finding{Subject: x.Subject, Next: x.Action, Evidence: []string{strings.Join(x.Evidence, "; ")}, Test: finding.Test{Command: x.Command}})
	}
	return all
}

// A diagnosis says what limits a benchmark. Its recommendations have no subject yet.
type diagnosis struct {
	cause           string
	recommendations []recommendation
	// isFault says that one part is out of order. That explains more than a lack of CPUs, which small machines always have.
	isFault bool
}

const maxRecommendations = 3

// explain sets the bottleneck and the recommendations. The rows with the least headroom come first, and no action is
// recommended twice.
func (v *validation) explain(r *record, set *results.Set) error {
	profiles := &artifact.Tree{}
	if dir := v.path(artifactsDir, profilesDir); benchio.Exists(dir) {
		var err error
		if profiles, err = artifact.Load(dir); err != nil {
			return err
		}
	}
	rows := slices.DeleteFunc(slices.Clone(r.Rows), func(x *row) bool { return x.Value == nil })
	sorting.Stable(rows, func(a, b *row) int { return cmp.Compare(a.headroom(), b.headroom()) })
	tightest, diagnoses := slices.Clone(rows), map[*row]diagnosis{}
	for _, x := range rows {
		var err error
		if diagnoses[x], err = v.diagnose(x, set, profiles); err != nil {
			return err
		}
	}
	sorting.Stable(rows, func(a, b *row) int { return a.rank(diagnoses[a]) - b.rank(diagnoses[b]) })
	r.Recommendations = []recommendation{}
	for _, x := range rows {
		d, state := diagnoses[x], "misses its baseline"
		if x.Unit == "ops/s" && x.Change.hasLost() && x.Verdict == baseline.Miss {
			state = "has regressed"
		} else if x == tightest[0] {
			state = "has the least headroom"
		}
		if r.Bottleneck == nil {
			r.Bottleneck = &bottleneck{x.Baseline, fmt.Sprintf("%s, %s (%s, baseline %s).", x.title(), state, x.valueText(), x.limitText()), d.cause}
		}
		for _, one := range d.recommendations {
			one.Subject = x.Subject
			switch i := slices.IndexFunc(r.Recommendations, func(known recommendation) bool {
				return known.Action == one.Action || one.resource != "" && known.resource == one.resource
			}); {
			case i >= 0 && one.amount > r.Recommendations[i].amount:
				r.Recommendations[i] = one
			case i < 0 && len(r.Recommendations) < maxRecommendations:
				r.Recommendations = append(r.Recommendations, one)
			}
		}
	}
	return nil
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
func (v *validation) diagnose(x *row, set *results.Set, profiles *artifact.Tree) (diagnosis, error) {
	rows := slices.DeleteFunc(set.Rows(), func(r *results.Row) bool {
		return r.Package != x.Package || r.Samples[0].Base != x.benchmark.function() || r.Invalid() == len(r.Samples)
	})
	switch failed := v.onProcesses.Errors[x.Benchmark]; {
	case failed != "" && x.Verdict == baseline.Miss:
		return diagnosis{cause: "Operations failed: " + failed + ".", isFault: true}, nil
	case x.Verdict == baseline.Busy:
		return diagnosis{cause: "Other programs kept the CPUs busy.", recommendations: []recommendation{{
			Action: "Stop other programs, or use another machine, and validate again.", Evidence: []string{strings.Split(x.Note, ": ")[0]},
		}}}, nil
	case x.benchmark.isOnProcesses() && x.Verdict == baseline.Missing:
		return diagnosis{cause: "It has no verdict: " + x.Note + "."}, nil
	case x.benchmark.isOfStorage():
		return diagnosis{cause: "Measured: " + v.onProcesses.Evidence[x.benchmark.name] + "."}, nil
	case x.benchmark.isOfScaleOut():
		return diagnoseScaleOut(x, rows), nil
	case x.benchmark == overload:
		return diagnosis{cause: v.onProcesses.Evidence[x.Unit]}, nil
	case x.benchmark == soak:
		return diagnosis{cause: "After the first third of the run, " + v.onProcesses.Growth[x.Unit] + "."}, nil
	case v.options.isDeployed():
		return diagnoseDeployment(x), nil
	case x.benchmark.isOnProcesses():
		return v.diagnoseProcesses(x, set), nil
	case x.benchmark.role == study:
		return diagnoseScaling(rows), nil
	case x.Verdict != baseline.Pass && v.throttled >= machineload.Busy:
		cause, advice := quotaCause(v.quota.CPUs, v.throttled), quotaAdvice(v.quota.CPUs, max(1/x.headroom(), 1))
		advice.Evidence = []string{strings.TrimSuffix(cause, ".")}
		return diagnosis{cause: cause, recommendations: []recommendation{advice}}, nil
	}
	c := &advice.Case{Row: rows[slices.IndexFunc(rows, func(r *results.Row) bool { return r.Name == x.Benchmark })]}
	if err := addProfiles(c, profiles); err != nil {
		return diagnosis{}, err
	}
	d := diagnosis{cause: describeLoop(c.Row, rows)}
	for i, a := range advice.Judge(c) {
		rule := advice.Rules()[slices.IndexFunc(advice.Rules(), func(r advice.Rule) bool { return r.Name == a.Rule })]
		if i == 0 {
			d.cause = rule.Premise
		}
		d.recommendations = append(d.recommendations, recommendation{Action: rule.Remedy, Evidence: evidenceOf(a), Command: v.inSource(a.WhatIf)})
	}
	if d.recommendations == nil && x.Verdict == baseline.Miss {
		d.recommendations = v.recommendWithoutRule(c.Row, d.cause)
	}
	return d, nil
}

func diagnoseDeployment(x *row) diagnosis {
	d := diagnosis{cause: "A client cannot see which resource of the nodes is saturated: their status pages show it."}
	if x.Verdict == baseline.Miss {
		d.recommendations = []recommendation{{
			Action: "Run a load that reads the metrics of the nodes: it names their bottleneck.", Evidence: []string{cmp.Or(x.Note, x.Quantity+" "+x.valueText())},
			Command: program.Line() + " load smallbank ADDRESS --rate max --metrics HTTP-ADDRESS",
		}}
	}
	return d
}

// recommendWithoutRule returns the next step for a miss that no rule explains.
func (v *validation) recommendWithoutRule(r *results.Row, cause string) []recommendation {
	text, _ := r.Samples[0].Key("clients")
	clients, err := strconv.Atoi(text)
	if err != nil {
		return nil
	}
	return []recommendation{{
		Action:   "Measure with twice the clients: if the throughput rises with them, shorten the wait of each operation.",
		Evidence: []string{cause}, Command: v.inSource(r.RerunCommand("", results.Key{Name: "clients", Value: strconv.Itoa(2 * clients)})),
	}}
}

// addProfiles adds the profiles and meters of the case's profiled run, if there was one.
func addProfiles(c *advice.Case, profiles *artifact.Tree) error {
	i := slices.IndexFunc(profiles.Folders, func(f *artifact.Folder) bool { return f.Sample.Name == "Benchmark"+c.Row.Name })
	if i < 0 {
		return nil
	}
	f := profiles.Folders[i]
	c.Seconds, c.Profiles = float64(f.Sample.Elapsed)/1e9, map[string]*advice.Profile{}
	if e, ok := profiles.Environments[f.Sample.Process]; ok {
		c.Machine = &e
	}
	if meters, ok, err := f.Meters(); err != nil {
		return err
	} else if ok {
		c.Meters = &meters
	}
	for _, name := range []string{"cpu.pprof", "mutex.pprof"} {
		if !f.Has(name) {
			continue
		}
		if p, ok, err := advice.ReadProfile(filepath.Join(f.Dir, name)); err != nil {
			return err
		} else if ok {
			c.Profiles[name] = p
		}
	}
	return nil
}

// describeLoop is the cause if no resource is saturated. family has the rows of the benchmark's kinds of operations.
func describeLoop(all *results.Row, family []*results.Row) string {
	text := "No resource is saturated: each client waits for its reply, so latency limits the throughput."
	spent := func(r *results.Row) float64 { return r.Median("ops/s") * r.Median("avg-ns") }
	if kinds := slices.DeleteFunc(slices.Clone(family), func(r *results.Row) bool { return r == all }); len(kinds) > 0 && spent(all) > 0 {
		most := slices.MaxFunc(kinds, func(a, b *results.Row) int { return cmp.Compare(spent(a), spent(b)) })
		kind, _ := most.Samples[0].Key("kind")
		text += fmt.Sprintf(" Operations of the kind %s take %s of the clients' time.", kind, percent(spent(most)/spent(all)))
	}
	return text
}

// evidenceOf lists the facts of an advice, and the most that it can gain.
func evidenceOf(a *advice.Advice) (list []string) {
	for _, f := range a.Evidence {
		list = append(list, f.Name+" "+format(f.Value, f.Unit))
	}
	for _, f := range a.Against {
		list = append(list, "against it: "+f.Name+" "+format(f.Value, f.Unit))
	}
	return append(list, fmt.Sprintf("at best %s instead of %s (%s)", format(a.Gain.To, a.Gain.Unit), format(a.Gain.From, a.Gain.Unit), a.Gain.How))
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

// format formats a value in a unit of a benchmark line or of package advice.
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
