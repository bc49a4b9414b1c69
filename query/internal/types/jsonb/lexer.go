package jsonb

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A token is the first character of a token of its kind.
type token byte

const (
	endToken    token = 0
	stringToken token = '"'
	numberToken token = '0'
	trueToken   token = 't'
	falseToken  token = 'f'
	nullToken   token = 'n'
)

// A lexer splits JSON into tokens.
type lexer struct {
	text string
	// decode says that str is wanted. Only then \u0000 and single surrogates are errors.
	decode     bool
	token      token
	start, end int    // of the token in text
	previous   int    // the end of the token before
	str        string // a string without its escapes, if decode is set
}

// next reads the next token.
func (l *lexer) next() error {
	l.previous = l.end
	at := l.end
	for at < len(l.text) && (l.text[at] == ' ' || l.text[at] == '\n' || l.text[at] == '\t' || l.text[at] == '\r') {
		at++
	}
	l.start, l.end = at, at
	if at == len(l.text) {
		l.token = endToken
		return nil
	}
	switch c := l.text[at]; {
	case strings.IndexByte("{}[],:", c) >= 0:
		l.token, l.end = token(c), at+1
		return nil
	case c == '"':
		l.token = stringToken
		return l.readString()
	case c == '-' || c >= '0' && c <= '9':
		l.token = numberToken
		return l.readNumber()
	}
	l.end = l.wordEnd(at)
	switch l.text[at:l.end] {
	case "true", "false", "null":
		l.token = token(l.text[at])
		return nil
	case "":
		l.end++
	}
	return l.invalidTokenError()
}

// wordEnd returns the offset after the letters, digits and underscores that begin at offset at.
func (l *lexer) wordEnd(at int) int {
	for at < len(l.text) {
		c := l.text[at]
		if c|0x20 < 'a' || c|0x20 > 'z' {
			if (c < '0' || c > '9') && c != '_' && c < utf8.RuneSelf {
				break
			}
		}
		at++
	}
	return at
}

// digitsEnd returns the offset of the first byte at or after at that is not a digit.
func (l *lexer) digitsEnd(at int) int {
	for at < len(l.text) && l.text[at] >= '0' && l.text[at] <= '9' {
		at++
	}
	return at
}

// readNumber scans the JSON number at l.start and sets l.end. It fails if the number is malformed or runs into a word.
func (l *lexer) readNumber() error {
	at := l.start
	if l.text[at] == '-' {
		at++
	}
	whole := l.digitsEnd(at)
	bad := whole == at || whole > at+1 && l.text[at] == '0'
	if at = whole; at < len(l.text) && l.text[at] == '.' {
		fraction := l.digitsEnd(at + 1)
		bad = bad || fraction == at+1
		at = fraction
	}
	if at < len(l.text) && l.text[at]|0x20 == 'e' {
		if at++; at < len(l.text) && (l.text[at] == '-' || l.text[at] == '+') {
			at++
		}
		exponent := l.digitsEnd(at)
		bad = bad || exponent == at
		at = exponent
	}
	if l.end = l.wordEnd(at); bad || l.end > at {
		return l.invalidTokenError()
	}
	return nil
}

// readString reads a string. One without escapes shares memory with the text.
func (l *lexer) readString() error {
	var b []byte // the string up to from
	from := l.start + 1
	for at := from; at < len(l.text); at++ {
		switch c := l.text[at]; {
		case c == '"':
			if l.end = at + 1; b != nil {
				l.str = string(append(b, l.text[from:at]...))
			} else {
				l.str = l.text[from:at]
			}
			return nil
		case c < ' ':
			l.end = at
			return l.syntaxError(fmt.Sprintf("Character with value 0x%02x must be escaped.", c))
		case c == '\\':
			b = append(b, l.text[from:at]...)
			r, end, err := l.readEscape(at)
			if err != nil {
				return err
			}
			if l.decode {
				b = utf8.AppendRune(b, r)
			}
			at, from = end-1, end
		}
	}
	l.end = len(l.text)
	return l.invalidTokenError()
}

const escapes, escaped = `"\/bfnrt`, "\"\\/\b\f\n\r\t"

