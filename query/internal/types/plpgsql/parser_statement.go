package plpgsql

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// statements parses statements up to the keyword that ends or continues the statement around them.
func (p *parser) statements() (list []Statement) {
	if p.depth++; p.depth > nesting.Block.Levels {
		p.failWith(nesting.Block.Exceeded())
	}
	for p.peek().kind != endToken && (!p.peek().is("end", "else", "elsif", "elseif", "when", "exception") || p.isAssignment()) {
		if s := p.statement(); s != nil {
			list = append(list, s)
		}
		p.expect(";")
	}
	p.depth--
	return list
}

// isAssignment reports whether the next statement is an assignment. Variables can have the names of many keywords.
func (p *parser) isAssignment() bool {
	return p.peek().isName() && (p.ahead(1).is(":=", "=", "[") || p.ahead(1).is(".") && p.ahead(2).isName())
}

// statement parses a statement to before its semicolon. It returns nil for NULL.
func (p *parser) statement() Statement {
	if p.isAssignment() {
		return p.assignment()
	}
	if label := p.label(); p.peek().is("declare", "begin") {
		return p.block(label)
	} else if label != "" || p.peek().is("loop", "while", "for", "foreach") {
		return p.loop(label)
	}
	switch t := p.peek(); {
	case p.accept("null"):
		return nil
	case p.accept("if"):
		return p.ifStatement()
	case p.accept("case"):
		return p.caseStatement()
	case p.accept("exit", "continue"):
		return p.exit(t.text)
	case p.accept("return"):
		return p.returnStatement()
	case p.accept("raise"):
		return p.raise()
	case p.accept("assert"):
		s := &Assert{Condition: p.expr(",", ";")}
		if p.accept(",") {
			s.Message = p.expr(";")
		}
		return s
	case p.accept("perform"):
		return &SQL{Query: Query{Expr: p.expr(";")}, Perform: true}
	case p.accept("execute"):
		return p.execute()
	case p.accept("get"):
		return p.diagnostics()
	case p.accept("open"):
		return p.open()
	case p.accept("fetch", "move"):
		return p.fetch(t.text)
	case p.accept("close"):
		return &Close{p.cursor()}
	case p.accept("commit", "rollback"):
		s := &EndTransaction{Commits: t.is("commit")}
		if p.accept("and") {
			s.Chains = !p.accept("no")
			p.expect("chain")
		}
		return s
	}
	return p.sql()
}

// assignment parses an assignment.
func (p *parser) assignment() *Assign {
	from := p.at
	s := &Assign{Target: p.target(), Subscripted: p.peek().is("[")}
	text := "select "
	if s.Subscripted {
		p.textUntil(":=", "=")
		text += p.text(from, p.at) + ", "
	}
	p.expect(":=", "=")
	s.Value = p.checked(text + p.textUntil(";"))
	return s
}

// exit parses EXIT or CONTINUE after the keyword.
func (p *parser) exit(keyword string) *Exit {
	s := &Exit{Continue: keyword == "continue"}
	if !p.peek().is("when", ";") {
		s.Label = p.name()
	}
	switch of := p.scope.labeled(s.Label); {
	case of == nil && s.Label == "":
		p.fail(sqlstate.SyntaxError, "%s cannot be used outside a loop", strings.ToUpper(keyword))
	case of == nil:
		p.fail(sqlstate.SyntaxError, "there is no label %q attached to any block or loop enclosing this statement", s.Label)
	case s.Continue && !of.isLoop:
		p.fail(sqlstate.SyntaxError, "block label %q cannot be used in CONTINUE", s.Label)
	}
	if p.accept("when") {
		s.When = p.expr(";")
	}
	return s
}

// returnStatement parses RETURN, RETURN NEXT or RETURN QUERY after RETURN.
func (p *parser) returnStatement() Statement {
	name := "RETURN"
	// A function that returns a set cannot return a variable, so there these words are always keywords.
	if t := p.peek(); t.is("next", "query") && (p.Set || p.scope.Variable(t.text) == nil) {
		if name += " " + strings.ToUpper(p.next().text); !p.Set {
			p.fail(sqlstate.DatatypeMismatch, "cannot use %s in a non-SETOF function", name)
		}
	}
	if name == "RETURN QUERY" {
		return &ReturnQuery{p.query(";")}
	}
	s, kind := &Return{Next: name == "RETURN NEXT"}, ""
	switch {
	case p.Set && !s.Next:
		kind = "returning set"
	case p.Outputs:
		kind = "with OUT parameters"
	case p.Void && !s.Next:
		kind = "returning void"
	default:
		s.Value = p.expr(";")
	}
	if !p.peek().is(";") {
		p.fail(sqlstate.DatatypeMismatch, "%s cannot have a parameter in function %s", name, kind)
	}
	return s
}

