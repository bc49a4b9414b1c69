package value

import (
	"strings"
)

// A tokenKind is the lexical class of a token of a date or time.
type tokenKind byte

const (
	numberToken tokenKind = iota // 1999, 040506.789
	dateToken                    // several parts with separators: 2/3/2024, 3-Feb-24, Europe/Berlin
	clockToken                   // 04:05:06.789
	offsetToken                  // +05:30
	wordToken
)

type token struct {
	kind tokenKind
	text string
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// tokenizeDateTime splits the text of a date or time into tokens, as PostgreSQL does. Words are in lower case. Blanks,
// commas and semicolons only separate tokens. ok is false if the text is malformed.
func tokenizeDateTime(text string) (all []token, ok bool) {
	text = strings.ToLower(text)
	for i := 0; i < len(text); {
		c, from := text[i], i
		span := func(in func(c byte) bool) {
			for i < len(text) && in(text[i]) {
				i++
			}
		}
		separated := func() bool { return i < len(text) && strings.IndexByte("-/.", text[i]) >= 0 }
		part := func(c byte) bool { return isDigit(c) || isLetter(c) || strings.IndexByte("-/._", c) >= 0 }
		kind := numberToken
		switch {
		case isDigit(c):
			span(isDigit)
			switch {
			case i < len(text) && text[i] == ':':
				kind = clockToken
				span(func(c byte) bool { return isDigit(c) || c == ':' || c == '.' })
			case separated():
				point := text[i] == '.'
				second := i + 1
				span(part)
				if rest := text[second:i]; !point || strings.Trim(rest, "0123456789") != "" {
					kind = dateToken
				}
			}
		case isLetter(c):
			kind = wordToken
			if span(isLetter); separated() {
				kind = dateToken
				span(func(c byte) bool { return part(c) || c == '+' || c == ':' })
			} else if i < len(text) && i-from == 1 && isDigit(text[i]) { // j2451187, t040506.5
				span(func(c byte) bool { return isDigit(c) || c == '.' })
			} else if i < len(text) && (text[i] == '+' || isDigit(text[i]) && !isMonth(text[from:i])) { // utc+3
				span(func(c byte) bool { return isDigit(c) || c == '+' || c == ':' })
			}
		case c == '+' || c == '-':
			kind = offsetToken
			i++
			span(func(c byte) bool { return c == ' ' })
			if i == len(text) || !isDigit(text[i]) {
				return nil, false
			}
			span(func(c byte) bool { return isDigit(c) || c == ':' })
			all = append(all, token{kind, strings.ReplaceAll(text[from:i], " ", "")})
			continue
		case strings.IndexByte(" \t\n\v\f\r,;", c) >= 0:
			i++
			continue
		default:
			return nil, false
		}
		all = append(all, token{kind, text[from:i]})
	}
	return all, true
}
