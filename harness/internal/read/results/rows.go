package results

import (
	"cmp"
	"slices"
)

// A printedName identifies samples while their run lasts. Its package may only be named in the run's last line, and
// only all names together tell whether this one ends in a number of processors.
type printedName struct {
	pkg, name, mode string
	place           int // index in rowBuilder.places
}

// A place is a part of a text: a Markdown block, or a source of a log.
type place struct {
	block  int
	source string
}

// An openRow has the samples of a printed name in the current run.
type openRow struct {
	printedName
	line    int // of the first sample
	records []byte
}

// A rowID identifies a row of a table.
type rowID struct {
	pkg, name, mode string
	procs           int
}

// A rowBuilder collects the samples of a run, and adds them to the rows of the table when the run ends.
type rowBuilder struct {
	table   *Table
	open    []*openRow
	byName  map[printedName]*openRow
	results int // samples of the current run

	rows      map[rowID]int // indexes in table.Rows
	places    []place
	rowPlaces []int                     // of each row's first sample
	widest    map[string]map[string]int // see processors
	repeated  *Problem                  // the first benchmark in two places
}

func newRowBuilder(t *Table) *rowBuilder {
	return &rowBuilder{table: t, byName: map[printedName]*openRow{}, rows: map[rowID]int{}, widest: map[string]map[string]int{}}
}

// add adds a sample to the current run.
func (b *rowBuilder) add(name printedName, at place, rec *record) {
	if len(b.places) == 0 || b.places[len(b.places)-1] != at {
		b.places = append(b.places, at)
	}
	name.place = len(b.places) - 1
	row := b.byName[name]
	if row == nil {
		if n := len(b.open); n > 0 {
			b.open[n-1].records = slices.Clone(b.open[n-1].records) // it is usually complete: free its spare capacity
		}
		row = &openRow{printedName: name, line: rec.line}
		b.byName[name], b.open = row, append(b.open, row)
	}
	rec.index = b.table.samples
	row.records = rec.appendTo(row.records)
	b.table.samples++
	b.results++
}

// setPackage sets the package of the current run.
func (b *rowBuilder) setPackage(pkg string) {
	for _, row := range b.open {
		row.pkg = pkg
	}
}

// endRun moves the samples of the current run to the table.
func (b *rowBuilder) endRun() {
	open := b.open
	if len(open) == 0 {
		return
	}
	b.open, b.byName, b.results = nil, map[printedName]*openRow{}, 0
	procs := b.processors(open)
	for n, from := range open {
		open[n] = nil
		id := rowID{pkg: from.pkg, mode: from.mode}
		id.name, id.procs = from.split(procs)
		if i, ok := b.rows[id]; ok {
			b.table.Rows[i].records = append(b.table.Rows[i].records, from.records...)
			b.checkRepeated(id.name, from.line, b.places[b.rowPlaces[i]], b.places[from.place])
			continue
		}
		b.rows[id], b.rowPlaces = len(b.table.Rows), append(b.rowPlaces, from.place)
		b.table.Rows = append(b.table.Rows, &TableRow{id.pkg, id.name, id.mode, id.procs, b.table, from.records})
	}
}

// checkRepeated notes the first benchmark that occurs in two Markdown blocks, or in two sources of a log. These usually
// are the results before and after a change, which must not be combined.
func (b *rowBuilder) checkRepeated(name string, line int, was, at place) {
	switch {
	case b.repeated != nil:
	case was.source != at.source:
		b.repeated = new(newProblem(Ambiguous, b.table.File, line, "%s comes from %q and from %q, as before and after a change: expected a file for each version",
			name, cmp.Or(was.source, "the text itself"), cmp.Or(at.source, "the text itself")))
	case was.block != at.block:
		b.repeated = new(newProblem(Ambiguous, b.table.File, line, "%s occurs in two sections of the input, as before and after a change: expected a file for each version", name))
	}
}