// raise parses RAISE after its keyword.
func (p *parser) raise() *Raise {
	if p.peek().is(";") {
		return new(Raise)
	}
	s := &Raise{Level: "exception"}
	if p.peek().is("debug", "log", "info", "notice", "warning", "exception") {
		s.Level = p.next().text
	}
	if p.peek().kind == stringToken {
		format := p.literal()
		if s.Format = &format; p.accept(",") {
			s.Arguments = p.exprs(";", "using")
		}
		if n := strings.Count(strings.ReplaceAll(format, "%%", ""), "%"); n > len(s.Arguments) {
			p.fail(sqlstate.SyntaxError, "too few parameters specified for RAISE")
		} else if n < len(s.Arguments) {
			p.fail(sqlstate.SyntaxError, "too many parameters specified for RAISE")
		}
	} else if !p.peek().is("using") {
		s.Condition = p.condition()
	}
	for ok := p.accept("using"); ok; ok = p.accept(",") {
		name := p.expect("errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema")
		p.expect("=", ":=")
		s.Options = append(s.Options, Option{name, p.expr(",", ";")})
	}
	return s
}

// execute parses EXECUTE after its keyword. INTO and USING can have either order.
func (p *parser) execute() *SQL {
	s := &SQL{Query: Query{Expr: p.expr(";", "into", "using"), Dynamic: true}}
	for {
		switch {
		case s.Into == nil && p.accept("into"):
			p.into(s)
		case s.Query.Using == nil && p.accept("using"):
			s.Query.Using = p.exprs(";", "into")
		default:
			return s
		}
	}
}

// into parses the INTO clause of s after its keyword.
func (p *parser) into(s *SQL) {
	s.Strict = p.accept("strict")
	s.Into = p.targets()
}

// The items of GET DIAGNOSTICS and of GET STACKED DIAGNOSTICS.
var (
	currentItems = []string{"row_count", "pg_context"}
	stackedItems = []string{
		"returned_sqlstate", "message_text", "pg_exception_detail", "pg_exception_hint", "pg_exception_context",
		"column_name", "constraint_name", "pg_datatype_name", "table_name", "schema_name",
	}
)

// diagnostics parses GET DIAGNOSTICS after GET.
func (p *parser) diagnostics() *Diagnostics {
	s, allowed, area := new(Diagnostics), currentItems, "CURRENT"
	if !p.accept("current") && p.accept("stacked") {
		s.Stacked, allowed, area = true, stackedItems, "STACKED"
	}
	p.expect("diagnostics")
	for ok := true; ok; ok = p.accept(",") {
		target := p.target()
		p.expect("=", ":=")
		name := p.expect(slices.Concat(currentItems, stackedItems)...)
		if !slices.Contains(allowed, name) {
			p.fail(sqlstate.SyntaxError, "diagnostics item %s is not allowed in GET %s DIAGNOSTICS", strings.ToUpper(name), area)
		}
		s.Items = append(s.Items, Item{target, name})
	}
	return s
}

// sql parses an SQL statement, and cuts its INTO clause out.
func (p *parser) sql() *SQL {
	s, from, before := new(SQL), p.at, ""
	isCall := p.peek().is("call") // its output arguments take its result
	for p.peek().kind != endToken && !p.peek().is(";") {
		if t := p.next(); t.is("insert", "merge", ".", "as") {
			p.accept("into") // of the statement, or a name
		} else if t.is("into") && !isCall {
			if s.Into != nil {
				p.fail(sqlstate.SyntaxError, "INTO specified more than once")
			}
			before = p.text(from, p.at-1) + " "
			p.into(s)
			from = p.at
		}
	}
	text := before + p.text(from, p.at)
	if text == "" {
		p.failHere()
	}
	s.Query.Expr = p.checked(text)
	return s
}

// unsupported skips the rest of a statement, and returns one that fails with a name.
func (p *parser) unsupported(name string) *Unsupported {
	s := &Unsupported{name, p.line()}
	p.textUntil(";")
	return s
}
