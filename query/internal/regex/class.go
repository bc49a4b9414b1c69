package regex

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// classNames are the character classes of a bracket expression. Letters and digits are those of Unicode.
var classNames = map[string]string{
	"alpha": `\p{L}`, "digit": `0-9`, "alnum": `\p{L}\p{Nd}`, "upper": `\p{Lu}`, "lower": `\p{Ll}`, "space": `\t\n\v\f\r \x85\p{Z}`,
	"blank": `\t `, "punct": `\p{P}\p{S}`, "xdigit": `0-9A-Fa-f`, "cntrl": `\p{Cc}`, "graph": `\p{L}\p{M}\p{N}\p{P}\p{S}`,
	"print": `\p{L}\p{M}\p{N}\p{P}\p{S}\p{Zs}`, "ascii": `\x00-\x7f`, "word": word,
}

// The constraints on words.
const (
	wordBegins = `(?:\b(?=[` + word + `]))`
	wordEnds   = `(?:\b(?<=[` + word + `]))`
)

// bracket translates the bracket expression at the start of t.rest to t.out. quantifiable is false for the word
// constraints [[:<:]] and [[:>:]]. p is always zero.
func (t *translator) bracket() (p preference, quantifiable bool, err error) {
	for mark, constraint := range map[string]string{"[[:<:]]": wordBegins, "[[:>:]]": wordEnds} {
		if rest, ok := strings.CutPrefix(t.rest, mark); ok {
			t.rest, t.backtracks = rest, true
			t.out.WriteString(constraint)
			return 0, false, nil
		}
	}
	t.rest = t.rest[1:]
	t.out.WriteByte('[')
	if rest, negated := strings.CutPrefix(t.rest, "^"); negated {
		t.rest = rest
		t.out.WriteByte('^')
		if t.flags.DotStops {
			t.out.WriteString(`\n`)
		}
	}
	for first := true; ; first = false {
		switch {
		case t.rest == "":
			return 0, false, invalidPatternError("brackets [] not balanced")
		case t.rest[0] == ']' && !first:
			t.rest = t.rest[1:]
			t.out.WriteByte(']')
			return 0, true, nil
		}
		if err := t.bracketItem(); err != nil {
			return 0, false, err
		}
	}
}

// bracketItem translates the next class, character or range of a bracket expression to t.out.
func (t *translator) bracketItem() error {
	if strings.HasPrefix(t.rest, "[:") {
		name, rest, closed := strings.Cut(t.rest[2:], ":]")
		if !closed {
			return invalidPatternError("brackets [] not balanced")
		}
		if classNames[name] == "" {
			return invalidPatternError("invalid character class")
		}
		t.rest = rest
		t.out.WriteString(classNames[name])
		return nil
	}
	if len(t.rest) > 1 && t.rest[0] == '\\' {
		if class, ok := map[byte]string{'d': `0-9`, 's': classNames["space"], 'w': word, 'D': `\D`, 'S': `\S`, 'W': `\W`}[t.rest[1]]; ok {
			t.rest = t.rest[2:]
			t.out.WriteString(class)
			return nil
		}
	}
	low, err := t.bracketRune()
	if err != nil {
		return err
	}
	high := low
	if len(t.rest) > 1 && t.rest[0] == '-' && t.rest[1] != ']' {
		t.rest = t.rest[1:]
		if high, err = t.bracketRune(); err != nil {
			return err
		}
		if high < low {
			return invalidPatternError("invalid character range")
		}
	}
	t.out.WriteString(classRune(low))
	if high > low {
		t.out.WriteString("-" + classRune(high))
	}
	return nil
}

// bracketRune reads one character of a bracket expression, which can be written as an escape or a collating element.
func (t *translator) bracketRune() (rune, error) {
	for _, mark := range []string{".", "="} {
		if strings.HasPrefix(t.rest, "["+mark) {
			name, rest, closed := strings.Cut(t.rest[2:], mark+"]")
			r, n := utf8.DecodeRuneInString(name)
			if !closed || n != len(name) {
				return 0, invalidPatternError("invalid collating element")
			}
			t.rest = rest
			return r, nil
		}
	}
	if t.rest[0] == '\\' {
		return t.escapedRune()
	}
	r, n := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[n:]
	return r, nil
}

