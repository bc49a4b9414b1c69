package sqlgate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A report has the results.
type report struct {
	Status    int              `json:"status"`
	Sentence  string           `json:"sentence"`
	Workload  string           `json:"workload"`
	Server    string           `json:"server"`
	Seconds   float64          `json:"seconds"`
	Pairs     int              `json:"pairs"`
	Rows      []*row           `json:"statements"`
	Migration *migrationReport `json:"migration,omitempty"`
	// Changes has the objects that the migration has changed.
	Changes []*judgement `json:"changes,omitempty"`
	// Untimed says why no times were judged, and NoWorkload why no statement has run.
	Untimed    string   `json:"untimed,omitempty"`
	NoWorkload string   `json:"no_workload,omitempty"`
	Notes      []string `json:"notes,omitempty"`

	sides [2]*side
}

func (r *report) note(format string, args ...any) {
	r.Notes = append(r.Notes, errorkinds.Printable(fmt.Sprintf(format, args...)))
}

// judgements returns those of the statements, of the migration, and of its changes.
func (r *report) judgements() (all []*judgement) {
	for _, x := range r.Rows {
		all = append(all, &x.judgement)
	}
	if r.Migration != nil {
		all = append(all, r.Migration.Locks...)
	}
	return append(all, r.Changes...)
}

// conclude sets the status and the sentence.
func (r *report) conclude(o *options) {
	var regressed, open, warned []string
	all := r.judgements()
	isAccepted := func(j *judgement) bool { return slices.Contains(o.accepted, j.Place) }
	explainsThroughput := slices.ContainsFunc(r.Rows, func(x *row) bool { return isRegression(x) && isAccepted(&x.judgement) })
	for _, j := range all {
		j.IsWarning = j.isMild || isAccepted(j) || (j.IsByTime && o.failOn == "counters") || (j.Place == throughput && explainsThroughput)
		switch isOpen := j.IsSuspect || j.Verdict == verdict.Invalid; {
		case j.Verdict != verdict.Regress && !isOpen:
			j.IsWarning = false
		case j.IsWarning:
			warned = append(warned, j.Place)
		case isOpen:
			open = append(open, j.Place)
		default:
			regressed = append(regressed, j.Place)
		}
	}
	for _, place := range o.accepted {
		if !slices.ContainsFunc(all, func(j *judgement) bool { return j.Place == place && j.IsWarning }) {
			r.note("--accept %s names no regression.", place)
		}
	}
	const named = 4
	switch {
	case len(regressed) > 0:
		r.Status, r.Sentence = cli.StatusMiss, "regression in "+textfmt.ListFirst(regressed, named)
	case len(open) > 0:
		r.Status, r.Sentence = cli.StatusMissing, "no verdict for "+textfmt.ListFirst(open, named)
	case len(warned) > 0:
		r.Sentence = "only warnings, for " + textfmt.ListFirst(warned, named)
	default:
		r.Sentence = "no regression seen"
	}
	if len(regressed) > 0 && len(open) > 0 {
		r.Sentence += "; no verdict for " + textfmt.ListFirst(open, named)
	}
	if r.Untimed != "" && !slices.ContainsFunc(all, func(j *judgement) bool { return j.IsByTime && j.Verdict == verdict.Regress }) {
		r.Sentence += "; times were not judged, because " + r.Untimed
	}
}

func formatDuration(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return measure.Human(float64(d), "-ns")
}

func (r *report) about() string {
	return errorkinds.Printable(fmt.Sprintf("%s, %s, %s, %s", r.Server, r.Workload, textfmt.Plural(r.Pairs, "pair"), cli.Clock(time.Duration(r.Seconds*1e9))))
}

// verdict is the word in a table.
func (j *judgement) verdict() string {
	switch {
	case j.IsWarning:
		return string(j.Verdict) + " (warning)"
	case j.IsByCounts && j.Verdict == verdict.Equivalent:
		return string(j.Verdict) + " by counts"
	}
	return string(j.Verdict)
}

// maxPlainRows bounds the rows without a finding that a table shows, and maxDetails the findings that are explained below it.
const maxPlainRows, maxDetails = 25, 30

// shownRows returns the rows of the table, and a sentence on the others if there are any.
func (r *report) shownRows() (rows []*row, others string) {
	plain, uncovered := 0, 0
	for _, x := range r.Rows {
		isPlain := len(x.Reasons)+len(x.Plan) == 0 && x.Place != throughput
		if isPlain {
			plain++
		}
		if !isPlain || plain <= maxPlainRows {
			rows = append(rows, x)
		} else if x.Verdict == notCovered {
			uncovered++
		}
	}
	if plain > maxPlainRows {
		others = fmt.Sprintf("--json has %d more without a finding, of which %d are not covered.\n", plain-maxPlainRows, uncovered)
	}
	if len(r.Rows)-plain > maxDetails+1 {
		others += fmt.Sprintf("The first %d findings follow, and --json has all.\n", maxDetails)
	}
	return rows, others
}

