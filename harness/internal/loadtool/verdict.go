package loadtool

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/internal/livepage"
)

// verdict returns the final status of the run for the live page.
func (r *summary) verdict(interrupted bool) livepage.Status {
	problems, status := r.problems(), r.status()
	s := livepage.Status{State: "kept", Sentence: r.successSentence()}
	switch {
	case interrupted:
		s.State, s.Sentence = "open", "The run was interrupted."
	case status == cli.StatusMissing:
		s.State, s.Sentence = "open", "There are no figures."
	case status == cli.StatusMiss && len(problems) > 0:
		s.State, s.Sentence, problems = "missed", problems[0], problems[1:]
	case status == cli.StatusMiss:
		s.State, s.Sentence = "missed", "The levels hold at no load."
	}
	s.Detail = strings.Join(problems, "; ")
	return s
}

// correctnessErrors returns the violations that no load excuses: failed checks, and faults that did not heal.
func (r *summary) correctnessErrors() (all []string) {
	for _, check := range r.plan.checks {
		if check.violation != "" {
			all = append(all, check.text+": "+check.violation)
		}
	}
	for _, err := range append(slices.Clip(r.faultErrors), r.history.err) {
		if err != nil {
			all = append(all, err.Error())
		}
	}
	return all
}

// problems returns all violations. Missed service levels and overloads in a latency curve do not count.
func (r *summary) problems() []string {
	all := r.correctnessErrors()
	for _, run := range r.runs {
		name, overloaded := "", "Overloaded: "
		if run.phase != "" {
			name, overloaded = run.phase+": ", run.phase+": overloaded: "
		}
		switch x := run.result; {
		case x.Invalid != "":
			all = append(all, r.rowName(run)+": no figures: "+x.Invalid)
		case r.plan.isCurve():
		case x.Overloaded != "":
			all = append(all, overloaded+x.Overloaded)
		case run.spike != nil && run.spike.diagnosis != "":
			all = append(all, name+run.spike.diagnosis)
		default:
			all = append(all, run.missed...)
		}
	}
	if len(r.skipped) > 0 {
		all = append(all, "not begun: "+strings.Join(r.skipped, ", "))
	}
	return all
}

// successSentence summarizes a run without problems.
func (r *summary) successSentence() string {
	most := ""
	for _, run := range r.runs {
		if x := run.result; x.Lag != nil && x.Invalid == "" && x.Overloaded == "" && len(run.missed) == 0 {
			most = formatRate(x.Rate()) + " transactions a second"
		}
	}
	switch {
	case r.plan.isCurve() && len(r.runs) > 0:
		return "The capacity is " + formatRate(r.runs[0].result.Rate()) + " transactions a second, and the server keeps up with " + most + "."
	case len(r.runs) == 1:
		return "No problems at " + most + "."
	}
	return "No problems in any phase."
}
