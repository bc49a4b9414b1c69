package baseline

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// An Outcome is the verdict of one entry for one row of results.
type Outcome struct {
	Entry   *Entry
	Verdict verdict.Limit
	// Row is the benchmark's name in the results, or in the entry if there are no results. Procs and Mode describe
	// the row.
	Row   string
	Procs int
	Mode  string
	// Summary summarizes the samples, or the quantity that a law derives from them. N is 0 if nothing was measured.
	Summary results.Summary
	// Margin is the distance to the limit in the good direction, as a share of
	// the limit; for a band, the share of the allowance that is left. Negative:
	// missed.
	Margin float64
	// Stale says that a counter passes because it is better than its band, which then hides a regression back to its value.
	// So does the Known bound of a limit that is met.
	Stale bool
	// Note is a sentence that explains the verdict, where it needs one.
	Note string
}

// Expected describes the expectation in words.
func (e *Entry) Expected() string {
	switch {
	case e.Kind != Band:
	case e.Allow == 0:
		return fmt.Sprintf("= %.6g", e.Value)
	case e.relative:
		return fmt.Sprintf("%.6g +- %.3g %%", e.Value, 100*e.Allow/e.Value)
	default:
		return fmt.Sprintf("%.6g +- %.3g", e.Value, e.Allow)
	}
	return e.Limit.Text
}

// maxErrors is the share of failed operations up to which a level can be met:
// latency and throughput count only successes, so a system that fails fast
// would meet all levels.
const maxErrors = 0.01

// errorsUnit is the share of failed operations.
const errorsUnit = "errors/op"

// electionsUnit counts the elections during a sample.
const electionsUnit = "elections"

// Judge returns the findings for all entries, in their order. An entry whose name has a star has a finding for
// each matching row, a scaling law has one for all its rows. Each entry has at least one.
func Judge(entries []*Entry, set *results.Set) []Outcome {
	rows := set.Rows()
	var list []Outcome
	for _, e := range entries {
		findings := e.judge(rows, set)
		isMet := !slices.ContainsFunc(findings, func(f Outcome) bool { return f.Verdict != verdict.Pass })
		for _, f := range findings {
			if isMet && e.Known.Op != "" {
				f.Stale = true
				f.addNote("the limit is met: remove its known: bound")
			}
			if f.Summary.N > 0 && strings.Contains(f.Row, "/time=virtual") {
				f.addNote("a model, in virtual time")
			}
			list = append(list, f)
		}
	}
	return list
}

// judge compares the results of the benchmarks that match the entry with its expectation.
func (e *Entry) judge(rows []*results.Row, set *results.Set) []Outcome {
	var mine []*results.Row
	modes := false
	for _, row := range rows {
		if !e.appliesTo(row.Mode) {
			continue
		}
		modes = true
		if row.Package == e.Package && e.matches(row.Name) {
			mine = append(mine, row)
		}
	}
	switch {
	case !modes:
		return []Outcome{e.findingWithoutRow(verdict.NotApplicable, "no results of mode "+strings.Join(e.Modes, " or "))}
	case len(mine) == 0:
		return []Outcome{e.findingWithoutRow(verdict.Missing, e.whyMissing(set))}
	case e.Kind == Scaling:
		return e.judgeScaling(mine, set)
	}
	var list []Outcome
	for _, row := range mine {
		f := e.judgeRow(row)
		f.checkBusyMachine(row)
		f.checkElections(row)
		f.checkMissingSamples(row, set)
		list = append(list, f)
	}
	return list
}

// checkElections turns a pass into Noise if samples had unplanned elections, which distort the measurement. A miss
// remains a miss.
func (f *Outcome) checkElections(row *results.Row) {
	n := 0
	for _, v := range row.Values(electionsUnit) {
		if v > 0 {
			n++
		}
	}
	if n == 0 || f.Entry.Unit == electionsUnit {
		return
	}
	if f.Verdict == verdict.Pass {
		f.Verdict = verdict.WithinNoise
	}
	f.addNote(fmt.Sprintf("%d of %d samples had unplanned elections", n, len(row.Samples)))
}

