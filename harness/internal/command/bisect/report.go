package bisect

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// maxListedCommits bounds the lines of one list in the text: commits of a step, ranges, skipped commits.
const maxListedCommits = 8

// A reportItem is a line of the report with the lines below it. The terminal and Markdown show the same items.
type reportItem struct {
	text  string
	paint cli.Paint
	below []reportItem
}

func (r *bisectRecord) writeJSON(w io.Writer) error { return cli.WriteJSON(w, r) }

// writeText prints the record for a terminal.
func (r *bisectRecord) writeText(c *cli.Console) {
	var write func(item reportItem, indent string)
	write = func(item reportItem, indent string) {
		fmt.Fprintln(c.Out, indent+c.Paint(item.paint, printable(item.text)))
		for _, below := range item.below {
			write(below, indent+"  ")
		}
	}
	items := r.items()
	if len(items) > 0 {
		fmt.Fprintf(c.Out, "%s\n\n", printable(r.headline()))
	}
	for _, item := range items {
		write(item, "")
		fmt.Fprintln(c.Out)
	}
	fmt.Fprintln(c.Out, r.Sentence)
	if hint := r.continuation(); hint != "" {
		fmt.Fprintln(c.Out, hint)
	}
}

// headline returns the sentence with the first commit that it counts.
func (r *bisectRecord) headline() string {
	for _, q := range r.Quantities {
		if i := slices.IndexFunc(q.Steps, func(s *bisectStep) bool { return s.Worse && s.Accepted == "" }); i >= 0 {
			return r.Sentence + "; first: " + q.Steps[i].title()
		}
	}
	return r.Sentence
}

// printable replaces control characters, which a commit message could use to drive the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// writeMarkdown writes the summary for an issue or a CI job. Hashes stay bare, so that GitHub links them.
func (r *bisectRecord) writeMarkdown(w io.Writer) error {
	var s strings.Builder
	fmt.Fprintf(&s, "## Bisection: %s\n\nGood %s, bad %s, %s apart.", r.Sentence, textfmt.EscapeMarkdown(benchio.ShortCommit(r.Good)), textfmt.EscapeMarkdown(benchio.ShortCommit(r.Bad)), textfmt.Plural(r.Commits, "commit"))
	if r.Machine != "" {
		fmt.Fprintf(&s, " %s.", textfmt.EscapeMarkdown(r.Machine))
	}
	var write func(items []reportItem, indent string)
	write = func(items []reportItem, indent string) {
		for _, item := range items {
			fmt.Fprintf(&s, "\n%s- %s", indent, textfmt.EscapeMarkdown(printable(item.text)))
			write(item.below, indent+"  ")
		}
	}
	for _, item := range r.items() {
		fmt.Fprintf(&s, "\n\n**%s**\n", textfmt.EscapeMarkdown(item.text))
		write(item.below, "")
	}
	for _, line := range append(slices.Clone(r.Remarks), r.continuation()) {
		if line != "" {
			fmt.Fprintf(&s, "\n\nNote: %s.", textfmt.EscapeMarkdown(line))
		}
	}
	fmt.Fprintf(&s, "\n\nTo repeat on your machine:\n\n    %s\n", printable(r.Command))
	_, err := io.WriteString(w, s.String())
	return err
}

// continuation says how to continue an incomplete search; "" if it is complete.
func (r *bisectRecord) continuation() string {
	switch {
	case r.Stopped != "":
		return r.Stopped + ": the same command continues the search"
	case slices.ContainsFunc(r.Quantities, func(q *bisectedQuantity) bool { return !q.Complete }):
		return "the limit of --culprits is reached: a higher one continues the search"
	}
	return ""
}

// items returns an item for each quantity, and one for the benchmarks that were not compared.
func (r *bisectRecord) items() (list []reportItem) {
	explained := map[[2]string]bool{}
	for _, q := range r.Quantities {
		list = append(list, q.item(explained))
	}
	if len(r.Uncompared) > 0 {
		list = append(list, reportItem{"not compared", cli.Yellow, limitedItems(r.Uncompared, func(s string) string { return s })})
	}
	return list
}