// table returns the head and the cells of the rows. It leaves out the counts that no row has.
func (r *report) table(rows []*row) (head []string, cells [][]string) {
	head = []string{"statement", "", r.sides[0].name, r.sides[1].name, "change"}
	for _, x := range rows {
		change := ""
		if x.Change != nil {
			change = x.Change.String()
		}
		cells = append(cells, []string{x.Place, x.Text, formatDuration(x.Before.Time), formatDuration(x.After.Time), change})
	}
	for _, c := range counts {
		if !slices.ContainsFunc(rows, func(x *row) bool { return c.of(x.Before)+c.of(x.After) > 0 }) {
			continue
		}
		head = append(head, c.name)
		for i, x := range rows {
			cell := formatCount(c.of(x.Before))
			if after := formatCount(c.of(x.After)); after != cell {
				cell += " → " + after
			}
			if cell == "0" {
				cell = ""
			}
			cells[i] = append(cells[i], cell)
		}
	}
	for i, x := range rows {
		cells[i] = append(cells[i], x.verdict())
	}
	return append(head, "verdict"), cells
}

// details returns up to maxDetails rows that have reasons or another plan, the regressions first.
func (r *report) details() []*row {
	rows := slices.DeleteFunc(slices.Clone(r.Rows), func(x *row) bool { return len(x.Reasons)+len(x.Plan) == 0 })
	rows = slices.Concat(slices.DeleteFunc(slices.Clone(rows), func(x *row) bool { return !isRegression(x) }), slices.DeleteFunc(rows, isRegression))
	return rows[:min(len(rows), maxDetails)]
}

func (m *migrationReport) sentence() string {
	if m.Rate == 0 {
		return "The migration ran only on an idle copy."
	}
	blocked := "No request was seen to wait for its locks."
	if m.Blocked > 0 {
		blocked = "Its locks blocked requests for up to " + formatDuration(m.Blocked) + "."
	}
	if m.Failed > 0 {
		blocked += " Meanwhile the scripts from before it had errors: " + m.Errors
	}
	return fmt.Sprintf("Under %s transactions per second the migration took %s, and the slowest request %s. %s",
		formatCount(m.Rate), formatDuration(m.Took), formatDuration(m.Slowest), blocked)
}

func paintOf(j *judgement) cli.Paint {
	switch {
	case j.IsWarning || j.IsSuspect || j.Verdict == verdict.Invalid:
		return cli.Yellow
	case j.Verdict == verdict.Regress:
		return cli.Red
	case j.Verdict == verdict.Improve:
		return cli.Green
	}
	return cli.Plain
}

// tableCharacters bounds a statement in the table of a terminal.
const tableCharacters = 48

func (r *report) print(c *cli.Console) {
	fmt.Fprintf(c.Out, "%s\n\n", r.about())
	rows, others := r.shownRows()
	head, cells := r.table(rows)
	t := cli.Table{Head: head, Right: make([]bool, len(head))}
	for i, texts := range cells {
		var line []cli.Cell
		if !strings.HasPrefix(texts[1], "(") {
			texts[1] = statementtimes.Key{Text: texts[1]}.Short(tableCharacters)
		}
		for _, text := range texts[:len(texts)-1] {
			line = append(line, cli.Text(text, cli.Plain))
		}
		t.Add(append(line, cli.Text(texts[len(texts)-1], paintOf(&rows[i].judgement)))...)
	}
	if len(rows) > 0 {
		t.Write(c, c.Out)
	}
	fmt.Fprint(c.Out, others)
	printJudgement := func(j *judgement) {
		fmt.Fprintf(c.Out, "\n%s %s: %s\n", c.Paint(paintOf(j), j.verdict()), j.Place, j.Text)
		for _, reason := range j.Reasons {
			fmt.Fprintf(c.Out, "  %s\n", reason)
		}
	}
	for _, x := range r.details() {
		printJudgement(&x.judgement)
		for _, line := range x.Plan {
			fmt.Fprintf(c.Out, "    %s\n", line)
		}
		if x.Fix != "" {
			fmt.Fprintf(c.Out, "  may fix it: %s\n", x.Fix)
		}
	}
	if m := r.Migration; m != nil {
		fmt.Fprintf(c.Out, "\n%s\n", m.sentence())
		for _, j := range m.Locks {
			printJudgement(j)
		}
	}
	if len(r.Changes) > 0 {
		fmt.Fprintln(c.Out, "\nIt has changed:")
	}
	for _, j := range r.Changes {
		fmt.Fprintf(c.Out, "  %s (%s): %s\n", j.Place, j.Text, c.Paint(paintOf(j), j.verdict()))
		for _, reason := range j.Reasons {
			fmt.Fprintf(c.Out, "    %s\n", reason)
		}
	}
	fmt.Fprintln(c.Out)
	for _, note := range r.Notes {
		fmt.Fprintln(c.Out, note)
	}
	fmt.Fprintf(c.Out, "verdict: %s\n", c.Paint(map[int]cli.Paint{cli.StatusOK: cli.Green, cli.StatusMiss: cli.Red, cli.StatusMissing: cli.Yellow}[r.Status], r.Sentence))
}
