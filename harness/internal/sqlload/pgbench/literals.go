package pgbench

import (
	"iter"
	"regexp"
	"strings"
)

// A lexemeKind is that of a piece of SQL.
type lexemeKind uint8

const (
	plainLexeme lexemeKind = iota // a word, a parameter, or one other byte
	commentLexeme
	stringLexeme
	quotedNameLexeme
	numberLexeme
)

// lexemes yields the pieces of SQL. A quote or a comment that is not closed lasts to the end.
func lexemes(sql string) iter.Seq2[lexemeKind, string] {
	return func(yield func(lexemeKind, string) bool) {
		for rest := sql; rest != ""; {
			kind, n := firstLexeme(rest)
			if !yield(kind, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func firstLexeme(sql string) (kind lexemeKind, length int) {
	while := func(belongs func(byte) bool) int {
		n := 1
		for n < len(sql) && belongs(sql[n]) {
			n++
		}
		return n
	}
	switch c := sql[0]; {
	case strings.HasPrefix(sql, "--"):
		return commentLexeme, while(func(c byte) bool { return c != '\r' && c != '\n' })
	case strings.HasPrefix(sql, "/*"):
		return commentLexeme, commentLength(sql)
	case c == '"':
		return quotedNameLexeme, quotedLength(sql, c, false)
	case c == '\'':
		return stringLexeme, quotedLength(sql, c, false)
	case c|0x20 == 'e' && strings.HasPrefix(sql[1:], "'"):
		return stringLexeme, 1 + quotedLength(sql[1:], '\'', true)
	case c == '$' && dollarLength(sql) > 1:
		return stringLexeme, dollarLength(sql)
	case c == '$':
		return plainLexeme, while(isDigit)
	case isDigit(c):
		return numberLexeme, while(func(c byte) bool { return isLetter(c) || isDigit(c) || c == '.' })
	case isLetter(c):
		return plainLexeme, while(func(c byte) bool { return isLetter(c) || isDigit(c) || c == '$' })
	}
	return plainLexeme, 1
}

// WithoutLiterals returns SQL with a space for each comment, and ? for each string and quoted name. What remains is safe to search for
// keywords, semicolons and parameters.
func WithoutLiterals(sql string) string {
	var out strings.Builder
	for kind, text := range lexemes(sql) {
		switch kind {
		case commentLexeme:
			text = " "
		case stringLexeme, quotedNameLexeme:
			text = "?"
		}
		out.WriteString(text)
	}
	return out.String()
}

// takesWordsAsValues matches the statements in which a word or a quoted name can be a secret, as in SET app.key = swordfish.
var takesWordsAsValues = regexp.MustCompile(`(?i)(^|;)\s*(set|(alter|create)\s+(role|user|group|system|database))\b`)

// WithoutValues returns SQL that others may see: with a space for each comment, and ? for each string, number and value of a setting.
func WithoutValues(sql string) string {
	var out strings.Builder
	hasWordValues, expectsValue := takesWordsAsValues.MatchString(WithoutLiterals(sql)), false
	for kind, text := range lexemes(sql) {
		switch {
		case kind == commentLexeme || strings.TrimSpace(text) == "":
			out.WriteByte(' ')
			continue
		case kind == stringLexeme || kind == numberLexeme || (expectsValue && text != "="):
			out.WriteByte('?')
		default:
			out.WriteString(text)
		}
		expectsValue = hasWordValues && (text == "=" || strings.EqualFold(text, "to") || strings.EqualFold(text, "password"))
	}
	return out.String()
}
