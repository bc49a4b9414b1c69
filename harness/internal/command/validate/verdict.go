package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// A row passes, misses or is undecided. Its finding tells the reasons for the last one apart.

// verdictOrder has the verdicts of rows, the worst first.
var verdictOrder = []verdict.Limit{verdict.Miss, verdict.Undecided, verdict.Pass, verdict.NotApplicable}

// acceptMetLimit lets a finding pass whose median meets its limit: other programs and elections can only make a time or a rate worse,
// and they reach both sides of the scaling. No weaker bound excuses a miss.
func acceptMetLimit(f *baseline.Outcome) {
	isMet := f.Margin > 0 || (f.Margin == 0 && strings.HasSuffix(f.Entry.Limit.Op, "="))
	switch {
	case isMet && (f.Verdict == verdict.WithinNoise || f.Verdict == verdict.BusyMachine):
		f.Verdict, f.Note = verdict.Pass, ""
	case f.Verdict == verdict.KnownMiss:
		f.Verdict = verdict.Miss
	}
}

// isNearLimit reports whether more samples may change a finding that has not passed.
func isNearLimit(f baseline.Outcome) bool {
	return f.Verdict == verdict.WithinNoise || (f.Verdict == verdict.Miss && !f.Summary.Bounded())
}

// MostSamples returns up to how many samples a case gets while it is near its limit. The modes with one sample have long ones, and the
// scaling has its ScaleOutPlan.Spare instead.
func MostSamples(planned int) int {
	if planned == 1 {
		return 1
	}
	return 3 * planned
}

// setVerdict sets the verdict and the note of a row from its finding. isIndicative says that its limit is not set for the mode.
func (r *row) setVerdict(isIndicative bool) {
	f := &r.finding
	r.Verdict, r.Note = f.Verdict, f.Note
	remedy := ""
	switch {
	case f.Verdict == verdict.Miss && isIndicative:
		r.Note, remedy = "it misses a limit that is not set for this mode", "the standard mode"
	case f.Verdict == verdict.WithinNoise:
		r.Note, remedy = cmp.Or(f.Note, fmt.Sprintf("its %d samples are on both sides of the limit", f.Summary.N)), "a longer --duration"
	case f.Verdict == verdict.Missing:
		remedy = "a run without that"
	case f.Verdict != verdict.BusyMachine:
		return
	}
	r.Verdict = verdict.Undecided
	if remedy != "" && !strings.Contains(r.Note, ": ") { // or the note names its own
		r.Note += ": " + remedy + " would decide it"
	}
}

// A line is a baseline as the screen shows it: the worst of the rows that measure it.
type line struct {
	subject, quantity string
	*row
}

// lines returns the baselines of the specification, and those of the mode. A run of some rows has a line for each.
func (r *record) lines() (all []line) {
	for _, x := range r.Rows {
		if x.Verdict == verdict.NotApplicable {
			continue
		}
		l := r.lineOf(x)
		i := slices.IndexFunc(all, func(o line) bool { return o.subject == l.subject && o.quantity == l.quantity })
		if i < 0 {
			all = append(all, l)
		} else if compareRows(x, all[i].row) < 0 {
			all[i] = l
		}
	}
	return all
}

// lineOf returns a row with the name of its baseline on the screen.
func (r *record) lineOf(x *row) line {
	l := line{x.Subject, x.Quantity, x}
	switch {
	case x.benchmark == scaleOut:
		l.quantity, _, _ = strings.Cut(x.Quantity, " of the busiest node")
		l.quantity, _, _ = strings.Cut(l.quantity, " of all nodes")
		if nodes := r.ScaleOut.largest(); nodes != "" {
			l.subject += " to " + nodes + " nodes"
		}
	case !r.isPartial:
		l.subject = strings.TrimSuffix(l.subject, endToEndSubject)
		if l.subject == queriesSubject {
			l.subject = crossShardSubject
		}
	}
	return l
}

// compareRows orders rows by their verdict and then by their headroom, the worst first.
func compareRows(a, b *row) int {
	return cmp.Or(slices.Index(verdictOrder, a.Verdict)-slices.Index(verdictOrder, b.Verdict), cmp.Compare(a.headroom(), b.headroom()))
}

// tallies counts the lines by verdict, the worst first.
func (r *record) tallies() (list []report.Tally) {
	for _, verdict := range verdictOrder {
		if n := len(slices.DeleteFunc(r.lines(), func(l line) bool { return l.Verdict != verdict })); n > 0 {
			list = append(list, report.Tally{Verdict: verdict, Count: n})
		}
	}
	return list
}

// setVerdict sets the record's exit status, and the sentence that explains it.
func (r *record) setVerdict() {
	lines, tallies := r.lines(), r.tallies()
	if len(lines) == 0 {
		r.Status, r.Verdict = cli.StatusMissing, "no baseline applies"
		return
	}
	first := tallies[0]
	verbs := map[verdict.Limit][2]string{verdict.Pass: {"passes", "pass"}, verdict.Miss: {"misses", "miss"}, verdict.Undecided: {"is undecided", "are undecided"}}
	verb := func(t report.Tally) string { return verbs[t.Verdict][min(t.Count-1, 1)] }
	r.Status = map[verdict.Limit]int{verdict.Pass: cli.StatusOK, verdict.Miss: cli.StatusMiss, verdict.Undecided: cli.StatusMissing}[first.Verdict]
	r.Verdict = fmt.Sprintf("%d of %s %s", first.Count, textfmt.Plural(len(lines), "baseline"), verb(first))
	if len(tallies) > 1 && tallies[1].Verdict == verdict.Undecided {
		r.Verdict += fmt.Sprintf(", and %d %s", tallies[1].Count, verb(tallies[1]))
	}
	if first.Verdict != verdict.Pass {
		worst := slices.MinFunc(lines, func(a, b line) int { return compareRows(a.row, b.row) })
		if r.tightest != nil && r.tightest.Verdict == verdict.Miss { // the row that the screen explains
			worst = r.lineOf(r.tightest)
		}
		r.Verdict += " (" + worst.subject + ", " + worst.quantity + ")"
	}
	if len(r.Failures) > 0 {
		r.Status, r.Verdict = cli.StatusMiss, textfmt.Plural(len(r.Failures), "benchmark")+" failed, and "+r.Verdict
	}
}
