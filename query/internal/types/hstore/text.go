package hstore

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const spaces = " \t\n\r\f"

// Parse reads the text form. A syntax error has the code XX000, as in PostgreSQL 15.
func Parse(text string) (Map, error) {
	p := parser{text: text, rest: text}
	var pairs []Pair
	p.skipSpaces()
	for p.rest != "" {
		key, _, ok := p.readString('=')
		if !ok || !p.accept('=') || !p.accept('>') {
			return "", p.syntaxError()
		}
		p.skipSpaces()
		value, quoted, ok := p.readString(',')
		if !ok || (p.rest != "" && !p.accept(',')) {
			return "", p.syntaxError()
		}
		pairs = append(pairs, Pair{Key: key, Value: value, IsNull: !quoted && strings.EqualFold(value, "null")})
		p.skipSpaces()
	}
	return New(pairs), nil
}

type parser struct{ text, rest string }

func (p *parser) skipSpaces() { p.rest = strings.TrimLeft(p.rest, spaces) }

func (p *parser) accept(c byte) bool {
	if p.rest == "" || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// readString reads a key or a value, and the spaces after it.
func (p *parser) readString(delimiter byte) (s string, quoted, ok bool) {
	var b []byte
	stops := spaces + string(delimiter)
	quoted = p.accept('"')
	if quoted {
		stops = `"`
	} else if p.accept(',') {
		b = append(b, ',') // PostgreSQL takes a leading comma literally, even in a value.
	}
	for p.rest != "" && strings.IndexByte(stops, p.rest[0]) < 0 {
		if p.accept('\\') && p.rest == "" {
			return "", quoted, false
		}
		b = append(b, p.rest[0])
		p.rest = p.rest[1:]
	}
	ok = len(b) > 0
	if quoted {
		ok = p.accept('"')
	}
	p.skipSpaces()
	return string(b), quoted, ok
}

func (p *parser) syntaxError() error {
	if p.rest == "" {
		return sqlstate.New(sqlstate.InternalError, "Unexpected end of string")
	}
	r, _ := utf8.DecodeRuneInString(p.rest)
	return sqlstate.New(sqlstate.InternalError, `Syntax error near "%c" at position %d`, r, len(p.text)-len(p.rest))
}

// Append appends the text form to b.
func (m Map) Append(b []byte) []byte {
	for i, p := range m.Pairs() {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(appendQuoted(b, p.Key), "=>"...)
		if p.IsNull {
			b = append(b, "NULL"...)
		} else {
			b = appendQuoted(b, p.Value)
		}
	}
	return b
}

func appendQuoted(b []byte, s string) []byte {
	b = append(b, '"')
	for _, c := range []byte(s) {
		if c == '"' || c == '\\' {
			b = append(b, '\\')
		}
		b = append(b, c)
	}
	return append(b, '"')
}
