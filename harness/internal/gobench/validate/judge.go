package validate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A row is a criterion with its verdict.
type row struct {
	Subject  string `json:"subject"`
	Quantity string `json:"quantity"`
	baseline.Statement
	// IsModel says that the value comes from a model, which the note describes.
	IsModel bool `json:"model,omitempty"`
	// ModelError is only in the efficiency of the scaling study, and absent if no processes have checked that.
	ModelError *modelError `json:"model_error,omitempty"`
	Change     *change     `json:"change,omitempty"`

	benchmark benchmark // that measured it; zero if none can
	finding   baseline.Finding
}

// title names the row in a sentence.
func (r *row) title() string {
	if r.IsModel {
		return r.Subject + ", " + r.Quantity + " (model)"
	}
	return r.Subject + ", " + r.Quantity
}

func (r *row) isEfficiencyOfStudy() bool { return r.benchmark == scaling && r.Baseline == linearEntry }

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
	for _, c := range append(criteria, criterion{entry: gainEntry}) {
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
				c.subject += ", end to end"
				endToEnd = append(endToEnd, v.judgeCriterion(c, onProcesses, set))
			}
		}
	}
	for _, c := range v.options.scaleOutPlan().criteria() {
		if v.names[c.local] != "" {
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

// judgeCriterion returns the row of a criterion that a benchmark has measured.
func (v *validation) judgeCriterion(c criterion, b benchmark, set *results.Set) *row {
	r := &row{Subject: c.subject, Quantity: c.quantity, benchmark: b}
	r.finding, r.IsModel = v.judgeEntry(c.entry, b, set)
	if c.entry == lossEntry && b != (benchmark{}) {
		// A loss per node cannot show that a large cluster has stopped growing, so the row also stands for the marginal gain.
		if gain, isModel := v.judgeEntry(gainEntry, b, set); slices.Index(severity, gain.Verdict) < slices.Index(severity, r.finding.Verdict) {
			r.finding.Verdict, r.IsModel = gain.Verdict, isModel
			r.finding.Note = fmt.Sprintf("an added node brings %s of what a node of three does, expected %s; %s",
				percent(gain.Summary.Median), percent(gain.Entry.Limit.Value), gain.Note)
		}
	}
	r.Statement = r.finding.Statement()
	if r.isEfficiencyOfStudy() {
		r.addModelError(set)
	}
	if b.isOnProcesses() && v.options.runsSuites() && !b.isOfOneMode() && !b.isOfScaleOut() {
		r.Baseline = benchio.EndToEnd + r.Baseline
	}
	return r
}

// judgeEntry applies the limit of an entry to the case that ran, whatever its parameters and mode.
func (v *validation) judgeEntry(name string, b benchmark, set *results.Set) (f baseline.Finding, isModel bool) {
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
	switch {
	case b == (benchmark{}):
		return baseline.Finding{Entry: &e, Row: e.Bench, Verdict: baseline.NotApplicable, Note: "a client cannot measure it"}, false
	case b.isOnProcesses() && b.role == study:
		f, isModel = judgeScalingOnProcesses(&e, set)
	default:
		e.Package, e.Bench = b.importPath(), v.names[b]
		isModel = b == scaling
		findings := baseline.Judge([]*baseline.Entry{&e}, v.options.plan().withoutUnjudgedSizes(set))
		if b.isOfScaleOut() {
			excuseCrowdedSizes(findings, set)
		}
		f = worst(findings)
	}
	if v.amend(&f, b); b.isOnProcesses() {
		v.amendOnProcesses(&f, b, set)
	}
	return f, isModel
}

// amend corrects a finding by what only the validation knows.
func (v *validation) amend(f *baseline.Finding, b benchmark) {
	switch {
	case slices.ContainsFunc(v.failures, func(x failure) bool { return strings.HasPrefix(x.Benchmark, b.function()+"/") }):
		// Samples before the failure, and the other sizes of the study, are a biased selection.
		if f.Verdict != baseline.Miss {
			f.Verdict, f.Note = baseline.Missing, "its benchmark failed"
		}
	case f.Verdict == baseline.NotApplicable: // there are no results at all
		f.Verdict, f.Note = baseline.Missing, "no results"
	}
}

// severity orders the verdicts, the worst first.
var severity = []baseline.Verdict{baseline.Miss, baseline.Missing, baseline.Busy, baseline.Noise, baseline.Known, baseline.Pass, baseline.NotApplicable}

// worst returns the finding with the worst verdict, and among those the least margin. A baseline of all sizes of the
// scaling study has a finding for each.
func worst(list []baseline.Finding) baseline.Finding { return slices.MinFunc(list, compareSeverity) }

func compareSeverity(a, b baseline.Finding) int {
	rank := func(v baseline.Verdict) int {
		if v == baseline.Noise { // a disturbed size with a good value must not hide a known miss
			v = baseline.Known
		}
		return slices.Index(severity, v)
	}
	return cmp.Or(rank(a.Verdict)-rank(b.Verdict), cmp.Compare(a.Margin, b.Margin))
}

// setVerdict sets the record's exit status, and the sentence that explains it.
func (r *record) setVerdict() {
	var findings []baseline.Finding
	for _, x := range r.Rows {
		findings = append(findings, x.finding)
	}
	r.Status, r.Verdict = baseline.Status(findings), r.describeTallies()
	if x := r.missOfMode(); x != nil {
		topic, _, _ := strings.Cut(x.Subject, ",")
		r.Verdict = "a baseline of " + topic + " is missed; " + r.Verdict
	} else if r.Indicative && r.Status != cli.StatusOK {
		r.Status = cli.StatusMissing
		r.Verdict += "; the " + string(r.Mode) + " mode is only indicative, so confirm with the standard mode"
	}
	if len(r.Failures) > 0 {
		r.Status, r.Verdict = cli.StatusMiss, textfmt.Plural(len(r.Failures), "benchmark")+" failed; "+r.Verdict
	}
}

// verdictPhrases spell out the verdicts whose names only make sense in the table.
var verdictPhrases = map[baseline.Verdict]string{
	baseline.Missing: "not measured", baseline.Busy: "undecided on a busy machine", baseline.Noise: "within noise of the limit",
}

// describeTallies counts the rows by verdict.
func (r *record) describeTallies() string {
	var parts []string
	for _, t := range r.tallies() {
		if t.Verdict == baseline.Known {
			parts = append(parts, textfmt.Count(t.Count, "known miss", "known misses"))
			continue
		}
		parts = append(parts, fmt.Sprintf("%d %s", t.Count, cmp.Or(verdictPhrases[t.Verdict], string(t.Verdict))))
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return textfmt.Plural(len(r.Rows), "baseline") + ": " + strings.Join(parts, ", ")
}

// missOfMode returns the first row of modeCriteria that is missed, or nil.
func (r *record) missOfMode() *row {
	if i := slices.IndexFunc(r.Rows, func(x *row) bool { return x.benchmark.isOfOneMode() && x.Verdict == baseline.Miss }); i >= 0 {
		return r.Rows[i]
	}
	return nil
}
