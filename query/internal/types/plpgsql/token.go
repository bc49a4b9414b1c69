package plpgsql

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A token is a part of the code, from the byte start to before end.
type token struct {
	kind tokenKind
	// text is a word in lower case, a name without its quotes, or the token as it is written.
	text       string
	start, end int
}

type tokenKind byte

const (
	endToken  tokenKind = iota
	wordToken           // a keyword or a name without quotes
	nameToken           // a name in quotes, or a parameter such as $1
	stringToken
	numberToken
	symbolToken
)

// is reports whether the token is one of some keywords or symbols.
func (t token) is(texts ...string) bool {
	for _, text := range texts {
		if t.text == text && (t.kind == wordToken || t.kind == symbolToken) {
			return true
		}
	}
	return false
}

func (t token) isName() bool { return t.kind == wordToken || t.kind == nameToken }

// maxNameBytes is the length to which names are truncated, as in the statements that refer to them.
const maxNameBytes = 63

// tokenize splits code into tokens, without comments. The last one is an endToken.
func tokenize(code string) (list []token, err error) {
	for i := 0; i < len(code); {
		rest := code[i:]
		if n := blankBytes(rest); n > 0 {
			i += n
			continue
		} else if n < 0 {
			return nil, sqlstate.New(sqlstate.SyntaxError, "unterminated /* comment")
		}
		kind, n := firstToken(rest)
		if n < 0 {
			return nil, sqlstate.New(sqlstate.SyntaxError, "unterminated quoted string or identifier")
		}
		t := token{kind, rest[:n], i, i + n}
		if kind == wordToken {
			t.text = strings.Map(lowerASCII, t.text)
		} else if rest[0] == '"' {
			t.text = strings.ReplaceAll(t.text[1:n-1], `""`, `"`)
		}
		if t.isName() && len(t.text) > maxNameBytes {
			t.text = strings.ToValidUTF8(t.text[:maxNameBytes], "")
		}
		list, i = append(list, t), i+n
	}
	return append(list, token{start: len(code), end: len(code)}), nil
}

func lowerASCII(r rune) rune {
	if r >= 'A' && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}

// blankBytes returns the length of the white space or the comment with which a text begins, -1 if the comment has no end.
func blankBytes(text string) int {
	switch {
	case strings.HasPrefix(text, "--"):
		return span(text, 0, func(c byte) bool { return c != '\n' && c != '\r' })
	case !strings.HasPrefix(text, "/*"):
		return span(text, 0, func(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' })
	}
	for i, depth := 0, 0; i+1 < len(text); i++ {
		switch text[i : i+2] {
		case "/*":
			depth, i = depth+1, i+1
		case "*/":
			if depth, i = depth-1, i+1; depth == 0 {
				return i + 1
			}
		}
	}
	return -1
}

// firstToken returns the kind and the length of the token with which a text begins. The length is -1 if a quote is not closed.
func firstToken(text string) (tokenKind, int) {
	switch c := text[0]; {
	case c == '\'':
		return stringToken, quotedBytes(text, 0, false)
	case c == '"':
		return nameToken, quotedBytes(text, 0, false)
	case (c == 'e' || c == 'E') && strings.HasPrefix(text[1:], "'"):
		return stringToken, quotedBytes(text, 1, true)
	case isLetter(c):
		return wordToken, span(text, 1, func(c byte) bool { return isLetter(c) || isDigit(c) || c == '$' })
	case isDigit(c):
		return numberToken, span(text, 1, isDigit)
	case c == '$' && len(text) > 1 && isDigit(text[1]):
		return nameToken, span(text, 1, isDigit)
	case c == '$':
		if n := span(text, 1, func(c byte) bool { return isLetter(c) || isDigit(c) }) + 1; n <= len(text) && text[n-1] == '$' {
			if body := strings.Index(text[n:], text[:n]); body >= 0 {
				return stringToken, body + 2*n
			}
			return stringToken, -1
		}
	}
	for _, symbol := range []string{":=", "::", "..", "<<", ">>"} {
		if strings.HasPrefix(text, symbol) {
			return symbolToken, 2
		}
	}
	return symbolToken, 1
}

// quotedBytes returns where the quoted text that begins at i ends, -1 if it does not. With escapes, a backslash escapes a quote.
func quotedBytes(text string, i int, escapes bool) int {
	quote := text[i]
	for i++; i < len(text); i++ {
		switch {
		case escapes && text[i] == '\\', text[i] == quote && i+1 < len(text) && text[i+1] == quote:
			i++
		case text[i] == quote:
			return i + 1
		}
	}
	return -1
}

// span returns the position of the first byte from i on that fails a test.
func span(text string, i int, test func(byte) bool) int {
	for i < len(text) && test(text[i]) {
		i++
	}
	return i
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' || c >= 0x80 }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
