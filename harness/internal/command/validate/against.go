package validate

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/judge/compare"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A change compares a row with that of an earlier run.
type change struct {
	Earlier float64 `json:"earlier"`
	// Share is the relative change of a time or a rate. Points is the difference of a value that is a share itself.
	Share  *float64 `json:"share,omitempty"`
	Points *float64 `json:"points,omitempty"`
	// P is the p-value of the difference between the samples, if there are several of both runs.
	P *float64 `json:"p,omitempty"`
}

// alpha is the significance level, as in benchstat.
const alpha = 0.05

// String formats the change. A tilde marks one that may be noise.
func (c *change) String() string {
	switch {
	case c.Points != nil:
		return fmt.Sprintf("%+.1f points", 100**c.Points)
	case c.P != nil && *c.P < alpha:
		return fmt.Sprintf("%+.0f %%", 100**c.Share)
	}
	return fmt.Sprintf("~ %+.0f %%", 100**c.Share)
}

// A comparison describes the earlier run.
type comparison struct {
	File string `json:"file"`
	// Caution says why the changes may not be those of the code.
	Caution string `json:"caution"`
}

func (c *comparison) String() string {
	return fmt.Sprintf("Changes are since %s, and ~ marks those that are not significant. %s", c.File, c.Caution)
}

// readEarlier reads the results of --against, which must have been measured in the mode.
func readEarlier(path string, mode benchmode.Mode) (*results.Set, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, resultsFile)
	}
	set := results.ReadFiles(path)
	for _, p := range set.Problems {
		if !p.Kind.Partial() && p.Kind != results.UnknownUnit {
			return nil, fmt.Errorf("--against: %v", p)
		}
	}
	if len(set.Samples) == 0 {
		return nil, fmt.Errorf("--against %s: no results: expected the %s of an earlier run", path, resultsFile)
	}
	other := set.Samples[0].Mode
	if set.Samples = slices.DeleteFunc(set.Samples, func(s *results.Sample) bool { return s.Mode != string(mode) }); len(set.Samples) == 0 {
		return nil, fmt.Errorf("--against %s: its results are of the %s mode and this run is %s: expected --mode %[2]s, or other results", path, other, mode)
	}
	return set, nil
}

// addChanges adds the change since the earlier run to each row that both have measured.
func (v *validation) addChanges(r *record, set *results.Set) {
	r.Against = &comparison{File: v.options.against, Caution: "A machine's speed drifts between runs: phantom gate measures two versions interleaved."}
	incomparable := ""
	var compared []*compare.Row
	if len(set.Samples) > 0 {
		if c, err := compare.Build([2]string{v.options.against, resultsFile}, v.earlier, set, compare.Options{}); err == nil { // else no case is in both
			compared = c.Rows
		}
		incomparable = whyIncomparable(v.earlier, set)
		r.Against.Caution = cmp.Or(incomparable, r.Against.Caution)
	}
	for i, old := range v.judge(v.earlier) {
		now := r.Rows[i]
		if old.Value == nil || now.Value == nil {
			continue
		}
		c := &change{Earlier: *old.Value}
		if now.isShare() {
			c.Points = new(*now.Value - *old.Value)
		} else if c.Share = new(*now.Value / *old.Value - 1); math.IsInf(*c.Share, 0) || math.IsNaN(*c.Share) {
			continue
		}
		// In a closed loop the mean latency is the inverse of the throughput, so one test serves both.
		for _, x := range compared {
			if x.Package == now.Package && x.Benchmark == now.Benchmark && x.Unit == "ops/s" && min(x.Old.Samples, x.New.Samples) > 1 {
				c.P = &x.P
			}
		}
		now.Change = c
	}
	if hasFormerLoad(v.earlier) {
		r.Against.Caution = formerLoadCaution
	} else if !slices.ContainsFunc(r.Rows, func(x *row) bool { return x.Change != nil && x.Change.Share != nil }) {
		r.Against.Caution = "That run lacks the timed cases of this one: the parameters must be the same."
	}
	for _, x := range r.Rows {
		if v.options.isDeployed() && x.Unit == "ops/s" && x.finding.Verdict != verdict.Miss && x.Value != nil {
			x.judgeChange(incomparable == "")
			x.setVerdict(r.Indicative)
		}
	}
}

const formerLoadCaution = "That run has the load of phantom 0.4.0 or earlier, which cannot be compared: measure both sides with one version of validate."

func hasFormerLoad(set *results.Set) bool {
	return slices.ContainsFunc(set.Samples, func(s *results.Sample) bool { return s.Base == "TransactionsDeployed" })
}

// maxLoss is the share of its throughput that a deployment may lose. Less is within the drift of a machine between two runs.
const maxLoss = 0.2

// hasLost reports whether a rate has fallen by more than maxLoss.
func (c *change) hasLost() bool { return c != nil && c.Share != nil && *c.Share < -maxLoss }

// judgeChange makes the throughput of a deployment miss if it has regressed, and withdraws a pass if the two runs cannot tell.
func (r *row) judgeChange(isComparable bool) {
	switch c, f := r.Change, &r.finding; {
	case isComparable && c.hasLost() && c.P != nil && *c.P < alpha && f.Verdict != verdict.Missing:
		f.Verdict, f.Note = verdict.Miss, fmt.Sprintf("it has lost %s of its throughput since the earlier run, expected at most %s", percent(-*c.Share), percent(maxLoss))
	case f.Verdict != verdict.Pass:
	case c == nil || !isComparable:
		f.Verdict, f.Note = verdict.Missing, "it cannot be compared with the earlier run: measure both alike"
	case c.hasLost():
		f.Verdict, f.Note = verdict.WithinNoise, "it may have regressed since the earlier run: measure both with a longer --duration"
	}
}

// whyIncomparable returns why the times of two runs differ even for the same code, "" if there is no such reason.
func whyIncomparable(earlier, now *results.Set) string {
	workload := func(set *results.Set) (list []results.Key) {
		if i := slices.IndexFunc(set.Samples, func(s *results.Sample) bool { return s.Base == queries.function() || s.Base == ProcessQueries }); i >= 0 {
			list = slices.DeleteFunc(slices.Clone(set.Samples[i].Given), func(k results.Key) bool { return !changesWorkload(k) })
		}
		return list
	}
	switch was := earlier.Samples[0].Machine; {
	case was != now.Samples[0].Machine:
		return fmt.Sprintf("That run was on another machine (%v), so times and rates say little.", was)
	case !slices.Equal(workload(earlier), workload(now)):
		return "That run had other parameters, such as another --data-size."
	case wasBusy(earlier) || wasBusy(now):
		return "Other programs kept the machine busy in one of the runs, so times and rates say little."
	}
	return ""
}

// wasBusy reports whether other programs have disturbed most samples of a case.
func wasBusy(set *results.Set) bool {
	return slices.ContainsFunc(set.Rows(), func(r *results.Row) bool {
		return len(r.Samples) > 1 && 2*len(r.Values(machineload.Unit)) > len(r.Samples)
	})
}
