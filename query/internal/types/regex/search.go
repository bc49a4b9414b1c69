package regex

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// A matcher searches one text at a time, and keeps its automata for the next.
type matcher struct {
	regex          *Regex
	automata       [][directions]*dfa // by the index of a node
	compiled       []*dfa             // those in automata
	instructions   int                // of their programs
	automatonBytes int                // estimated size of their states
	looked         []offsets          // where the pattern of each lookaround constraint matches in text; computed on first use
	searchState
}

// searchState is the part of a matcher that belongs to one text.
type searchState struct {
	text       string
	groups     []int   // the match so far, as Regex.All returns it
	candidates offsets // where a match can begin
	scanned    int     // bytes that chooseEnd has read
	wasted     int     // bytes read from offsets at which no match begins
	credit     int     // steps until the next reading of the clock
	deadline   time.Time
	poller     interrupt.Poller // a copy of the caller's, which would otherwise escape to the heap
	err        error
}

// find returns the leftmost match that begins at an offset or later; end is -1 if there is none. With anyEnd it returns the end
// that is cheapest to find. It sets m.groups unless that is nil, which it may be for a pattern without back references.
func (m *matcher) find(from int, anyEnd bool) (begin, end int) {
	root := m.regex.root
	for begin = m.nextCandidate(from); begin >= 0 && m.err == nil; begin = m.nextCandidate(nextRune(m.text, begin)) {
		m.scanned = 0
		c := choice{low: begin, high: len(m.text), shortest: anyEnd || root.traits&shortest != 0}
		for end = m.chooseEnd(root, begin, c); end >= 0; end = m.chooseEnd(root, begin, c) {
			if m.groups == nil || m.dissect(root, begin, end) {
				return begin, end
			}
			if c.exclude(end); !m.spend(backtrackSteps) {
				break
			}
		}
		// Trying each offset is quadratic at worst. One backward pass finds all beginnings, once that is cheaper. Its states
		// grow with the pattern.
		if m.wasted += m.scanned; m.wasted > len(m.text)*min(1+root.pattern.size/256, freePasses/2) && m.candidates.words == nil && !m.regex.anchored {
			m.candidates = m.beginnings(root, unanchored, begin, len(m.text))
		}
	}
	return 0, -1
}

// nextCandidate returns the first offset from at on where a match may begin, or -1.
func (m *matcher) nextCandidate(at int) int {
	text, prefix := m.text, m.regex.prefix
	switch {
	case at > len(text) || m.regex.anchored && at > 0:
		return -1
	case m.regex.anchored:
		return 0
	case m.candidates.words != nil:
		for ; at <= len(text); at++ {
			if m.candidates.has(at) {
				return at
			}
		}
		return -1
	case prefix != "":
		if i := strings.Index(text[at:], prefix); i >= 0 {
			return at + i
		}
		return -1
	}
	if s := m.automaton(m.regex.root, forward).start; !s.accepts && !m.isConstrained(s, at) {
		for at < len(text) && text[at] < utf8.RuneSelf && s.ascii[text[at]] != nil && s.ascii[text[at]].dead {
			at++
		}
	}
	return at
}

// resetGroups gives the matcher a list of groups, none of which has captured anything.
func (m *matcher) resetGroups() {
	if m.groups == nil {
		m.groups = make([]int, 2*(m.regex.Groups+1))
	}
	m.spend(len(m.groups))
	for i := range m.groups {
		m.groups[i] = -1
	}
}

// nextRune returns the offset after the character at an offset.
func nextRune(s string, at int) int {
	for at++; at < len(s) && !utf8.RuneStart(s[at]); {
		at++
	}
	return at
}
