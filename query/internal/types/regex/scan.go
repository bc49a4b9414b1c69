package regex

import (
	"math/bits"
	"unicode/utf8"
)

// An offsets is a set of offsets in a text, from first on. The zero value has them all.
type offsets struct {
	first int
	words []uint64
}

func (o offsets) add(at int) { o.words[(at-o.first)>>6] |= 1 << ((at - o.first) & 63) }

func (o offsets) has(at int) bool {
	return o.words == nil || o.words[(at-o.first)>>6]&(1<<((at-o.first)&63)) != 0
}

func newOffsets(first, last int) offsets { return offsets{first, make([]uint64, (last-first)>>6+1)} }

// A choice selects among the offsets at which a match can end.
type choice struct {
	low, high int // inclusive
	shortest  bool
	among     offsets
}

// exclude narrows the choice to the ends that are less preferred than end.
func (c *choice) exclude(end int) {
	if c.shortest {
		c.low = end + 1
	} else {
		c.high = end - 1
	}
}

// chooseEnd returns the preferred end of a match of n that begins at an offset, or -1, also after an error. It adds what it read to
// m.scanned.
func (m *matcher) chooseEnd(n *node, begin int, c choice) int {
	d, text, end, at := m.automaton(n, forward), m.text, -1, begin
	for s := d.start; at <= c.high && !s.dead; {
		if m.isConstrained(s, at) {
			s = m.passConstraints(d, s, at)
		}
		if s.accepts && at >= c.low && c.among.has(at) {
			if end = at; c.shortest {
				break
			}
		}
		if at == c.high {
			break
		}
		if b := text[at]; b < utf8.RuneSelf && s.ascii[b] != nil {
			s, at = s.ascii[b], at+1
		} else {
			r, size := utf8.DecodeRuneInString(text[at:])
			s, at = d.step(s, r), at+size
		}
	}
	if m.scanned += at - begin; !m.spend(at - begin) {
		return -1
	}
	return end
}

// matchesExactly reports whether the automaton of n accepts the text from begin to end.
func (m *matcher) matchesExactly(n *node, begin, end int) bool {
	return m.chooseEnd(n, begin, choice{low: end, high: end}) == end
}

// beginnings returns the offsets from low on at which a match of n begins that ends at end. With unanchored it may end earlier.
func (m *matcher) beginnings(n *node, how direction, low, end int) offsets {
	d, text, found, at := m.automaton(n, backward|how), m.text, newOffsets(low, end), end
	for s := d.start; at >= low && !s.dead; {
		if m.isConstrained(s, at) {
			s = m.passConstraints(d, s, at)
		}
		if s.accepts {
			found.add(at)
		}
		if at == low {
			break
		}
		if b := text[at-1]; b < utf8.RuneSelf && s.ascii[b] != nil {
			s, at = s.ascii[b], at-1
		} else {
			r, size := utf8.DecodeLastRuneInString(text[:at])
			s, at = d.step(s, r), at-size
		}
	}
	m.spend(end - at + len(found.words))
	return found
}

// ends returns all offsets at which a match of n ends.
func (m *matcher) ends(n *node) offsets {
	d, found := m.automaton(n, forward|unanchored), newOffsets(0, len(m.text))
	for s, at := d.start, 0; ; {
		if s = m.passConstraints(d, s, at); s.accepts {
			found.add(at)
		}
		if at == len(m.text) || m.err != nil {
			return found
		}
		r, size := utf8.DecodeRuneInString(m.text[at:])
		if at += size; r < utf8.RuneSelf && s.ascii[r] != nil {
			s = s.ascii[r]
		} else {
			s = d.step(s, r)
		}
	}
}

// isConstrained reports whether a constraint of s can hold at an offset. It spares the common ^ and $ a call for each character.
func (m *matcher) isConstrained(s *state, at int) bool {
	return s.conditions != 0 && (s.conditions > textBegins|textEnds || at == 0 || at == len(m.text))
}

// passConstraints returns the state after those constraints of s that hold at an offset.
func (m *matcher) passConstraints(d *dfa, s *state, at int) *state {
	var hold conditions
	for rest := s.conditions; rest != 0; rest &= rest - 1 {
		m.poller.Spend(lookupSteps)
		if c := rest & -rest; m.holds(c, at) {
			hold |= c
		}
	}
	if hold == 0 {
		return s
	}
	return d.resolve(s, hold)
}

// holds reports whether one constraint holds at an offset.
func (m *matcher) holds(c conditions, at int) bool {
	switch c {
	case textBegins, lineBegins:
		return at == 0 || c == lineBegins && m.text[at-1] == '\n'
	case textEnds, lineEnds:
		return at == len(m.text) || c == lineEnds && m.text[at] == '\n'
	case wordBegins, wordEnds, wordBoundary, noWordBoundary:
		before, _ := utf8.DecodeLastRuneInString(m.text[:at])
		after, _ := utf8.DecodeRuneInString(m.text[at:])
		before, after = classified(before, m.regex.ascii), classified(after, m.regex.ascii)
		if isWord(before) == isWord(after) {
			return c == noWordBoundary
		}
		return c == wordBoundary || c == wordBegins && isWord(after) || c == wordEnds && isWord(before)
	}
	// One pass over the text decides a lookaround constraint for all offsets.
	i := bits.TrailingZeros64(uint64(c / firstLookaround))
	l := m.regex.lookarounds[i]
	switch {
	case m.looked[i].words != nil:
	case l.behind:
		m.looked[i] = m.ends(l.pattern)
	default:
		m.looked[i] = m.beginnings(l.pattern, unanchored, 0, len(m.text))
	}
	return m.looked[i].has(at) != l.negated
}
