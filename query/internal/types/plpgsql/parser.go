package plpgsql

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Header is what the parser must know of a function besides its body. That of a DO block only has Void.
type Header struct {
	Name string
	// Parameters are the names of all parameters, also those for output. A name can be empty.
	Parameters []string
	// Predeclared are further variables, such as NEW in a trigger.
	Predeclared []string
	Set         bool // it returns a set
	Outputs     bool // it has parameters for output
	Void        bool // it returns no value
}

// A parser parses by recursive descent. After the first error it is at the end of the code, so all its loops end.
type parser struct {
	Header
	code   string
	tokens []token
	at     int // the next token
	of     *Function
	scope  *Scope
	depth  int
	err    error
	ctx    context.Context //nolint:containedctx // it lives for one call
}

// Declare returns a function with the variables of a header and no body. Functions in SQL have no more than that.
func Declare(h Header) *Function {
	p := &parser{Header: h, of: new(Function), scope: &Scope{name: h.Name}}
	for i, name := range h.Parameters {
		p.alias("$"+strconv.Itoa(i+1), p.declare(&Variable{Name: name}))
	}
	for _, name := range h.Predeclared {
		p.declare(&Variable{Name: name})
	}
	p.of.Scope = p.scope
	return p.of
}

// Parse parses the body of a function or a DO block.
func Parse(ctx context.Context, h Header, code string) (_ *Function, err error) {
	defer interrupt.Catch(&err)
	tokens, err := tokenize(code)
	if err != nil {
		return nil, err
	}
	p := &parser{Header: h, code: code, tokens: tokens, of: Declare(h), ctx: ctx}
	p.scope = p.of.Scope
	p.of.Found = p.declare(&Variable{Name: "found"})
	for p.accept("#") {
		p.option()
	}
	p.of.Body = p.block(p.label())
	if p.accept(";"); p.peek().kind != endToken {
		p.failHere()
	}
	return p.of, p.err
}

// option parses an option after its #. Only variable_conflict has an effect.
func (p *parser) option() {
	if !p.accept("variable_conflict") {
		p.expect("print_strict_params", "option")
		p.name()
		return
	}
	switch p.expect("error", "use_variable", "use_column") {
	case "use_variable":
		p.of.Conflict = parse.UseVariable
	case "use_column":
		p.of.Conflict = parse.UseColumn
	}
}

// declare adds a variable to the function and to the scope, and returns it.
func (p *parser) declare(v *Variable) *Variable {
	v.Index, p.of.Variables = len(p.of.Variables), append(p.of.Variables, v)
	p.alias(v.Name, v)
	return v
}

// alias adds a name of a variable to the scope.
func (p *parser) alias(name string, v *Variable) {
	p.scope = &Scope{outer: p.scope, name: name, variable: v}
}

// enter begins the scope of a block or a loop. The function that it returns ends it.
func (p *parser) enter(label string, isLoop bool) (leave func()) {
	outer := p.scope
	p.scope = &Scope{outer: outer, name: label, isLoop: isLoop}
	return func() { p.scope = outer }
}

// fail records an error with the current line, unless there is one, and skips the rest of the code.
func (p *parser) fail(code sqlstate.Code, format string, args ...any) {
	p.failWith(sqlstate.New(code, format, args...))
}

// failWith is fail for a given error.
func (p *parser) failWith(err *sqlstate.Error) {
	if p.err == nil {
		p.err = err.In("compilation of PL/pgSQL near line " + strconv.Itoa(p.line()))
	}
	p.at = len(p.tokens) - 1
}

// failHere records a syntax error at the next token.
func (p *parser) failHere() {
	if t := p.peek(); t.kind != endToken {
		p.fail(sqlstate.SyntaxError, "syntax error at or near %q", p.code[t.start:t.end])
	}
	p.fail(sqlstate.SyntaxError, "syntax error at end of input")
}

// line returns the line of the next token, from 1.
func (p *parser) line() int { return 1 + strings.Count(p.code[:p.peek().start], "\n") }

func (p *parser) peek() token { return p.tokens[p.at] }

// ahead returns the token that follows the next one by n.
func (p *parser) ahead(n int) token { return p.tokens[min(p.at+n, len(p.tokens)-1)] }

// next consumes a token and returns it. It stays at the end.
func (p *parser) next() token {
	interrupt.Check(p.ctx)
	t := p.peek()
	p.at = min(p.at+1, len(p.tokens)-1)
	return t
}

