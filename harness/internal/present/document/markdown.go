package document

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// maxMarkdownBytes leaves a margin below 1 MiB, above which GitHub drops a job summary entirely.
const maxMarkdownBytes = 900 << 10

// WriteMarkdown writes the document for a comment or a job summary on GitHub.
func (d *Document) WriteMarkdown(w io.Writer) error {
	headline := d.Headline
	if d.Title != "" {
		headline = d.Title + ": " + headline
	}
	blocks := append([]Block{Say(d.Detail), Say(strings.Join(d.Facts, "; "))}, d.Blocks...)
	_, err := io.WriteString(w, joinParagraphs("## "+escapeMarkdown(headline)+"\n", Markdown(blocks...)))
	return err
}

// Markdown returns blocks without a headline, as a part of a longer text.
func Markdown(blocks ...Block) string { return markdownBlocks(blocks, 3, maxMarkdownBytes) }

// markdownBlocks renders blocks whose sections have a heading of the given level. It leaves out those that exceed room, in bytes.
func markdownBlocks(blocks []Block, level, room int) string {
	var parts []string
	leftOut := 0
	for _, b := range withoutGraphics(blocks) {
		// A long block leaves an eighth of the room to those behind it.
		part := markdownBlock(b, level, room-room/8)
		switch {
		case part == "":
		case len(part) >= room:
			leftOut++
		default:
			parts = append(parts, part)
			room -= len(part) + 1
		}
	}
	if leftOut > 0 {
		parts = append(parts, textfmt.Plural(leftOut, "part")+" left out here: the size of a job summary is limited.\n")
	}
	return strings.Join(parts, "\n")
}

func markdownBlock(b Block, level, room int) string {
	var lines strings.Builder
	switch b := b.(type) {
	case Text:
		return startLine(markdownText(b, false)) + "\n"
	case Section:
		return below(strings.Repeat("#", min(level, 6))+" "+escapeMarkdown(b.Title)+"\n", markdownBlocks(b.Blocks, level+1, room))
	case Fold:
		if b.IsPageOnly {
			return ""
		}
		inner := markdownBlocks(b.Blocks, level, room)
		if inner == "" {
			return ""
		}
		tag := "<details>"
		if b.IsOpen {
			tag = "<details open>"
		}
		return fmt.Sprintf("%s<summary>%s</summary>\n\n%s\n</details>\n", tag, summaryText(b.Summary), inner)
	case List:
		for _, item := range b {
			fmt.Fprintf(&lines, "- %s\n", startLine(markdownText(item, false)))
		}
	case Fields:
		for _, f := range b {
			if f.Label == "" {
				fmt.Fprintf(&lines, "  - %s\n", startLine(markdownText(f.Value, false)))
			} else {
				fmt.Fprintf(&lines, "- **%s:** %s\n", escapeMarkdown(f.Label), markdownText(f.Value, false))
			}
		}
	case Listing:
		if b.Label != "" {
			fmt.Fprintf(&lines, "%s:\n\n", startLine(escapeMarkdown(capitalize(b.Label))))
		}
		fence := fenceAround(b.Text, 3)
		fmt.Fprintf(&lines, "%s%s\n%s\n%[1]s\n", fence, b.Language, strings.TrimRight(b.Text, "\n"))
	case *Table:
		return markdownTable(b, room)
	}
	return lines.String()
}

func markdownTable(t *Table, room int) string {
	var lines strings.Builder
	if t.Caption != "" {
		fmt.Fprintf(&lines, "%s\n\n", startLine(escapeMarkdown(t.Caption)))
	}
	rule := "|"
	for _, column := range t.Columns {
		fmt.Fprintf(&lines, "| %s ", escapeMarkdown(column.Title))
		if column.IsNumeric {
			rule += "--:|"
		} else {
			rule += "---|"
		}
	}
	fmt.Fprintf(&lines, "|\n%s\n", rule)
	for i, row := range t.Rows {
		if lines.Len() > room {
			fmt.Fprintf(&lines, "\n%d more.\n", len(t.Rows)-i)
			break
		}
		for _, cell := range row {
			text := markdownText(cell.Text, true)
			if cell.Note != "" {
				text += "<br>" + escapeMarkdown(cell.Note)
			}
			fmt.Fprintf(&lines, "| %s ", text)
		}
		lines.WriteString(strings.Repeat("| ", len(t.Columns)-len(row)) + "|\n")
	}
	return lines.String()
}

