package benchio

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// processBaselines has the limits of testdata/baselines for a binary without its source.
//
//go:embed processes.baseline
var processBaselines string

// EndToEnd begins the name of a baseline on processes where that of its layer is judged too.
const EndToEnd = "end-to-end-"

// ModelHint says where the scaling of real processes is measured, for a curve in virtual time.
const ModelHint = "real processes scale worse than this model: phantom validate measures them"

// ProcessBaselines returns the baselines of phantom validate on processes. Their benchmarks lack the parameters of a run.
func ProcessBaselines() ([]*baseline.Entry, error) {
	return baseline.Parse("processes.baseline", strings.NewReader(processBaselines))
}

// DefaultBaselines returns the baselines for the cases of a set that phantom validate has measured on processes. It adds those of the
// module, unless the set has only such cases. Where there are none, unjudged is the number of the other cases.
func DefaultBaselines(set *results.Set) (all []*baseline.Entry, unjudged int, _ error) {
	known, err := ProcessBaselines()
	if err != nil {
		return nil, 0, err
	}
	rows := slices.DeleteFunc(set.Rows(), func(r *results.Row) bool { return !benchtext.IsOfValidate(r.Package, r.Samples[0].Base) })
	prefix := ""
	if len(rows) == 0 || len(rows) < len(set.Rows()) {
		where, err := FindBaselines()
		if err == nil {
			all, err = baseline.Load(where)
		} else if len(rows) > 0 {
			unjudged, err = len(set.Rows())-len(rows), nil
		}
		if err != nil {
			return nil, 0, err
		}
		prefix = EndToEnd
	}
	for _, e := range known {
		e.Name = prefix + e.Name
		function, _, namesCase := strings.Cut(e.Bench, "/")
		for _, r := range rows {
			if r.Samples[0].Base != function {
				continue
			}
			if namesCase {
				all = append(all, e)
				break
			}
			one := *e
			one.Bench = r.Name
			all = append(all, &one)
		}
	}
	return all, unjudged, nil
}
