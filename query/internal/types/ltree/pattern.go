package ltree

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Pattern is an lquery: a regular expression over the labels of a whole path.
type Pattern struct{ levels []level }

// A level matches between low and high consecutive labels.
type level struct {
	terms      []term // alternatives; nil for a star
	negated    bool
	quantified bool // the output keeps even a redundant {1}
	low, high  int
}

// ParsePattern parses an lquery.
func ParsePattern(text string) (*Pattern, error) {
	if err := checkCount("number of lquery items", strings.Count(text, ".")+1); err != nil {
		return nil, err
	}
	s := scanner{typeName: "lquery", text: text}
	q := &Pattern{}
	for more := true; more; more = s.accept('.') {
		l, err := s.scanLevel()
		if err != nil {
			return nil, err
		}
		q.levels = append(q.levels, l)
	}
	if !s.done() {
		return nil, s.syntaxError()
	}
	return q, nil
}

func (s *scanner) scanLevel() (level, error) {
	l := level{high: maxLabels}
	if !s.accept('*') {
		l = level{negated: s.accept('!'), low: 1, high: 1}
		for more := true; more; more = s.accept('|') {
			t := s.scanTerm()
			if err := s.checkLabel(t.text, ".|{"); err != nil {
				return l, err
			}
			l.terms = append(l.terms, t)
		}
	}
	l.quantified = s.accept('{')
	if !l.quantified {
		return l, nil
	}
	start := s.pos
	l.low = s.scanBound(0)
	l.high = l.low
	if s.accept(',') {
		l.high = s.scanBound(maxLabels)
	}
	if err := checkCount("lquery repetition count", max(l.low, l.high)); err != nil {
		return l, err
	}
	if l.low > l.high {
		return l, sqlstate.New(sqlstate.SyntaxError, "lquery syntax error").With("The lower bound exceeds the upper bound.", "")
	}
	if s.pos == start || !s.accept('}') {
		return l, s.syntaxError()
	}
	return l, nil
}

func (s *scanner) scanBound(fallback int) int {
	digits := s.scanWhile(func(r rune) bool { return r >= '0' && r <= '9' })
	if digits == "" {
		return fallback
	}
	bound, _ := strconv.Atoi(digits) // an overflow yields the largest int, which the caller rejects
	return bound
}

// String returns the pattern as PostgreSQL prints it.
func (q *Pattern) String() string {
	var out strings.Builder
	for i, l := range q.levels {
		if i > 0 {
			out.WriteByte('.')
		}
		l.format(&out)
	}
	return out.String()
}

func (l level) format(out *strings.Builder) {
	if l.negated {
		out.WriteByte('!')
	}
	if l.terms == nil {
		out.WriteByte('*')
	}
	for i, t := range l.terms {
		if i > 0 {
			out.WriteByte('|')
		}
		t.format(out)
	}
	switch {
	case !l.quantified:
	case l.low == l.high:
		fmt.Fprintf(out, "{%d}", l.low)
	case l.low > 0 && l.high < maxLabels:
		fmt.Fprintf(out, "{%d,%d}", l.low, l.high)
	case l.low > 0:
		fmt.Fprintf(out, "{%d,}", l.low)
	case l.high < maxLabels:
		fmt.Fprintf(out, "{,%d}", l.high)
	case l.terms != nil:
		out.WriteString("{,}")
	}
}

// Matches reports whether the pattern matches all of p. It tracks all reachable positions at once, because backtracking is
// exponential. The time is proportional to terms times labels.
func (q *Pattern) Matches(poller *interrupt.Poller, p Path) bool {
	labels := p.labels()
	starts := []int{0} // ascending
	var ends []int
	for _, l := range q.levels {
		poller.Spend(len(starts))
		// Both cursors only advance: a run of matching labels also serves every later start inside the run.
		runEnd, next := 0, 0
		for _, start := range starts {
			runEnd = max(runEnd, start)
			for runEnd < min(start+l.high, len(labels)) && l.matches(poller, labels[runEnd]) {
				runEnd++
			}
			for next = max(next, start+l.low); next <= runEnd; next++ {
				ends = append(ends, next)
			}
		}
		starts, ends = ends, starts[:0]
	}
	return slices.Contains(starts, len(labels))
}

func (l level) matches(poller *interrupt.Poller, label string) bool {
	return l.terms == nil || l.negated != slices.ContainsFunc(l.terms, func(t term) bool { return t.matches(poller, label) })
}