// readEscape returns the character of the escape sequence at an offset, and the offset after it.
func (l *lexer) readEscape(at int) (r rune, end int, err error) {
	if at+1 >= len(l.text) {
		l.end = len(l.text)
		return 0, 0, l.invalidTokenError()
	}
	if l.text[at+1] == 'u' {
		return l.unicodeEscape(at)
	}
	i := strings.IndexByte(escapes, l.text[at+1])
	if i < 0 {
		_, size := utf8.DecodeRuneInString(l.text[at+1:])
		l.end = at + 1 + size
		return 0, 0, l.syntaxError(fmt.Sprintf(`Escape sequence "\%s" is invalid.`, l.text[at+1:l.end]))
	}
	return rune(escaped[i]), at + 2, nil
}

// unicodeEscape reads \uXXXX, or two of them that are a surrogate pair. It returns the character and the offset after it.
func (l *lexer) unicodeEscape(at int) (rune, int, error) {
	r, err := l.readHex4(at + 2)
	at += 6
	if err != nil || !l.decode {
		return r, at, err
	}
	l.end = at
	const high, low, last = 0xd800, 0xdc00, 0xdfff
	switch {
	case r == 0:
		return 0, 0, l.withContext(sqlstate.New(untranslatable, "unsupported Unicode escape sequence").With(`\u0000 cannot be converted to text.`, ""))
	case r >= low && r <= last:
		return 0, 0, l.syntaxError("Unicode low surrogate must follow a high surrogate.")
	case r < high || r > last:
		return r, at, nil
	}
	if !strings.HasPrefix(l.text[at:], `\u`) {
		return 0, 0, l.syntaxError("Unicode low surrogate must follow a high surrogate.")
	}
	next, err := l.readHex4(at + 2)
	l.end = min(at+6, len(l.text))
	switch {
	case err != nil:
		return 0, 0, err
	case next >= high && next < low:
		return 0, 0, l.syntaxError("Unicode high surrogate must not follow a high surrogate.")
	case next < low || next > last:
		return 0, 0, l.syntaxError("Unicode low surrogate must follow a high surrogate.")
	}
	return 0x10000 + (r-high)<<10 + (next - low), at + 6, nil
}

// untranslatable is the code of characters that a text cannot have.
const untranslatable sqlstate.Code = "22P05"

// readHex4 reads four hexadecimal digits.
func (l *lexer) readHex4(at int) (r rune, err error) {
	for i := at; i < at+4; i++ {
		if i >= len(l.text) {
			l.end = len(l.text)
			return 0, l.invalidTokenError()
		}
		n := strings.IndexByte("0123456789abcdef", l.text[i]|0x20)
		if n < 0 || l.text[i] < '0' {
			_, size := utf8.DecodeRuneInString(l.text[i:])
			l.end = i + size
			return 0, l.syntaxError(`"\u" must be followed by four hexadecimal digits.`)
		}
		r = r<<4 | rune(n)
	}
	return r, nil
}

func (l *lexer) invalidTokenError() error {
	return l.syntaxError(fmt.Sprintf(`Token "%s" is invalid.`, l.text[l.start:l.end]))
}

// unexpected returns the syntax error for the current token. expected describes what should be there.
func (l *lexer) unexpected(expected string) error {
	if l.token == endToken {
		return l.syntaxError("The input string ended unexpectedly.")
	}
	return l.syntaxError(fmt.Sprintf(`Expected %s, but found "%s".`, expected, l.text[l.start:l.end]))
}

func (l *lexer) syntaxError(detail string) error {
	return l.withContext(sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type json").With(detail, ""))
}

// withContext adds a context to an error: the line up to the end of the token, or its last 50 bytes.
func (l *lexer) withContext(err *sqlstate.Error) error {
	const most, least = 50, 3
	before, after := l.text[:l.end], l.text[l.end:]
	line := 1 + strings.Count(before, "\n")
	before = before[strings.LastIndexByte(before, '\n')+1:]
	cut := 0
	for len(before)-cut >= most {
		_, size := utf8.DecodeRuneInString(before[cut:])
		cut += size
	}
	if cut > least {
		before = "..." + before[cut:]
	}
	if l.token != endToken && after != "" && after[0] != '\n' && after[0] != '\r' {
		before += "..."
	}
	return err.In(fmt.Sprintf("JSON data, line %d: %s", line, before))
}
