package plpgsql

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// label consumes <<label>>, and returns "" if there is none.
func (p *parser) label() (name string) {
	if p.accept("<<") {
		name = p.name()
		p.expect(">>")
	}
	return name
}

// endLabel consumes the label after the END of a block or a loop, if there is one. It must be the label at the start.
func (p *parser) endLabel(label string) {
	if !p.peek().isName() {
		return
	}
	if name := p.name(); label == "" {
		p.fail(sqlstate.SyntaxError, "end label %q specified for unlabeled block", name)
	} else if name != label {
		p.fail(sqlstate.SyntaxError, "end label %q differs from block's label %q", name, label)
	}
}

// block parses a block from DECLARE or BEGIN to before its semicolon.
func (p *parser) block(label string) *Block {
	defer p.enter(label, false)()
	b := &Block{Label: label}
	if p.accept("declare") {
		for p.err == nil && !p.peek().is("begin") {
			if !p.accept("declare") {
				p.declaration(b)
			}
		}
	}
	p.expect("begin")
	b.Body = p.statements()
	if p.accept("exception") {
		b.State, b.Message = p.declare(&Variable{Name: "sqlstate", Constant: true}), p.declare(&Variable{Name: "sqlerrm", Constant: true})
		for p.expect("when"); p.err == nil; p.next() {
			if b.Handlers = append(b.Handlers, p.handler()); !p.peek().is("when") {
				break
			}
		}
	}
	p.expect("end")
	p.endLabel(label)
	return b
}

// declaration parses a declaration, and adds it to the scope and to a block.
func (p *parser) declaration(b *Block) {
	v := &Variable{Name: p.name()}
	if p.scope.blockDeclares(v.Name) {
		p.fail(sqlstate.SyntaxError, "duplicate declaration at or near %q", v.Name)
	}
	switch {
	case p.accept("alias"):
		p.expect("for")
		names := p.qualifiedName()
		if of, fields := p.scope.Lookup(names, mayHaveFields); of == nil || len(fields) > 0 {
			p.fail(sqlstate.UndefinedObject, "variable %q does not exist", strings.Join(names, "."))
		} else {
			p.alias(v.Name, of)
		}
		p.expect(";")
		return
	case p.peek().is("cursor", "scroll", "no"):
		p.boundCursor(v)
	default:
		v.Constant = p.accept("constant")
		p.variableType(v, ";", ":=", "=", "default", "not", "collate")
		p.variableOptions(v)
	}
	p.expect(";")
	b.Variables = append(b.Variables, p.declare(v))
}

// variableType parses the type of a variable, which ends before one of some keywords or symbols.
func (p *parser) variableType(v *Variable, ends ...string) {
	from := p.at
	names := p.qualifiedName()
	if !p.accept("%") {
		p.at = min(from, p.at)
		if p.err == nil {
			v.Type = p.textUntil(ends...)
			p.checked("select null::" + v.Type)
		}
		return
	}
	name := p.text(from, p.at-1)
	suffix := p.expect("type", "rowtype")
	if like, fields := p.scope.Lookup(names, mayHaveFields); suffix == "type" && like != nil && len(fields) < 2 {
		v.Like, v.LikeField = like, strings.Join(fields, "")
	} else {
		v.Type = name + "%" + suffix
	}
}

// variableOptions parses what follows the type of a variable.
func (p *parser) variableOptions(v *Variable) {
	if p.accept("collate") {
		names := p.qualifiedName()
		if v.Collation = names[len(names)-1]; !slices.Contains([]string{"C", "POSIX", "default", "ucs_basic"}, v.Collation) { // all texts are ordered by bytes
			p.fail(sqlstate.FeatureNotSupported, "collation %q is not supported", v.Collation)
		}
	}
	if v.NotNull = p.accept("not"); v.NotNull {
		p.expect("null")
	}
	if p.accept(":=", "=", "default") {
		v.Default = p.expr(";")
	} else if v.NotNull {
		p.fail(sqlstate.NullNotAllowed, "variable %q must have a default value, since it's declared NOT NULL", v.Name)
	}
}

// handler parses a handler after its WHEN.
func (p *parser) handler() (h Handler) {
	for ok := true; ok; ok = p.accept("or") {
		if p.accept("others") {
			h.Conditions = append(h.Conditions, "others")
		} else {
			h.Conditions = append(h.Conditions, p.condition())
		}
	}
	p.expect("then")
	h.Body = p.statements()
	return h
}

