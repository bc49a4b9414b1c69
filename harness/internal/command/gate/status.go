package gate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// failsGate reports whether a row prevents the gate from passing.
func failsGate(r *regression.Row, strict bool) bool {
	if r.Accepted != "" || r.Warning {
		return false
	}
	switch r.Verdict {
	case verdict.Regress, verdict.Invalid, verdict.Gone:
		return true
	case verdict.Inconclusive, verdict.Unstable:
		return strict || r.Unconfirmed || r.LeftOut || r.Undecided
	}
	return false
}

// decide sets the coverage, the status and the sentence of a record.
func (m *gateRun) decide(r *regression.Record) {
	r.Coverage.Skipped, r.Coverage.Undirected = m.SkippedBenchmarks(), m.undirectedUnits()
	if list := r.Coverage.Skipped; len(list) > 0 {
		m.Remark("not measured, since they skip themselves: %s", benchio.ListSome(list))
	}
	if list := r.Coverage.Undirected; len(list) > 0 {
		m.Remark("not judged: %s; a benchmark declares the direction by printing a line such as \"Unit %s better=higher\"", benchio.ListSome(list), list[0])
	}
	m.spec.selectsChanged = m.SelectsChanged && len(r.Files) > 0
	conclude(r, m.spec)
}

// conclude derives the status and the sentence of a record from its rows. It first turns the failing rows that
// --fail-on excludes into warnings.
func conclude(r *regression.Record, s *gateSpec) {
	for _, row := range r.Rows {
		row.Warning = row.Warning || (!s.asksFor(row) && failsGate(row, s.strict))
	}
	c := regression.CoverageOf(r.Rows)
	c.Screened, c.Skipped, c.Undirected = r.Coverage.Screened, r.Coverage.Skipped, r.Coverage.Undirected
	t := tallyRows(r.Rows, s)
	for _, f := range r.Files {
		if f.Blind {
			t.blind++
		}
	}
	// The account of the files says whether a benchmark that the gate has chosen and cannot compare was needed.
	isAside := func(row *regression.Row) bool {
		return row.Unit == "" && (row.Warning || (row.Verdict == verdict.New && s.selectsChanged))
	}
	status, sentence := t.status(s)
	switch hasNoRow := t.blind == 0 && !slices.ContainsFunc(r.Rows, func(row *regression.Row) bool { return !isAside(row) }); {
	case hasNoRow && r.Shard.Count > 0:
		status, sentence = cli.StatusOK, "nothing regressed: this shard has no benchmark that the change concerns"
	case hasNoRow:
		status, sentence = cli.StatusOK, "nothing regressed: no benchmark executes the change"
		if len(r.Rows) > 0 {
			sentence = "nothing regressed: no benchmark that both sides can run executes the change"
		}
	case r.Shard.Count > 0 && status == cli.StatusMissing && t.hasNoFailure():
		status = cli.StatusOK // other shards may compare the change
	}
	clauses := []string{sentence}
	if t.costDecided > 0 && c.TimesUndecided+c.TimesLeftOut > 0 && status != cli.StatusMiss {
		clauses = append(clauses, fmt.Sprintf("CPU cost of %d of %s decided", t.costDecided, textfmt.Plural(c.Benchmarks, "benchmark")))
	}
	if t.excused > 0 {
		clauses = append(clauses, textfmt.Plural(t.excused, "benchmark")+" could not be compared")
	}
	if t.warnings > 0 {
		clauses = append(clauses, fmt.Sprintf("warnings for %d of the times and rates", t.warnings))
	}
	r.Coverage, r.Status, r.Sentence = c, status, strings.Join(append(clauses, c.Gaps()...), "; ")
}

// asksFor reports whether a row counts for the status.
func (s *gateSpec) asksFor(r *regression.Row) bool {
	switch {
	case r.Unit == "" || r.Class.IsCount():
		return true
	case s.failOn == threshold.FailOnCPU:
		return r.Undecided || (isCost(r) && !r.LeftOut)
	}
	return s.failOn != threshold.FailOnCounters
}

// A tally counts rows by their effect on the status.
type tally struct {
	regressed, doubtful, unjudged, leftOut int // these fail the gate
	costUnknown, blind                     int // and so do these rows and files
	costDecided                            int // by turns or instructions
	accepted, warnings, excused            int
	passed, undecided                      int  // of the measured rows that count for the status
	same                                   int  // benchmarks whose sides are the same binary
	measured                               bool // a row has pairs
}