// item describes a quantity. explained has the benchmarks and commits whose causes are printed already.
func (q *bisectedQuantity) item(explained map[[2]string]bool) reportItem {
	item := reportItem{text: fmt.Sprintf("%s %s %s: ", benchio.ShortPackage(q.Package), q.Benchmark, q.Unit)}
	switch {
	case q.Note != "":
		item.text += q.Note
	case q.Whole == nil:
		item.text += bisectsearch.NotSearched
	case q.Verdict != verdict.Regress:
		item.text += fmt.Sprintf("%s, %s", q.formatChange(q.Whole), q.Verdict)
	default:
		item.text += q.formatChange(q.Whole)
	}
	if q.Verdict != verdict.Regress {
		return item
	}
	for _, s := range q.Steps {
		key := [2]string{q.Package + " " + q.Benchmark, s.To}
		item.below = append(item.below, q.stepItem(s, !explained[key]))
		explained[key] = explained[key] || s.Cause != nil
	}
	rest := reportItem{text: "unexplained: " + formatShare(q.Unexplained) + " of the change", below: limitedItems(q.Left, q.formatRange)}
	if item.below = append(item.below, rest); len(q.Skipped) > 0 {
		item.below = append(item.below, reportItem{"skipped " + textfmt.Plural(len(q.Skipped), "commit"), cli.Plain,
			limitedItems(q.Skipped, func(s skippedCommit) string { return benchio.ShortCommit(s.Hash) + " " + s.Why })})
	}
	return item
}

// stepItem describes a step of a quantity, with its cause if that is wanted.
func (q *bisectedQuantity) stepItem(s *bisectStep, withCause bool) reportItem {
	item := reportItem{text: "worse: " + s.title(), paint: cli.Red}
	add := func(text string) { item.below = append(item.below, reportItem{text: text}) }
	switch {
	case !s.Worse:
		item.text, item.paint = "better: "+s.title(), cli.Green
	case s.Accepted != "":
		item.text, item.paint = "accepted: "+s.title(), cli.Yellow
		add("reason: " + s.Accepted)
	}
	if len(s.Commits) > 1 {
		item.below = append(item.below, limitedItems(s.Commits, commitInfo.title)...)
	}
	add(fmt.Sprintf("%s in %s, %s of the change", q.formatChange(&s.bisectChange), textfmt.Plural(s.Pairs, "fresh pair"), formatShare(s.Share)))
	if len(s.MergedBy) > 0 {
		add("merged by " + benchio.ShortCommit(s.MergedBy[0]))
	}
	if !withCause || s.Cause == nil {
		return item
	}
	cause := *s.Cause
	cause.Moved = slices.DeleteFunc(slices.Clone(cause.Moved), func(m regression.Move) bool { return m.Unit == q.Unit })
	if f := cause.Finding(); f.Summary != "" {
		add(f.Summary)
		for _, line := range f.Evidence {
			add(line)
		}
	}
	if len(s.Changed) > 0 {
		add("changed: " + textfmt.ListFirst(s.Changed, maxListedCommits))
	}
	return item
}

// limitedItems returns an item for each of the first elements of a list, and one that counts the others.
func limitedItems[T any](list []T, text func(T) string) (items []reportItem) {
	for i, x := range list {
		if i == maxListedCommits {
			return append(items, reportItem{text: fmt.Sprintf("and %d more, listed in bisect.json", len(list)-i)})
		}
		items = append(items, reportItem{text: text(x)})
	}
	return items
}

// title names the commit of a step, or its range.
func (s *bisectStep) title() string {
	if len(s.Commits) == 1 {
		return s.Commits[0].title()
	}
	return fmt.Sprintf("%s..%s, %d commits that cannot be measured one by one", benchio.ShortCommit(s.From), benchio.ShortCommit(s.To), len(s.Commits))
}

func (c commitInfo) title() string {
	if c.Lacking {
		return "the lack of " + benchio.ShortCommit(c.Hash) + " " + c.Subject
	}
	return benchio.ShortCommit(c.Hash) + " " + c.Subject
}

// formatRange describes a range that is left.
func (q *bisectedQuantity) formatRange(r *bisectRange) string {
	text := fmt.Sprintf("%s..%s, %s", benchio.ShortCommit(r.From), benchio.ShortCommit(r.To), textfmt.Plural(r.Commits, "commit"))
	if r.Pairs > 0 {
		text += ", " + q.formatChange(&r.bisectChange)
	}
	return text + ": " + r.Why
}

// format formats a value. A counter keeps the digits that a small step changes.
func (q *bisectedQuantity) format(v float64) string {
	if !q.options.Counter {
		return cli.Human(v, q.Unit)
	}
	return textfmt.Digits(v, max(4, int(math.Log10(max(v, 1)))+2))
}

// formatChange formats both values and the effect, as the gate does.
func (q *bisectedQuantity) formatChange(c *bisectChange) string {
	row := regression.Row{Base: c.Base, Head: c.Head, Effect: c.Effect, Low: c.Low, High: c.High}
	effect := row.Range()
	if c.Low.String() == c.High.String() {
		effect = row.Change()
	}
	return fmt.Sprintf("%s to %s, %s", q.format(c.Base), q.format(c.Head), effect)
}

// formatShare formats a share in whole percent.
func formatShare(s regression.Share) string {
	return fmt.Sprintf("%d %%", int(math.Round(100*float64(s))))
}
