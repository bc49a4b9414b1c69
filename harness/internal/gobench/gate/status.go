package gate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/experiment"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/threshold"
)

// failsGate reports whether a row prevents the gate from passing.
func failsGate(r *gate.Row, strict bool) bool {
	if r.Accepted != "" || r.Warning {
		return false
	}
	switch r.Verdict {
	case gate.Regress, gate.Invalid, gate.Gone:
		return true
	case gate.Inconclusive, gate.Unstable:
		return strict || r.Unconfirmed || r.LeftOut
	}
	return false
}

// decide sets the coverage, the status and the sentence of a record.
func (m *gateRun) decide(r *gate.Record) {
	r.Coverage.Skipped, r.Coverage.Undirected = m.skippedBenchmarks(), m.undirectedUnits()
	if list := r.Coverage.Skipped; len(list) > 0 {
		m.Remark("not measured, since they skip themselves: %s", benchio.ListSome(list))
	}
	if list := r.Coverage.Undirected; len(list) > 0 {
		m.Remark("not judged: %s; a benchmark declares the direction by printing a line such as \"Unit %s better=higher\"", benchio.ListSome(list), list[0])
	}
	conclude(r, m.spec, m.Unchanged > 0)
}

// conclude derives the status and the sentence of a record from its rows. With --fail-on counters it first turns failing times and
// rates into warnings. unchanged says that packages were dropped because they do not differ.
func conclude(r *gate.Record, s *gateSpec, unchanged bool) {
	for _, row := range r.Rows {
		row.Warning = !s.asksFor(row) && failsGate(row, s.strict)
	}
	c := gate.CoverageOf(r.Rows)
	c.Skipped, c.Undirected = r.Coverage.Skipped, r.Coverage.Undirected
	t := tallyRows(r.Rows, s)
	status, sentence := t.status(s)
	if len(r.Rows) == 0 && unchanged && len(c.Skipped) == 0 {
		status, sentence = cli.StatusOK, "nothing regressed: no package with benchmarks differs"
	}
	clauses := []string{sentence}
	if t.warnings > 0 {
		clauses = append(clauses, fmt.Sprintf("warnings for %d of the times and rates", t.warnings))
	}
	r.Coverage, r.Status, r.Sentence = c, status, strings.Join(append(clauses, c.Gaps()...), "; ")
}

// asksFor reports whether a row counts for the status.
func (s *gateSpec) asksFor(r *gate.Row) bool {
	return s.failOn != threshold.FailOnCounters || r.Unit == "" || r.Class.IsCount()
}

// A tally counts rows by their effect on the status.
type tally struct {
	regressed, doubtful, unjudged, leftOut int // these fail the gate
	accepted, warnings                     int
	passed, undecided                      int  // of the measured rows that count for the status
	same                                   int  // benchmarks whose sides are the same binary
	measured                               bool // a row has pairs
}

// tallyRows counts some rows.
func tallyRows(rows []*gate.Row, s *gateSpec) (t tally) {
	for _, r := range rows {
		t.measured = t.measured || r.Pairs > 0
		switch fails := failsGate(r, s.strict); {
		case r.Accepted != "":
			t.accepted++
		case r.Warning && !r.LeftOut: // the coverage counts the others
			t.warnings++
		case fails && r.Verdict == gate.Regress:
			t.regressed++
		case fails && r.Unconfirmed:
			t.doubtful++
		case fails && r.LeftOut:
			t.leftOut++
		case fails:
			t.unjudged++
		case !s.asksFor(r) || r.Verdict == gate.New:
		case r.Unit == "errors/op" && r.Verdict == gate.Equivalent: // that nothing fails says nothing about the cost
		case r.Unit == "" && r.Verdict == gate.Equivalent:
			t.same++
		case r.Verdict == gate.Equivalent || r.Verdict == gate.Improve || r.NeedsConfirmation() && r.Worse() < 0:
			t.passed++ // probably better is no failure
		default:
			t.undecided++
		}
	}
	return t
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
	if len(found) == 0 && t.unjudged+t.leftOut > 0 {
		found = []string{"no regression seen"}
	}
	if t.unjudged > 0 {
		found = append(found, fmt.Sprintf("and %d could not be judged", t.unjudged))
	}
	subject := "nothing"
	if s.failOn == threshold.FailOnCounters {
		subject = "no counter"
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

// skippedBenchmarks returns the matching benchmarks that skip themselves, and that neither side runs. Those of
// testdata/gate have a row instead.
func (m *gateRun) skippedBenchmarks() []string {
	if m.CasesAreFixed() {
		return nil
	}
	names := map[string]bool{}
	for _, s := range m.Sides {
		for pkg, b := range s.Binaries {
			for _, name := range b.Skipped {
				if !slices.ContainsFunc(m.Cases, func(c experiment.Case) bool { return c.Pkg == pkg && strings.HasPrefix(c.Name+"/", name+"/") }) {
					names[benchio.ShortPackage(pkg)+" "+name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// remarkFixedLayouts says why times were measured with one layout of each side, if any were.
func (m *gateRun) remarkFixedLayouts(plan gate.Plan, rows []*gate.Row) {
	for _, r := range rows {
		if r.Pairs < gate.MinPairs || r.Class.IsCount() {
			continue
		}
		if why := m.WhyFixedLayout(plan, r.Package); why != "" {
			m.Remark("the code layout is not varied, because %s: a time can differ only because its code has moved", why)
			return
		}
	}
}
