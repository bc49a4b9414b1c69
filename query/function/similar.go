package function

import (
	"strings"
	"unicode/utf8"
)

// Similar translates a SIMILAR TO pattern to a regular expression. escape is a character or empty.
func Similar(pattern, escape string) (string, error) {
	pattern, err := convertEscape(pattern, escape)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString("^(?:")
	after, class := false, 0 // after an escape; position in a character class: 0 outside, 1 at its beginning
	for _, r := range pattern {
		switch {
		case after:
			if r < utf8.RuneSelf { // \\d and so on have the meaning of regular expressions
				b.WriteByte('\\')
			}
			b.WriteRune(r)
			after = false
		case r == '\\':
			after = true
		case class > 0:
			b.WriteRune(r)
			switch {
			case r == ']' && class > 1:
				class = 0
			case r != '^' || class > 1:
				class = 2
			}
		case r == '[':
			b.WriteByte('[')
			class = 1
		case r == '%':
			b.WriteString(".*")
		case r == '_':
			b.WriteByte('.')
		case r == '(':
			b.WriteString("(?:")
		case r == '.' || r == '^' || r == '$':
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String() + ")$", nil
}
