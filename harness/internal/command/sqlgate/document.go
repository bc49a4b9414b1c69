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
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// documentTitle begins the heading in Markdown, by which a later run knows a file that it may replace.
const documentTitle = "Performance gate"

// maxPlainRows bounds the rows without a finding that the table shows, and maxDetails the findings that are explained above it.
const maxPlainRows, maxDetails = 25, 30

// document returns the report for people. The findings come first, because a comment on a pull request may be cut.
func (r *report) document() *document.Document {
	d := &document.Document{Title: documentTitle, Headline: r.Sentence, Status: r.Status}
	d.Facts = []string{errorkinds.Printable(r.Server), errorkinds.Printable(r.Workload), textfmt.Plural(r.Pairs, "pair"), cli.Clock(time.Duration(r.Seconds * 1e9))}
	for _, x := range r.details() {
		reasons := document.Items(x.Reasons...)
		if x.Fix != "" {
			reasons = append(reasons, append(document.Say("may fix it: "), document.Named(x.Fix)...))
		}
		d.Add(x.heading(), reasons, document.Listing{Language: "diff", Text: strings.Join(x.Plan, "\n")})
	}
	if m := r.Migration; m != nil {
		blocks := []document.Block{document.Say(m.sentence())}
		for _, j := range m.Locks {
			blocks = append(blocks, j.heading(), document.Items(j.Reasons...))
		}
		d.Add(document.Section{Title: "The migration under load", Blocks: blocks})
	}
	changes := document.Section{Title: "What it has changed"}
	for _, j := range r.Changes {
		changes.Blocks = append(changes.Blocks, slices.Concat(document.Named(j.Place), document.Sayf(" (%s): ", j.Text), j.word()), document.Items(j.Reasons...))
	}
	rows, omitted := r.shownRows()
	d.Add(changes, document.Section{Title: "Statements", Blocks: []document.Block{r.table(rows), document.Say(omitted)}})
	for _, note := range r.Notes {
		d.Add(document.Say(note))
	}
	return d
}

// heading returns the verdict on a statement, with its place and its text.
func (j *judgement) heading() document.Text {
	return slices.Concat(j.word(), document.Say(" "), document.Named(j.Place), document.Say(": "), document.Named(j.Text))
}

// word returns the verdict. Only what needs a look has a tone: most rows are inconclusive or not covered, and do not count.
func (j *judgement) word() document.Text {
	word, tone := string(j.Verdict), document.Neutral
	switch {
	case j.IsWarning:
		word, tone = word+" (warning)", document.Open
	case j.IsSuspect || j.Verdict == verdict.Invalid:
		tone = document.Open
	case j.Verdict == verdict.Regress || j.Verdict == verdict.Improve:
		tone = j.Verdict.Tone()
	}
	if j.IsByCounts && j.Verdict == verdict.Equivalent && !j.IsWarning {
		word += " by counts"
	}
	return document.Judged(tone, word)
}

// shownRows returns the rows of the table, and a sentence on the others if there are any.
func (r *report) shownRows() (rows []*row, omitted string) {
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
		omitted = fmt.Sprintf("--json has %d more without a finding, of which %d are not covered.", plain-maxPlainRows, uncovered)
	}
	if len(r.Rows)-plain > maxDetails+1 {
		omitted += fmt.Sprintf(" The first %d findings are above, and --json has all.", maxDetails)
	}
	return rows, strings.TrimSpace(omitted)
}

// table leaves out the counts that no row has.
func (r *report) table(rows []*row) *document.Table {
	t := &document.Table{Columns: append(document.Left("statement", ""), document.Right(r.sides[0].name, r.sides[1].name, "change")...)}
	for _, x := range rows {
		change := ""
		if x.Change != nil {
			change = x.Change.String()
		}
		names := []document.Cell{{Text: document.Named(x.Place)}, {Text: document.Named(x.Text)}}
		t.Add(append(names, document.Cells(formatDuration(x.Before.Time), formatDuration(x.After.Time), change)...)...)
	}
	for _, c := range counts {
		if !slices.ContainsFunc(rows, func(x *row) bool { return c.of(x.Before)+c.of(x.After) > 0 }) {
			continue
		}
		t.Columns = append(t.Columns, document.Right(c.name)...)
		for i, x := range rows {
			cell := formatCount(c.of(x.Before))
			if after := formatCount(c.of(x.After)); after != cell {
				cell += " → " + after
			}
			if cell == "0" {
				cell = ""
			}
			t.Rows[i] = append(t.Rows[i], document.Cells(cell)...)
		}
	}
	t.Columns = append(t.Columns, document.Left("verdict")...)
	for i, x := range rows {
		t.Rows[i] = append(t.Rows[i], document.Cell{Text: x.word()})
	}
	return t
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
