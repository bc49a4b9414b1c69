package regex

import (
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The classes are those of the C library in a UTF-8 locale.

func isDigit(r rune) bool { return r >= '0' && r <= '9' }
func isAlnum(r rune) bool { return isAlpha(r) || isDigit(r) }
func isWord(r rune) bool  { return r == '_' || isAlnum(r) }
func isGraph(r rune) bool { return isPrint(r) && !isSpace(r) }
func isPrint(r rune) bool { return unicode.IsGraphic(r) || unicode.In(r, unicode.Cf, unicode.Co) }

// isAlpha counts vowel signs and the digits of other scripts as letters.
func isAlpha(r rune) bool {
	return unicode.IsLetter(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Nl, unicode.Nd, unicode.Other_Alphabetic)
}

// isSpace does not count no-break spaces.
func isSpace(r rune) bool {
	return unicode.IsSpace(r) && r != 0x85 && r != 0xa0 && r != 0x2007 && r != 0x202f
}

func not(is func(rune) bool) func(rune) bool { return func(r rune) bool { return !is(r) } }

const hexDigits = "0123456789abcdefABCDEF"

// namedClasses are the character classes of a bracket expression.
var namedClasses = map[string]func(rune) bool{
	"alpha": isAlpha, "digit": isDigit, "alnum": isAlnum, "space": isSpace, "cntrl": unicode.IsControl, "print": isPrint, "graph": isGraph, "word": isWord,
	"upper":  func(r rune) bool { return unicode.In(r, unicode.Lu, unicode.Lt, unicode.Other_Uppercase) },
	"lower":  func(r rune) bool { return unicode.In(r, unicode.Ll, unicode.Other_Lowercase) },
	"blank":  func(r rune) bool { return r == ' ' || r == '\t' },
	"punct":  func(r rune) bool { return isGraph(r) && !isAlnum(r) },
	"xdigit": func(r rune) bool { return strings.ContainsRune(hexDigits, r) },
	"ascii":  func(r rune) bool { return r < utf8.RuneSelf },
}

// The meanings of letters after a backslash.
var (
	classEscapes      = map[byte]func(rune) bool{'d': isDigit, 's': isSpace, 'w': isWord, 'D': not(isDigit), 'S': not(isSpace), 'W': not(isWord)}
	constraintEscapes = map[byte]conditions{'A': textBegins, 'Z': textEnds, 'm': wordBegins, 'M': wordEnds, 'y': wordBoundary, 'Y': noWordBoundary}
	charEscapes       = map[rune]rune{'a': '\a', 'b': '\b', 'B': '\\', 'e': 0x1b, 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}
)

func errBrackets() error { return invalidPatternError("brackets [] not balanced") }
func errRange() error    { return invalidPatternError("invalid character range") }
func errEscape() error   { return invalidPatternError(`invalid escape \ sequence`) }

// bracket parses a bracket expression, or the constraint [[:<:]] or [[:>:]], after its opening bracket.
func (p *parser) bracket() (*expr, error) {
	switch {
	case p.accept("[:<:]]"):
		return constraint(wordBegins), nil
	case p.accept("[:>:]]"):
		return constraint(wordEnds), nil
	}
	set := &charSet{negated: p.accept("^")}
	for first := true; first || !p.accept("]"); first = false {
		if !first && p.atRange() {
			return nil, errRange()
		}
		if err := p.bracketItem(set); err != nil {
			return nil, err
		}
	}
	return p.chars(set), nil
}

// atRange reports whether the hyphen of a range is next.
func (p *parser) atRange() bool { return len(p.rest) > 1 && p.rest[0] == '-' && p.rest[1] != ']' }

// bracketItem adds the next class, character or range of a bracket expression to set.
func (p *parser) bracketItem(set *charSet) error {
	class, err := p.bracketClass()
	if class != nil || err != nil {
		set.classes = append(set.classes, class)
		return err
	}
	low, err := p.bracketRune()
	if err != nil {
		return err
	}
	high := low
	if p.atRange() {
		p.accept("-")
		if class, _ := p.bracketClass(); class != nil {
			return errRange()
		}
		if high, err = p.bracketRune(); err != nil {
			return err
		}
		if high < low {
			return errRange()
		}
	}
	set.ranges = append(set.ranges, [2]rune{low, high})
	return nil
}

// bracketClass reads a class such as [:alpha:] or \d. It returns nil if none is next.
func (p *parser) bracketClass() (func(rune) bool, error) {
	if len(p.rest) > 1 && p.rest[0] == '\\' && classEscapes[p.rest[1]] != nil {
		p.accept(`\`)
		return classEscapes[byte(p.nextRune())], nil
	}
	if !p.accept("[:") {
		return nil, nil
	}
	name, rest, closed := strings.Cut(p.rest, ":]")
	switch p.rest = rest; {
	case !closed:
		return nil, errBrackets()
	case namedClasses[name] == nil:
		return nil, invalidPatternError("invalid character class")
	case p.flags.Insensitive && (name == "upper" || name == "lower"):
		name = "alpha"
	}
	return namedClasses[name], nil
}

// bracketRune reads one character of a bracket expression, which can be written as an escape or a collating element.
func (p *parser) bracketRune() (rune, error) {
	for _, mark := range []string{".", "="} {
		if p.accept("[" + mark) {
			name, rest, closed := strings.Cut(p.rest, mark+"]")
			r, n := utf8.DecodeRuneInString(name)
			if p.rest = rest; !closed {
				return 0, errBrackets()
			}
			if n == 0 {
				return 0, invalidPatternError("invalid collating element")
			}
			if n != len(name) {
				return 0, sqlstate.New(sqlstate.FeatureNotSupported, "the named collating element %q is not supported", name)
			}
			return r, nil
		}
	}
	switch {
	case p.rest == "":
		return 0, errBrackets()
	case !p.accept(`\`):
		return p.nextRune(), nil
	}
	if group, _ := p.peekReference(); group > 0 {
		return 0, errEscape()
	}
	return p.escapedRune()
}

// escape parses what follows a backslash outside of brackets: a constraint, a class, a back reference or a character.
func (p *parser) escape() (*expr, error) {
	if p.rest == "" {
		return nil, errEscape()
	}
	if c := constraintEscapes[p.rest[0]]; c != 0 {
		p.nextRune()
		return constraint(c), nil
	}
	if class := classEscapes[p.rest[0]]; class != nil {
		p.nextRune()
		return p.chars(&charSet{classes: []func(rune) bool{class}}), nil
	}
	if group, digits := p.peekReference(); group > 0 {
		if group > len(p.groups) || p.groups[group-1] == nil || p.looking {
			return nil, invalidPatternError("invalid backreference number")
		}
		p.rest = p.rest[digits:]
		return measured(&expr{op: opReference, group: group, subs: []*expr{p.groups[group-1]}}), nil
	}
	r, err := p.escapedRune()
	return p.char(r), err
}

// peekReference returns the number of the back reference after a backslash, and its length. The number is 0 if something
// else follows. Several digits are an octal character unless there are that many groups.
func (p *parser) peekReference() (group, digits int) {
	digits = len(p.rest) - len(strings.TrimLeft(p.rest, "0123456789"))
	group, err := strconv.Atoi(p.rest[:digits])
	if err != nil || p.rest[0] == '0' || digits > 1 && group > len(p.groups) {
		return 0, 0
	}
	return group, digits
}

// escapedRune reads a character escape after its backslash.
func (p *parser) escapedRune() (rune, error) {
	switch {
	case p.rest == "":
		return 0, errEscape()
	case p.rest[0] >= '0' && p.rest[0] <= '3':
		return p.codePoint(8, 1, 3)
	case p.atDigit():
		return p.codePoint(8, 1, 2) // a third digit would exceed a byte
	}
	switch r := p.nextRune(); {
	case charEscapes[r] != 0:
		return charEscapes[r], nil
	case r == 'u':
		return p.codePoint(16, 4, 4)
	case r == 'U':
		return p.codePoint(16, 8, 8)
	case r == 'x':
		return p.codePoint(16, 1, len(p.rest))
	case r == 'c' && p.rest != "":
		return p.nextRune() & 0x1f, nil
	case r < utf8.RuneSelf && isAlnum(r):
		return 0, errEscape()
	default:
		return r, nil
	}
}

// codePoint reads a character's number in base 8 or 16, with least to most digits.
func (p *parser) codePoint(base, least, most int) (rune, error) {
	digits := hexDigits
	if base == 8 {
		digits = hexDigits[:8]
	}
	n := min(len(p.rest)-len(strings.TrimLeft(p.rest, digits)), most)
	u, err := strconv.ParseUint(p.rest[:n], base, 31)
	if p.rest = p.rest[n:]; err != nil || n < least || u == math.MaxInt32 {
		return 0, errEscape()
	}
	return rune(u), nil
}
