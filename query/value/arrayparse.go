package value

import (
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// parseArray parses an array in text format, such as {1,"a b",NULL}, {{1,2},{3,4}} or [0:1]={1,2}.
func parseArray(text string, t Type, in Locale) (Value, error) {
	p := arrayParser{text: text, rest: text, of: t.ElementType(), in: in, items: ArrayBuilder{SourceBytes: len(text)}}
	bounds, err := p.bounds()
	if err == nil {
		err = p.level(0)
	}
	if p.skipBlanks(); err == nil && p.rest != "" {
		err = p.malformed("Junk after closing right brace.")
	}
	if err != nil {
		return Value{}, err
	}
	if p.items.Len() == 0 {
		return NewArray(nil), nil
	}
	dimensions := make([]Dimension, len(p.lengths))
	for i, n := range p.lengths {
		dimensions[i] = Dimension{1, n}
	}
	if bounds == nil {
		return p.items.Array(dimensions...), nil
	}
	for i := range dimensions {
		if len(bounds) != len(dimensions) || bounds[i].Length != dimensions[i].Length {
			return Value{}, p.malformed("Specified array dimensions do not match array contents.")
		}
	}
	return p.items.Array(bounds...), nil
}

// An arrayParser parses the text of an array.
type arrayParser struct {
	text, rest string
	of         Type
	in         Locale
	items      ArrayBuilder
	lengths    []int // by dimension
	depth      int   // number of dimensions, as the first element has shown; 0: there was none
}

func (p *arrayParser) malformed(detail string) error {
	return sqlstate.New(sqlstate.InvalidText, "malformed array literal: %q", p.text).With(detail, "")
}

func (p *arrayParser) skipBlanks() {
	for p.rest != "" && isArraySpace(p.rest[0]) {
		p.rest = p.rest[1:]
	}
}

// accept skips blanks, then consumes c if it comes next, and reports whether it did.
func (p *arrayParser) accept(c byte) bool {
	if p.skipBlanks(); p.rest == "" || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// bounds parses explicit bounds, such as [0:1]=. It returns nil if there are none.
func (p *arrayParser) bounds() (list []Dimension, err error) {
	for p.accept('[') {
		inside, rest, closed := strings.Cut(p.rest, "]")
		if !closed {
			return nil, p.malformed(`Missing "]" after array dimensions.`)
		}
		from, to, both := strings.Cut(inside, ":")
		if !both {
			from, to = "1", inside
		}
		lower, err1 := strconv.ParseInt(from, 10, 32)
		upper, err2 := strconv.ParseInt(to, 10, 32)
		switch {
		case err1 != nil || err2 != nil:
			return nil, p.malformed(`"[" must introduce explicitly-specified array dimensions.`)
		case upper < lower:
			return nil, sqlstate.New(sqlstate.ArraySubscriptError, "upper bound cannot be less than lower bound")
		case upper-lower >= MaxElements:
			return nil, errArrayTooLarge()
		case len(list) == MaxDimensions:
			return nil, errTooManyDimensions(len(list) + 1)
		}
		list, p.rest = append(list, Dimension{int(lower), int(upper-lower) + 1}), rest
	}
	if list != nil && !p.accept('=') {
		return nil, p.malformed(`Missing "=" after array dimensions.`)
	}
	return list, nil
}

func errArrayTooLarge() error {
	return sqlstate.New(sqlstate.ProgramLimit, "array size exceeds the maximum allowed (%d)", MaxElements)
}

func errTooManyDimensions(n int) error {
	return sqlstate.New(sqlstate.ProgramLimit, "number of array dimensions (%d) exceeds the maximum allowed (%d)", n, MaxDimensions)
}

// level parses an array in braces. outside is the number of arrays that enclose it.
func (p *arrayParser) level(outside int) error {
	if !p.accept('{') {
		return p.malformed(`Array value must start with "{" or dimension information.`)
	}
	if outside == MaxDimensions {
		return errTooManyDimensions(outside + 1)
	}
	n := 0
	for {
		p.skipBlanks()
		switch {
		case p.rest == "":
			return p.malformed("Unexpected end of input.")
		case p.rest[0] == '}' && n == 0:
			if outside > 0 {
				return p.malformed(`Unexpected "}" character.`)
			}
			p.rest = p.rest[1:]
			return nil
		case p.rest[0] == '{':
			if err := p.level(outside + 1); err != nil {
				return err
			}
		default:
			if p.depth == 0 {
				p.depth = outside + 1
			}
			if p.depth != outside+1 {
				return p.malformed("Multidimensional arrays must have sub-arrays with matching dimensions.")
			}
			if err := p.element(); err != nil {
				return err
			}
		}
		n++
		if p.accept('}') {
			return p.closeLevel(outside, n)
		}
		if !p.accept(',') {
			return p.malformed("Unexpected array element.")
		}
	}
}

// closeLevel records the length n of a parsed array at depth outside. It returns an error if that differs from others
// at this depth.
func (p *arrayParser) closeLevel(outside, n int) error {
	for len(p.lengths) <= outside {
		p.lengths = append(p.lengths, -1)
	}
	if p.lengths[outside] < 0 {
		p.lengths[outside] = n
	}
	if p.lengths[outside] != n || p.depth > 0 && outside >= p.depth {
		return p.malformed("Multidimensional arrays must have sub-arrays with matching dimensions.")
	}
	return nil
}

// element parses an element, which may be in quotes, and appends its value to p.items.
func (p *arrayParser) element() error {
	var text []byte
	solid := 0 // the length without blanks at the end
	quoted, escaped := p.rest[0] == '"', false
	if quoted {
		p.rest = p.rest[1:]
	}
	for {
		if p.rest == "" {
			return p.malformed("Unexpected end of input.")
		}
		c := p.rest[0]
		if quoted && c == '"' {
			p.rest, solid = p.rest[1:], len(text)
			break
		}
		if !quoted && (c == ',' || c == '}') {
			break
		}
		if !quoted && (c == '{' || c == '"') {
			return p.malformed("Unexpected array element.")
		}
		if c == '\\' {
			if len(p.rest) == 1 {
				return p.malformed("Unexpected end of input.")
			}
			escaped, p.rest = true, p.rest[1:]
			text = append(text, p.rest[0])
			solid = len(text)
		} else if text = append(text, c); !isArraySpace(c) {
			solid = len(text)
		}
		p.rest = p.rest[1:]
	}
	text = text[:solid]
	switch {
	case !quoted && len(text) == 0:
		return p.malformed(`Unexpected "` + p.rest[:1] + `" character.`)
	case !quoted && !escaped && strings.EqualFold(string(text), "null"):
		return p.items.Add(Value{})
	}
	v, err := ParsePart(string(text), p.of, p.in)
	if err != nil {
		return err
	}
	return p.items.Add(v)
}
