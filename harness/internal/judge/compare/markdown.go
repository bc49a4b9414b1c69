package compare

import (
	"fmt"
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// maxMarkdown bounds the Markdown form, in bytes: a comment on GitHub has 65,536 characters at most.
const maxMarkdown = 60 << 10

// verdictSigns precede the verdicts.
var verdictSigns = map[verdict.Change]string{verdict.Regress: "❌", verdict.Improve: "🚀", verdict.Equivalent: "✅", verdict.Inconclusive: "❔"}

// WriteMarkdown writes the comparison for a pull request: changed rows, and the others collapsed.
func (c *Comparison) WriteMarkdown(w io.Writer) error {
	var s strings.Builder
	fmt.Fprintf(&s, "## %s\n\n`%s` to `%s`, %s.\n\n", textfmt.EscapeMarkdown(capitalize(c.Sentence)), escapeCode(c.Old), escapeCode(c.New), textfmt.EscapeMarkdown(c.Machine))
	for _, n := range c.Notices {
		fmt.Fprintf(&s, "- %s\n", textfmt.EscapeMarkdown(n))
	}
	if len(c.Notices) > 0 {
		s.WriteByte('\n')
	}
	var rest []*Row
	for _, r := range c.Rows {
		if !r.isDrawn() {
			rest = append(rest, r)
		}
	}
	writeRows(&s, c.Changes)
	if len(rest) > 0 {
		fmt.Fprintf(&s, "<details><summary>%s without a significant change</summary>\n\n", textfmt.Plural(len(rest), "result"))
		writeRows(&s, rest)
		s.WriteString("</details>\n\n")
	}
	for _, one := range []struct {
		list []string
		file string
	}{{c.OnlyOld, c.Old}, {c.OnlyNew, c.New}} {
		if len(one.list) > 0 {
			fmt.Fprintf(&s, "Only in `%s`: %s.\n\n", escapeCode(one.file), textfmt.EscapeMarkdown(textfmt.ListFirst(one.list, 10)))
		}
	}
	s.WriteString(textfmt.EscapeMarkdown(c.Caution))
	if c.Gate != "" {
		fmt.Fprintf(&s, " This measures both versions in interleaved runs:\n\n```sh\n%s\n```", c.Gate)
	}
	s.WriteString("\n")
	if _, err := io.WriteString(w, s.String()); err != nil {
		return fmt.Errorf("compare: markdown: %w", err)
	}
	return nil
}

// writeRows writes rows as a Markdown table. Once s exceeds maxMarkdown, it only counts the remaining ones.
func writeRows(s *strings.Builder, rows []*Row) {
	if len(rows) == 0 {
		return
	}
	s.WriteString("| | benchmark | unit | old | new | change | |\n|---|---|---|--:|--:|--:|---|\n")
	for i, r := range rows {
		if s.Len() > maxMarkdown {
			fmt.Fprintf(s, "\n%d more.\n", len(rows)-i)
			break
		}
		cells := r.markdownCells()
		if r.Restated != nil {
			for i, cell := range r.Restated.markdownCells() {
				cells[i] += "<br>" + cell
			}
		}
		fmt.Fprintf(s, "| %s | %s | %s | %s |\n", verdictSigns[r.Verdict], textfmt.EscapeMarkdown(r.Title()), strings.Join(cells, " | "), textfmt.EscapeMarkdown(r.Test()))
	}
	s.WriteByte('\n')
}

// markdownCells returns the unit, the old and the new value, and the change.
func (r *Row) markdownCells() []string {
	side := func(s Side) string { return measure.Human(s.Median, r.Unit) + " ± " + s.Spread }
	return []string{textfmt.EscapeMarkdown(r.Unit), side(r.Old), side(r.New), textfmt.EscapeMarkdown(r.Change())}
}

// Title returns the benchmark name as package testing prints it.
func (r *Row) Title() string {
	if r.Processors == 1 {
		return r.Benchmark
	}
	return fmt.Sprintf("%s-%d", r.Benchmark, r.Processors)
}

// Change formats the effect in percent, with "?" after a doubtful one. It returns "~" if the effect is not significant, and
// "from 0" if there is no ratio.
func (r *Row) Change() string {
	switch {
	case r.Delta != "~" && r.Delta != "?":
		return r.Delta
	case r.Effect == nil && r.Verdict != verdict.Inconclusive:
		return "from 0"
	case r.Verdict == verdict.Regress || r.Verdict == verdict.Improve || r.Changed:
		return fmt.Sprintf("%+.2f%%", 100**r.Effect) // a counter that needs no statistics
	case r.Doubt && r.Effect != nil:
		return fmt.Sprintf("%+.2f%%?", 100**r.Effect)
	}
	return "~"
}

// Test formats the p-value and the number of samples like benchstat.
func (r *Row) Test() string {
	n := fmt.Sprintf("n=%d", r.Old.Samples)
	if r.Old.Samples != r.New.Samples {
		n += fmt.Sprintf("+%d", r.New.Samples)
	}
	if r.P == 0 {
		return n
	}
	return fmt.Sprintf("p=%0.3f %s", r.P, n)
}

// capitalize returns the text with a capital first letter.
func capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// escapeCode makes text safe for use between backquotes in Markdown.
func escapeCode(s string) string { return strings.NewReplacer("`", "'", "\n", " ").Replace(s) }
