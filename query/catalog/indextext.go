package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
)

// Key returns the SQL of the expression as an element of CREATE INDEX: in parentheses, unless it is a function call.
// pretty applies Pretty.
func (e *Expression) Key(pretty bool) string {
	text := storedsql.WithoutPins(e.Text)
	if pretty {
		text = Pretty(text)
	}
	open := strings.IndexByte(text, '(')
	isName := func(r rune) bool {
		return r == '_' || r == '.' || r == '"' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
	}
	if open > 0 && strings.TrimFunc(text[:open], isName) == "" && isParenthesized(text[open:]) {
		return text
	}
	return "(" + text + ")"
}

// Pretty returns an expression without unnecessary parentheses, as psql displays it.
func Pretty(text string) string { return storedsql.Style{Pretty: true}.Reformat(text) }

// isParenthesized reports whether the parenthesis at the start of a text is closed at its end.
func isParenthesized(text string) bool {
	depth, quote := 0, byte(0)
	for i := range len(text) {
		switch c := text[i]; {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"':
			quote = c
		case c == '(':
			depth++
		case c == ')':
			if depth--; depth == 0 {
				return i == len(text)-1
			}
		}
	}
	return false
}

// PartNames returns the column names of an index, including those of INCLUDE, as PostgreSQL generates them: the name of the
// table's column, or of the function in an expression.
func (t *Table) PartNames(x *Index) (names []string) {
	for _, c := range x.AllColumns() {
		name := ""
		if c < 0 {
			name = x.Expressions[-c-1].Name
		} else {
			name = t.Columns[c].Name
		}
		next := name
		for i := 1; slices.Contains(names, next); i++ {
			next = fmt.Sprintf("%s%d", name, i)
		}
		names = append(names, next)
	}
	return names
}
