package table

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// A Table has the rows of a delimited text that have a time.
type Table struct {
	Columns    []Column
	Rows       []Row // in the order of the file
	HeaderLine int   // 0 without a header
	TimeColumn int

	separator rune
	marks     marks // of all numbers
}

// A Column has the name that the header gives it, or one such as "column 2".
type Column struct {
	Name string
	// Unit is that of a row of units, or the one that ends the name, as in latency_ms and "size (GiB)". It may be empty.
	Unit string
	// IsNumeric says that at least half of the cells are numbers, gaps aside, and IsText that fewer are. Times and identifiers, such as
	// the numbers of builds, are neither.
	IsNumeric, IsText bool
}

// A Row is a line of a table.
type Row struct {
	Line  int
	At    time.Time
	cells []string
}

// Cell returns the text in a column. It is empty if the row has no such column.
func (r Row) Cell(column int) string {
	if column < 0 || column >= len(r.cells) {
		return ""
	}
	return r.cells[column]
}

func (r Row) errorf(format string, args ...any) error {
	return &benchtext.Error{Line: r.Line, Text: fmt.Sprintf(format, args...)}
}

// Find returns the column with the first of the names that the table has, or -1. Names are in lower case, without spaces and punctuation.
//
//go:noinline
func (t *Table) Find(names ...string) int {
	for _, name := range names {
		if i := slices.IndexFunc(t.Columns, func(c Column) bool { return plainName(c.Name) == name }); i >= 0 {
			return i
		}
	}
	return -1
}

// UnitColumn returns the column that has the unit of each row, or -1.
func (t *Table) UnitColumn() int { return t.Find("unit", "units") }

func plainName(name string) string { return nameFiller.Replace(strings.ToLower(name)) }

var (
	nameFiller = strings.NewReplacer(" ", "", "_", "", "-", "", ".", "", "#", "")
	// plainBlanks also covers the no-break space that groups digits, and the byte order mark of a concatenated file.
	plainBlanks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ", "\ufeff", "")
	// spacedClock matches a date and a time of day that a space separates, as it may the cells.
	spacedClock = regexp.MustCompile(`(\d{4}[-/.]\d\d[-/.]\d\d) (\d\d?:)`)
	digitStart  = regexp.MustCompile(`\b\d`)
	totalCell   = regexp.MustCompile(`(?i)^((grand |sub)?totals?|sum|summe|gesamt|average|avg|mean|median|min(imum)?|max(imum)?|count):?$`)
	// identifierName matches the plain names of columns whose numbers measure nothing.
	identifierName = regexp.MustCompile(`^(|id|index|no|row|unnamed:0|(build|run|job|pr)(id|no|number)?|version|(git)?(commit|sha|hash|rev|revision)(id|sha|hash)?)$`)
)

// headRows is the number of rows from which the separator and the column of times are inferred.
const headRows = 200

// Parse reads a decoded text whose cells are separated by commas, semicolons, tabs, bars or spaces.
func Parse(text string) (*Table, error) {
	text = plainBlanks.Replace(strings.ToValidUTF8(text, "\ufffd")) + "\n"
	t, most := &Table{}, 0
	for _, separator := range ",;\t| " {
		if separator == ' ' && most > 0 {
			break // dates and units have spaces too
		}
		if column, times := findTimeColumn(split(text, separator, headRows)); times > most {
			t.separator, t.TimeColumn, most = separator, column, times
		}
	}
	if most == 0 {
		return nil, noTimes(split(text, '\x01', headRows))
	}
	rows := split(text, t.separator, len(text))
	if err := t.checkQuotes(rows); err != nil {
		return nil, err
	}
	body := t.findBody(rows)
	header := t.readHeader(rows[:body], len(rows[body].cells))
	if err := t.readRows(header, t.unstack(header, rows[body:])); err != nil {
		return nil, err
	}
	t.findNumbers()
	return t, t.readTimes()
}