// checkMissingSamples changes any verdict except Miss to Missing if some samples of the row were skipped or are
// invalid. The remaining samples are biased: a system that saturates in five of six runs would pass by the sixth.
func (f *Outcome) checkMissingSamples(row *results.Row, set *results.Set) {
	note := missingSamples(row, set)
	if note == "" {
		return
	}
	if f.Verdict != verdict.Miss {
		f.Verdict = verdict.Missing
	}
	f.addNote(note)
}

// missingSamples returns a note on how many samples of a row were skipped or are invalid, "" if there are none.
func missingSamples(row *results.Row, set *results.Set) string {
	skips, why := 0, ""
	for _, s := range set.Skips {
		if s.Of(row.Package, row.Name) {
			if skips++; skips == 1 {
				why = ", the first: " + s.String()
			}
		}
	}
	// An invalid sample has both a result line and a remark, a skipped one only the remark.
	invalid := row.Invalid()
	lost := max(skips, invalid)
	if lost == 0 {
		return ""
	}
	if why == "" {
		why = ": invalid"
	}
	return fmt.Sprintf("%d of %d samples are missing%s", lost, len(row.Samples)-invalid+lost, why)
}

// addNote adds a sentence to the note that explains the verdict.
func (f *Outcome) addNote(text string) {
	if f.Note != "" {
		text = f.Note + "; " + text
	}
	f.Note = text
}

// appliesTo reports whether the entry applies to results of a mode.
func (e *Entry) appliesTo(mode string) bool {
	if len(e.Modes) == 0 {
		return true
	}
	for _, m := range e.Modes {
		if m == mode {
			return true
		}
	}
	return false
}

// matches reports whether the entry applies to a benchmark name. A star in the entry's name matches any value
// of a key.
func (e *Entry) matches(row string) bool {
	before, after, open := strings.Cut(e.Bench, "=*")
	if !open {
		return row == e.Bench
	}
	rest, ok := strings.CutPrefix(row, before+"=")
	if !ok || !strings.HasSuffix(rest, after) {
		return false
	}
	value := strings.TrimSuffix(rest, after)
	return value != "" && !strings.Contains(value, "/")
}

// findingWithoutRow returns a finding without measurements.
func (e *Entry) findingWithoutRow(v verdict.Limit, note string) Outcome {
	return Outcome{Entry: e, Verdict: v, Row: e.Bench, Note: note}
}

// whyMissing returns the reason why the harness skipped the benchmark, or else a note that the results lack it.
func (e *Entry) whyMissing(set *results.Set) string {
	for _, s := range set.Skips {
		if e.matches(s.Name) && s.Of(e.Package, s.Name) {
			return s.String()
		}
	}
	return "no such benchmark in the results"
}

// usableSamples returns the row without samples that are invalid or have too few operations, and a note about
// the latter.
func (e *Entry) usableSamples(row *results.Row) (*results.Row, string) {
	kept := &results.Row{Package: row.Package, Name: row.Name, Mode: row.Mode, Procs: row.Procs}
	most, valid := 0, 0
	for _, s := range row.Samples {
		if s.Invalid {
			continue
		}
		valid++
		most = max(most, s.Iterations)
		if s.Iterations >= e.Least {
			kept.Samples = append(kept.Samples, s)
		}
	}
	if len(kept.Samples) == valid {
		return kept, ""
	}
	if len(kept.Samples) == 0 {
		return kept, fmt.Sprintf("at most %d operations, expected at least %d", most, e.Least)
	}
	return kept, fmt.Sprintf("%d of %d samples have fewer than %d operations", valid-len(kept.Samples), valid, e.Least)
}

