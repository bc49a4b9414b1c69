package regex

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Flags change the meaning of a pattern.
type Flags struct {
	Insensitive bool
	// DotStops: neither a dot nor [^a] matches a newline. Anchors: ^ and $ match at each line.
	DotStops, Anchors bool
	// Literal: the pattern is a text. Expanded: blanks and comments in it are ignored.
	Literal, Expanded bool
	// ASCII: other characters have no case and are in no class.
	ASCII bool
	// older: the pattern is a basic or an extended regular expression of POSIX.
	older bool
}

// add sets the flags of some option letters. It returns false if a letter is unknown.
func (f *Flags) add(letters string) bool {
	for _, c := range letters {
		switch c {
		case 'i', 'c':
			f.Insensitive = c == 'i'
		case 'n', 'm', 'p', 'w', 's':
			f.DotStops, f.Anchors = c != 'w' && c != 's', c != 'p' && c != 's'
		case 'x', 't':
			f.Expanded = c == 'x'
		case 'q':
			f.Literal, f.older = true, false
		case 'b', 'e':
			f.Literal, f.older = false, true
		default:
			return false
		}
	}
	return true
}

// A parser is a recursive descent parser for advanced regular expressions.
type parser struct {
	rest        string
	flags       Flags
	groups      []*expr // the patterns of the capturing groups so far; nil while one is open
	lookarounds []lookaround
	looking     bool // within a lookaround constraint
	depth       int  // open parentheses
	tree        treeBuilder
}

const (
	maxRepeat = 255  // PostgreSQL's limit for the numbers of a bound
	maxDepth  = 1000 // of parentheses, which limits the recursion
)

func invalidPatternError(reason string) error {
	return sqlstate.New(sqlstate.InvalidPattern, "invalid regular expression: %s", reason)
}

func errTooComplex() error { return invalidPatternError("regular expression is too complex") }

// accept skips prefix, and reports whether it was next.
func (p *parser) accept(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

func (p *parser) nextRune() rune {
	r, n := utf8.DecodeRuneInString(p.rest)
	p.rest = p.rest[n:]
	return r
}

// parse parses a whole pattern.
func (p *parser) parse() (e *expr, err error) {
	if err := p.directors(); err != nil {
		return nil, err
	}
	switch {
	case p.flags.older:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "basic and extended regular expressions (options b and e) are not supported")
	case len(p.rest) > maxSize:
		return nil, errTooComplex()
	case p.flags.Literal:
		var chars []*expr
		for _, r := range p.rest {
			chars = append(chars, p.char(r))
		}
		e = sequence(chars)
	default:
		if e, err = p.alternatives(); err != nil {
			return nil, err
		}
		if p.rest != "" {
			return nil, invalidPatternError("parentheses () not balanced")
		}
	}
	if e.size > maxSize {
		return nil, errTooComplex()
	}
	return e, nil
}

// directors reads the directors (***= and ***:) and the embedded options, such as (?i), at the beginning of a pattern. It
// sets p.flags by them.
func (p *parser) directors() error {
	if p.flags.Literal || p.accept("***=") {
		p.flags.Literal, p.flags.older = true, false
		return nil
	}
	if p.accept("***:") {
		p.flags.older = false
	}
	if len(p.rest) < 3 || p.rest[:2] != "(?" || p.rest[2]|0x20 < 'a' || p.rest[2]|0x20 > 'z' {
		return nil
	}
	letters, rest, closed := strings.Cut(p.rest[2:], ")")
	if !closed || !p.flags.add(letters) {
		return invalidPatternError("invalid embedded option")
	}
	p.rest = rest
	return nil
}

// alternatives parses branches up to the end or a closing parenthesis. It returns a sequence, or a choice of sequences.
func (p *parser) alternatives() (*expr, error) {
	var branches []*expr
	for more := true; more; more = p.accept("|") {
		var pieces []*expr
		for p.skipIgnored(); p.rest != "" && p.rest[0] != '|' && p.rest[0] != ')'; p.skipIgnored() {
			piece, err := p.atom()
			if err == nil && piece.op != opConstraint {
				piece, err = p.quantified(piece)
			}
			if err != nil {
				return nil, err
			}
			pieces = append(pieces, piece)
		}
		branches = append(branches, sequence(pieces))
	}
	if len(branches) == 1 {
		return branches[0], nil
	}
	return measured(&expr{op: opChoice, subs: branches}), nil
}

// skipIgnored skips comments, and blanks in expanded syntax.
func (p *parser) skipIgnored() {
	for {
		switch {
		case p.accept("(?#"):
			_, p.rest, _ = strings.Cut(p.rest, ")")
		case p.flags.Expanded && p.rest != "" && strings.IndexByte(" \t\n\v\f\r", p.rest[0]) >= 0:
			p.rest = p.rest[1:]
		case p.flags.Expanded && p.accept("#"):
			_, p.rest, _ = strings.Cut(p.rest, "\n")
		default:
			return
		}
	}
}

