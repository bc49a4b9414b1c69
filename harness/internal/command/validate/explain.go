package validate

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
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
	slices.SortStableFunc(rows, func(a, b *row) int { return cmp.Compare(a.headroom(), b.headroom()) })
	tightest, diagnoses := slices.Clone(rows), map[*row]diagnosis{}
	for _, x := range rows {
		diagnoses[x] = v.diagnose(x, set)
	}
	slices.SortStableFunc(rows, func(a, b *row) int { return a.rank(diagnoses[a]) - b.rank(diagnoses[b]) })
	r.Recommendations = []recommendation{}
	for _, x := range rows {
		d, state := diagnoses[x], "misses its baseline"
		if x.Unit == "ops/s" && x.Change.hasLost() && x.Verdict == verdict.Miss {
			state = "has regressed"
		} else if x.Verdict == verdict.Undecided {
			state = "is undecided"
		} else if x == tightest[0] && x.Verdict != verdict.Miss {
			state = "has the least headroom"
		}
		if r.Bottleneck == nil {
			r.tightest = x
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

// rank orders the misses before the other rows, and those of a fault first.
func (r *row) rank(d diagnosis) int {
	switch {
	case r.Verdict != verdict.Miss:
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
	case failed != "" && x.Verdict == verdict.Miss:
		return diagnosis{cause: "Operations failed: " + failed + ".", isFault: true}
	case x.finding.Verdict == verdict.BusyMachine && v.accountOf(x).Account == nil:
		return diagnosis{cause: "Other programs kept the CPUs busy.", recommendations: []recommendation{{
			Action: "Stop other programs, or use another machine, and validate again.", Evidence: []string{strings.Split(x.Note, ": ")[0]},
		}}}
	case x.benchmark.isOnProcesses() && x.finding.Verdict == verdict.Missing:
		return diagnosis{cause: "It is undecided: " + x.finding.Note + "."}
	case x.benchmark.isOfStorage():
		return diagnosis{cause: "Measured: " + v.onProcesses.Evidence[x.benchmark.name] + "."}
	case x.benchmark == overload:
		return diagnosis{cause: v.onProcesses.Evidence[x.Unit]}
	case x.benchmark == soak:
		return diagnosis{cause: "After the first third of the run, " + v.onProcesses.Growth[x.Unit] + "."}
	}
	measured := rows[slices.IndexFunc(rows, func(r *results.Row) bool { return r.Name == x.Benchmark })]
	if x.benchmark == scaleOut {
		return diagnoseScaleOut(x, measured)
	}
	return v.diagnoseByAccount(x, measured)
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
	case "1":
		return fmt.Sprintf("%.3g", v)
	}
	return cli.Human(v, unit)
}