// judgeRow compares the results of a single benchmark with the entry's expectation. A level is also missed if more than
// maxErrors of the operations failed.
func (e *Entry) judgeRow(row *results.Row) Outcome {
	f := Outcome{Entry: e, Row: row.Name, Procs: row.Procs, Mode: row.Mode}
	kept, note := e.usableSamples(row)
	f.Note = note
	values := kept.Values(e.Unit)
	if len(values) == 0 {
		f.Verdict = verdict.Missing
		if note == "" && row.Invalid() < len(row.Samples) {
			f.Note = "the benchmark does not print " + e.Unit
		}
		return f
	}
	f.Summary = results.Summarize(values)
	switch {
	case e.Kind == Band && e.Allow == 0:
		f.judgeExact(kept)
	case e.Kind == Band:
		f.judgeBand()
	default:
		f.judgeLimit()
	}
	if e.failsTooOften(kept) {
		f.Verdict = verdict.Miss
		f.Note = fmt.Sprintf("%.3g of the operations failed, expected at most %g", kept.Median(errorsUnit), maxErrors)
	}
	return f
}

// failsTooOften reports whether the entry is a level that the row misses by its failed operations alone.
func (e *Entry) failsTooOften(row *results.Row) bool {
	return e.Kind == Level && row.Median(errorsUnit) > maxErrors
}

// judgeLimit sets f's verdict and margin by comparing the median with the limit. The verdict is Noise if the interval
// contains the limit. Otherwise a miss within the entry's Known limit is Known.
func (f *Outcome) judgeLimit() {
	l := f.Entry.Limit
	f.Margin = l.margin(f.Summary.Median)
	switch known := f.Entry.Known; {
	case l.isMetBy(f.Summary.Median):
		f.Verdict = verdict.Pass
	case known.Op != "" && known.isMetBy(f.Summary.Median):
		f.Verdict = verdict.KnownMiss
	default:
		f.Verdict = verdict.Miss
	}
	if f.Summary.Covers(l.Value) && f.Summary.Low < f.Summary.High {
		f.Verdict = verdict.WithinNoise
	}
}

// judgeBand sets f's verdict and margin by comparing the median and its interval with the band. The verdict is Noise if the interval
// contains the worse end of the band. A value beyond the better end passes, and is stale.
func (f *Outcome) judgeBand() {
	e, s := f.Entry, f.Summary
	worse := e.worseSign()
	off := (s.Median - e.Value) * worse
	f.Verdict, f.Margin = verdict.Pass, 1-math.Abs(off)/e.Allow
	switch {
	case s.Low < s.High && s.Covers(e.Value+worse*e.Allow):
		f.Verdict = verdict.WithinNoise
	case off > e.Allow:
		f.Verdict = verdict.Miss
	case off < -e.Allow:
		f.markStale()
	}
}

// judgeExact sets f's verdict for a band without tolerance: no sample may be worse than the expected value. A median would hide a
// single deviation.
func (f *Outcome) judgeExact(kept *results.Row) {
	e, better := f.Entry, false
	f.Verdict = verdict.Pass
	for _, s := range kept.Samples {
		v, ok := s.Get(e.Unit)
		if ok && (v-e.Value)*e.worseSign() > 0 {
			f.Verdict, f.Margin = verdict.Miss, -1
			f.addNote(fmt.Sprintf("%s:%d: %.10g: every sample must be %.10g", s.File, s.Line, v, e.Value))
			return
		}
		better = better || ok && v != e.Value
	}
	if better {
		f.markStale()
	}
}

// worseSign returns 1 if more of the entry's unit is worse, and -1 if less is.
func (e *Entry) worseSign() float64 {
	if measure.HigherIsBetter(e.Unit) {
		return -1
	}
	return 1
}

// markStale records that a counter is better than its band.
func (f *Outcome) markStale() {
	f.Stale, f.Margin = true, 1
	f.addNote("better than the band: if that is intended, update the value")
}

// Status returns the exit status for some findings: 1 if an expectation was missed, else 3 if one is missing,
// within noise, measured on a busy machine or known to be missed, or if none has passed, else 0.
func Status(list []Outcome) int {
	status := 3
	for _, f := range list {
		if f.Verdict == verdict.Pass {
			status = 0
			break
		}
	}
	for _, f := range list {
		switch f.Verdict {
		case verdict.Miss:
			return 1
		case verdict.Missing, verdict.WithinNoise, verdict.KnownMiss, verdict.BusyMachine:
			status = 3
		}
	}
	return status
}
