package plpgsql

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// IsCursor reports whether a variable is declared as a cursor.
func (v *Variable) IsCursor() bool { return v.Query != nil || strings.EqualFold(v.Type, "refcursor") }

// boundCursor parses the declaration of a cursor with a query, after its name.
func (p *parser) boundCursor(v *Variable) {
	if p.accept("no") || p.peek().is("scroll") {
		p.expect("scroll")
	}
	p.expect("cursor")
	defer p.enter(v.Name, false)()
	if p.accept("(") {
		for ok := true; ok; ok = p.accept(",") {
			param := &Variable{Name: p.name()}
			p.variableType(param, ",", ")")
			v.Parameters = append(v.Parameters, p.declare(param))
		}
		p.expect(")")
	}
	p.expect("for", "is")
	v.Query = p.checked(p.textUntil(";"))
}

// cursor consumes the name of a cursor.
func (p *parser) cursor() *Variable {
	v := p.target().Variable
	if p.err == nil && !v.IsCursor() && v.Type != "" { // the interpreter checks the type of a parameter
		p.fail(sqlstate.DatatypeMismatch, "variable %q must be of type cursor or refcursor", v.Name)
	}
	return cmp.Or(v, new(Variable))
}

// open parses OPEN after its keyword.
func (p *parser) open() *Open {
	s := &Open{Cursor: p.cursor()}
	if s.Cursor.Query != nil {
		p.cursorArguments(s)
		return s
	}
	if p.accept("no") || p.peek().is("scroll") {
		p.expect("scroll")
	}
	p.expect("for")
	s.Query = p.query(";")
	return s
}

// cursorArguments parses the arguments of a bound cursor, by position or by name, and completes s.
func (p *parser) cursorArguments(s *Open) {
	params := s.Cursor.Parameters
	s.Query.Expr, s.Arguments = s.Cursor.Query, make([]*Expr, len(params))
	for i := range params {
		if i == 0 {
			p.expect("(")
		} else {
			p.expect(",")
		}
		at := i
		if p.ahead(1).is(":=") {
			name := p.name()
			at = slices.IndexFunc(params, func(v *Variable) bool { return v.Name == name })
			p.next()
		}
		if at < 0 || s.Arguments[at] != nil {
			p.fail(sqlstate.SyntaxError, "cursor %q has no such parameter, or its value is specified more than once", s.Cursor.Name)
			return
		}
		s.Arguments[at] = p.expr(",", ")")
	}
	if len(params) > 0 {
		p.expect(")")
	}
}

// fetch parses FETCH or MOVE after the keyword.
func (p *parser) fetch(keyword string) Statement {
	if p.accept("next", "forward"); !p.accept("from", "in") && !p.ahead(1).is("into", ";") {
		return p.unsupported(strings.ToUpper(keyword) + " of other than the next row")
	}
	s := &Fetch{Cursor: p.cursor()}
	if keyword == "fetch" {
		p.expect("into")
		s.Into = p.targets()
	}
	return s
}

// forCursor parses FOR over a cursor after its keyword.
func (p *parser) forCursor(label string) *ForCursor {
	s := &ForCursor{Row: &Variable{Name: p.name(), Type: "record"}}
	p.expect("in")
	if s.Open.Cursor = p.cursor(); s.Open.Cursor.Query == nil {
		p.fail(sqlstate.SyntaxError, "cursor FOR loop must use a bound cursor variable")
	}
	p.cursorArguments(&s.Open)
	p.declare(s.Row)
	s.Loop = p.loopBody(label)
	return s
}