// split returns up to limit rows, without those that are empty or only a rule.
func split(text string, separator rune, limit int) (rows []Row) {
	if separator == ' ' {
		text = spacedClock.ReplaceAllString(text, "${1}T$2")
	}
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace, r.LazyQuotes = separator, -1, separator != '\t', true
	for len(rows) < limit {
		cells, err := r.Read()
		if err != nil {
			break // the end: with lazy quotes, every text is valid
		}
		for i := range cells {
			cells[i] = strings.Trim(cells[i], " \t")
		}
		isEmpty := !slices.ContainsFunc(cells, func(cell string) bool { return strings.Trim(cell, "-+:=") != "" })
		if line, _ := r.FieldPos(0); !isEmpty {
			rows = append(rows, Row{Line: line, cells: cells})
		}
	}
	return rows
}

// ExampleLine is the row that errors show.
const ExampleLine = "2026-05-04,1200"

// noTimes returns the error for lines without any time. It quotes the first one with a number, which is probably meant to have one.
func noTimes(lines []Row) error {
	i := slices.IndexFunc(lines, func(r Row) bool { return digitStart.MatchString(r.Cell(0)) })
	if i < 0 {
		return Row{Line: 1}.errorf("no values: expected lines such as " + ExampleLine)
	}
	return lines[i].errorf("%.60q: neither it nor a later line has a time and a value: expected lines such as "+ExampleLine, lines[i].Cell(0))
}

// checkQuotes returns an error for a quote that takes in the following rows.
func (t *Table) checkQuotes(rows []Row) error {
	for _, r := range rows {
		for _, cell := range r.cells {
			first, rest, hasLines := strings.Cut(cell, "\n")
			if hasLines && (strings.HasSuffix(cell, "\n\n") || slices.ContainsFunc(split(rest, t.separator, 2), t.hasTime)) {
				return r.errorf("%.40q: a quote is not closed: expected one at the end of the cell", first)
			}
		}
	}
	return nil
}

func (t *Table) hasTime(r Row) bool { return timeKindOf(r.Cell(t.TimeColumn)) != noTime }

func (t *Table) hasNumber(r Row) bool {
	for i, cell := range r.cells {
		if i != t.TimeColumn && isNumber(cell) {
			return true
		}
	}
	return false
}

// findBody returns the index of the first row of data. A title may have a time too, but no number beside it.
func (t *Table) findBody(rows []Row) int {
	body := slices.IndexFunc(rows, func(r Row) bool { return t.hasTime(r) && t.hasNumber(r) })
	if body < 0 {
		return slices.IndexFunc(rows, t.hasTime)
	}
	// Earlier rows of data have only gaps, or an invalid time that must be reported.
	for ; body > 0; body-- {
		r := rows[body-1]
		if cell := r.Cell(t.TimeColumn); !t.hasTime(r) && (!t.hasNumber(r) || cell != "" && !strings.ContainsAny(cell[:1], "0123456789")) || isComment(r) {
			break
		}
	}
	return body
}

func isComment(r Row) bool { return strings.HasPrefix(r.Cell(0), "# ") || r.Cell(0) == "#" }

// readHeader names the columns after the rows above the body, which has width cells. It returns the header, an empty row if there is none.
// That is the last row, unless that has units: titles, Excel's sep= and the details of CloudWatch's console stand above it.
func (t *Table) readHeader(above []Row, width int) (header Row) {
	above = slices.DeleteFunc(slices.Clone(above), func(r Row) bool {
		isTitle := len(r.cells) < 2 || strings.Join(r.cells[1:], "") == "" || t.separator == ' ' && len(r.cells) != width
		return isTitle || isComment(r) && !isTimeName(r.Cell(t.TimeColumn))
	})
	var units Row
	if n := len(above); n > 0 {
		header = above[n-1]
		if name := header.Cell(t.TimeColumn); n > 1 && !isTimeName(name) && (isGap(name) || isTimeName(above[n-2].Cell(t.TimeColumn))) {
			header, units = above[n-2], header
		}
	}
	t.HeaderLine = header.Line
	for i, name := range header.cells {
		if slices.Contains(header.cells[:i], name) && name != "" {
			name = fmt.Sprintf("%s, column %d", name, i+1)
		}
		t.Columns = append(t.Columns, Column{Name: name, Unit: unitInName(name)})
		if unit := strings.Trim(units.Cell(i), "()[]"); !isGap(unit) {
			t.Columns[i].Unit = unit
		}
	}
	return header
}

