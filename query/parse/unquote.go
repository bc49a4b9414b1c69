package parse

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// unquote returns the value of a string literal, and false if it is malformed.
func unquote(text string) (string, bool) {
	if text[0] == '$' {
		tag := 1 + strings.IndexByte(text[1:], '$') + 1
		if len(text) < 2*tag {
			return "", false
		}
		return text[tag : len(text)-tag], true
	}
	escapes := text[0]|0x20 == 'e'
	if text[0] != '\'' {
		text = text[1:]
	}
	if n := len(text); n >= 2 && !escapes && strings.IndexByte(text[1:n-1], '\'') < 0 {
		return text[1 : n-1], text[n-1] == '\''
	}
	var b strings.Builder
	for {
		end := unquotePiece(&b, text, escapes)
		if end < 0 {
			return "", false
		}
		next := continuedString(text, end)
		if next == 0 {
			return b.String(), end == len(text)
		}
		text = text[next:]
	}
}

// unquotePiece decodes one quoted piece of a string and returns its end, or -1 if it has none.
func unquotePiece(b *strings.Builder, text string, escapes bool) int {
	for i := 1; i < len(text); i++ {
		switch {
		case escapes && text[i] == '\\':
			n := unescape(b, text[i+1:])
			if n == 0 {
				return -1
			}
			i += n
		case text[i] != '\'':
			b.WriteByte(text[i])
		case i+1 < len(text) && text[i+1] == '\'':
			b.WriteByte('\'')
			i++
		default:
			return i + 1
		}
	}
	return -1
}

// unescape decodes the escape sequence after a backslash and returns its length, 0 if it is invalid.
func unescape(b *strings.Builder, text string) int {
	if text == "" {
		return 0
	}
	number := func(from, digits, base int) int {
		end := from
		for end < len(text) && end < from+digits {
			if _, err := strconv.ParseUint(text[end:end+1], base, 8); err != nil {
				break
			}
			end++
		}
		return end
	}
	switch c := text[0]; {
	case c >= '0' && c <= '7':
		end := number(0, 3, 8)
		n, _ := strconv.ParseUint(text[:end], 8, 16)
		b.WriteByte(byte(n))
		return end
	case c == 'x' && number(1, 2, 16) > 1:
		end := number(1, 2, 16)
		n, _ := strconv.ParseUint(text[1:end], 16, 8)
		b.WriteByte(byte(n))
		return end
	case c == 'u' || c == 'U':
		digits := map[byte]int{'u': 4, 'U': 8}[c]
		if number(1, digits, 16) != 1+digits {
			return 0
		}
		n, _ := strconv.ParseUint(text[1:1+digits], 16, 32)
		if n > utf8.MaxRune || !utf8.ValidRune(rune(n)) {
			return 0
		}
		b.WriteRune(rune(n))
		return 1 + digits
	case c == 'b':
		b.WriteByte('\b')
	case c == 'f':
		b.WriteByte('\f')
	case c == 'n':
		b.WriteByte('\n')
	case c == 'r':
		b.WriteByte('\r')
	case c == 't':
		b.WriteByte('\t')
	default:
		b.WriteByte(c)
	}
	return 1
}
