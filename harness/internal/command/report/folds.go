package report

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// folds divide the content of a page into what it shows at first, and what needs a click.
type folds struct {
	// Problems are the notices that precede all numbers. Remarks and Notes interpret the numbers.
	Problems, Remarks, Notes []Notice
	ProblemKinds             string
	// Listed are the baselines that are not folded.
	Listed, Passed, Unmeasured []Expectation
	// IsUnfolded says that the tables of the benchmarks are the main content.
	IsUnfolded bool
}

// The numbers of baselines and of benchmarks up to which the page folds none.
const maxUnfoldedBaselines, maxUnfoldedBenchmarks = 10, 3

func foldsOf(m *Model) (f folds) {
	var kinds []string
	for _, n := range m.Notices {
		switch n.Kind {
		case "bottleneck", "advice", "change":
			f.Remarks = append(f.Remarks, n)
		case "note":
			f.Notes = append(f.Notes, n)
		default:
			f.Problems = append(f.Problems, n)
			if !slices.Contains(kinds, n.Kind) {
				kinds = append(kinds, n.Kind)
			}
		}
	}
	f.ProblemKinds = strings.Join(kinds, ", ")

	for _, e := range m.Baselines {
		switch {
		case len(m.Baselines) <= maxUnfoldedBaselines:
			f.Listed = append(f.Listed, e)
		case e.isUnmeasured():
			f.Unmeasured = append(f.Unmeasured, e)
		case e.Verdict == verdict.Pass:
			f.Passed = append(f.Passed, e)
		default:
			f.Listed = append(f.Listed, e)
		}
	}
	if len(f.Listed) == 0 { // then the margins are what a reader wants to know
		f.Listed, f.Passed = f.Passed, nil
	}

	benchmarks := 0
	for _, floor := range m.Floors {
		benchmarks += len(floor.Benchmarks)
	}
	hasSummary := len(f.Listed)+len(m.Scaling)+len(m.Accounts) > 0
	f.IsUnfolded = !hasSummary && (m.Plain() || benchmarks <= maxUnfoldedBenchmarks)
	return f
}
