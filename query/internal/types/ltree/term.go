package ltree

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// A term is a condition on one label, in a pattern or a search.
type term struct {
	text       string
	byWords    bool // %
	ignoreCase bool // @
	prefix     bool // *
}

func (s *scanner) scanTerm() term {
	t := term{text: s.scanWhile(isLabelRune)}
	for t.text != "" {
		switch {
		case s.accept('%'):
			t.byWords = true
		case s.accept('@'):
			t.ignoreCase = true
		case s.accept('*'):
			t.prefix = true
		default:
			return t
		}
	}
	return t
}

func (t term) format(out *strings.Builder) {
	out.WriteString(t.text)
	if t.byWords {
		out.WriteByte('%')
	}
	if t.ignoreCase {
		out.WriteByte('@')
	}
	if t.prefix {
		out.WriteByte('*')
	}
}

func (t term) matches(poller *interrupt.Poller, label string) bool {
	text := t.text
	poller.Spend(len(text) + len(label))
	if t.ignoreCase {
		text, label = strings.ToLower(text), strings.ToLower(label)
	}
	if !t.byWords {
		return t.matchesWord(text, label)
	}
	for wanted := range strings.SplitSeq(text, "_") {
		poller.Spend(len(label))
		found := wanted == ""
		for word := range strings.SplitSeq(label, "_") {
			found = found || t.matchesWord(wanted, word)
		}
		if !found {
			return false
		}
	}
	return true
}

func (t term) matchesWord(wanted, word string) bool {
	return word == wanted || (t.prefix && strings.HasPrefix(word, wanted))
}
