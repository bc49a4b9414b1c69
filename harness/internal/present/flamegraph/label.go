package flamegraph

import (
	"fmt"
	"html"
	"math"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// maxNameColumns bounds a name in a tooltip. The name of a generic function lists its type arguments, and can take kilobytes.
const maxNameColumns = 200

// format returns a cost with its unit, such as "1.25 µs/op".
func (t sampleType) format(cost float64) string {
	if t.unit == "" {
		return textfmt.Thousands(cost)
	}
	return t.number(cost, t.unit) + t.suffix
}

// formatChange describes the change of a frame, such as "+250 ns/op (+25.0 %)".
func (t sampleType) formatChange(f *frame) string {
	change := f.change()
	if change == 0 {
		return "none"
	}
	text := "+"
	if change < 0 {
		text = "-"
	}
	text += t.format(math.Abs(change))
	switch {
	case f.cost(baseSide) == 0:
		text += " (only in the head)"
	case f.cost(headSide) == 0:
		text += " (only in the base)"
	default:
		text += fmt.Sprintf(" (%v)", textfmt.Change(change/f.cost(baseSide)))
	}
	if !f.hasChanged() {
		text += ", within the sampling error"
	}
	return text
}

// tooltip returns the escaped lines that describe a frame.
func (t sampleType) tooltip(f *frame) string {
	text := escape(truncate(f.function, maxNameColumns))
	for side, name := range []string{"base", "head"} {
		text += fmt.Sprintf("\n%s: %s", name, t.format(f.cost(side)))
		if self := nonNegative(f.self[side]); self > 0 && len(f.callees) > 0 {
			text += ", self " + t.format(self)
		}
	}
	return text + "\nchange: " + t.formatChange(f)
}

// shortName returns a function's name without the directories of its package and without type arguments, which can have paths too.
func shortName(function string) string {
	if open, end := strings.Index(function, "["), strings.LastIndex(function, "]"); 0 <= open && open < end {
		function = function[:open] + "[…]" + function[end+1:]
	}
	return truncate(function[strings.LastIndex(function, "/")+1:], maxNameColumns)
}

// fitLabel shortens a name to a number of columns. It drops the package first, and then the end. zoom.js does the same.
func fitLabel(name string, columns int) string {
	if columns < 3 {
		return ""
	}
	if _, rest, ok := strings.Cut(name, "."); ok && truncate(name, columns) != name {
		name = rest
	}
	return truncate(name, columns)
}

// truncate ends a text with an ellipsis if it takes more than a number of columns.
func truncate(text string, columns int) string {
	used, cut := 0, 0
	for i, r := range text {
		if used < columns {
			cut = i
		}
		used++
		if r >= 0x2e80 { // the East Asian scripts begin here, and take two columns
			used++
		}
		if used > columns {
			return text[:cut] + "…"
		}
	}
	return text
}

// escape returns text for an element or attribute, in XML and in HTML. It replaces the characters that XML forbids.
func escape(text string) string {
	return html.EscapeString(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == 0xfffe || r == 0xffff {
			return unicode.ReplacementChar
		}
		return r // also the replacement character for invalid UTF-8
	}, text))
}
