package validate

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// screenWidth is the width at which sentences are wrapped.
const screenWidth = 100

// screen returns the verdict, each baseline once, and the tightest row with its cause. page is the path of the report.
func (r *record) screen(page string) *document.Document {
	word := map[int]string{cli.StatusOK: "PASS", cli.StatusMiss: "MISS", cli.StatusMissing: "UNDECIDED"}[r.Status]
	d := &document.Document{Headline: fmt.Sprintf("%s  %s, in %s", word, r.Verdict, cli.Clock(time.Duration(r.Seconds)*time.Second)), Status: r.Status}
	if r.cpus > 0 {
		d.Headline += " on " + textfmt.Plural(r.cpus, "core")
	}
	d.Add(r.table())
	if r.isPartial { // the user has asked for these
		d.Add(r.ScaleOut.blocks()...)
		d.Add(r.Vertical.blocks()...)
	}
	if raw := r.ScaleOut.describeRaw(); raw != "" {
		d.Add(wrap("", raw+r.describeLargerSizes()))
	}
	for _, reason := range r.reasons() {
		d.Add(wrap("", reason))
	}
	for _, note := range r.Notes {
		d.Add(wrap("note: ", note))
	}
	if r.Against != nil {
		d.Add(wrap("", r.Against.String()))
	}
	for _, f := range r.Failures {
		d.Add(document.Text{{Text: "failed:", Tone: document.Bad}, {Text: " " + f.Benchmark}}, document.Say(f.Output))
	}
	if b := r.Bottleneck; b != nil {
		d.Add(wrap("tightest: ", b.Summary+" "+b.Cause))
		for _, fact := range b.Evidence {
			if r.Status == cli.StatusMiss && strings.HasPrefix(fact, accounting.ProfileLabel) { // it names the layer, which may be below that of the row
				d.Add(wrap("", fact))
			}
		}
	}
	if len(r.Recommendations) > 0 && r.Status == cli.StatusMiss && r.Recommendations[0].Subject == r.tightest.Subject {
		d.Add(wrap("next step: ", r.Recommendations[0].Action))
	}
	d.Add(document.Say("report: " + page))
	return d
}

// describeLargerSizes says that the quick mode has not measured the whole baseline.
func (r *record) describeLargerSizes() string {
	if r.Mode != benchmode.Quick || r.isPartial {
		return ""
	}
	return fmt.Sprintf(" The standard mode goes to %d nodes.", LargestCluster)
}

// cases counts the cases of the suites. The page has its own count, which includes the probes of the stages.
func (r *record) cases() (n int) {
	for _, s := range r.Suites {
		n += len(s.Cases)
	}
	return n
}

// heading says what was measured, with more facts after the mode.
func (r *record) heading(facts ...string) string {
	p := r.Parameters
	parts := []string{"PhantomDB " + r.Source}
	if len(r.Nodes) > 0 {
		parts[0] = "The cluster at " + strings.Join(r.Nodes, " ")
	}
	parts = append(append(parts, string(r.Mode)+" mode"), facts...)
	if p.Nodes > 0 {
		parts = append(parts, textfmt.Plural(p.Nodes, "node"))
	}
	if p.Clients > 0 {
		parts = append(parts, textfmt.Plural(p.Clients, "client"))
	}
	return strings.Join(parts, ", ")
}

// table returns the lines as a table.
func (r *record) table() *document.Table {
	t := &document.Table{Columns: slices.Concat(document.Left("baseline", ""), document.Right("limit", "measured"), document.Left("verdict"))}
	if r.Against != nil {
		t.Columns = append(t.Columns, document.Right("change")...)
	}
	subject := ""
	for _, l := range r.lines() {
		cells := document.Cells("", l.quantity, l.limitText(), l.valueText()+l.errorText())
		cells = append(cells, document.Cell{Text: document.Judged(l.Verdict.Tone(), string(l.Verdict))})
		if l.subject != subject {
			subject = l.subject
			cells[0].Text = document.Say(subject)
		}
		if l.Change != nil {
			cells = append(cells, document.Cells(l.Change.String())...)
		}
		t.Add(cells...)
	}
	return t
}

// reasons returns the notes of the lines that have not passed. Subjects with the same one share it.
func (r *record) reasons() (list []string) {
	var notes []string
	subjects := map[string]string{}
	for _, l := range r.lines() {
		switch known := subjects[l.Note]; {
		case l.Note == "" || l.Verdict == verdict.Pass:
		case known == "":
			notes, subjects[l.Note] = append(notes, l.Note), l.subject
		case !strings.HasSuffix(known, l.subject):
			subjects[l.Note] += ", " + l.subject
		}
	}
	for _, note := range notes {
		list = append(list, subjects[note]+": "+note)
	}
	return list
}

// isShare reports whether the row's value is a percentage, and no time, rate, factor or size.
func (r *row) isShare() bool {
	unit := r.finding.Entry.Unit
	return !measure.Timed(unit) && !slices.Contains([]string{CostRatioUnit, SyncRatioUnit, ReadUnit}, unit)
}

// valueText formats the measured value, "-" if there is none.
func (r *row) valueText() string {
	if r.Value == nil {
		return "-"
	}
	return r.format(*r.Value)
}

// errorText formats half the width of the confidence interval of a share, "" if there is none.
func (r *row) errorText() string {
	if !r.isShare() || r.Low == nil || r.High == nil {
		return ""
	}
	return fmt.Sprintf(" ± %.0f", 50*(*r.High-*r.Low))
}

// limitText formats the baseline.
func (r *row) limitText() string {
	limit := r.finding.Entry.Limit
	return limit.Op + " " + r.format(limit.Value)
}

func (r *row) format(v float64) string {
	if r.isShare() {
		return strings.Replace(fmt.Sprintf("%.1f %%", 100*v), ".0 ", " ", 1)
	}
	return format(v, r.Unit)
}

func percent(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) }

// wrap returns a text after a label in lines of screenWidth. Further lines are indented, and a number keeps its unit.
func wrap(label, text string) document.Text {
	var lines []string
	line, indent := label, strings.Repeat(" ", min(len(label), 3))
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			line += word
		case utf8.RuneCountInString(line+word) >= screenWidth && word[0] != '%':
			lines = append(lines, line)
			line = indent + word
		default:
			line += " " + word
		}
	}
	return document.Say(strings.Join(append(lines, line), "\n"))
}
