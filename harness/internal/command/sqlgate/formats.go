package sqlgate

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
)

// writeMarkdown writes the report for a pull request. The findings come first, because a comment may be cut.
func (r *report) writeMarkdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "## Performance gate: %s\n\n%s\n", textfmt.EscapeMarkdown(r.Sentence), textfmt.EscapeMarkdown(r.about()))
	writeJudgement := func(j *judgement) {
		fmt.Fprintf(&b, "\n**%s** %s %s\n\n", j.verdict(), code(j.Place), code(j.Text))
		for _, reason := range j.Reasons {
			fmt.Fprintf(&b, "- %s\n", textfmt.EscapeMarkdown(reason))
		}
	}
	for _, x := range r.details() {
		if writeJudgement(&x.judgement); x.Fix != "" {
			fmt.Fprintf(&b, "- may fix it: %s\n", code(x.Fix))
		}
		if len(x.Plan) > 0 { // each line begins with a mark, so only one with blanks could end the block
			fmt.Fprintf(&b, "\n```diff\n%s\n```\n", strings.ReplaceAll(strings.Join(x.Plan, "\n"), "`", "'"))
		}
	}
	if m := r.Migration; m != nil {
		fmt.Fprintf(&b, "\n### The migration under load\n\n%s\n", textfmt.EscapeMarkdown(m.sentence()))
		for _, j := range m.Locks {
			writeJudgement(j)
		}
	}
	if len(r.Changes) > 0 {
		b.WriteString("\n### What it has changed\n\n")
	}
	for _, j := range r.Changes {
		fmt.Fprintf(&b, "- %s (%s): **%s**\n", code(j.Place), j.Text, j.verdict())
		for _, reason := range j.Reasons {
			fmt.Fprintf(&b, "  - %s\n", textfmt.EscapeMarkdown(reason))
		}
	}
	rows, others := r.shownRows()
	head, cells := r.table(rows)
	fmt.Fprintf(&b, "\n### Statements\n\n| %s |\n|%s\n", strings.Join(head, " | "), strings.Repeat("---|", len(head)))
	for _, texts := range cells {
		texts[0], texts[1] = textfmt.MarkdownCell(texts[0]), textfmt.MarkdownCell(texts[1])
		fmt.Fprintf(&b, "| %s |\n", strings.Join(texts, " | "))
	}
	if others != "" {
		b.WriteString("\n" + others)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "\n%s\n", textfmt.EscapeMarkdown(note))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// code formats a line as code outside of a table.
func code(text string) string { return "`" + strings.ReplaceAll(text, "`", "'") + "`" }

var notInBenchmarkName = regexp.MustCompile(`[^\pL\pN.:_]+`)

// writeBenchmarks writes a line for each row, side and pair. benchstat -col /server compares them.
func (r *report) writeBenchmarks(w io.Writer) error {
	var b strings.Builder
	loadoutput.WriteTextHeader(&b)
	fmt.Fprintf(&b, "# server: %s\n", r.Server)
	for _, c := range counts {
		fmt.Fprintf(&b, "Unit %s/op better=lower assume=exact\n", strings.ReplaceAll(c.name, " ", "-"))
	}
	for _, x := range r.Rows {
		for i, side := range []cost{x.Before, x.After} {
			name := fmt.Sprintf("BenchmarkSQL/statement=%s/server=%s", notInBenchmarkName.ReplaceAllString(x.Place, "_"), notInBenchmarkName.ReplaceAllString(r.sides[i].name, "_"))
			var figures string
			for _, c := range counts {
				if c.of(x.Before)+c.of(x.After) > 0 {
					figures += fmt.Sprintf("\t%.6g %s/op", c.of(side), strings.ReplaceAll(c.name, " ", "-"))
				}
			}
			for _, ns := range side.times {
				if ns > 0 {
					fmt.Fprintf(&b, "%s\t1\t%.0f ns/op%s\n", name, ns, figures)
				}
			}
		}
	}
	loadoutput.WriteTextTrailer(&b, true)
	_, err := io.WriteString(w, b.String())
	return err
}
