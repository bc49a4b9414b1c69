package check

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/compare"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// markdownRowBytes bounds the rows in Markdown: a comment on GitHub has 65,536 characters at most.
	markdownRowBytes = 56 << 10
	// maxFoldedRows bounds the size of a page, and the memory for a large comparison.
	maxFoldedRows = 10_000
	// maxListedNames bounds the line of the benchmarks that only one file has.
	maxListedNames = 10
)

// comparisonDocument describes the rows, worst first, and the limits of the comparison. Unless all is set, a long table folds equivalent rows.
func comparisonDocument(r *compare.Comparison, all bool) *document.Document {
	d := &document.Document{Title: "Comparison", Headline: r.Sentence, Status: r.Status, Facts: []string{r.Old + " to " + r.New}}
	isWorse := func(row *compare.Row) bool { return row.Verdict == verdict.Regress || row.Doubt }
	if len(r.Changes) > 0 && r.Status != cli.StatusOK && isWorse(r.Changes[0]) {
		worst := r.Changes[0]
		d.Headline += fmt.Sprintf("; worst: %s %s %s", worst.Title(), worst.Unit, worst.Change())
	}
	t := newComparisonTables(r)
	if len(r.Rows) > 0 && !t.hasPackages && r.Rows[0].Package != "" {
		d.Facts = append(d.Facts, benchio.ShortPackage(r.Rows[0].Package))
	}
	if r.Machine != "" {
		d.Facts = append(d.Facts, r.Machine)
	}
	for _, notice := range r.Notices {
		d.Add(document.Toned(document.Open, notice))
	}

	shown, folded, summary := benchio.SelectRows(r.WorstFirst(), all, (*compare.Row).Label, isWorse)
	var shownMeans, foldedMeans []compare.Geomean
	isShown := map[string]bool{}
	for _, row := range shown {
		isShown[row.Package] = true
	}
	for _, g := range r.Geomeans {
		if isShown[g.Package] {
			shownMeans = append(shownMeans, g)
		} else {
			foldedMeans = append(foldedMeans, g)
		}
	}
	d.Add(t.blocks(shown, shownMeans)...)
	rest := t.blocks(folded[:min(len(folded), maxFoldedRows)], foldedMeans)
	if len(folded) > maxFoldedRows {
		rest = append(rest, document.Sayf("%s in the JSON form alone.", textfmt.Plural(len(folded)-maxFoldedRows, "more row")))
	}
	d.Add(document.Fold{Summary: document.Say(summary), Hint: benchio.AllRowsHint, Blocks: rest})

	d.Add(onlyIn(r.Old, r.OnlyOld, all)...)
	d.Add(onlyIn(r.New, r.OnlyNew, all)...)
	d.Add(document.Section{Title: "how much this proves", Blocks: []document.Block{
		document.Say(r.Caution), document.Listing{Label: "to measure both versions in interleaved runs", Language: "sh", Text: r.Gate},
	}})
	return d
}

// onlyIn lists the benchmarks that only one file has.
func onlyIn(file string, names []string, all bool) []document.Block {
	if len(names) == 0 {
		return nil
	}
	first := document.Sayf("only in %s: %s", file, textfmt.ListFirst(names, maxListedNames))
	rest := document.Items(names[min(len(names), maxListedNames):]...)
	return []document.Block{first, document.Fold{Summary: document.Say("the others"), Hint: "--all lists them", IsOpen: all, IsPageOnly: true, Blocks: []document.Block{rest}}}
}

// comparisonTables builds the tables of one comparison, which share their columns, the scale of their bars and the room in Markdown.
type comparisonTables struct {
	columns     []document.Column
	hasPackages bool
	maxLogRatio float64 // the change that fills half of a bar
	roomBytes   int
}

func newComparisonTables(r *compare.Comparison) *comparisonTables {
	t := &comparisonTables{maxLogRatio: math.Log(1.25), roomBytes: markdownRowBytes}
	t.columns = slices.Concat(document.Left("verdict", "benchmark", "unit"), document.Right("old", "", "new", "", "change"), document.Left(""))
	t.hasPackages = slices.ContainsFunc(r.Rows, func(row *compare.Row) bool { return row.Package != r.Rows[0].Package })
	if t.hasPackages {
		t.columns = append(t.columns, document.Left("package")...)
	}
	for _, row := range r.Changes {
		if row.Effect != nil { // a rise from 0 fills any scale
			t.maxLogRatio = max(t.maxLogRatio, min(math.Abs(row.LogRatio()), math.Log(10)))
		}
	}
	return t
}

// blocks returns a table of rows and geometric means. What has no room in Markdown follows in a second table.
func (t *comparisonTables) blocks(rows []*compare.Row, means []compare.Geomean) []document.Block {
	table, overflow := &document.Table{Columns: t.columns, HasCards: true}, &document.Table{Columns: t.columns, HasCards: true}
	add := func(cells []document.Cell) {
		cells = cells[:len(t.columns)]
		if t.roomBytes > 0 {
			lines := document.Markdown(&document.Table{Columns: t.columns, Rows: [][]document.Cell{cells}})
			t.roomBytes -= len(strings.SplitN(lines, "\n", 3)[2]) // without the head
		}
		if t.roomBytes > 0 {
			table.Add(cells...)
		} else {
			overflow.Add(cells...)
		}
	}
	for _, row := range rows {
		add(t.rowCells(row))
	}
	for _, g := range means {
		add(document.Cells("", "geomean", g.Unit, measure.Human(g.Old, g.Unit), "", measure.Human(g.New, g.Unit), "", fmt.Sprintf("%+.2f%%", 100*g.Effect), "", benchio.ShortPackage(g.Package)))
	}
	if len(overflow.Rows) == 0 {
		return []document.Block{table}
	}
	return []document.Block{
		table, document.Sayf("Markdown has no room for %s.", textfmt.Plural(len(overflow.Rows), "more row")),
		document.Fold{Summary: document.Say("these rows"), IsOpen: true, IsPageOnly: true, Blocks: []document.Block{overflow}},
	}
}

// rowCells returns the cells of a row, with its package last.
func (t *comparisonTables) rowCells(row *compare.Row) []document.Cell {
	soft := func(text string) document.Cell { return document.Cell{Text: document.Toned(document.Soft, text)} }
	value := func(s compare.Side) document.Cell {
		return document.Cell{Text: document.Say(measure.Human(s.Median, row.Unit))}
	}
	tone, name, change := document.Soft, document.Cell{Text: document.Say(row.Title())}, soft(row.Change())
	if row.HasMoved() {
		tone, name.Note = row.Verdict.Tone(), row.Note
		end := 0.5 + row.LogRatio()/t.maxLogRatio/2
		change = document.Cell{Text: document.Toned(tone, row.Change()), Bar: &document.Bar{From: min(0.5, end), To: max(0.5, end), Tone: tone, Rules: []float64{0.5}}}
	}
	return []document.Cell{
		{Text: document.Judged(tone, row.Label())}, name, {Text: document.Say(row.Unit)},
		value(row.Old), soft("± " + row.Old.Spread), value(row.New), soft("± " + row.New.Spread),
		change, soft(row.Test()), soft(benchio.ShortPackage(row.Package)),
	}
}
