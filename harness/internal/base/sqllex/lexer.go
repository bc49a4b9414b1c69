package sqllex

import (
	"iter"
	"regexp"
	"strings"
)

// A Kind is that of a lexeme.
type Kind uint8

// The kinds.
const (
	Other Kind = iota // one byte, such as that of an operator
	Space
	Comment
	Word
	QuotedName
	String // also E'a' and $tag$a$tag$
	Number
	Parameter
)

// All yields the lexemes of SQL, which add up to the whole text.
func All(sql string) iter.Seq2[Kind, string] {
	return func(yield func(Kind, string) bool) {
		for rest := sql; rest != ""; {
			kind, n := First(rest)
			if !yield(kind, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// First returns the first lexeme of a text that is not empty. A quote or a comment that is not closed lasts to the end.
func First(sql string) (kind Kind, length int) {
	while := func(belongs func(byte) bool) int {
		n := 1
		for n < len(sql) && belongs(sql[n]) {
			n++
		}
		return n
	}
	switch c := sql[0]; {
	case isSpace(c):
		return Space, while(isSpace)
	case strings.HasPrefix(sql, "--"):
		return Comment, while(func(c byte) bool { return c != '\r' && c != '\n' })
	case strings.HasPrefix(sql, "/*"):
		return Comment, commentLength(sql)
	case c == '"':
		return QuotedName, quotedLength(sql, false)
	case c == '\'':
		return String, quotedLength(sql, false)
	case c|0x20 == 'e' && strings.HasPrefix(sql[1:], "'"):
		return String, escapedLength(sql)
	case c == '$' && len(sql) > 1 && isDigit(sql[1]):
		return Parameter, while(isDigit)
	case DollarTag(sql) != "":
		tag := DollarTag(sql)
		if end := strings.Index(sql[len(tag):], tag); end >= 0 {
			return String, end + 2*len(tag)
		}
		return String, len(sql)
	case isDigit(c):
		return Number, while(func(c byte) bool { return isLetter(c) || isDigit(c) || c == '.' })
	case isLetter(c):
		return Word, while(func(c byte) bool { return isLetter(c) || isDigit(c) || c == '$' })
	}
	return Other, 1
}

func isSpace(c byte) bool  { return c == ' ' || (c >= '\t' && c <= '\r') }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return (c|0x20 >= 'a' && c|0x20 <= 'z') || c == '_' || c >= 0x80 }

// commentLength returns the length of a comment, which may have nested comments.
func commentLength(s string) int {
	depth := 0
	for i := 0; i < len(s); {
		switch {
		case strings.HasPrefix(s[i:], "/*"):
			depth++
			i += 2
		case strings.HasPrefix(s[i:], "*/"):
			depth--
			i += 2
			if depth == 0 {
				return i
			}
		default:
			i++
		}
	}
	return len(s)
}

// quotedLength returns the length of a quoted text, in which a doubled quote stands for one.
func quotedLength(s string, hasEscapes bool) int {
	for i, quote := 1, s[0]; i < len(s); i++ {
		switch {
		case s[i] == quote && i+1 < len(s) && s[i+1] == quote, s[i] == '\\' && hasEscapes:
			i++
		case s[i] == quote:
			return i + 1
		}
	}
	return len(s)
}

// continuation matches the line break between two parts of one string, and the quote after it.
var continuation = regexp.MustCompile(`^[ \t\f]*(?:--[^\r\n]*)?[\r\n](?:\s|--[^\r\n]*[\r\n])*'`)

// escapedLength returns the length of E'a' with the parts that continue it, in which backslashes escape too.
func escapedLength(s string) int {
	for n := 1; ; {
		n += quotedLength(s[n:], true)
		gap := continuation.FindString(s[n:])
		if gap == "" {
			return n
		}
		n += len(gap) - 1
	}
}

// DollarTag returns the $$ or $tag$ with which a text begins, or "".
func DollarTag(s string) string {
	if !strings.HasPrefix(s, "$") {
		return ""
	}
	n := 1
	for n < len(s) && (isLetter(s[n]) || (n > 1 && isDigit(s[n]))) {
		n++
	}
	if n == len(s) || s[n] != '$' {
		return ""
	}
	return s[:n+1]
}

var unescape = strings.NewReplacer(`''`, `'`, `\'`, `'`, `\\`, `\`, `\n`, "\n", `\r`, "\r", `\t`, "\t")

// Content returns what is between the quotes of a String. It leaves numeric escapes as they are.
func Content(text string) string {
	if tag := DollarTag(text); tag != "" {
		return strings.TrimSuffix(text[len(tag):], tag)
	}
	if text[0] == '\'' {
		return strings.ReplaceAll(strings.TrimSuffix(text[1:], "'"), "''", "'")
	}
	return unescape.Replace(strings.TrimSuffix(text[2:], "'"))
}
