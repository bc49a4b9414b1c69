package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A verdict is the result of a gate for a CI job.
type verdict struct {
	failOn, prefix string

	status           int
	file             string // the changed file, if there is only one
	errors, warnings []string
	timesWarned      bool
}

// judge records each regressed, unconfirmed, invalid or missing row that is not accepted, and what was left out. The gate has
// marked the times that only warn. With failOn "counters" the other rows fail the job if they have regressed or were left out,
// and with "all" in any case.
func (v *verdict) judge(r *gate.Record) {
	if len(r.Changed) == 1 {
		v.file = v.prefix + r.Changed[0]
	}
	add := func(text string, fails bool) {
		if !fails || v.failOn == "never" {
			v.warnings = append(v.warnings, text)
			return
		}
		v.errors, v.status = append(v.errors, text), r.Status
	}
	// One annotation counts the rows that were left out. It comes first, since GitHub shows few.
	if slices.ContainsFunc(r.Rows, func(row *gate.Row) bool { return row.LeftOut && row.Accepted == "" }) {
		add(strings.Join(r.Coverage.Gaps(), "; "), slices.ContainsFunc(r.Rows, func(row *gate.Row) bool { return row.LeftOut && row.Accepted == "" && !row.Warning }))
	}
	for _, row := range r.Rows {
		if row.Accepted == "" && (row.Verdict == gate.Regress || row.Verdict == gate.Gone || row.Verdict == gate.Invalid || row.Unconfirmed) {
			add(describeRow(row), !row.Warning && (v.failOn == "all" || row.Verdict == gate.Regress))
			v.timesWarned = v.timesWarned || row.Warning && row.Verdict == gate.Regress
		}
	}
	if r.Status != cli.StatusOK && len(v.errors)+len(v.warnings) == 0 {
		add(r.Sentence, v.failOn == "all") // no row is to blame: nothing could be compared
	}
}

// describeRow describes a row that is worse or inconclusive.
func describeRow(row *gate.Row) string {
	name := row.Benchmark
	if row.Package != "" {
		name += " (" + row.Package + ")"
	}
	switch {
	case row.Pairs == 0 && row.Note != "":
		return fmt.Sprintf("%s is %s: %s", name, row.Verdict, row.Note)
	case row.Pairs == 0:
		return fmt.Sprintf("%s is %s", name, row.Verdict)
	}
	text := fmt.Sprintf("%s of %s: %s to %s", row.Unit, name, measure.Human(row.Base, row.Unit), measure.Human(row.Head, row.Unit))
	if row.Base > 0 {
		text += ", " + row.Change()
	}
	if row.Verdict != gate.Regress {
		text += " but not significantly"
	}
	return text
}

// warningNote returns a note that explains why a regression of times did not fail the job, "" if there was none.
func (v *verdict) warningNote() string {
	if !v.timesWarned {
		return ""
	}
	return "\nTimes only warn here, since other jobs share the machine. `benchgate gate HEAD --equal` in a job shows which effects it can detect; `fail-on: all` makes them fail.\n"
}

// setUnmeasured sets the verdict for a gate that ended early, from its log.
func (v *verdict) setUnmeasured(log string) {
	v.status = cli.StatusBadInput
	v.errors = []string{textfmt.LastLines(log, 10)}
}

// unmeasuredSummary returns the summary of a gate that ended early.
func unmeasuredSummary(log string) string {
	fence := "```"
	for strings.Contains(log, fence) {
		fence += "`"
	}
	return fmt.Sprintf("## Performance gate: nothing was measured\n\n%s\n%s\n%[1]s\n", fence, textfmt.LastLines(log, 40))
}

// maxAnnotations is how many annotations of one kind GitHub shows for a step.
const maxAnnotations = 10

// annotations returns the annotations as GitHub workflow commands.
func (v *verdict) annotations() (list []string) {
	for _, kind := range []struct {
		name  string
		texts []string
	}{{"error", v.errors}, {"warning", v.warnings}} {
		texts := kind.texts
		if more := len(texts) - maxAnnotations; more > 0 {
			texts = append(texts[:maxAnnotations-1:maxAnnotations-1], fmt.Sprintf("%d more: the summary of the job has all", more+1))
		}
		properties := " title=benchgate"
		if v.file != "" {
			properties += ",file=" + property.Replace(v.file)
		}
		for _, text := range texts {
			list = append(list, "::"+kind.name+properties+"::"+message.Replace(text))
		}
	}
	return list
}

// Escaping keeps the content of a workflow command from ending it.
var (
	message  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	property = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)
