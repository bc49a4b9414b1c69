package table

import (
	"strings"
	"unicode"
)

// plainText replaces the characters that office programs and input methods write for plain ones. The tables of Unicode's normalization
// would be a large download for benchgate.
func plainText(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r < 0x80:
		case unicode.Is(unicode.Zs, r):
			return ' '
		case r >= '！' && r <= '～':
			return r - '！' + '!'
		case r == '−':
			return '-'
		case r == 'µ': // the micro sign becomes the Greek letter
			return 'μ'
		}
		return r
	}, s)
}
