package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// How much of a run the reports show.
const (
	shownCauses = 25
	shownRows   = 4
)

// A tally counts verdicts. The zero value is empty.
type tally struct {
	// classes has the counts of each file, and those of all files under "".
	classes map[string]map[class]int
	causes  map[string]int
}

// add counts a verdict for its file and in the total, and its cause unless the answers agree.
func (t *tally) add(file string, v verdict) {
	if t.classes == nil {
		t.classes, t.causes = map[string]map[class]int{"": {}}, map[string]int{}
	}
	if t.classes[file] == nil {
		t.classes[file] = map[class]int{}
	}
	t.classes[file][v.class]++
	t.classes[""][v.class]++
	if v.class != agrees {
		t.causes[v.cause]++
	}
}

// write writes the counts of each file and the largest causes, as Markdown.
func (t *tally) write(w io.Writer) {
	fmt.Fprint(w, "| file | statements |")
	for _, c := range classes {
		fmt.Fprintf(w, " %s |", c)
	}
	fmt.Fprintf(w, "\n|%s\n", strings.Repeat("---|", 2+len(classes)))
	for _, file := range slices.Sorted(maps.Keys(t.classes)) {
		total, cells := 0, ""
		for _, c := range classes {
			total += t.classes[file][c]
			cells += fmt.Sprintf(" %d |", t.classes[file][c])
		}
		fmt.Fprintf(w, "| %s | %d |%s\n", cmp.Or(file, "**all**"), total, cells)
	}
	fmt.Fprint(w, "\n| statements, with those that follow | cause |\n|---|---|\n")
	causes := slices.SortedFunc(maps.Keys(t.causes), func(a, b string) int { return cmp.Or(t.causes[b]-t.causes[a], cmp.Compare(a, b)) })
	for _, cause := range causes[:min(len(causes), shownCauses)] {
		fmt.Fprintf(w, "| %d | %s |\n", t.causes[cause], cause)
	}
}

// writeDifference writes a statement with its verdict, and what each answer has that the other one lacks.
func writeDifference(w io.Writer, file string, s statement, v verdict, want, got answer) {
	fmt.Fprintf(w, "== %s.sql:%d: %s: %s\n%s\n", file, s.Line, v.class, v.cause, s.SQL)
	fmt.Fprintf(w, "-- PostgreSQL: %s\n-- PhantomDB:  %s\n", describe(want, got), describe(got, want))
}

// describe returns the error of an answer, or its first rows that the other answer lacks.
func describe(a, other answer) string {
	if a.Code != "" {
		return a.Code + " " + a.Message
	}
	count := map[string]int{}
	for _, row := range other.Rows {
		count[strings.Join(row, "|")]++
	}
	text, shown := cmp.Or(a.Changed, fmt.Sprintf("%d rows", len(a.Rows))), 0
	for _, row := range a.Rows {
		line := strings.Join(row, "|")
		if count[line]--; count[line] < 0 && shown < shownRows {
			text += fmt.Sprintf(" [%.300s]", line)
			shown++
		}
	}
	return text
}
