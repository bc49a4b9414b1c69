package regex

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Flags change the meaning of a pattern.
type Flags struct {
	Insensitive bool
	// Lines: newlines are matched by neither a dot nor [^a], and ^ and $ match at each line.
	Lines bool
	// DotStops and Anchors are the two halves of Lines.
	DotStops, Anchors bool
	// Literal: the pattern is a text. Expanded: blanks and comments in it are ignored.
	Literal, Expanded bool
}

// A preference says which of several matches at one offset PostgreSQL chooses.
type preference byte

const (
	indifferent preference = iota
	longest
	shortest
)

// A translator is a recursive descent parser for advanced regular expressions, which writes the pattern in another syntax.
type translator struct {
	rest  string
	out   strings.Builder
	flags Flags
	// open and closed count the groups whose parentheses were read.
	open, closed int
	backtracks   bool // automata cannot match it
	lazy         bool // it has a quantifier that is not greedy
	begins       bool // it has a constraint on what is before it
}

func invalidPatternError(reason string) error {
	return sqlstate.New(sqlstate.InvalidPattern, "invalid regular expression: %s", reason)
}

// translate parses a whole pattern, writes its translation to t.out, and returns which match it prefers.
func (t *translator) translate(pattern string) (p preference, err error) {
	t.rest = pattern
	if err := t.directors(); err != nil {
		return 0, err
	}
	if t.flags.Lines {
		t.flags.DotStops, t.flags.Anchors = true, true
	}
	if t.flags.Literal {
		t.out.WriteString(regexp.QuoteMeta(t.rest))
		return longest, nil
	}
	p, err = t.alternatives()
	if err == nil && t.rest != "" { // a closing parenthesis
		err = invalidPatternError("parentheses () not balanced")
	}
	return p, err
}

// directors reads the directors (***= and ***:) and the embedded options, such as (?i), at the beginning of a pattern. It
// sets t.flags by them.
func (t *translator) directors() error {
	if rest, ok := strings.CutPrefix(t.rest, "***="); ok {
		t.rest, t.flags.Literal = rest, true
		return nil
	}
	t.rest = strings.TrimPrefix(t.rest, "***:")
	if len(t.rest) < 3 || t.rest[:2] != "(?" || t.rest[2]|0x20 < 'a' || t.rest[2]|0x20 > 'z' {
		return nil
	}
	letters, rest, closed := strings.Cut(t.rest[2:], ")")
	if !closed || !t.flags.add(letters) {
		return invalidPatternError("invalid embedded option")
	}
	t.rest = rest
	return nil
}

// add sets the flags of some option letters. It returns false if a letter is unknown.
func (f *Flags) add(letters string) bool {
	for _, c := range letters {
		switch c {
		case 'i':
			f.Insensitive = true
		case 'c':
			f.Insensitive = false
		case 'n', 'm':
			f.Lines = true
		case 'p':
			f.DotStops, f.Anchors = true, false
		case 'w':
			f.DotStops, f.Anchors = false, true
		case 's':
			f.Lines, f.DotStops, f.Anchors = false, false, false
		case 'x':
			f.Expanded = true
		case 't':
			f.Expanded = false
		case 'q':
			f.Literal = true
		case 'e': // the usual syntax
		default:
			return false
		}
	}
	return true
}

// alternatives translates branches to t.out, up to the end or a closing parenthesis. It returns the preference of the only
// branch, or longest for several.
func (t *translator) alternatives() (preference, error) {
	for n := 1; ; n++ {
		p, err := t.branch()
		if err != nil {
			return 0, err
		}
		if !strings.HasPrefix(t.rest, "|") {
			if n > 1 {
				p = longest
			}
			return p, nil
		}
		t.rest = t.rest[1:]
		t.out.WriteByte('|')
	}
}

// branch translates a sequence of atoms with their quantifiers to t.out, and returns the first preference among them.
func (t *translator) branch() (all preference, err error) {
	for {
		if t.skipIgnored(); t.rest == "" || t.rest[0] == '|' || t.rest[0] == ')' {
			return all, nil
		}
		from := t.out.Len()
		p, quantifiable, err := t.atom()
		if err != nil {
			return 0, err
		}
		t.skipIgnored()
		if p, err = t.quantifier(from, p, quantifiable); err != nil {
			return 0, err
		}
		if all == indifferent {
			all = p
		}
	}
}

// skipIgnored skips comments, and blanks in expanded syntax.
func (t *translator) skipIgnored() {
	for {
		switch {
		case strings.HasPrefix(t.rest, "(?#"):
			_, t.rest, _ = strings.Cut(t.rest, ")")
		case t.flags.Expanded && t.rest != "" && strings.IndexByte(" \t\n\v\f\r", t.rest[0]) >= 0:
			t.rest = t.rest[1:]
		case t.flags.Expanded && strings.HasPrefix(t.rest, "#"):
			_, t.rest, _ = strings.Cut(t.rest, "\n")
		default:
			return
		}
	}
}

