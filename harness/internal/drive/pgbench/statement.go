package pgbench

import (
	"strconv"
	"strings"
)

// A statement is SQL text with variables in it. pgbench knows nothing of quotes here: a ":name" in a string is a variable too.
type statement struct {
	text  string
	parts []string
	// variables are interpolated between the parts.
	variables []string
	extended  string // the text with $1, $2, ... for them

	// What \gset and \aset keep of the results: the last one, or all. Prefix is prepended to the names of the columns.
	keeps  keeping
	prefix string

	traits
}

type keeping uint8

const (
	nothing keeping = iota
	lastRow
	allRows
)

// newStatement splits a text at its :name variables, and prepares its form for the extended protocol.
func newStatement(text string) *statement {
	s := &statement{text: text}
	begin := 0
	var extended strings.Builder
	for i := 0; i < len(text); {
		if text[i] != ':' {
			i++
			continue
		}
		if i+1 == len(text) || !isLetter(text[i+1]) {
			for i < len(text) && text[i] == ':' { // a cast
				i++
			}
			continue
		}
		end := i + 2
		for end < len(text) && (isLetter(text[end]) || isDigit(text[end])) {
			end++
		}
		s.parts = append(s.parts, text[begin:i])
		s.variables = append(s.variables, text[i+1:end])
		extended.WriteString(text[begin:i])
		extended.WriteString("$" + strconv.Itoa(len(s.variables)))
		begin, i = end, end
	}
	s.parts = append(s.parts, text[begin:])
	extended.WriteString(text[begin:])
	s.extended = extended.String()
	return s
}

// simpleText returns the text for the simple protocol, with the variables as literals. Undefined names are left
// unchanged.
func (s *statement) simpleText(c *Client) string { return s.substitute(c, (*variable).literal) }

// substitute returns the text with each variable replaced by textOf. Undefined names are left unchanged.
func (s *statement) substitute(c *Client, textOf func(*variable) string) string {
	if len(s.variables) == 0 {
		return s.parts[0]
	}
	b := c.text[:0]
	for i, name := range s.variables {
		b = append(b, s.parts[i]...)
		if v := c.variables[name]; v != nil {
			b = append(b, textOf(v)...)
		} else {
			b = append(append(b, ':'), name...)
		}
	}
	c.text = append(b, s.parts[len(s.variables)]...)
	return string(c.text)
}

// parameters returns the variables' texts. A null is the text NULL, as pgbench sends it, and an undefined variable is a null.
func (s *statement) parameters(c *Client) [][]byte {
	all := make([][]byte, len(s.variables))
	for i, name := range s.variables {
		if v := c.variables[name]; v != nil && !v.isAbsent {
			all[i] = []byte(v.asText())
		}
	}
	return all
}
