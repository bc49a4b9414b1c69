package document

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// Print prints the document on standard output. It wraps no line, so that a command can be pasted.
func (d *Document) Print(c *cli.Console) {
	t := terminal{c}
	head := t.text(Toned(d.tone(), d.Headline), false) + "\n"
	if d.Detail != "" {
		head += t.text(Say(d.Detail), false) + "\n"
	}
	if len(d.Facts) > 0 {
		head += t.text(Toned(Soft, strings.Join(d.Facts, "; ")), false) + "\n"
	}
	fmt.Fprint(c.Out, joinParagraphs(head, t.blocks(d.Blocks)))
}

// Print prints blocks without a headline, for output that has no verdict.
func Print(c *cli.Console, blocks ...Block) { fmt.Fprint(c.Out, terminal{c}.blocks(blocks)) }

// A terminal renders blocks as lines that each end with a newline.
type terminal struct{ console *cli.Console }

// blocks puts an empty line between blocks, except between paragraphs, and between a paragraph and the list that it introduces.
func (t terminal) blocks(blocks []Block) (lines string) {
	followsText := false
	for _, b := range withoutGraphics(blocks) {
		next := t.block(b)
		if next == "" {
			continue
		}
		_, isText := b.(Text)
		_, isList := b.(List)
		if followsText && (isText || isList) {
			lines += next
		} else {
			lines = joinParagraphs(lines, next)
		}
		followsText = isText
	}
	return lines
}

func (t terminal) block(b Block) string {
	switch b := b.(type) {
	case Text:
		return t.text(b, true) + "\n"
	case Section:
		return below(t.text(Say(b.Title+":"), false), t.blocks(b.Blocks))
	case Fold:
		if b.IsOpen && !b.WasPrinted {
			return below(t.text(b.Summary, false)+":", t.blocks(b.Blocks))
		}
		if b.Hint != "" {
			return t.text(b.Summary, false) + t.text(Say("; "+b.Hint), false) + "\n"
		}
	case List:
		var lines strings.Builder
		for _, item := range b {
			lines.WriteString(indent("  ", t.text(item, true)))
		}
		return lines.String()
	case Fields:
		return t.fields(b)
	case Listing:
		text := printable(strings.TrimRight(b.Text, "\n"), true)
		if b.Label != "" && !strings.Contains(text, "\n") {
			return printable(b.Label, false) + ": " + text + "\n"
		}
		if b.Label != "" {
			return below(printable(b.Label, false)+":", indent("  ", text))
		}
		return indent("  ", text)
	case *Table:
		return t.table(b)
	}
	return ""
}

func (t terminal) fields(fields Fields) string {
	width := 0
	for _, f := range fields {
		width = max(width, utf8.RuneCountInString(f.Label)+1)
	}
	var lines strings.Builder
	for _, f := range fields {
		if f.Label != "" {
			f.Label += ":"
		}
		label := t.text(Toned(Open, fmt.Sprintf("%-*s", width, f.Label)), false)
		fmt.Fprintf(&lines, "%s %s\n", label, t.text(f.Value, true))
	}
	return lines.String()
}

func (t terminal) table(table *Table) string {
	head, widths := make([]Cell, len(table.Columns)), make([]int, len(table.Columns))
	for i, column := range table.Columns {
		head[i].Text = Toned(Soft, column.Title)
		widths[i] = utf8.RuneCountInString(column.Title)
	}
	for _, row := range table.Rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell.Text.String()))
		}
	}
	var lines strings.Builder
	if table.Caption != "" {
		lines.WriteString(t.text(Say(table.Caption), false) + "\n")
	}
	for _, row := range append([][]Cell{head}, table.Rows...) {
		var line, notes string
		for i, cell := range row {
			text, pad := t.text(cell.Text, false), strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell.Text.String()))
			if table.Columns[i].IsNumeric {
				line += pad + text + "  "
			} else {
				line += text + pad + "  "
			}
			if cell.Note != "" {
				notes += indent("    ", t.text(Say(cell.Note), true))
			}
		}
		lines.WriteString(strings.TrimRight(line, " ") + "\n" + notes)
	}
	return lines.String()
}

var paints = [...]cli.Paint{Neutral: cli.Plain, Good: cli.Green, Bad: cli.Red, Open: cli.Yellow, Soft: cli.Dim}

func (t terminal) text(text Text, keepsLines bool) (painted string) {
	for _, s := range text {
		painted += t.console.Paint(paints[s.Tone], printable(s.Text, keepsLines))
	}
	return painted
}

// printable replaces each control character by one other character, so that users' text cannot move the cursor, and keeps its width.
func printable(text string, keepsLines bool) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Bidi_Control, r): // it would reorder the rest of the line
		case !unicode.IsControl(r), keepsLines && (r == '\n' || r == '\t'):
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return unicode.ReplacementChar
	}, text)
}

// indent returns the lines of a text behind a prefix.
func indent(prefix, text string) string {
	return prefix + strings.ReplaceAll(text, "\n", "\n"+prefix) + "\n"
}

// below returns lines below their heading, or nothing if there are none.
func below(heading, lines string) string {
	if lines == "" {
		return ""
	}
	return heading + "\n" + lines
}

// joinParagraphs puts an empty line between two texts that end with a newline, if both have lines.
func joinParagraphs(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + "\n" + second
}