// condition parses the name of an error, or SQLSTATE with a code.
func (p *parser) condition() string {
	if p.accept("sqlstate") {
		code := p.literal()
		if len(code) != 5 || strings.Trim(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
			p.fail(sqlstate.SyntaxError, "invalid SQLSTATE code %q", code)
		}
		return code
	}
	name := p.name()
	if ConditionCodes(name) == nil {
		p.fail(sqlstate.UndefinedObject, "unrecognized exception condition %q", name)
	}
	return name
}

// ifStatement parses IF after its keyword.
func (p *parser) ifStatement() *Choice {
	c := new(Choice)
	for ok := true; ok; ok = p.accept("elsif", "elseif") {
		condition := p.expr("then")
		p.expect("then")
		c.Branches = append(c.Branches, Branch{condition, p.statements()})
	}
	p.endChoice(c, "if")
	return c
}

// caseStatement parses CASE after its keyword.
func (p *parser) caseStatement() *Choice {
	c := &Choice{MustMatch: true}
	if !p.peek().is("when") {
		c.Operand, c.Subject = p.expr("when"), p.declare(&Variable{Name: "case operand " + strconv.Itoa(len(p.of.Variables))})
	}
	p.expect("when")
	for ok := true; ok; ok = p.accept("when") {
		text := p.textUntil("then")
		if c.Subject != nil {
			text = `"` + c.Subject.Name + `" in (` + text + ")"
		}
		p.expect("then")
		c.Branches = append(c.Branches, Branch{p.checked("select " + text), p.statements()})
	}
	p.endChoice(c, "case")
	return c
}

// endChoice parses the ELSE of IF or CASE, if there is one, and the END with the statement's keyword.
func (p *parser) endChoice(c *Choice, keyword string) {
	if p.accept("else") {
		c.Branches = append(c.Branches, Branch{Body: p.statements()})
	}
	p.expect("end")
	p.expect(keyword)
}

// loop parses a loop of any kind to before its semicolon.
func (p *parser) loop(label string) Statement {
	defer p.enter(label, true)()
	switch p.expect("loop", "while", "for", "foreach") {
	case "loop":
		p.at--
		l := p.loopBody(label)
		return &l
	case "while":
		while := p.expr("loop")
		l := p.loopBody(label)
		l.While = while
		return &l
	case "foreach":
		s := &ForEach{Targets: p.targets()}
		if p.accept("slice") {
			var err error
			if s.Slice, err = strconv.Atoi(p.peek().text); err != nil {
				p.failHere()
			}
			p.next()
		}
		p.expect("in")
		p.expect("array")
		s.Array = p.expr("loop")
		s.Loop = p.loopBody(label)
		return s
	}
	return p.forLoop(label)
}

// loopBody parses from LOOP to END LOOP.
func (p *parser) loopBody(label string) Loop {
	p.expect("loop")
	l := Loop{Label: label, Body: p.statements()}
	p.expect("end")
	p.expect("loop")
	p.endLabel(label)
	return l
}

// forLoop parses FOR after its keyword.
func (p *parser) forLoop(label string) Statement {
	from := p.at
	p.textUntil("loop", "..")
	isRange := p.peek().is("..")
	if p.err != nil {
		return nil
	}
	if p.at = from; isRange {
		return p.forRange(label)
	}
	if c := p.scope.Variable(p.ahead(2).text); p.ahead(1).is("in") && c != nil && c.IsCursor() {
		return p.forCursor(label)
	}
	s := &ForRows{Targets: p.targets()}
	p.expect("in")
	s.Query = p.query("loop")
	s.Loop = p.loopBody(label)
	return s
}

// forRange parses FOR over integers after its keyword. The variable is only visible in the body.
func (p *parser) forRange(label string) *ForRange {
	s := &ForRange{Variable: &Variable{Name: p.name()}}
	p.expect("in")
	s.Reverse = p.accept("reverse")
	s.From = p.expr("..")
	p.expect("..")
	if s.To = p.expr("loop", "by"); p.accept("by") {
		s.Step = p.expr("loop")
	}
	p.declare(s.Variable)
	s.Loop = p.loopBody(label)
	return s
}

// query parses a statement, or EXECUTE with USING, that ends before a keyword or a symbol.
func (p *parser) query(end string) Query {
	if !p.accept("execute") {
		return Query{Expr: p.checked(p.textUntil(end))}
	}
	q := Query{Expr: p.expr(end, "using"), Dynamic: true}
	if p.accept("using") {
		q.Using = p.exprs(end)
	}
	return q
}
