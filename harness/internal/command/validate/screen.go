package validate

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// screenWidth is the width at which sentences are wrapped.
const screenWidth = 100

// writeScreen prints the verdict, each baseline once, and the tightest row with its cause. page is the path of the report.
func (r *record) writeScreen(c *cli.Console, page string) {
	word := map[int]string{cli.StatusOK: "PASS", cli.StatusMiss: "MISS", cli.StatusMissing: "UNDECIDED"}[r.Status]
	paint := map[int]cli.Paint{cli.StatusOK: cli.Green, cli.StatusMiss: cli.Red, cli.StatusMissing: cli.Yellow}[r.Status]
	took := ", in " + cli.Clock(time.Duration(r.Seconds)*time.Second)
	if r.cpus > 0 {
		took += " on " + textfmt.Plural(r.cpus, "core")
	}
	fmt.Fprintf(c.Out, "%s  %s%s\n\n", c.Paint(paint, word), r.Verdict, took)
	r.table().Write(c, c.Out)
	fmt.Fprintln(c.Out)
	if r.isPartial { // the user has asked for these
		r.ScaleOut.writeTable(c)
		r.Vertical.writeTable(c)
	}
	if raw := r.ScaleOut.describeRaw(); raw != "" {
		wrap(c.Out, "", raw+r.describeLargerSizes())
	}
	for _, reason := range r.reasons() {
		wrap(c.Out, "", reason)
	}
	for _, note := range r.Notes {
		wrap(c.Out, "note: ", note)
	}
	if r.Against != nil {
		wrap(c.Out, "", r.Against.String())
	}
	for _, f := range r.Failures {
		fmt.Fprintf(c.Out, "%s %s\n%s\n", c.Paint(cli.Red, "failed:"), f.Benchmark, f.Output)
	}
	if b := r.Bottleneck; b != nil {
		wrap(c.Out, "tightest: ", b.Summary+" "+b.Cause)
		for _, fact := range b.Evidence {
			if r.Status == cli.StatusMiss && strings.HasPrefix(fact, accounting.ProfileLabel) { // it names the layer, which may be below that of the row
				wrap(c.Out, "", fact)
			}
		}
	}
	if len(r.Recommendations) > 0 && r.Status == cli.StatusMiss && r.Recommendations[0].Subject == r.tightest.Subject {
		wrap(c.Out, "next step: ", r.Recommendations[0].Action)
	}
	fmt.Fprintln(c.Out, "report:", page)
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
func (r *record) table() *cli.Table {
	t := &cli.Table{Head: []string{"baseline", "", "limit", "measured", "verdict"}, Right: []bool{false, false, true, true, false, true}}
	if r.Against != nil {
		t.Head = append(t.Head, "change")
	}
	paints, subject := map[verdict.Limit]cli.Paint{verdict.Pass: cli.Green, verdict.Miss: cli.Red, verdict.Undecided: cli.Yellow}, ""
	for _, l := range r.lines() {
		cells := []cli.Cell{{}, {Text: l.quantity}, {Text: l.limitText()}, {Text: l.valueText() + l.errorText()}, cli.Text(string(l.Verdict), paints[l.Verdict])}
		if l.subject != subject {
			cells[0].Text, subject = l.subject, l.subject
		}
		if l.Change != nil {
			cells = append(cells, cli.Cell{Text: l.Change.String()})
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

// wrap prints a text after a label in lines of screenWidth. Further lines are indented, and a number keeps its unit.
func wrap(w io.Writer, label, text string) {
	line, indent := label, strings.Repeat(" ", min(len(label), 3))
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			line += word
		case utf8.RuneCountInString(line+word) >= screenWidth && word[0] != '%':
			fmt.Fprintln(w, line)
			line = indent + word
		default:
			line += " " + word
		}
	}
	fmt.Fprintln(w, line)
}