// unstack gives a row of its own to each series that has its own column of times, as in Time,a,Time,b.
func (t *Table) unstack(header Row, rows []Row) (single []Row) {
	var starts []int
	for i, name := range header.cells {
		if name != "" && name == header.Cell(t.TimeColumn) {
			starts = append(starts, i)
		}
	}
	if len(starts) < 2 || starts[0] != 0 {
		return rows
	}
	t.TimeColumn, starts = 0, append(starts, len(header.cells))
	for _, r := range rows {
		for i, from := range starts[:len(starts)-1] {
			cells := make([]string, len(header.cells))
			for c := from + 1; c < starts[i+1]; c++ {
				cells[c] = r.Cell(c)
			}
			cells[0] = r.Cell(from)
			single = append(single, Row{Line: r.Line, cells: cells})
		}
	}
	return single
}

// readRows keeps the rows of data. Another header begins a table whose columns are matched by name, as Grafana writes series that are
// not joined by time.
func (t *Table) readRows(header Row, rows []Row) error {
	first, positions := header, []int(nil)
	for _, r := range rows {
		cell, hasTime := r.Cell(t.TimeColumn), t.hasTime(r)
		switch {
		case isComment(r):
		case !hasTime && header.Line > 0 && cell == header.Cell(t.TimeColumn) && !t.hasNumber(r):
			if header, positions = r, nil; !slices.Equal(r.cells, first.cells) {
				positions = t.addColumns(r.cells)
			}
		case !hasTime && (!t.hasNumber(r) || strings.HasPrefix(r.Cell(0), "#") || slices.ContainsFunc(r.cells, totalCell.MatchString)):
		case header.Line > 0 && strings.Join(r.cells[min(len(header.cells), len(r.cells)):], "") != "":
			return r.errorf("%.60q has more cells than the header in line %d: expected %d, and quotes around a cell with %q",
				strings.Join(r.cells, string(t.separator)), header.Line, len(header.cells), t.separator)
		default:
			if positions != nil {
				cells := make([]string, len(t.Columns))
				for from, to := range positions {
					cells[to] = r.Cell(from)
				}
				r.cells = cells
			}
			for header.Line == 0 && len(t.Columns) < len(r.cells) {
				t.Columns = append(t.Columns, Column{Name: fmt.Sprint("column ", len(t.Columns)+1)})
			}
			t.Rows = append(t.Rows, r)
		}
	}
	return nil
}

// addColumns returns the column of each name, and adds those that are new.
func (t *Table) addColumns(names []string) (positions []int) {
	for _, name := range names {
		i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
		if i < 0 {
			i, t.Columns = len(t.Columns), append(t.Columns, Column{Name: name, Unit: unitInName(name)})
		}
		positions = append(positions, i)
	}
	return positions
}

// findNumbers finds the numeric columns, and the decimal marks that they prove.
func (t *Table) findNumbers() {
	for i := range t.Columns {
		numbers, texts, proven := 0, 0, marks(0)
		for _, r := range t.Rows {
			if n, ok := parseNumber(r.Cell(i)); ok {
				numbers, proven = numbers+1, proven|n.proves
			} else if !isGap(r.Cell(i)) {
				texts++
			}
		}
		c := &t.Columns[i]
		switch isIdentifier := identifierName.MatchString(plainName(c.Name)) && (c.Name != "" || i < t.TimeColumn); {
		case i == t.TimeColumn:
		case texts > numbers:
			c.IsText = true
		case numbers > 0 && !isIdentifier:
			c.IsNumeric, t.marks = true, t.marks|proven
		}
	}
}
