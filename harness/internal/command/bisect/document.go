package bisect

import (
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// maxListedCommits bounds the lines of one list in the text: commits of a step, ranges, skipped commits.
const maxListedCommits = 8

// document describes each quantity with its steps, and what was not compared. Hashes stay bare, so that GitHub links them.
func (r *bisectRecord) document() *document.Document {
	d := &document.Document{Title: "Bisection", Headline: r.headline(), Status: r.Status}
	if r.Commits > 0 { // an early stop leaves the ends unknown
		d.Facts = []string{"good " + benchio.ShortCommit(r.Good), "bad " + benchio.ShortCommit(r.Bad), textfmt.Plural(r.Commits, "commit") + " apart"}
	}
	if r.Machine != "" {
		d.Facts = append(d.Facts, r.Machine)
	}
	explained := map[[2]string]bool{}
	for _, q := range r.Quantities {
		d.Add(document.Section{Title: fmt.Sprintf("%s %s %s", benchio.ShortPackage(q.Package), q.Benchmark, q.Unit), Blocks: q.blocks(explained)})
	}
	d.Add(document.Section{Title: "not compared", Blocks: []document.Block{limitedItems(r.Uncompared, func(s string) string { return s })}})
	d.Add(document.Say(r.continuation()))
	d.Add(document.Fold{Summary: document.Say(textfmt.Plural(len(r.Remarks), "remark")), IsOpen: true, WasPrinted: true, Blocks: []document.Block{document.Items(r.Remarks...)}})
	d.Add(document.Fold{Summary: document.Say("to repeat on your machine"), Blocks: []document.Block{document.Listing{Language: "sh", Text: r.Command}}})
	return d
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

// blocks describes a quantity. explained has the benchmarks and commits whose causes are shown already.
func (q *bisectedQuantity) blocks(explained map[[2]string]bool) []document.Block {
	var whole string
	switch {
	case q.Note != "":
		whole = q.Note
	case q.Whole == nil:
		whole = bisectsearch.NotSearched
	case q.Verdict != verdict.Regress:
		whole = fmt.Sprintf("%s, %s", q.formatChange(q.Whole), q.Verdict)
	default:
		whole = q.formatChange(q.Whole)
	}
	blocks := []document.Block{document.Say(whole)}
	if q.Verdict != verdict.Regress {
		return blocks
	}
	for _, s := range q.Steps {
		key := [2]string{q.Package + " " + q.Benchmark, s.To}
		blocks = append(blocks, q.stepBlocks(s, !explained[key])...)
		explained[key] = explained[key] || s.Cause != nil
	}
	blocks = append(blocks, document.Sayf("unexplained: %s of the change", formatShare(q.Unexplained)), limitedItems(q.Left, q.formatRange))
	if len(q.Skipped) > 0 {
		blocks = append(blocks, document.Say("skipped "+textfmt.Plural(len(q.Skipped), "commit")),
			limitedItems(q.Skipped, func(s skippedCommit) string { return benchio.ShortCommit(s.Hash) + " " + s.Why }))
	}
	return blocks
}

// stepBlocks describes a step of a quantity, with its cause if that is wanted.
func (q *bisectedQuantity) stepBlocks(s *bisectStep, withCause bool) []document.Block {
	var items document.List
	add := func(lines ...string) { items = append(items, document.Items(lines...)...) }
	word := document.Judged(document.Bad, "worse")
	switch {
	case !s.Worse:
		word = document.Judged(document.Good, "better")
	case s.Accepted != "":
		word = document.Judged(document.Open, "accepted")
		add("reason: " + s.Accepted)
	}
	if len(s.Commits) > 1 {
		items = append(items, limitedItems(s.Commits, commitInfo.title)...)
	}
	add(fmt.Sprintf("%s in %s, %s of the change", q.formatChange(&s.bisectChange), textfmt.Plural(s.Pairs, "fresh pair"), formatShare(s.Share)))
	if len(s.MergedBy) > 0 {
		add("merged by " + benchio.ShortCommit(s.MergedBy[0]))
	}
	if withCause && s.Cause != nil {
		cause := *s.Cause
		cause.Moved = slices.DeleteFunc(slices.Clone(cause.Moved), func(m regression.Move) bool { return m.Unit == q.Unit })
		if f := cause.Finding(); f.Summary != "" {
			add(f.Summary)
			add(f.Evidence...)
		}
		if len(s.Changed) > 0 {
			add("changed: " + textfmt.ListFirst(s.Changed, maxListedCommits))
		}
	}
	return []document.Block{append(word, document.Span{Text: ": " + s.title()}), items}
}

// limitedItems returns an item for each of the first elements of a list, and one that counts the others.
func limitedItems[T any](list []T, text func(T) string) (items document.List) {
	for i, x := range list {
		if i == maxListedCommits {
			return append(items, document.Sayf("and %d more, listed in bisect.json", len(list)-i))
		}
		items = append(items, document.Say(text(x)))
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
