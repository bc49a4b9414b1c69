package main

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// An sqlRecord has what the action needs of the JSON of phantom versus.
type sqlRecord struct {
	Status     int
	Statements []sqlJudgement
	Migration  struct{ Locks []sqlJudgement }
}

// An sqlJudgement is the verdict on a statement of the workload or of the migration.
type sqlJudgement struct {
	Place            string
	Verdict          gate.Verdict
	Suspect, Warning bool
	Reasons          []string
}

// judgeSQL records each regression, and what has no verdict. The latter fails the job only with failOn "all".
func (v *verdict) judgeSQL(r *sqlRecord) {
	for _, j := range slices.Concat(r.Statements, r.Migration.Locks) {
		text := annotation{text: j.Place + ": " + strings.Join(j.Reasons, "; ")}
		switch isOpen := j.Suspect || j.Verdict == gate.Invalid; {
		case j.Verdict != gate.Regress && !isOpen:
		case j.Warning || v.failOn == "never" || isOpen && v.failOn != "all" || r.Status == cli.StatusOK:
			v.warnings = append(v.warnings, text)
		default:
			v.errors, v.status = append(v.errors, text), r.Status
		}
	}
}
