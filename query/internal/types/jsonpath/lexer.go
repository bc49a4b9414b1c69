package jsonpath

import (
	"errors"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A token is a word, a quoted string, a number or an operator.
type token struct {
	kind byte // one of the constants below, 0 at the end
	text string
	at   int
}

const (
	word     = 'a'
	quoted   = '"'
	number   = '0'
	variable = '$'
	operator = '+'
)

// operators lists longer operators before their prefixes.
var operators = []string{"**", "&&", "||", "==", "!=", "<>", "<=", ">=", "$", "@", ".", "[", "]", "{", "}", "(", ")", "?", ",", "*", "/", "%", "+", "-", "<", ">", "!", "="}

// maxTokens bounds the memory of the parser, which takes some hundred bytes for each.
const maxTokens = 1 << 18

// tokenize splits a path into tokens, without blanks and comments. It unquotes strings.
func tokenize(text string) (list []token, err error) {
	for at := 0; at < len(text); {
		c := text[at]
		rest := text[at:]
		switch {
		case strings.IndexByte(" \t\n\r\f\v", c) >= 0:
			at++
			continue
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				return nil, syntaxError(text, token{text: rest, at: at})
			}
			at += 2 + end + 2
			continue
		}
		t := token{at: at}
		size := 0
		switch {
		case c == '"':
			t.kind = quoted
			t.text, size, err = unquote(rest)
		case c == '$' && len(rest) > 1 && rest[1] == '"':
			t.kind = variable
			t.text, size, err = unquote(rest[1:])
			size++
		case c == '$' && len(rest) > 1 && isWordByte(rest[1]):
			t.kind, size = variable, 1+wordSize(rest[1:])
			t.text = rest[1:size]
		case isDigit(c) || c == '.' && len(rest) > 1 && isDigit(rest[1]) && !endsValue(list):
			t.kind, size = number, numberSize(rest)
			if t.text = rest[:size]; size < len(rest) && isWordByte(rest[size]) {
				return nil, sqlstate.New(sqlstate.SyntaxError, "trailing junk after numeric literal at or near %q of jsonpath input", rest[:size+1])
			}
		case isWordByte(c):
			t.kind, size = word, wordSize(rest)
			if t.text = rest[:size]; strings.Contains(t.text, `\`) {
				t.text, _, err = unquote(`"` + t.text + `"`)
			}
		default:
			for _, o := range operators {
				if strings.HasPrefix(rest, o) {
					t.kind, t.text, size = operator, o, len(o)
					break
				}
			}
		}
		if err != nil && !errors.Is(err, errUnfinished) {
			return nil, err
		}
		if err != nil || size == 0 {
			return nil, syntaxError(text, token{text: rest, at: at})
		}
		if len(list) == maxTokens {
			return nil, sqlstate.New(sqlstate.StatementTooComplex, "jsonpath is too complex: it has more than %d tokens", maxTokens)
		}
		list = append(list, t)
		at += size
	}
	return list, nil
}

// endsValue reports whether a dot after the tokens begins an accessor, and not a number.
func endsValue(list []token) bool {
	if len(list) == 0 {
		return false
	}
	t := list[len(list)-1]
	return t.kind != operator || t.text == "$" || t.text == "@" || t.text == "]" || t.text == ")" || t.text == "*"
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isWordByte(c byte) bool {
	return c|0x20 >= 'a' && c|0x20 <= 'z' || isDigit(c) || c == '_' || c >= utf8.RuneSelf || c == '\\'
}

// wordSize returns the length in bytes of the word with which s begins, with its escapes.
func wordSize(s string) int {
	n := 0
	for n < len(s) && isWordByte(s[n]) {
		switch {
		case strings.HasPrefix(s[n:], `\u{`):
			end := strings.IndexByte(s[n:], '}')
			if end < 0 {
				return len(s)
			}
			n += end
		case s[n] == '\\' && n+1 < len(s):
			n++
		}
		n++
	}
	return n
}

// digitsEnd returns the index after the digits that begin at index at of s, or at if there are none.
func digitsEnd(s string, at int) int {
	for at < len(s) && isDigit(s[at]) {
		at++
	}
	return at
}

// numberSize returns the length in bytes of the number with which s begins, with its fraction and exponent.
func numberSize(s string) int {
	n := digitsEnd(s, 0)
	if n < len(s) && s[n] == '.' {
		n = digitsEnd(s, n+1)
	}
	if n < len(s) && s[n]|0x20 == 'e' {
		e := n + 1
		if e < len(s) && (s[e] == '+' || s[e] == '-') {
			e++
		}
		if end := digitsEnd(s, e); end > e {
			n = end
		}
	}
	return n
}

// unquote returns the string with which s begins, and its size with quotes.
func unquote(s string) (string, int, error) {
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '"':
			return b.String(), i + 1, nil
		case s[i] != '\\':
			b.WriteByte(s[i])
			continue
		case i+1 == len(s):
			return "", 0, errUnfinished
		}
		i++
		size := 0
		switch s[i] {
		case 'u':
			size = 4
		case 'x':
			size = 2
		default:
			if e := strings.IndexByte("bfnrtv", s[i]); e >= 0 {
				b.WriteByte("\b\f\n\r\t\v"[e])
			} else {
				b.WriteByte(s[i])
			}
			continue
		}
		if strings.HasPrefix(s[i:], "u{") {
			size = strings.IndexByte(s[i:], '}')
		}
		if size < 0 || i+size >= len(s) {
			return "", 0, errUnfinished
		}
		digits := s[i+1 : i+1+size]
		if s[i] == 'u' && digits[0] == '{' {
			digits = digits[1 : size-1]
		}
		n, err := strconv.ParseUint(digits, 16, 32)
		if err != nil || n > utf8.MaxRune {
			return "", 0, errUnfinished
		}
		if n == 0 {
			return "", 0, sqlstate.New("22P05", "unsupported Unicode escape sequence").With(`\u0000 cannot be converted to text.`, "")
		}
		r := rune(n)
		if i += size; utf16.IsSurrogate(r) {
			if r = joinSurrogates(r, s[i+1:]); r == utf8.RuneError {
				return "", 0, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type jsonpath").
					With("Unicode low surrogate must follow a high surrogate.", "")
			}
			i += unicodeEscapeBytes
		}
		b.WriteRune(r)
	}
	return "", 0, errUnfinished
}

const unicodeEscapeBytes = len(`\uXXXX`)

// joinSurrogates returns the character of a high surrogate and the escape with which rest begins, or utf8.RuneError.
func joinSurrogates(high rune, rest string) rune {
	if len(rest) < unicodeEscapeBytes || !strings.HasPrefix(rest, `\u`) {
		return utf8.RuneError
	}
	low, err := strconv.ParseUint(rest[2:unicodeEscapeBytes], 16, 16)
	if err != nil {
		return utf8.RuneError
	}
	return utf16.DecodeRune(high, rune(low))
}

var errUnfinished = sqlstate.New(sqlstate.SyntaxError, "unterminated quoted string")

// syntaxError returns the error for an unexpected token t in text, or for the end of the input.
func syntaxError(text string, t token) error {
	if t.at >= len(text) || text == "" {
		return sqlstate.New(sqlstate.SyntaxError, "syntax error at end of jsonpath input")
	}
	near := t.text
	if i := strings.IndexAny(near, " \n"); i > 0 {
		near = near[:i]
	}
	return sqlstate.New(sqlstate.SyntaxError, "syntax error at or near %q of jsonpath input", near)
}