// quantified reads the quantifier after an atom, if there is one, and returns the atom with it.
func (p *parser) quantified(atom *expr) (*expr, error) {
	p.skipIgnored()
	low, high, prefer := 0, unbounded, longest
	switch {
	case p.accept("*"):
	case p.accept("+"):
		low = 1
	case p.accept("?"):
		high = 1
	case p.atBound():
		p.accept("{")
		if low = p.count(); !p.accept(",") {
			high, prefer = low, 0
		} else if p.skipIgnored(); p.atDigit() {
			high = p.count()
		}
		if p.rest == "" {
			return nil, invalidPatternError("braces {} not balanced")
		}
		if !p.accept("}") || max(low, high) > maxRepeat || high != unbounded && low > high {
			return nil, invalidPatternError("invalid repetition count(s)")
		}
	default:
		return atom, nil
	}
	if p.accept("?") && prefer != 0 {
		prefer = shortest
	}
	return repeat(atom, low, high, prefer), nil
}

func (p *parser) atDigit() bool { return p.rest != "" && isDigit(rune(p.rest[0])) }

// atBound reports whether a bound such as {1,2} is next. Any other brace is a character.
func (p *parser) atBound() bool {
	defer func(rest string) { p.rest = rest }(p.rest)
	if !p.accept("{") {
		return false
	}
	if p.flags.Expanded {
		p.skipIgnored()
	}
	return p.atDigit()
}

// count reads a number of a bound. It returns maxRepeat+1 for all larger ones.
func (p *parser) count() (n int) {
	for p.skipIgnored(); p.atDigit(); p.skipIgnored() {
		n = min(10*n+int(p.nextRune()-'0'), maxRepeat+1)
	}
	return n
}

func (p *parser) char(r rune) *expr { return p.chars(&charSet{ranges: [][2]rune{{r, r}}}) }

// chars returns the expression for one character of a set, to which it applies the flags.
func (p *parser) chars(set *charSet) *expr {
	set.insensitive, set.ascii = p.flags.Insensitive, p.flags.ASCII
	if set.negated && p.flags.DotStops {
		set.ranges = append(set.ranges, [2]rune{'\n', '\n'})
	}
	return measured(&expr{op: opChar, set: set})
}

// atom parses an atom, or a constraint such as ^.
func (p *parser) atom() (*expr, error) {
	if p.atBound() {
		return nil, invalidPatternError("quantifier operand invalid")
	}
	switch r := p.nextRune(); {
	case r == '(':
		return p.group()
	case r == '[':
		return p.bracket()
	case r == '\\':
		return p.escape()
	case r == '^' && p.flags.Anchors:
		return constraint(lineBegins), nil
	case r == '^':
		return constraint(textBegins), nil
	case r == '$' && p.flags.Anchors:
		return constraint(lineEnds), nil
	case r == '$':
		return constraint(textEnds), nil
	case r == '.':
		return p.chars(&charSet{negated: true}), nil
	case r == '*' || r == '+' || r == '?':
		return nil, invalidPatternError("quantifier operand invalid")
	default:
		return p.char(r), nil
	}
}

// group parses a group or a lookaround constraint after its opening parenthesis.
func (p *parser) group() (*expr, error) {
	for _, mark := range []string{"?=", "?!", "?<=", "?<!"} {
		if p.accept(mark) {
			return p.lookaround(lookaround{behind: mark[1] == '<', negated: strings.HasSuffix(mark, "!")})
		}
	}
	number := 0
	if !p.accept("?:") && !p.looking {
		p.groups = append(p.groups, nil)
		number = len(p.groups)
	}
	sub, err := p.parenthesized()
	if err != nil {
		return nil, err
	}
	if number > 0 {
		p.groups[number-1] = sub
	}
	return measured(&expr{op: opGroup, subs: []*expr{sub}, group: number}), nil
}

// parenthesized parses alternatives and their closing parenthesis.
func (p *parser) parenthesized() (*expr, error) {
	if p.depth++; p.depth > maxDepth {
		return nil, errTooComplex()
	}
	e, err := p.alternatives()
	if p.depth--; err == nil && !p.accept(")") {
		err = invalidPatternError("parentheses () not balanced")
	}
	return e, err
}

// lookaround parses the pattern of a lookaround constraint, and adds the constraint to p.lookarounds.
func (p *parser) lookaround(l lookaround) (*expr, error) {
	outer := p.looking
	p.looking = true
	sub, err := p.parenthesized()
	p.looking = outer
	switch {
	case err != nil:
		return nil, err
	case sub.size > maxSize:
		return nil, errTooComplex()
	case len(p.lookarounds) == maxLookarounds:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a regular expression with more than %d lookaround constraints is not supported", maxLookarounds)
	}
	l.pattern = p.tree.leaf(sub, 0)
	p.lookarounds = append(p.lookarounds, l)
	return constraint(firstLookaround << (len(p.lookarounds) - 1)), nil
}
