package textsearch

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A scanner reads the text format of a tsvector or a tsquery.
type scanner struct {
	text, rest string
	of         string // the type, for errors
}

func (s *scanner) errSyntax() error {
	return sqlstate.New(sqlstate.SyntaxError, "syntax error in %s: %q", s.of, s.text)
}

func (s *scanner) skipSpace() { s.rest = strings.TrimLeftFunc(s.rest, isSpace) }

// skip removes a prefix, and reports whether it was there.
func (s *scanner) skip(prefix string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, prefix)
	return found
}

// word reads a word in quotes, or one that ends before a blank or a delimiter. Its first character can be a delimiter.
func (s *scanner) word(delimiters string) (string, error) {
	quoted := s.skip("'")
	var b []byte
	for {
		r, size := utf8.DecodeRuneInString(s.rest)
		switch {
		case size == 0 && quoted:
			return "", s.errSyntax()
		case !quoted && (size == 0 || isSpace(r) || len(b) > 0 && strings.ContainsRune(delimiters, r)):
			return string(b), nil
		case r == '\\' || quoted && strings.HasPrefix(s.rest, "''"):
			s.rest = s.rest[1:]
			if _, size = utf8.DecodeRuneInString(s.rest); size == 0 {
				return "", sqlstate.New(sqlstate.SyntaxError, "there is no escaped character: %q", s.text)
			}
		case quoted && r == '\'':
			if s.rest = s.rest[1:]; len(b) == 0 {
				return "", s.errSyntax()
			}
			return string(b), nil
		}
		b, s.rest = append(b, s.rest[:size]...), s.rest[size:]
	}
}

// number reads digits. It returns false if there are none.
func (s *scanner) number() (n int, ok bool) {
	rest := strings.TrimLeftFunc(s.rest, isDigit)
	digits := s.rest[:len(s.rest)-len(rest)]
	s.rest = rest
	n, _ = strconv.Atoi(digits) // too many digits are the greatest int
	return n, digits != ""
}

// positions reads the positions of a lexeme, such as 1A,5.
func (s *scanner) positions() (list []Position, err error) {
	for more := true; more; more = s.skip(",") {
		n, ok := s.number()
		if !ok {
			return nil, s.errSyntax()
		}
		if n == 0 {
			return nil, sqlstate.New(sqlstate.SyntaxError, "wrong position info in tsvector: %q", s.text)
		}
		weight := 0
		for weight == 0 && s.rest != "" && (s.rest[0] == '*' || weightOf(s.rest[0]) >= 0) { // another one can follow a D
			if weight = weightOf(s.rest[0]); weight < 0 {
				weight = weightOf('a')
			}
			s.rest = s.rest[1:]
		}
		list = append(list, newPosition(n, weight))
	}
	if r, size := utf8.DecodeRuneInString(s.rest); size > 0 && !isSpace(r) {
		return nil, s.errSyntax()
	}
	return list, nil
}
