package function

import (
	"context"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// partSeparators surround the part of a pattern that substring returns. The part before it is as short as it can be, and then it
// is as long as it can be.
var partSeparators = []string{"){1,1}?(", "){1,1}(?:"}

// substringSimilar implements substring(text similar pattern escape character).
func substringSimilar(ctx context.Context, a args) (value.Value, error) {
	pattern, err := Similar(a[1].Text(), a[2].Text())
	if err != nil {
		return value.Value{}, err
	}
	return substringRegexp(ctx, args{a[0], value.NewText(pattern)})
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
	separators := 0 // each an escape and a double quote
	after := false  // an escape
	var class bracketState
	for _, r := range pattern {
		switch {
		case after && r == '"' && class.depth == 0:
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
			after, class.closable = false, true
		case r == '\\':
			after = true
		case class.depth > 0 || r == '[':
			b.WriteRune(r)
			class.read(r)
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

// A bracketState follows a bracket expression, in which % and _ are plain characters.
type bracketState struct {
	depth    int  // 2 within a class such as [:alpha:]
	negated  bool // it began with ^
	closable bool // it has a member, so that ] is not one
}

// read advances over a character in a bracket expression, or its opening bracket.
func (s *bracketState) read(r rune) {
	switch {
	case r == '[':
		*s = bracketState{depth: s.depth + 1, closable: s.depth > 0}
	case r == ']' && s.closable:
		s.depth--
	case r == '^' && !s.negated:
		s.negated = true
	default:
		s.closable = true
	}
}

func similarPattern(pattern, escape string) (value.Value, error) {
	text, err := Similar(pattern, escape)
	return value.NewText(text), err
}