var verdictSigns = [...]string{Neutral: "", Good: "✅ ", Bad: "❌ ", Open: "⚠️ ", Soft: ""}

func markdownText(text Text, isInTable bool) (line string) {
	for _, s := range text {
		if s.Text == "" {
			continue
		}
		words := escapeMarkdown(s.Text)
		switch s.Style {
		case Strong:
			words = "**" + words + "**"
		case Verdict:
			words = verdictSigns[s.Tone] + words
		case Code:
			words = codeSpan(s.Text, isInTable)
		}
		if strings.HasPrefix(s.Link, "https://") {
			words = "[" + words + "](<" + linkEscaper.Replace(s.Link) + ">)"
		}
		line += words
	}
	return line
}

// summaryText renders the summary of a fold. It is within a block of HTML, where Markdown's escapes have no effect.
func summaryText(text Text) (line string) {
	for _, s := range text {
		line += splitMentions(printable(s.Text, false), htmlEscaper.Replace, func(mention string) string { return "<code>" + mention + "</code>" })
	}
	return line
}

// codeSpan returns text as code. Within a table even code must escape a bar.
func codeSpan(text string, isInTable bool) string {
	text = printable(text, false)
	if isInTable {
		text = strings.ReplaceAll(text, "|", `\|`)
	}
	fence := fenceAround(text, 1)
	if len(fence) > 1 {
		text = " " + text + " " // its own backticks must not touch the fence
	}
	return fence + text + fence
}

// fenceAround returns more backticks than a text has in a row, and no fewer than least.
func fenceAround(text string, least int) string {
	fence := strings.Repeat("`", least)
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence
}

var (
	markdownEscaper = strings.NewReplacer(`\`, `\\`, "|", `\|`, "<", "&lt;", ">", "&gt;", "&", "&amp;", "`", "\\`", "*", `\*`, "_", `\_`,
		"[", `\[`, "]", `\]`, "#", "&#35;", "~", `\~`)
	htmlEscaper = strings.NewReplacer("<", "&lt;", ">", "&gt;", "&", "&amp;")
	linkEscaper = strings.NewReplacer("<", "%3C", ">", "%3E", "|", "%7C", `\`, "%5C", "\n", "%0A", "\r", "%0D")

	// mentions matches what GitHub turns into a notification or a reference: @user, @org/team, #12, GH-12, and the address of an
	// issue. Adjacent ones are one match, because two code spans cannot touch.
	mentions = regexp.MustCompile(`(?:@\w[\w/-]*|#\d+|(?i:\bGH-\d+|https?://(?:www\.)?github\.com/[\w./-]+/(?:issues|pull|discussions)/\d+))+`)
	// listMarker matches the start of a line that Markdown would take for a list or a rule.
	listMarker = regexp.MustCompile(`^(\d+)([.)])( |$)|^([-+])([- ]|$)`)
)

// escapeMarkdown escapes text so that it contains no Markdown or HTML. Mentions and references become code: GitHub looks for them
// after it has decoded escapes and entities.
func escapeMarkdown(text string) string {
	return splitMentions(printable(text, false), markdownEscaper.Replace, func(mention string) string { return "`" + mention + "`" })
}

// splitMentions applies one function to the mentions in a text, and another to all else.
func splitMentions(text string, plain, mention func(string) string) string {
	var b strings.Builder
	done := 0
	for _, at := range mentions.FindAllStringIndex(text, -1) {
		b.WriteString(plain(text[done:at[0]]) + mention(text[at[0]:at[1]]))
		done = at[1]
	}
	return b.String() + plain(text[done:])
}

// startLine escapes what has a meaning only at the start of a line.
func startLine(text string) string {
	return listMarker.ReplaceAllString(strings.TrimLeft(text, " "), `$1\$2$3$4$5`)
}
