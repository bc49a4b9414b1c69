package validate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A row is a criterion with its verdict.
type row struct {
	Subject  string `json:"subject"`
	Quantity string `json:"quantity"`
	baseline.Statement
	Change *change `json:"change,omitempty"`

	benchmark benchmark // that measured it; zero if none can
	finding   baseline.Outcome
}

// title names the row in a sentence.
func (r *row) title() string { return r.Subject + ", " + r.Quantity }

// headroom returns the factor by which the value is better than its limit: below 1 for a miss, infinite if unmeasured.
// Margins would not do to rank rows, since that of a latency never exceeds 100 %.
func (r *row) headroom() float64 {
	value, limit := r.finding.Summary.Median, r.finding.Entry.Limit
	switch {
	case r.Value == nil:
		return math.Inf(1)
	case strings.HasPrefix(limit.Op, ">"):
		return value / limit.Value
	}
	return limit.Value / max(value, 0)
}

// loadBaselines returns the baselines in a directory by name. It returns an error if one of the criteria is not there.
func loadBaselines(dir string) (map[string]*baseline.Entry, error) {
	list, err := baseline.Load(dir)
	if err != nil {
		return nil, err
	}
	entries := byName(list)
	for _, c := range criteria {
		if entries[c.entry] == nil {
			return nil, fmt.Errorf("%s has no baseline %s", dir, c.entry)
		}
	}
	return entries, nil
}

func byName(list []*baseline.Entry) map[string]*baseline.Entry {
	entries := map[string]*baseline.Entry{}
	for _, e := range list {
		entries[e.Name] = e
	}
	return entries
}

// judge returns the rows of all criteria for a set of results.
func (v *validation) judge(set *results.Set) (rows []*row) {
	var endToEnd []*row
	for _, c := range criteria {
		onProcesses := processCases[c.local]
		switch {
		case len(v.options.only) > 0 && (c.local.role != counted || !v.options.selectsEndToEnd()):
		case v.options.isDeployed() && c.local.role != counted:
			rows = append(rows, v.judgeCriterion(c, benchmark{}, set))
		case !v.options.runsSuites():
			rows = append(rows, v.judgeCriterion(c, onProcesses, set))
		default:
			rows = append(rows, v.judgeCriterion(c, c.local, set))
			if c.local.role == counted && v.names[onProcesses] != "" {
				c.subject += endToEndSubject
				endToEnd = append(endToEnd, v.judgeCriterion(c, onProcesses, set))
			}
		}
	}
	for _, c := range scalingCriteria {
		if v.options.isDeployed() {
			endToEnd = append(endToEnd, v.judgeCriterion(c, benchmark{}, set))
		} else if len(v.options.scaleOutPlan().Sizes) > 0 {
			endToEnd = append(endToEnd, v.judgeCriterion(c, c.local, set))
		}
	}
	for _, c := range modeCriteria[v.options.mode] {
		if !v.processPlan().Includes(c.local.function()) {
			continue
		}
		// A long run that cannot look for leaks must not pass. The other rows are not for the user's cluster.
		if c.local == soak || (v.processes != nil && !v.options.isDeployed()) {
			endToEnd = append(endToEnd, v.judgeCriterion(c, c.local, set))
		}
	}
	return append(rows, endToEnd...)
}

// isNearLimit reports whether more samples of a case may change the verdict of a row. text has the results so far.
func (v *validation) isNearLimit(name, text string) bool {
	rows := v.judge(results.Read(resultsFile, strings.NewReader(text)))
	return slices.ContainsFunc(rows, func(x *row) bool { return x.Benchmark == name && isNearLimit(x.finding) })
}

// judgeCriterion returns the row of a criterion that a benchmark has measured.
func (v *validation) judgeCriterion(c criterion, b benchmark, set *results.Set) *row {
	r := &row{Subject: c.subject, Quantity: c.quantity, benchmark: b, finding: v.judgeEntry(c.entry, b, set)}
	r.Statement = r.finding.Statement()
	r.setVerdict(v.options.isIndicative() && !b.isOfOneMode())
	if strings.HasSuffix(c.subject, endToEndSubject) {
		r.Baseline = benchio.EndToEnd + r.Baseline
	}
	return r
}

// judgeEntry applies the limit of an entry to the cases that ran, whatever their parameters and mode. It returns the worst finding.
func (v *validation) judgeEntry(name string, b benchmark, set *results.Set) baseline.Outcome {
	var e baseline.Entry
	if b.isOnProcesses() || !v.options.runsSuites() {
		e = *v.processEntries[name]
	} else {
		e = *v.entries[name]
		e.File = strings.TrimPrefix(e.File, v.source.Dir)[1:]
	}
	e.Modes = nil
	if v.options.mode != benchmode.Standard {
		e.Least = 1
	}
	if b == (benchmark{}) {
		return baseline.Outcome{Entry: &e, Row: e.Bench, Verdict: verdict.NotApplicable, Note: "a client cannot measure it"}
	}
	var cases []*baseline.Entry
	for _, name := range v.casesOf(b, set) {
		one := e
		one.Package, one.Bench = b.importPath(), name
		cases = append(cases, &one)
	}
	findings := baseline.Judge(cases, set)
	for i := range findings {
		acceptMetLimit(&findings[i])
	}
	f := slices.MinFunc(findings, compareSeverity)
	v.amend(&f, b)
	if b.isOnProcesses() {
		v.amendOnProcesses(&f, b, set)
	}
	return f
}

// casesOf returns the names of the cases of a benchmark, at least one. Only the scaling has several.
func (v *validation) casesOf(b benchmark, set *results.Set) (names []string) {
	if b != scaleOut {
		return []string{v.names[b]}
	}
	for _, r := range scaleOutRows(set, ProcessScaleOut) {
		names = append(names, r.Name)
	}
	if names == nil {
		return []string{ProcessScaleOut}
	}
	return names
}

// amend corrects a finding by what only the validation knows.
func (v *validation) amend(f *baseline.Outcome, b benchmark) {
	switch {
	case slices.ContainsFunc(v.failures, func(x failure) bool { return strings.HasPrefix(x.Benchmark, b.function()+"/") }):
		// Samples before the failure are a biased selection.
		if f.Verdict != verdict.Miss {
			f.Verdict, f.Note = verdict.Missing, "its benchmark failed"
		}
	case f.Verdict == verdict.NotApplicable: // there are no results at all
		f.Verdict, f.Note = verdict.Missing, "no results"
	}
}

// severity orders the verdicts of findings, the worst first.
var severity = []verdict.Limit{verdict.Miss, verdict.Missing, verdict.BusyMachine, verdict.WithinNoise, verdict.Pass, verdict.NotApplicable}

// compareSeverity orders findings by their verdict and then by their margin, the worst first.
func compareSeverity(a, b baseline.Outcome) int {
	return cmp.Or(slices.Index(severity, a.Verdict)-slices.Index(severity, b.Verdict), cmp.Compare(a.Margin, b.Margin))
}
