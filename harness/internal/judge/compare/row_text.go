package compare

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Label returns the verdict as tables show it.
func (r *Row) Label() string {
	switch {
	case r.Changed:
		return "changed"
	case r.NotJudged != "" && !r.Doubt:
		return "not judged"
	}
	return string(r.Verdict)
}

// Title returns the benchmark name as package testing prints it.
func (r *Row) Title() string {
	if r.Processors == 1 {
		return r.Benchmark
	}
	return fmt.Sprintf("%s-%d", r.Benchmark, r.Processors)
}

// Change formats the effect in percent, with "?" after a doubtful one. It returns "~" if the effect is not significant, and
// "from 0" if there is no ratio.
func (r *Row) Change() string {
	switch {
	case r.Delta != "~" && r.Delta != "?":
		return r.Delta
	case r.Effect == nil && r.Verdict != verdict.Inconclusive:
		return "from 0"
	case r.Verdict == verdict.Regress || r.Verdict == verdict.Improve || r.Changed:
		return fmt.Sprintf("%+.2f%%", 100**r.Effect) // a counter that needs no statistics
	case r.Doubt && r.Effect != nil:
		return fmt.Sprintf("%+.2f%%?", 100**r.Effect)
	}
	return "~"
}

// Test formats the p-value and the number of samples like benchstat.
func (r *Row) Test() string {
	n := fmt.Sprintf("n=%d", r.Old.Samples)
	if r.Old.Samples != r.New.Samples {
		n += fmt.Sprintf("+%d", r.New.Samples)
	}
	if r.P == 0 {
		return n
	}
	return fmt.Sprintf("p=%0.3f %s", r.P, n)
}
