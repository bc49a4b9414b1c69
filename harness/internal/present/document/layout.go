package document

import "slices"

// A Grid has blocks that stand side by side on a wide page.
type Grid []Block

// A Stack has blocks that share one place of a grid.
type Stack []Block

// A Breakdown says where some times went, with a stacked bar for each. On the page a row opens into its details.
type Breakdown struct {
	Title  string
	Hint   string // tells the reader of the page what a row has
	Legend []Segment
	Rows   []BreakdownRow
}

// A BreakdownRow is the mean time of one kind of operation.
type BreakdownRow struct {
	Name     string
	Mean     Text
	Segments []Segment
	States   string // the segments in words
	Largest  string // in small print below the bar
	Cause    Text
	Details  []Block // only on the page
}

// A Segment is a part of a stacked bar.
type Segment struct {
	State string // of the account; webpage/style.css has a colour and a pattern for each
	Text  string
	Share float64
}

func (g Grid) isEmpty() bool      { return areEmpty(g) }
func (s Stack) isEmpty() bool     { return areEmpty(s) }
func (b Breakdown) isEmpty() bool { return len(b.Rows) == 0 }

// withoutGraphics replaces the blocks that only a page can show by those that text can.
func withoutGraphics(blocks []Block) (plain []Block) {
	for _, b := range nonEmpty(blocks) {
		switch b := b.(type) {
		case Grid:
			plain = append(plain, withoutGraphics(b)...)
		case Stack:
			plain = append(plain, withoutGraphics(b)...)
		case Chart:
			plain = append(plain, b.Instead)
		case FlameGraph:
			plain = append(plain, b.Instead)
		case Plot:
			if b.Table != nil {
				plain = append(plain, Section{Title: b.Title, Blocks: []Block{Say(b.Note), b.Table}})
			}
		case Breakdown:
			table := &Table{Columns: slices.Concat(Left(""), Right("mean"), Left("states", "bottleneck"))}
			for _, row := range b.Rows {
				table.Add(Cell{Text: Say(row.Name)}, Cell{Text: row.Mean}, Cell{Text: Say(row.States)}, Cell{Text: row.Cause})
			}
			plain = append(plain, Section{Title: b.Title, Blocks: []Block{table}})
		case *Table:
			plain = append(plain, b.withoutPageColumns())
		default:
			plain = append(plain, b)
		}
	}
	return nonEmpty(plain)
}

func (t *Table) withoutPageColumns() *Table {
	plain := *t
	plain.Columns = slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return c.IsPageOnly })
	plain.Rows = make([][]Cell, len(t.Rows))
	for i, row := range t.Rows {
		for k, cell := range row {
			if !t.Columns[k].IsPageOnly {
				plain.Rows[i] = append(plain.Rows[i], cell)
			}
		}
	}
	return &plain
}
