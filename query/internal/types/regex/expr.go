package regex

import (
	"slices"
	"unicode"
)

// An operator is the kind of an expr.
type operator byte

const (
	opChar       operator = iota // one character of set
	opConstraint                 // no character, where condition holds
	opSequence                   // all of subs in order
	opChoice                     // one of subs
	opRepeat                     // subs[0], from min to max times
	opGroup                      // subs[0] in parentheses, which capture unless group is 0
	opReference                  // the text that group captured; subs[0] is that group's pattern
)

// unbounded is the max of a quantifier without an upper bound.
const unbounded = -1

// An expr is a node of a pattern's syntax tree.
type expr struct {
	op        operator
	subs      []*expr
	set       *charSet
	condition conditions
	min, max  int
	prefer    traits // of a quantifier: longest, shortest or neither
	group     int
	size      int // upper bound for the instructions of its program, at most maxSize+1
	width     int // characters in each match, or -1 if that varies
}

// maxSize limits the instructions of a program. Nested bounds and back references multiply them.
const maxSize = 1 << 18

// measured sets the size and width of e from those of its operands, and returns e.
func measured(e *expr) *expr {
	e.size, e.width = 1, 0
	for i, sub := range e.subs {
		e.size = min(e.size+sub.size+1, maxSize+1)
		switch {
		case e.width < 0 || sub.width < 0 || e.op == opChoice && i > 0 && sub.width != e.width:
			e.width = -1
		case e.op == opChoice:
			e.width = sub.width
		default:
			e.width = min(e.width+sub.width, maxSize)
		}
	}
	switch e.op {
	case opChar:
		e.width = 1
	case opRepeat:
		e.size = min(e.size*max(e.min, e.max, 1), maxSize+1)
		if e.width = min(e.width*e.min, maxSize); e.min != e.max || e.width < 0 {
			e.width = -1
		}
	}
	return e
}

func sequence(subs []*expr) *expr { return measured(&expr{op: opSequence, subs: subs}) }

func repeat(sub *expr, low, high int, prefer traits) *expr {
	return measured(&expr{op: opRepeat, subs: []*expr{sub}, min: low, max: high, prefer: prefer})
}

func constraint(c conditions) *expr { return measured(&expr{op: opConstraint, condition: c}) }

// conditions is a set of constraints on a position in a text.
type conditions uint64

const (
	textBegins conditions = 1 << iota
	textEnds
	lineBegins
	lineEnds
	wordBegins
	wordEnds
	wordBoundary
	noWordBoundary
	firstLookaround // the higher bits are the lookaround constraints of the pattern

	maxLookarounds = 56
)

// A lookaround is a lookahead or lookbehind constraint.
type lookaround struct {
	pattern         *node
	behind, negated bool
}

// A charSet is a set of characters: a literal, a dot, a class or a bracket expression.
type charSet struct {
	ranges      [][2]rune // inclusive
	classes     []func(rune) bool
	negated     bool
	insensitive bool // the ranges include the lower and upper case of their letters
	ascii       bool // see Flags.ASCII
}

// classified returns the character by which the classes of r are decided.
func classified(r rune, ascii bool) rune {
	if ascii && r > unicode.MaxASCII {
		return unicode.MaxRune // which is in no class
	}
	return r
}

func (s *charSet) contains(r rune) bool {
	found := s.inRanges(r) || slices.ContainsFunc(s.classes, func(is func(rune) bool) bool { return is(classified(r, s.ascii)) })
	if s.insensitive {
		for other := unicode.SimpleFold(r); other != r && !found; other = unicode.SimpleFold(other) {
			found = s.inRanges(other) && (unicode.ToLower(other) == r || unicode.ToUpper(other) == r) && (!s.ascii || max(r, other) <= unicode.MaxASCII)
		}
	}
	return found != s.negated
}

func (s *charSet) inRanges(r rune) bool {
	return slices.ContainsFunc(s.ranges, func(span [2]rune) bool { return span[0] <= r && r <= span[1] })
}

// literal returns the only character of the set. ok is false if it may have others.
func (s *charSet) literal() (r rune, ok bool) {
	if len(s.ranges) != 1 || s.classes != nil || s.negated {
		return 0, false
	}
	r = s.ranges[0][0]
	return r, r == s.ranges[0][1] && (!s.insensitive || unicode.SimpleFold(r) == r)
}

// appendPrefix appends the literal characters with which each match of e begins. whole reports whether they are all of it.
func (e *expr) appendPrefix(to []rune) (prefix []rune, whole bool) {
	switch e.op {
	case opChar:
		if r, ok := e.set.literal(); ok {
			return append(to, r), true
		}
	case opConstraint:
		return to, true
	case opSequence, opGroup:
		for _, sub := range e.subs {
			if to, whole = sub.appendPrefix(to); !whole {
				return to, false
			}
		}
		return to, true
	}
	return to, false
}

// anchored reports whether the first thing in e is the constraint that the text begins.
func (e *expr) anchored() bool {
	if e.op == opSequence || e.op == opGroup {
		return len(e.subs) > 0 && e.subs[0].anchored()
	}
	return e.condition == textBegins
}