// accept consumes the next token if it is one of some keywords or symbols, and reports whether it was.
//
//go:noinline // a copy for each of its many calls slows the build
func (p *parser) accept(texts ...string) bool {
	is := p.peek().is(texts...)
	if is {
		p.at++
	}
	return is
}

// expect consumes the next token and returns its text. It fails unless that is one of some keywords or symbols.
func (p *parser) expect(texts ...string) string {
	if !p.peek().is(texts...) {
		p.failHere()
	}
	return p.next().text
}

// name consumes a name.
func (p *parser) name() string {
	if !p.peek().isName() {
		p.failHere()
	}
	return p.next().text
}

// qualifiedName consumes names that are separated by dots.
func (p *parser) qualifiedName() []string {
	names := []string{p.name()}
	for p.accept(".") {
		names = append(names, p.name())
	}
	return names
}

// literal consumes a string literal, which can continue on further lines, and returns its value.
func (p *parser) literal() string {
	from := p.at
	for p.peek().kind == stringToken {
		p.next()
	}
	list, err := parse.Parse("select " + p.text(from, p.at))
	if err != nil || p.at == from {
		p.at = from
		p.failHere()
		return ""
	}
	return list[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val.GetAConst().GetSval().GetSval()
}

// text returns the code of the tokens from one to before another.
func (p *parser) text(from, to int) string {
	if to <= from {
		return ""
	}
	return p.code[p.tokens[from].start:p.tokens[to-1].end]
}

// textUntil consumes the tokens before the first of some keywords or symbols outside of parentheses and of CASE, and returns their
// code. It fails if there are none, or if the statement ends before.
func (p *parser) textUntil(ends ...string) string {
	from := p.at
	for depth := 0; depth > 0 || !p.peek().is(ends...); p.next() {
		switch t := p.peek(); {
		case t.kind == endToken || t.is(";"):
			p.failHere()
			return ""
		case p.at > from && p.tokens[p.at-1].is(".", "as"): // a keyword as a name
			if t.is("(") {
				depth++
			}
		case t.is("(", "[", "case"):
			depth++
		case t.is(")", "]", "end"):
			depth--
		}
	}
	if p.at == from {
		p.fail(sqlstate.SyntaxError, "missing expression at or near %q", p.peek().text)
	}
	return p.text(from, p.at)
}

// expr consumes an expression that ends before one of some keywords or symbols.
func (p *parser) expr(ends ...string) *Expr { return p.checked("select " + p.textUntil(ends...)) }

// exprs consumes expressions that are separated by commas, and end before one of some keywords or symbols.
func (p *parser) exprs(ends ...string) (list []*Expr) {
	for ok := true; ok; ok = p.accept(",") {
		list = append(list, p.expr(append(slices.Clip(ends), ",")...))
	}
	return list
}

// checked checks the syntax of an SQL statement, and returns it with the current scope.
func (p *parser) checked(sql string) *Expr {
	if p.err == nil {
		bare, _, err := parse.CutShardClause(sql)
		if err == nil {
			_, err = parse.Parse(bare)
		}
		if err != nil {
			p.fail(sqlstate.Of(err), "%s", sqlstate.MessageOf(err))
		}
	}
	return &Expr{SQL: sql, Scope: p.scope}
}

// mayHaveFields stands in for the type of a variable, which the parser does not know.
func mayHaveFields(*Variable) bool { return true }

// target consumes the name of a variable or of a field that is assigned to.
func (p *parser) target() Target {
	names := p.qualifiedName()
	v, fields := p.scope.Lookup(names, mayHaveFields)
	switch {
	case v == nil:
		p.fail(sqlstate.SyntaxError, "%q is not a known variable", strings.Join(names, "."))
	case v.Constant:
		p.fail(errorInAssignment, "variable %q is declared CONSTANT", v.Name)
	case len(fields) > 1:
		p.fail(sqlstate.FeatureNotSupported, "an assignment to a field of a field is not supported")
	}
	return Target{v, strings.Join(fields, "")}
}

// targets consumes targets that are separated by commas.
func (p *parser) targets() (list []Target) {
	for ok := true; ok; ok = p.accept(",") {
		list = append(list, p.target())
	}
	return list
}

const errorInAssignment sqlstate.Code = "22005"