// classRune returns a character as it is written in a class, escaped if necessary.
func classRune(r rune) string {
	if r < utf8.RuneSelf && strings.IndexByte(`\]^-[&~`, byte(r)) >= 0 {
		return `\` + string(r)
	}
	return string(r)
}

// escape translates an escape outside of brackets to t.out: a constraint, a class, a backreference or a character.
// quantifiable is false for a constraint. p is always zero.
func (t *translator) escape() (p preference, quantifiable bool, err error) {
	if len(t.rest) < 2 {
		return 0, false, invalidPatternError(`invalid escape \ sequence`)
	}
	c := t.rest[1]
	constraints := map[byte]string{'A': `\A`, 'Z': `\z`, 'm': wordBegins, 'M': wordEnds, 'y': `\b`, 'Y': `\B`}
	classes := map[byte]string{
		'd': `[0-9]`, 's': `[` + classNames["space"] + `]`, 'w': `[` + word + `]`, 'D': `[^0-9]`, 'S': `[^` + classNames["space"] + `]`, 'W': `[^` + word + `]`,
	}
	switch {
	case constraints[c] != "":
		t.rest = t.rest[2:]
		t.backtracks = t.backtracks || c != 'A' && c != 'Z' // automata take words of ASCII letters only
		t.begins = t.begins || c == 'A'
		t.out.WriteString(constraints[c])
		return 0, false, nil
	case classes[c] != "":
		t.rest = t.rest[2:]
		t.out.WriteString(classes[c])
		return 0, true, nil
	case c >= '1' && c <= '9':
		n := len(t.rest) - 1 - len(strings.TrimLeft(t.rest[1:], "0123456789"))
		group, _ := strconv.Atoi(t.rest[1 : 1+n])
		if n > 1 && group > t.closed {
			break // an octal character
		}
		if group > t.closed {
			return 0, false, invalidPatternError("invalid backreference number")
		}
		t.rest, t.backtracks = t.rest[1+n:], true
		t.out.WriteString(`(?:\` + strconv.Itoa(group) + `)`)
		return 0, true, nil
	}
	r, err := t.escapedRune()
	t.out.WriteString(regexp.QuoteMeta(string(r)))
	return 0, true, err
}

// escapedRune reads a character escape.
func (t *translator) escapedRune() (rune, error) {
	bad := invalidPatternError(`invalid escape \ sequence`)
	if len(t.rest) < 2 {
		return 0, bad
	}
	r, n := utf8.DecodeRuneInString(t.rest[1:])
	t.rest = t.rest[1+n:]
	if plain, ok := map[rune]rune{'a': '\a', 'b': '\b', 'B': '\\', 'e': 0x1b, 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}[r]; ok {
		return plain, nil
	}
	number := func(digits string, limit, base int) (rune, error) {
		n := 0
		for n < len(t.rest) && n < limit && strings.IndexByte(digits, t.rest[n]) >= 0 {
			n++
		}
		u, err := strconv.ParseUint(t.rest[:n], base, 32)
		t.rest = t.rest[n:]
		if err != nil || u > utf8.MaxRune {
			return 0, bad
		}
		return rune(u), nil
	}
	const hex = "0123456789abcdefABCDEF"
	switch {
	case r == 'u':
		return number(hex, 4, 16)
	case r == 'U':
		return number(hex, 8, 16)
	case r == 'x':
		return number(hex, len(t.rest), 16)
	case r == 'c' && t.rest != "":
		c := t.rest[0]
		t.rest = t.rest[1:]
		return rune(c & 0x1f), nil
	case r >= '0' && r <= '7':
		t.rest = string(r) + t.rest
		return number("01234567", 3, 8)
	case r < utf8.RuneSelf && (r|0x20 >= 'a' && r|0x20 <= 'z' || r >= '0' && r <= '9'):
		return 0, bad
	}
	return r, nil
}
