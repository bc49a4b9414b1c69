package sqlgate

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A judgement is the verdict on a statement, a changed object or a lock.
type judgement struct {
	// Place is what --accept names, and Text the statement.
	Place   string         `json:"place"`
	Text    string         `json:"text,omitempty"`
	Verdict verdict.Change `json:"verdict"`
	// IsByTime says that only a time makes it a regression. IsSuspect says that it may be one.
	IsByTime  bool `json:"by_time,omitempty"`
	IsSuspect bool `json:"suspect,omitempty"`
	// IsByCounts says that it is equivalent because no count has doubled, while its times are too few or too noisy to tell.
	IsByCounts bool `json:"by_counts,omitempty"`
	// IsWarning says that a regression does not count, as for --accept or --fail-on.
	IsWarning bool `json:"warning,omitempty"`
	// Reasons are clauses, the deciding one first.
	Reasons []string `json:"reasons,omitempty"`
	File    string   `json:"file,omitempty"`
	Line    int      `json:"line,omitempty"`

	// isMild says that a regression or a missing verdict is only a warning, whatever the flags.
	isMild bool
}

func judgementOf(k statementtimes.Key) judgement {
	return judgement{Place: errorkinds.Printable(k.Place()), Text: redact.SQL(k.Text), File: k.Script, Line: k.Line, Verdict: verdict.Equivalent}
}

func (j *judgement) add(format string, args ...any) {
	j.Reasons = append(j.Reasons, errorkinds.Printable(fmt.Sprintf(format, args...)))
}

// isCertain reports whether it is a regression that counts, and that no time has decided.
func (j *judgement) isCertain() bool {
	return j.Verdict == verdict.Regress && !j.IsByTime && !j.isMild
}

// dropPass removes the reasons for which an object has passed.
func (j *judgement) dropPass() {
	if j.Verdict == exercised || (j.Verdict == notJudged && !j.IsSuspect) {
		j.Reasons = nil
	}
}

// regress makes it a certain regression.
func (j *judgement) regress(format string, args ...any) {
	j.dropPass()
	at := 0
	if j.isCertain() {
		at = len(j.Reasons)
	}
	j.Verdict, j.IsByTime, j.IsSuspect, j.IsByCounts, j.isMild = verdict.Regress, false, false, false, false
	j.Reasons = slices.Insert(j.Reasons, at, errorkinds.Printable(fmt.Sprintf(format, args...)))
}

// warn makes it a warning, unless it is worse.
func (j *judgement) warn(format string, args ...any) {
	if j.Verdict == verdict.Regress || j.Verdict == verdict.Invalid || j.IsSuspect {
		j.add(format, args...)
		return
	}
	j.regress(format, args...)
	j.isMild = true
}

// leaveOpen says that it lacks a verdict which it needs, unless it is a certain regression.
func (j *judgement) leaveOpen(reason string) {
	j.dropPass()
	if !j.isCertain() {
		j.Verdict, j.IsSuspect, j.IsByTime, j.isMild = notJudged, true, false, false
	}
	j.add("%s", reason)
}
