package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// loadPackage is the package in the benchmark text of phantom load and phantom versus. It is no Go package.
const loadPackage = module + "/load"

// isLoad reports whether all samples are of load tests. Their lines are parts of a run, and not separate benchmarks.
func isLoad(samples []*results.Sample) bool {
	return len(samples) > 0 && !slices.ContainsFunc(samples, func(s *results.Sample) bool { return s.Package != loadPackage })
}

// loadVerdict describes load tests that no baseline judges.
func loadVerdict(samples []*results.Sample) Verdict {
	distinct := func(key string) (values []string) {
		for _, s := range samples {
			if v, ok := s.Key(key); ok && !slices.Contains(values, v) {
				values = append(values, v)
			}
		}
		return values
	}
	sentence := "Load test"
	if scripts := distinct("script"); len(scripts) > 0 {
		sentence += " of " + strings.Join(scripts, ", ")
	}
	if faults := distinct("fault"); len(faults) > 0 {
		sentence += fmt.Sprintf(", with %s of fault", textfmt.Plural(len(faults), "kind"))
		return Verdict{State: StateNone, Sentence: sentence + ".", Detail: "Faults: " + strings.Join(faults, ", ") + ". " + loadDetail}
	}
	return Verdict{State: StateNone, Sentence: sentence + ".", Detail: loadDetail}
}

const loadDetail = "Pass --baselines to judge it, or an old and a new file to see the changes."
