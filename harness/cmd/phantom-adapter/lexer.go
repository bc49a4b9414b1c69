package main

import (
	"slices"
	"strings"
)

// A token is a word, a number, a quoted string or name, or one character of punctuation.
type token struct {
	text   string // as in the query, with its quotes
	spaced bool   // white space or a comment precedes it
}

// A statement is the tokens between two semicolons.
type statement []token

// splitStatements tokenizes a query, and drops comments and empty statements.
func splitStatements(query string) (all []statement, err error) {
	var s statement
	spaced := false
	for rest := query; rest != ""; {
		n, isSpace := tokenLength(rest)
		switch {
		case n < 0:
			return nil, errorf(syntaxError, "unterminated quote or comment at %.20q", rest)
		case rest[0] == ';':
			all, s = append(all, s), nil
		case !isSpace:
			s = append(s, token{rest[:n], spaced})
		}
		rest, spaced = rest[n:], isSpace
	}
	return slices.DeleteFunc(append(all, s), func(s statement) bool { return len(s) == 0 }), nil
}

// tokenLength returns the length of the first token, white space or comment of text. It is negative if that has no end.
func tokenLength(text string) (n int, isSpace bool) {
	switch c := text[0]; {
	case c == ' ' || c == '\t' || c == '\n' || c == '\r':
		return 1, true
	case strings.HasPrefix(text, "--"):
		line, _, _ := strings.Cut(text, "\n")
		return len(line), true
	case strings.HasPrefix(text, "/*"):
		if end := strings.Index(text[2:], "*/"); end >= 0 {
			return end + 4, true
		}
		return -1, true
	case c == '\'' || c == '"':
		for n < len(text) && text[n] == c { // a doubled quote continues the token
			end := strings.IndexByte(text[n+1:], c)
			if end < 0 {
				return -1, false
			}
			n += end + 2
		}
		return n, false
	}
	for n < len(text) && (isWordByte(text[n]) || isDigit(text[0]) && text[n] == '.') {
		n++
	}
	return max(n, 1), false
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isWordByte(c byte) bool {
	return isDigit(c) || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c >= 0x80
}

// is reports whether the token equals a keyword or punctuation, ignoring case.
func (t token) is(word string) bool { return strings.EqualFold(t.text, word) }

// name returns the token as an identifier: unquoted if it has double quotes, and otherwise in lower case.
func (t token) name() string {
	if t.text[0] == '"' {
		return t.unquote()
	}
	return strings.ToLower(t.text)
}

// unquote returns the content of a quoted token.
func (t token) unquote() string {
	q := t.text[:1]
	return strings.ReplaceAll(t.text[1:len(t.text)-1], q+q, q)
}

// quote encloses text in the quote character q, and doubles each q within it.
func quote(text, q string) string { return q + strings.ReplaceAll(text, q, q+q) + q }

func (s statement) hasPrefix(words ...string) bool {
	return len(s) >= len(words) && slices.EqualFunc(s[:len(words)], words, token.is)
}

// index returns the position of the first occurrence of words outside parentheses, or -1.
func (s statement) index(words ...string) int {
	depth := 0
	for i, t := range s {
		switch {
		case depth == 0 && s[i:].hasPrefix(words...):
			return i
		case t.is("("):
			depth++
		case t.is(")"):
			depth--
		}
	}
	return -1
}

// split divides a list at its commas outside parentheses.
func (s statement) split() (items []statement) {
	for i := s.index(","); i >= 0; i = s.index(",") {
		items, s = append(items, s[:i]), s[i+1:]
	}
	return append(items, s)
}

func (s statement) String() string {
	var b strings.Builder
	for i, t := range s {
		if t.spaced && i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(t.text)
	}
	return b.String()
}

// describedTable returns the table of SELECT obj_description('table'::regclass, 'pg_class'), by which phantom looks for its mark.
func (s statement) describedTable() (table string, ok bool) {
	if len(s) < 4 || !s.hasPrefix("select", "obj_description", "(") || s[3].text[0] != '\'' {
		return "", false
	}
	return s[3].unquote(), true
}
