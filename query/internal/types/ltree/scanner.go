package ltree

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const (
	maxLabels      = 65535 // in a path; also the levels of a pattern and the repetitions of a level
	maxLabelLength = 255   // characters in a path or a pattern, bytes in a search
)

// A scanner reads the tokens that the three types share.
type scanner struct {
	typeName string
	text     string
	pos      int
}

func (s *scanner) done() bool { return s.pos == len(s.text) }

func (s *scanner) accept(c byte) bool {
	if s.done() || s.text[s.pos] != c {
		return false
	}
	s.pos++
	return true
}

func (s *scanner) scanWhile(belongs func(rune) bool) string {
	start := s.pos
	s.pos = len(s.text) - len(strings.TrimLeftFunc(s.text[start:], belongs))
	return s.text[start:s.pos]
}

// checkLabel validates the label just read. A wrong delimiter takes precedence over the length, as in PostgreSQL.
func (s *scanner) checkLabel(label, delimiters string) error {
	if label == "" || (!s.done() && strings.IndexByte(delimiters, s.text[s.pos]) < 0) {
		return s.syntaxError()
	}
	if utf8.RuneCountInString(label) > maxLabelLength {
		return sqlstate.New(sqlstate.NameTooLong, "label string is too long")
	}
	return nil
}

func (s *scanner) syntaxError() error {
	if s.done() {
		return sqlstate.New(sqlstate.SyntaxError, "%s syntax error", s.typeName).With("Unexpected end of input.", "")
	}
	return sqlstate.New(sqlstate.SyntaxError, "%s syntax error at character %d", s.typeName, utf8.RuneCountInString(s.text[:s.pos])+1)
}

func isLabelRune(r rune) bool {
	return r == '_' || unicode.IsLetter(r) || unicode.In(r, unicode.Nd, unicode.Nl, unicode.Other_Alphabetic)
}

func checkCount(what string, count int) error {
	if count > maxLabels {
		return sqlstate.New(sqlstate.ProgramLimit, "%s (%d) exceeds the maximum allowed (%d)", what, count, maxLabels)
	}
	return nil
}
