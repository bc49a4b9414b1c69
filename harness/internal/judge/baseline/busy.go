package baseline

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// mayBeDisturbed reports whether other programs can be the reason for the finding's verdict.
func (f *Outcome) mayBeDisturbed() bool {
	return measure.Timed(f.Entry.Unit) && (f.Verdict == verdict.Miss || f.Verdict == verdict.WithinNoise)
}

// checkBusyMachine judges a time or a rate that has not passed again, by the row's undisturbed samples. If those are
// fewer than half, the verdict is Busy.
func (f *Outcome) checkBusyMachine(row *results.Row) {
	quiet, note := undisturbed(row)
	switch {
	case note == "" || !f.mayBeDisturbed() || f.Entry.failsTooOften(row):
	case quiet == nil:
		f.Verdict = verdict.BusyMachine
		f.addNote(note + ": measure on an idle machine")
	default:
		// Fewer samples may have no interval, so they only decide if they all agree.
		again, values := f.Entry.judgeRow(quiet), quiet.Values(f.Entry.Unit)
		met := len(slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return !f.Entry.Limit.isMetBy(v) }))
		if !again.Summary.Bounded() && met > 0 && met < len(values) {
			again.Verdict = verdict.WithinNoise
		}
		*f = again
		f.addNote(note + ", which are left out")
	}
}

// checkBusyCurve makes the verdict of a scaling law Busy if it has not passed and most samples of a size were disturbed.
func (f *Outcome) checkBusyCurve(rows []*results.Row) {
	for _, row := range rows {
		if quiet, note := undisturbed(row); quiet == nil && f.mayBeDisturbed() {
			f.Verdict = verdict.BusyMachine
			f.addNote(row.Name + ": " + note + ": measure on an idle machine")
		}
	}
}

// undisturbed returns the row without the samples during which other programs took much of the machine, nil if those
// are more than half. The note describes them, and is "" if there are none.
func undisturbed(row *results.Row) (quiet *results.Row, note string) {
	shares := row.Values(machineload.Unit)
	if len(shares) == 0 {
		return row, ""
	}
	valid := len(row.Samples) - row.Invalid()
	note = fmt.Sprintf("other programs took %.0f %% of the CPU time in %d of %d samples", 100*results.Summarize(shares).Median, len(shares), valid)
	if 2*len(shares) > valid {
		return nil, note
	}
	rest := *row
	rest.Samples = slices.DeleteFunc(slices.Clone(row.Samples), func(s *results.Sample) bool {
		_, disturbed := s.Get(machineload.Unit)
		return disturbed
	})
	return &rest, note
}