// tallyRows counts some rows.
func tallyRows(rows []*regression.Row, s *gateSpec) (t tally) {
	isUndecided := map[experiment.Case]bool{}
	for _, r := range rows {
		isUndecided[caseOf(r)] = isUndecided[caseOf(r)] || r.Undecided
	}
	for _, r := range rows {
		t.measured = t.measured || r.Pairs > 0
		if (r.Class == regression.CPU || r.Unit == regression.Instructions) && decidesCost(r) && !isUndecided[caseOf(r)] {
			t.costDecided++
		}
		switch fails := failsGate(r, s.strict); {
		case r.Accepted != "":
			t.accepted++
		case r.Warning && r.Unit == "" && !r.LeftOut:
			t.excused++
		case r.Warning && !r.LeftOut: // the coverage counts the others
			t.warnings++
		case fails && r.Verdict == verdict.Regress:
			t.regressed++
		case fails && r.Unconfirmed:
			t.doubtful++
		case fails && r.Undecided:
			t.costUnknown++
		case fails && r.LeftOut:
			t.leftOut++
		case fails:
			t.unjudged++
		case !s.asksFor(r) || r.Verdict == verdict.New:
		case r.Unit == "errors/op" && r.Verdict == verdict.Equivalent: // that nothing fails says nothing about the cost
		case r.Unit == "" && r.Verdict == verdict.Equivalent:
			t.same++
		case r.Verdict == verdict.Equivalent || r.Verdict == verdict.Improve || (r.Class == regression.CPU && decidesCost(r)) || (r.NeedsConfirmation() && r.Worse() < 0):
			t.passed++ // probably better is no failure
		default:
			t.undecided++
		}
	}
	return t
}

// hasNoFailure reports whether no row fails.
func (t tally) hasNoFailure() bool {
	return t.regressed+t.doubtful+t.unjudged+t.leftOut+t.costUnknown+t.blind == 0
}

// status returns the exit status, with an explanation.
func (t tally) status(s *gateSpec) (status int, sentence string) {
	var found []string
	if status = cli.StatusMissing; t.regressed > 0 {
		status, found = cli.StatusMiss, []string{fmt.Sprintf("%d regressed", t.regressed)}
	}
	if t.doubtful > 0 {
		found = append(found, fmt.Sprintf("%d may have regressed", t.doubtful))
	}
	if t.costUnknown > 0 {
		found = append(found, "no verdict on the CPU cost of "+textfmt.Plural(t.costUnknown, "benchmark"))
	}
	if t.blind > 0 {
		found = append(found, textfmt.Plural(t.blind, "changed file")+" could not be measured")
	}
	if len(found) == 0 && t.unjudged+t.leftOut > 0 {
		found = []string{"no regression seen"}
	}
	if t.unjudged > 0 {
		found = append(found, fmt.Sprintf("and %d could not be judged", t.unjudged))
	}
	subject := "nothing"
	switch s.failOn {
	case threshold.FailOnCounters:
		subject = "no counter"
	case threshold.FailOnCPU:
		subject = "no counter or CPU cost"
	}
	if sentence = subject + " regressed"; t.undecided > 0 {
		sentence = "no regression seen"
	}
	switch {
	case len(found) > 0:
		return status, strings.Join(found, ", ")
	case t.accepted > 0 && len(s.accept) > 0:
		return cli.StatusOK, fmt.Sprintf("%s but %d accepted", sentence, t.accepted)
	case t.accepted > 0:
		return cli.StatusOK, fmt.Sprintf("%s but %d that commits accept", sentence, t.accepted)
	case !t.measured && t.same > 0:
		return cli.StatusOK, "nothing regressed: both sides are the same binary"
	case t.passed == 0: // packages that have not changed say nothing about those that have
		return cli.StatusMissing, subject + " could be compared"
	}
	return cli.StatusOK, sentence
}

// undirectedUnits returns the benchmarks' own units whose better direction is unknown.
func (m *gateRun) undirectedUnits() []string {
	units := map[string]bool{}
	for _, b := range m.Cases {
		for unit, way := range m.Journal.OwnUnits(b) {
			if way == 0 {
				units[unit] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(units))
}

// remarkFixedLayouts says why times were measured with one layout of each side, if any were.
func (m *gateRun) remarkFixedLayouts(rows []*regression.Row) {
	for _, r := range rows {
		if r.Pairs < regression.MinPairs || r.Class.IsCount() {
			continue
		}
		if why := m.WhyFixedLayout(m.Plan, r.Package); why != "" {
			m.Remark("the code layout is not varied, because %s: a time can differ only because its code has moved", why)
			return
		}
	}
}