// maxRepeat is PostgreSQL's limit for the numbers of a bound.
const maxRepeat = 255

// quantifier reads the quantifier after an atom, if there is one, and applies it to the atom's translation, which
// begins at the offset from of t.out. p is the atom's preference; the result is that of the quantified atom.
func (t *translator) quantifier(from int, p preference, quantifiable bool) (preference, error) {
	if t.rest == "" {
		return p, nil
	}
	text, fixed := "", false
	switch c := t.rest[0]; {
	case c == '*' || c == '+' || c == '?':
		text, t.rest = t.rest[:1], t.rest[1:]
	case c == '{' && len(t.rest) > 1 && t.rest[1] >= '0' && t.rest[1] <= '9':
		bound, rest, closed := strings.Cut(t.rest, "}")
		if !closed {
			return 0, invalidPatternError("braces {} not balanced")
		}
		low, high, isRange := strings.Cut(bound[1:], ",")
		n, err := strconv.Atoi(low)
		m := n
		if high != "" && err == nil {
			m, err = strconv.Atoi(high)
		}
		if err != nil || n > m || m > maxRepeat {
			return 0, invalidPatternError("invalid repetition count(s)")
		}
		text, t.rest, fixed = bound+"}", rest, !isRange
	default:
		return p, nil
	}
	if !quantifiable {
		return 0, invalidPatternError("quantifier operand invalid")
	}
	next := longest
	if strings.HasPrefix(t.rest, "?") {
		t.rest, text, next, t.lazy = t.rest[1:], text+"?", shortest, true
	}
	if t.rest != "" && strings.IndexByte("*+?", t.rest[0]) >= 0 {
		return 0, invalidPatternError("quantifier operand invalid")
	}
	// A group of its own, as the atom may be written with a quantifier or as several.
	atom := t.out.String()[from:]
	whole := t.out.String()[:from]
	t.out.Reset()
	t.out.WriteString(whole + "(?:" + atom + ")" + text)
	if fixed {
		return p, nil
	}
	return next, nil
}

// word is a character of a word, in a class.
const word = `\p{L}\p{Nd}_`

// atom translates an atom, or a constraint such as ^. quantifiable is false for a constraint.
func (t *translator) atom() (p preference, quantifiable bool, err error) {
	r, n := utf8.DecodeRuneInString(t.rest)
	switch r {
	case '(':
		return t.group()
	case '[':
		return t.bracket()
	case '\\':
		return t.escape()
	}
	t.rest = t.rest[n:]
	switch {
	case r == '^' && t.flags.Anchors:
		t.out.WriteString(`(?m:^)`)
		t.begins = true
	case r == '^':
		t.out.WriteString(`\A`)
		t.begins = true
	case r == '$' && t.flags.Anchors:
		t.out.WriteString(`(?m:$)`)
	case r == '$':
		t.out.WriteString(`\z`)
	case r == '.' && t.flags.DotStops:
		t.out.WriteString(`[^\n]`)
		return 0, true, nil
	case r == '.':
		t.out.WriteString(`(?s:.)`)
		return 0, true, nil
	case r == '*' || r == '+' || r == '?':
		return 0, false, invalidPatternError("quantifier operand invalid")
	default:
		t.out.WriteString(regexp.QuoteMeta(string(r)))
		return 0, true, nil
	}
	return 0, false, nil
}

// lookarounds are the groups that match nothing but constrain what is around them.
var lookarounds = []string{"(?=", "(?!", "(?<=", "(?<!"}

// group translates a group in parentheses or a lookaround constraint to t.out, and returns its preference. quantifiable is
// false for a constraint.
func (t *translator) group() (p preference, quantifiable bool, err error) {
	begin, capturing, constraint := "(", true, false
	if i := slices.IndexFunc(lookarounds, func(s string) bool { return strings.HasPrefix(t.rest, s) }); i >= 0 {
		begin, capturing, constraint, t.backtracks = lookarounds[i], false, true, true
	} else if strings.HasPrefix(t.rest, "(?:") {
		begin, capturing = "(?:", false
	} else if strings.HasPrefix(t.rest, "(?") {
		return 0, false, invalidPatternError("quantifier operand invalid")
	}
	t.rest = t.rest[len(begin):]
	t.out.WriteString(begin)
	if capturing {
		t.open++
	}
	if p, err = t.alternatives(); err != nil {
		return 0, false, err
	}
	if t.rest == "" {
		return 0, false, invalidPatternError("parentheses () not balanced")
	}
	t.rest = t.rest[1:]
	t.out.WriteByte(')')
	if capturing {
		t.closed++
	}
	if constraint {
		p = indifferent
	}
	return p, !constraint, nil
}
