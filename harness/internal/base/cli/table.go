package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Table is a text table with aligned columns.
type Table struct {
	Head  []string
	Right []bool // whether a column is right-aligned
	Rows  [][]Cell
}

// A Cell is the text of a cell with its colour, which does not count for the width.
type Cell struct {
	Text  string
	Paint Paint
}

// Text returns a cell.
func Text(text string, p Paint) Cell { return Cell{text, p} }

// Add appends a row.
//
//go:noinline
func (t *Table) Add(row ...Cell) { t.Rows = append(t.Rows, row) }

// Write prints the head and the rows.
func (t *Table) Write(c *Console, w io.Writer) {
	width := make([]int, len(t.Head))
	for i, h := range t.Head {
		width[i] = utf8.RuneCountInString(h)
	}
	for _, row := range t.Rows {
		for i, x := range row {
			width[i] = max(width[i], utf8.RuneCountInString(x.Text))
		}
	}
	head := make([]Cell, len(t.Head))
	for i, h := range t.Head {
		head[i] = Text(h, Dim)
	}
	for _, row := range append([][]Cell{head}, t.Rows...) {
		var line strings.Builder
		for i, x := range row {
			if i > 0 {
				line.WriteString("  ")
			}
			pad := strings.Repeat(" ", width[i]-utf8.RuneCountInString(x.Text))
			switch text := c.Paint(x.Paint, x.Text); {
			case t.Right[i]:
				line.WriteString(pad + text)
			case i == len(row)-1:
				line.WriteString(text)
			default:
				line.WriteString(text + pad)
			}
		}
		fmt.Fprintln(w, strings.TrimRight(line.String(), " "))
	}
}

// Human formats a benchmark value in its unit for a reader: see measure.Human.
func Human(v float64, unit string) string { return measure.Human(v, unit) }

// HumanTime formats nanoseconds.
func HumanTime(ns float64) string { return Human(ns, "-ns") }
