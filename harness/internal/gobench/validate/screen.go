package validate

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/finding"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// screenWidth is the width at which sentences are wrapped.
const screenWidth = 100

// writeScreen prints the record.
func (r *record) writeScreen(c *cli.Console) {
	paint := map[int]cli.Paint{cli.StatusOK: cli.Green, cli.StatusMiss: cli.Red, cli.StatusMissing: cli.Yellow}[r.Status]
	fmt.Fprintln(c.Out, c.Paint(paint, r.headline()))
	wrap(c.Out, "", strings.TrimSuffix(r.heading(textfmt.Plural(r.cases(), "case"))+"; "+r.Machine, "; ")+"; "+cli.Clock(time.Duration(r.Seconds)*time.Second))
	fmt.Fprintln(c.Out)
	r.table().Write(c, c.Out)
	fmt.Fprintln(c.Out)
	r.ScaleOut.writeTable(c)
	r.Vertical.writeTable(c)
	if r.Coverage != "" {
		wrap(c.Out, "", r.Coverage)
	}
	for _, note := range append(r.rowNotes(), r.Notes...) {
		wrap(c.Out, "note: ", note)
	}
	if r.Against != nil {
		wrap(c.Out, "", r.Against.String())
	}
	for _, f := range r.Failures {
		fmt.Fprintf(c.Out, "%s %s\n%s\n", c.Paint(cli.Red, "failed:"), f.Benchmark, f.Output)
	}
	finding.Print(c, finding.Rows(r.findings(), 1+maxRecommendations))
	fmt.Fprintf(c.Out, "\n%s\n", c.Paint(paint, r.Verdict))
}

// headline returns the verdict with the worst row that has not passed.
func (r *record) headline() string {
	x := slices.MinFunc(r.Rows, func(a, b *row) int {
		return cmp.Or(slices.Index(severity, a.Verdict)-slices.Index(severity, b.Verdict), cmp.Compare(a.headroom(), b.headroom()))
	})
	if missed := r.missOfMode(); missed != nil {
		x = missed
	}
	if x.Verdict == baseline.Pass || x.Verdict == baseline.NotApplicable {
		return r.Verdict
	}
	return r.Verdict + "; worst: " + x.title()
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

// table returns the rows as a table.
func (r *record) table() *cli.Table {
	t := &cli.Table{Head: []string{"", "", "measured", "baseline", "margin", "verdict"}, Right: []bool{false, false, true, true, true, false, true}}
	if r.Against != nil {
		t.Head = append(t.Head, "change")
	}
	for _, x := range r.Rows {
		margin, verdict, paint := "-", string(x.Verdict), cli.Yellow
		if x.Margin != nil {
			margin = fmt.Sprintf("%+.0f %%", 100**x.Margin)
		}
		if p, ok := map[baseline.Verdict]cli.Paint{baseline.Pass: cli.Green, baseline.Miss: cli.Red, baseline.NotApplicable: cli.Dim}[x.Verdict]; ok {
			paint = p
		}
		if x.IsModel {
			verdict += " (model)"
		}
		if r.Indicative && x.Value != nil && x.Verdict != baseline.Pass && !x.benchmark.isOfOneMode() {
			verdict += " (indicative)"
		}
		cells := []cli.Cell{{Text: x.Subject}, {Text: x.Quantity}, {Text: x.valueText()}, {Text: x.limitText()}, {Text: margin}, cli.Text(verdict, paint)}
		if x.Change != nil {
			cells = append(cells, cli.Cell{Text: x.Change.String()})
		}
		t.Add(cells...)
	}
	return t
}

// rowNotes returns the reasons of the verdicts that are no pass, and the errors of models. Subjects with the same reason share a line.
func (r *record) rowNotes() (list []string) {
	var notes []string
	subjects := map[string]string{}
	for _, x := range r.Rows {
		statesError := x.isEfficiencyOfStudy() || (x.IsModel && x.benchmark.isOnProcesses())
		if x.Note == "" || (x.Verdict == baseline.Pass && !statesError) {
			continue
		}
		switch known := subjects[x.Note]; {
		case known == "":
			notes, subjects[x.Note] = append(notes, x.Note), x.Subject
		case !strings.HasSuffix(known, x.Subject):
			subjects[x.Note] += ", " + x.Subject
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
	return r.Kind == baseline.Scaling || (!measure.Timed(unit) && !slices.Contains([]string{CostRatioUnit, SyncRatioUnit, ReadUnit}, unit))
}

// valueText formats the measured value, "-" if there is none.
func (r *row) valueText() string {
	if r.Value == nil {
		return "-"
	}
	return r.format(*r.Value)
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
