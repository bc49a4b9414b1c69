package function

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// partSeparators surround the part of a pattern that substring returns.
var partSeparators = []string{")(", ")(?:"}

// substringSimilar implements substring(text similar pattern escape character).
func substringSimilar(a args) (value.Value, error) {
	pattern, err := Similar(a[1].Text(), a[2].Text())
	if err != nil {
		return value.Value{}, err
	}
	return substringRegexp(args{a[0], value.NewText(pattern)})
}

// Similar translates a SIMILAR TO pattern to a regular expression. escape is a character or empty. Up to two escaped double
// quotes mark the part that substring returns.
func Similar(pattern, escape string) (string, error) {
	pattern, err := convertEscape(pattern, escape)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString("^(?:")
	separators := 0          // each an escape and a double quote
	after, class := false, 0 // after an escape; position in a character class: 0 outside, 1 at its beginning
	hasParts := strings.Contains(pattern, `\"`)
	for _, r := range pattern {
		lazy := hasParts && separators == 0 && !after && class == 0 && strings.ContainsRune("%*+?}", r) // the first part is as short as it can be
		switch {
		case after && r == '"' && class == 0:
			if separators == len(partSeparators) {
				return "", sqlstate.New("2200C", "SQL regular expression may not contain more than two escape-double-quote separators")
			}
			b.WriteString(partSeparators[separators])
			separators, after = separators+1, false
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
		if lazy {
			b.WriteByte('?')
		}
	}
	return b.String() + ")$", nil
}
