package pgbench

import (
	"errors"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// A sample is the rows of \sample, from which it sets its variables.
type sample struct {
	variables []string
	rows      [][]variable
}

// parseSample parses the arguments of \sample: names, and then rows in parentheses.
func parseSample(l *lexer) (*sample, error) {
	s := new(sample)
	for l.skipBlanks() && l.src[l.pos] != '(' {
		name := l.word()
		if s.variables = append(s.variables, name); !isName(name) {
			return nil, fmt.Errorf("%q: expected the name of a variable", name)
		}
	}
	for l.skipBlanks() {
		row, err := parseSampleRow(l)
		if err != nil {
			return nil, fmt.Errorf("row %d: %w", len(s.rows)+1, err)
		}
		if s.rows = append(s.rows, row); len(row) != len(s.variables) {
			return nil, fmt.Errorf("row %d has %d values: expected %d", len(s.rows), len(row), len(s.variables))
		}
	}
	if len(s.rows) == 0 {
		return nil, errors.New("expected names and rows, such as id state (1, 'new') (7, 'paid')")
	}
	return s, nil
}

func parseSampleRow(l *lexer) (row []variable, err error) {
	for separator := byte('('); l.skipBlanks() && l.src[l.pos] == separator; separator = ',' {
		if l.pos++; !l.skipBlanks() {
			break
		}
		rest := l.src[l.pos:]
		if rest[0] == '\'' {
			_, n := sqllex.First(rest)
			l.pos += n
			row = append(row, variable{text: sqllex.Content(rest[:n]), hasText: true, isString: true})
			continue
		}
		word := rest
		if end := strings.IndexAny(rest, ",)\n"+blanks); end >= 0 {
			word = rest[:end]
		}
		l.pos += len(word)
		if strings.EqualFold(word, "null") {
			row = append(row, variable{text: "NULL", hasText: true, isAbsent: true})
		} else if row = append(row, variable{text: word, hasText: true}); word == "" {
			return nil, errors.New("expected a number, a string in single quotes, or null")
		}
	}
	if len(row) == 0 || !l.skipBlanks() || l.src[l.pos] != ')' {
		return nil, errors.New("expected values in parentheses, with commas between them")
	}
	l.pos++
	return row, nil
}

// setSample runs \sample: it sets the variables to the values of a random row.
func (c *Client) setSample(s *sample) {
	for i, v := range s.rows[c.rand.uniform(0, int64(len(s.rows)-1))] {
		if old := c.variables[s.variables[i]]; old != nil {
			*old = v
		} else {
			c.variables[s.variables[i]] = new(v)
		}
	}
}
