package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// maxMarkdown bounds the Markdown report in bytes: GitHub drops a job summary above 1 MiB entirely.
const maxMarkdown = 900 << 10

// WriteMarkdown writes the model for the summary of a job: verdict, notices, scaling, accounts, baselines, advice, the
// tables of the benchmarks, and the machines. It leaves out the tables that would exceed the size limit of a summary.
func (m *Model) WriteMarkdown(w io.Writer) error {
	var s strings.Builder
	fmt.Fprintf(&s, "## %s %s\n\n", verdictSign(m.Verdict.State), textfmt.EscapeMarkdown(m.Verdict.Sentence))
	if m.Verdict.Detail != "" {
		fmt.Fprintf(&s, "%s\n\n", textfmt.EscapeMarkdown(m.Verdict.Detail))
	}
	fmt.Fprintf(&s, "%s.\n\n", textfmt.EscapeMarkdown(strings.Join(m.facts(), ", ")))
	for i, n := range m.Notices {
		if i == maxNotices {
			fmt.Fprintf(&s, "- and %d more\n", len(m.Notices)-i)
			break
		}
		fmt.Fprintf(&s, "- **%s** %s", textfmt.EscapeMarkdown(n.Kind), textfmt.EscapeMarkdown(n.Text))
		if n.Where != "" {
			fmt.Fprintf(&s, " (%s)", textfmt.EscapeMarkdown(n.Where))
		}
		s.WriteByte('\n')
	}
	if len(m.Notices) > 0 {
		s.WriteByte('\n')
	}
	m.markdownScaling(&s)
	m.markdownAccounts(&s)
	m.markdownBaselines(&s)
	m.markdownAdvice(&s)
	left := m.markdownSubsystems(&s)
	if left > 0 {
		fmt.Fprintf(&s, "\n%s left out here: the size of a job summary is limited.\n", textfmt.Plural(left, "table"))
	}
	if m.Cases > MaxCases {
		fmt.Fprintf(&s, "\nThe tables stop after %d cases; %d more are only in the JSON report.\n", MaxCases, m.Cases-MaxCases)
	}
	m.markdownMachines(&s)
	if _, err := io.WriteString(w, s.String()); err != nil {
		return fmt.Errorf("report: markdown: %w", err)
	}
	return nil
}

// markdownBaselines lists the expectations. Those without results are collapsed, because they are the majority
// if only a few benchmarks ran.
func (m *Model) markdownBaselines(s *strings.Builder) {
	if len(m.Baselines) == 0 {
		return
	}
	var judged, open []*Expectation
	for i := range m.Baselines {
		if e := &m.Baselines[i]; e.isUnmeasured() {
			open = append(open, e)
		} else {
			judged = append(judged, e)
		}
	}
	s.WriteString("### Baselines\n\n")
	markdownExpectations(s, judged)
	if len(open) > 0 {
		fmt.Fprintf(s, "<details><summary>%s without results</summary>\n\n", textfmt.Plural(len(open), "expectation"))
		markdownExpectations(s, open)
		s.WriteString("</details>\n\n")
	}
}

// markdownExpectations writes a table of expectations, truncated at half of maxMarkdown.
func markdownExpectations(s *strings.Builder, list []*Expectation) {
	if len(list) == 0 {
		return
	}
	s.WriteString("| | expectation | measured | expected | unit | margin | n |\n|---|---|--:|--:|---|--:|--:|\n")
	for i, e := range list {
		if s.Len() > maxMarkdown/2 {
			fmt.Fprintf(s, "\n%d more.\n", len(list)-i)
			break
		}
		note := ""
		if e.Note != "" {
			note = ": " + e.Note
		}
		fmt.Fprintf(s, "| %s %s | %s%s | %s | %s | %s | %s | %d |\n", verdictSign(string(e.Verdict)), e.Verdict, textfmt.EscapeMarkdown(e.title()), textfmt.EscapeMarkdown(note),
			textfmt.EscapeMarkdown(e.measuredText()), textfmt.EscapeMarkdown(e.Expected), textfmt.EscapeMarkdown(e.Unit), e.marginText(), e.Samples)
	}
	s.WriteByte('\n')
}

// markdownSubsystems writes the tables of the first MaxCases cases. It skips each table that would exceed maxMarkdown,
// and returns how many it skipped.
func (m *Model) markdownSubsystems(s *strings.Builder) (left int) {
	subsystems, _ := limitCases(m.subsystemTables(), MaxCases)
	for _, f := range subsystems {
		fmt.Fprintf(s, "### %s\n\n", textfmt.EscapeMarkdown(f.Title))
		for i := range f.Benchmarks {
			x := &f.Benchmarks[i]
			for k, g := range grids(x) {
				var t strings.Builder
				if k == 0 && x.Name != "" {
					fmt.Fprintf(&t, "**%s** %s", textfmt.EscapeMarkdown(x.Name), textfmt.EscapeMarkdown(shortPackage(x.Package)))
					if isModel(x.Cases[0].Name) {
						t.WriteString(" (model)")
					}
					if x.Common != "" {
						fmt.Fprintf(&t, ", all with %s", textfmt.EscapeMarkdown(x.Common))
					}
					t.WriteString("\n\n")
				}
				g.markdown(&t)
				if s.Len()+t.Len() > maxMarkdown {
					left++
					continue
				}
				s.WriteString(t.String())
			}
		}
	}
	return left
}

// markdown writes the table as Markdown.
func (g *grid) markdown(s *strings.Builder) {
	s.WriteString(strings.TrimRight("| "+g.Title, " "))
	line := "|---"
	for _, c := range g.Columns {
		s.WriteString(" | " + textfmt.EscapeMarkdown(c.Title))
		line += "|--:"
	}
	noise := len(g.Rows) > 0 && g.Rows[0].Noise != ""
	if noise {
		s.WriteString(" | noise | n")
		line += "|--:|--:"
	}
	s.WriteString(" |\n" + line + "|\n")
	for _, r := range g.Rows {
		s.WriteString("| " + textfmt.EscapeMarkdown(r.Case.Label))
		if r.Case.Invalid != "" {
			s.WriteString(" (" + textfmt.EscapeMarkdown(r.Case.Invalid) + ")")
		}
		for _, c := range r.Cells {
			text := c.String()
			if text == "" {
				text = "–"
			}
			if c.Few != "" {
				text += " (" + c.Few + ")"
			}
			s.WriteString(" | " + text)
		}
		if noise {
			fmt.Fprintf(s, " | %s | %d", r.Noise, r.Case.Samples)
		}
		s.WriteString(" |\n")
	}
	s.WriteByte('\n')
}

// markdownMachines writes the machines, and the sentences on noise and charts.
func (m *Model) markdownMachines(s *strings.Builder) {
	s.WriteString("### Machine\n\n")
	for _, x := range m.Machines {
		fmt.Fprintf(s, "- %s", textfmt.EscapeMarkdown(x.Where()))
		for _, f := range x.Facts {
			fmt.Fprintf(s, "; %s %s", textfmt.EscapeMarkdown(f.Name), textfmt.EscapeMarkdown(f.Value))
		}
		s.WriteByte('\n')
	}
	fmt.Fprintf(s, "\n%s\n", textfmt.EscapeMarkdown(m.Noise))
	if m.Evidence != "" {
		fmt.Fprintf(s, "\n%s\n", textfmt.EscapeMarkdown(m.Evidence))
	}
}
