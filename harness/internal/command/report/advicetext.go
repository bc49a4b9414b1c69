package report

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
)

// markdownAdvice writes the bottlenecks and the questions of the guide.
func (m *Model) markdownAdvice(s *strings.Builder) {
	if len(m.Advice)+len(m.Guide) == 0 {
		return
	}
	s.WriteString("### Advice\n\n")
	for i := range m.Advice {
		b := &m.Advice[i]
		fmt.Fprintf(s, "**%s.** %s %s\n\n| case | measured | maximum gain | what if |\n|---|---|---|---|\n", textfmt.EscapeMarkdown(b.Title), textfmt.EscapeMarkdown(b.Premise), textfmt.EscapeMarkdown(b.Remedy))
		for _, a := range b.Shown() {
			fmt.Fprintf(s, "| %s | %s | %s | %s%s: %s |\n", textfmt.EscapeMarkdown(a.Name), a.evidenceText(), changeText(a.Gain), changeText(a.Test), a.Outcome.text(a.Test.Unit), textfmt.EscapeMarkdown(a.Command))
		}
		if n := b.More(); n > 0 {
			fmt.Fprintf(s, "\nAnd %s.\n", textfmt.Plural(n, "more case"))
		}
		s.WriteByte('\n')
	}
	for i := range m.Guide {
		m.Guide[i].markdown(s)
	}
}

// evidenceText lists the facts for and against the advice.
func (a *Advised) evidenceText() string {
	text := listFacts(a.Evidence)
	if len(a.Against) > 0 {
		text += "; against it: " + listFacts(a.Against)
	}
	return text
}

// listFacts returns the names and values of facts as Markdown, separated by commas.
func listFacts(list []advice.Fact) string {
	var parts []string
	for _, f := range list {
		parts = append(parts, textfmt.EscapeMarkdown(f.Name)+" "+factNumber(f).String())
	}
	return strings.Join(parts, ", ")
}

// changeText formats a change as Markdown: its unit, the old and the new value, and how it is made.
func changeText(c advice.Change) string {
	return fmt.Sprintf("%s %v → %v (%s)", textfmt.EscapeMarkdown(unitTitle(c.Unit)), formatNumber(c.From, c.Unit), formatNumber(c.To, c.Unit), textfmt.EscapeMarkdown(c.How))
}

// text describes the result of the what-if run, "" if there was none.
func (o *Outcome) text(unit string) string {
	switch {
	case o == nil:
		return ""
	case o.Pairs == 0:
		return "; " + textfmt.EscapeMarkdown(o.Verdict)
	}
	return fmt.Sprintf("; measured %v → %v in %s: %s", formatNumber(o.From, unit), formatNumber(o.To, unit), textfmt.Plural(o.Pairs, "pair"), textfmt.EscapeMarkdown(o.Verdict))
}

// markdown writes the question with its facts, steps, sparklines and profiles as Markdown.
func (p *Path) markdown(s *strings.Builder) {
	fmt.Fprintf(s, "**%s** %s", textfmt.EscapeMarkdown(p.Question), textfmt.EscapeMarkdown(p.Name))
	if len(p.Facts) > 0 {
		s.WriteString(": " + listFacts(p.Facts))
	}
	s.WriteString("\n\n")
	if len(p.Steps) > 0 {
		s.WriteString("| size | throughput | speedup | mean latency |\n|---|--:|--:|--:|\n")
		for _, x := range p.Steps {
			fmt.Fprintf(s, "| %s | %v | %v | %v |\n", textfmt.EscapeMarkdown(x.Size), formatNumber(x.Rate, "ops/s"), formatNumber(x.Factor, "1"), formatNumber(x.Latency, "ns"))
		}
		s.WriteByte('\n')
	}
	if len(p.Charts) > 0 && p.evidence != nil {
		s.WriteString("| over time | | highest |\n|---|---|--:|\n")
		for _, c := range p.Charts {
			panel := p.evidence.Series[c.Panel]
			for _, l := range panel.Lines {
				fmt.Fprintf(s, "| %s, %s | %s | %v |\n", textfmt.EscapeMarkdown(panel.Title), textfmt.EscapeMarkdown(l.Name), sparkline(l.Values), formatNumber(mergeIntervals(l.Values, "gauge"), panel.Unit))
			}
		}
		s.WriteByte('\n')
	}
	for _, x := range p.Profiles {
		fmt.Fprintf(s, "| %s | %v |\n|---|--:|\n", textfmt.EscapeMarkdown(x.Title), formatNumber(x.Total, "ns"))
		for _, f := range x.Top {
			fmt.Fprintf(s, "| %s | %v |\n", textfmt.EscapeMarkdown(f.Name), formatNumber(f.Share, "share"))
		}
		s.WriteByte('\n')
	}
	if p.Missing != "" {
		fmt.Fprintf(s, "There is no profile of this case. This command records one, for report --artifacts: %s\n\n", textfmt.EscapeMarkdown(p.Missing))
	}
}
