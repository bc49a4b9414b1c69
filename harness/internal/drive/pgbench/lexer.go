package pgbench

import (
	"fmt"
	"strconv"
	"strings"
)

// A lexer reads the line of a backslash command: words, or the tokens of an expression. A backslash at the end of a line
// continues it on the next.
type lexer struct {
	src string
	pos int // offset of the first unread byte
	// The last token of an expression, and where it begins.
	token token
	start int
}

// A token of an expression: a number, ":" with the name of a variable, a name in lower case, or an operator. The end of
// the line has none of these.
type token struct {
	text     string
	variable string
	number   value // where it is one
	isNumber bool
}

const (
	blanks              = " \t\r\f\v"
	minIntegerMagnitude = 1 << 63 // valid only after a minus sign
)

// isLetter reports whether c can begin a name: a letter, an underscore or a byte outside ASCII.
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' || c >= 0x80 }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

// skipBlanks skips blanks and continued line ends. It returns false at the end of the line.
func (l *lexer) skipBlanks() bool {
	for l.pos < len(l.src) {
		rest := l.src[l.pos:]
		switch {
		case strings.HasPrefix(rest, "\\\n"):
			l.pos += 2
		case strings.HasPrefix(rest, "\\\r\n"):
			l.pos += 3
		case strings.IndexByte(blanks, rest[0]) >= 0:
			l.pos++
		default:
			return rest[0] != '\n'
		}
	}
	return false
}

// endLine skips the end of the line, which skipBlanks has found.
func (l *lexer) endLine() {
	if l.pos < len(l.src) {
		l.pos++
	}
}

// word returns the next word of the line, "" at its end.
func (l *lexer) word() string {
	if !l.skipBlanks() {
		return ""
	}
	begin := l.pos
	for l.pos < len(l.src) && strings.IndexByte(blanks+"\n", l.src[l.pos]) < 0 {
		l.pos++
	}
	text := l.src[begin:l.pos]
	if strings.HasSuffix(text, "\\") && (l.pos == len(l.src) || strings.IndexByte("\r\n", l.src[l.pos]) >= 0) {
		text = text[:len(text)-1]
		l.pos--
	}
	return text
}

// operators are those of expressions, the longer ones first.
var operators = [...]string{"<<", ">>", "<=", ">=", "<>", "!=", "+", "-", "*", "/", "%", "(", ")", ",", "<", ">", "=", "|", "&", "#", "~"}

// next reads the next token of an expression into l.token, which is empty at the end of the line.
func (l *lexer) next() error {
	l.token = token{}
	more := l.skipBlanks()
	l.start = l.pos
	if !more {
		return nil
	}
	rest := l.src[l.pos:]
	switch c := rest[0]; {
	case c == ':' && len(rest) > 1 && (isLetter(rest[1]) || isDigit(rest[1])):
		l.pos++
		l.token.variable = l.name()
		l.token.text = ":" + l.token.variable
		return nil
	case isLetter(c):
		l.token.text = strings.ToLower(l.name())
		return nil
	case isDigit(c) || c == '.' && len(rest) > 1 && isDigit(rest[1]):
		return l.number()
	}
	for _, o := range operators {
		if strings.HasPrefix(rest, o) {
			l.pos += len(o)
			l.token.text = o
			return nil
		}
	}
	return fmt.Errorf("unexpected character %q", []rune(rest)[0])
}

// name consumes letters and digits, and returns them.
func (l *lexer) name() string {
	begin := l.pos
	for l.pos < len(l.src) && (isLetter(l.src[l.pos]) || isDigit(l.src[l.pos])) {
		l.pos++
	}
	return l.src[begin:l.pos]
}

func (l *lexer) skipDigits() {
	for l.pos < len(l.src) && isDigit(l.src[l.pos]) {
		l.pos++
	}
}

// number reads a number into l.token: an integer, or a double if it has a fraction or an exponent.
func (l *lexer) number() error {
	begin := l.pos
	l.skipDigits()
	whole := true
	if l.pos < len(l.src) && l.src[l.pos] == '.' {
		whole = false
		l.pos++
		l.skipDigits()
	}
	if rest := l.src[l.pos:]; rest != "" && rest[0]|0x20 == 'e' {
		digits := strings.TrimLeft(rest[1:min(len(rest), 2)], "+-") + rest[min(len(rest), 2):]
		if digits != "" && isDigit(digits[0]) {
			whole = false
			l.pos += len(rest) - len(digits)
			l.skipDigits()
		}
	}
	l.token.text, l.token.isNumber = l.src[begin:l.pos], true
	if whole {
		u, err := strconv.ParseUint(l.token.text, 10, 64)
		if err != nil || u > minIntegerMagnitude {
			return fmt.Errorf("%s is out of the range of an integer", l.token.text)
		}
		l.token.number = newInteger(int64(u))
		return nil
	}
	f, err := strconv.ParseFloat(l.token.text, 64)
	if err != nil {
		return fmt.Errorf("%s is out of the range of a double", l.token.text)
	}
	l.token.number = newDouble(f)
	return nil
}
