package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/regex"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Path is a parsed path expression.
type Path struct {
	strict bool // missing members and elements are errors
	root   *expr
}

// An expr is an expression with the accessors after it.
type expr struct {
	op          string // see the parser
	left, right *expr
	value       jsonb.Doc // of a literal
	name        string    // of a variable, or the pattern of like_regex
	flags       string    // of like_regex
	match       *regex.Regex
	steps       []step
}

// isPredicate reports whether the expression is a condition.
func (e *expr) isPredicate() bool {
	switch e.op {
	case "&&", "||", "!", "==", "!=", "<", "<=", ">", ">=", "exists", "is unknown", "starts with", "like_regex":
		return len(e.steps) == 0
	}
	return false
}

// A step is an accessor, a filter or a method.
type step struct {
	op          string // ".", ".*", "**", "[]", "[*]", "?" or the name of a method
	key         string // of a member, or the template of datetime
	from        int    // levels of **; -1 is the last one
	to          int
	indexes     [][2]*expr // the second one is nil without "to"
	filter      *expr
	hasTemplate bool
}

type parser struct {
	text     string
	rest     []token
	depth    int
	inFilter int
	inIndex  int
	digits   int // of all numbers so far: an exponent expands to up to 131,072
	poller   *interrupt.Poller
}

// Parse parses a path expression.
func Parse(poller *interrupt.Poller, text string) (*Path, error) {
	list, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type jsonpath: %q", text)
	}
	p := &parser{text: text, rest: list, poller: poller}
	path := &Path{strict: p.acceptWord("strict")}
	if !path.strict {
		p.acceptWord("lax")
	}
	if path.root, err = p.parseOr(); err == nil && len(p.rest) > 0 {
		err = p.unexpected()
	}
	if err == nil && path.root.deeperThan(nesting.JSONPath.Levels) {
		err = nesting.JSONPath.Exceeded()
	}
	return path, err
}

// deeperThan reports whether the tree has more than some levels. The parser's own depth does not tell, because it reads a chain
// of operators in a loop.
func (e *expr) deeperThan(levels int) bool {
	if e == nil {
		return false
	}
	if levels--; levels < 0 || e.left.deeperThan(levels) || e.right.deeperThan(levels) {
		return true
	}
	return slices.ContainsFunc(e.steps, func(s step) bool {
		return s.filter.deeperThan(levels) ||
			slices.ContainsFunc(s.indexes, func(pair [2]*expr) bool { return pair[0].deeperThan(levels) || pair[1].deeperThan(levels) })
	})
}

// nested calls parse one level deeper. Each cycle of the grammar passes through it.
func (p *parser) nested(parse func() (*expr, error)) (*expr, error) {
	p.poller.Spend(nodeSteps)
	if err := nesting.JSONPath.Check(p.depth + 1); err != nil {
		return nil, err
	}
	p.depth++
	e, err := parse()
	p.depth--
	return e, err
}

// peek returns the next token without consuming it, or an empty token at the end of the input.
func (p *parser) peek() token {
	if len(p.rest) == 0 {
		return token{at: len(p.text)}
	}
	return p.rest[0]
}

func (p *parser) unexpected() error { return syntaxError(p.text, p.peek()) }

// accept consumes the operator o if it comes next, and reports whether it did.
func (p *parser) accept(o string) bool {
	if t := p.peek(); t.kind != operator || t.text != o {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// acceptWord consumes the next token if it is the keyword w, and reports whether it was.
func (p *parser) acceptWord(w string) bool {
	if t := p.peek(); t.kind != word || !strings.EqualFold(t.text, w) {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// expect consumes the operator o, or returns a syntax error.
func (p *parser) expect(o string) error {
	if !p.accept(o) {
		return p.unexpected()
	}
	return nil
}

// binary parses operands with operators that associate to the left.
func (p *parser) binary(operand func() (*expr, error), operators ...string) (*expr, error) {
	left, err := operand()
	for err == nil {
		o := ""
		for _, name := range operators {
			if p.accept(name) {
				o = name
				break
			}
		}
		if o == "" {
			break
		}
		e := &expr{op: o, left: left}
		if e.right, err = operand(); err == nil {
			err = p.checkOperands(e)
		}
		left = e
	}
	return left, err
}

// checkOperands returns a syntax error unless the operands of && and || are conditions, and those of other operators are not.
func (p *parser) checkOperands(e *expr) error {
	logical := e.op == "&&" || e.op == "||"
	if e.left.isPredicate() != logical || e.right != nil && e.right.isPredicate() != logical {
		return p.unexpected()
	}
	return nil
}

func (p *parser) parseOr() (*expr, error) { return p.binary(p.parseAnd, "||") }

func (p *parser) parseAnd() (*expr, error) { return p.binary(p.parseNot, "&&") }

// parseNot parses a predicate after "!", or else a comparison.
func (p *parser) parseNot() (*expr, error) {
	if p.accept("!") {
		of, err := p.nested(p.parseNot)
		if err == nil && !of.isPredicate() {
			err = p.unexpected()
		}
		return &expr{op: "!", left: of}, err
	}
	return p.parseComparison()
}

// parseComparison parses a sum, and an optional comparison, "is unknown", "starts with" or "like_regex" after it.
func (p *parser) parseComparison() (*expr, error) {
	left, err := p.parseSum()
	if err != nil {
		return nil, err
	}
	t := p.peek()
	switch {
	case t.kind == operator && strings.Contains(" == != <> < <= > >= ", " "+t.text+" "):
		p.rest = p.rest[1:]
		e := &expr{op: t.text, left: left}
		if e.op == "<>" {
			e.op = "!="
		}
		if e.right, err = p.parseSum(); err == nil {
			err = p.checkOperands(e)
		}
		return e, err
	case left.isPredicate() && p.acceptWord("is"):
		if !p.acceptWord("unknown") {
			return nil, p.unexpected()
		}
		return &expr{op: "is unknown", left: left}, nil
	case !left.isPredicate() && p.acceptWord("starts"):
		if !p.acceptWord("with") || p.peek().kind != quoted && p.peek().kind != variable {
			return nil, p.unexpected()
		}
		e := &expr{op: "starts with", left: left}
		e.right, err = p.parsePrimary()
		return e, err
	case !left.isPredicate() && p.acceptWord("like_regex"):
		return p.likeRegex(left)
	}
	return left, nil
}

// likeRegex parses the pattern and the flags of like_regex.
func (p *parser) likeRegex(of *expr) (*expr, error) {
	pattern := p.peek()
	if pattern.kind != quoted {
		return nil, p.unexpected()
	}
	p.rest = p.rest[1:]
	e := &expr{op: "like_regex", left: of, name: pattern.text}
	if p.acceptWord("flag") {
		t := p.peek()
		if t.kind != quoted {
			return nil, p.unexpected()
		}
		p.rest, e.flags = p.rest[1:], t.text
	}
	if rest := strings.Trim(e.flags, regexFlags); rest != "" {
		return nil, sqlstate.New(sqlstate.SyntaxError, "invalid input syntax for type jsonpath").With("Unrecognized flag character \""+string([]rune(rest)[0])+"\" in LIKE_REGEX predicate.", "")
	}
	has := func(flag string) bool { return strings.Contains(e.flags, flag) }
	if has("x") && !has("q") {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, `XQuery "x" flag (expanded regular expressions) is not implemented`)
	}
	p.poller.Spend(nodeSteps * len(e.name))
	var err error
	e.match, err = regex.Compile(e.name, regex.Flags{Insensitive: has("i"), DotStops: !has("s"), Anchors: has("m"), Literal: has("q")})
	return e, err
}

// regexFlags are the flags of like_regex, in the order in which they are written.
const regexFlags = "ismxq"

// flagsAmong returns those of some flags that a like_regex has.
func (e *expr) flagsAmong(flags string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(e.flags, r) {
			return r
		}
		return -1
	}, flags)
}

func (p *parser) parseSum() (*expr, error) { return p.binary(p.parseProduct, "+", "-") }

func (p *parser) parseProduct() (*expr, error) { return p.binary(p.parseUnary, "*", "/", "%") }

// parseUnary parses a path with any number of signs before it.
func (p *parser) parseUnary() (*expr, error) {
	for _, o := range []string{"+", "-"} {
		if p.accept(o) {
			of, err := p.nested(p.parseUnary)
			return &expr{op: "unary " + o, left: of}, err
		}
	}
	return p.nested(p.path)
}

// path parses a primary with its accessors.
func (p *parser) path() (*expr, error) {
	e, err := p.parsePrimary()
	for err == nil {
		var s *step
		if s, err = p.step(); s == nil {
			break
		}
		if e.isPredicate() {
			e = &expr{op: "()", left: e}
		}
		e.steps = append(e.steps, *s)
	}
	return e, err
}

func literalExpr(n jsonb.Node) (*expr, error) {
	d, err := n.Encode()
	return &expr{op: "literal", value: d}, err
}

// parsePrimary parses a literal, a variable, $, @, last, exists(...) or an expression in parentheses.
func (p *parser) parsePrimary() (*expr, error) {
	t := p.peek()
	if len(p.rest) > 0 {
		p.rest = p.rest[1:]
	}
	switch {
	case t.kind == quoted:
		return literalExpr(jsonb.StringOf(t.text))
	case t.kind == number:
		text := t.text
		if strings.HasPrefix(text, ".") {
			text = "0" + text
		}
		d, err := jsonb.Parse(strings.Replace(strings.TrimSuffix(text, "."), ".e", "e", 1))
		if err != nil {
			err = syntaxError(p.text, t)
		}
		if p.digits += len(d); p.digits > jsonb.MaxBytes {
			err = sqlstate.New(sqlstate.ProgramLimit, "jsonpath is too large: its numbers have more than %d digits", jsonb.MaxBytes)
		}
		return &expr{op: "literal", value: d}, err
	case t.kind == variable:
		return &expr{op: "variable", name: t.text}, nil
	case t.kind == operator && t.text == "$", t.kind == operator && t.text == "@" && p.inFilter > 0:
		return &expr{op: t.text}, nil
	case t.kind == operator && t.text == "@":
		return nil, sqlstate.New(sqlstate.SyntaxError, "@ is not allowed in root expressions")
	case t.kind == operator && t.text == "(":
		e, err := p.parseOr()
		if err == nil {
			err = p.expect(")")
		}
		if err == nil && !e.isPredicate() {
			e = &expr{op: "()", left: e}
		}
		return e, err
	case t.kind != word:
	case t.text == "true" || t.text == "false":
		return literalExpr(jsonb.Bool(t.text == "true"))
	case t.text == "null":
		return literalExpr(jsonb.Scalar(jsonb.Null))
	case strings.EqualFold(t.text, "last") && p.inIndex > 0:
		return &expr{op: "last"}, nil
	case strings.EqualFold(t.text, "last"):
		return nil, sqlstate.New(sqlstate.SyntaxError, "LAST is allowed only in array subscripts")
	case strings.EqualFold(t.text, "exists") && p.accept("("):
		e, err := p.parseSum()
		if err == nil {
			err = p.expect(")")
		}
		return &expr{op: "exists", left: e}, err
	}
	return nil, syntaxError(p.text, t)
}

// step parses an accessor, nil if there is none.
func (p *parser) step() (*step, error) {
	switch {
	case p.accept("["):
		return p.parseSubscripts()
	case p.accept("?"):
		if err := p.expect("("); err != nil {
			return nil, err
		}
		p.inFilter++
		e, err := p.parseOr()
		p.inFilter--
		if err == nil && !e.isPredicate() {
			err = p.unexpected()
		}
		if err == nil {
			err = p.expect(")")
		}
		return &step{op: "?", filter: e}, err
	case !p.accept("."):
		return nil, nil
	case p.accept("*"):
		return &step{op: ".*"}, nil
	case p.accept("**"):
		return p.levels()
	}
	t := p.peek()
	if t.kind != word && t.kind != quoted && t.kind != variable {
		return nil, p.unexpected()
	}
	p.rest = p.rest[1:]
	if t.kind == word && p.accept("(") {
		return p.parseMethod(t)
	}
	if t.kind == variable {
		t.text = "$" + t.text
	}
	return &step{op: ".", key: t.text}, nil
}

// parseMethod parses the rest of a call of the item method t, after the opening parenthesis.
func (p *parser) parseMethod(t token) (*step, error) {
	switch s := (&step{op: strings.ToLower(t.text)}); s.op {
	case "datetime":
		if template := p.peek(); template.kind == quoted {
			s.key, s.hasTemplate, p.rest = template.text, true, p.rest[1:]
		}
		return s, p.expect(")")
	case "type", "size", "abs", "floor", "ceiling", "double", "keyvalue":
		return s, p.expect(")")
	}
	return nil, syntaxError(p.text, t)
}

// levels parses the levels of **, as in **{1 to last}.
func (p *parser) levels() (*step, error) {
	s := &step{op: "**", to: -1}
	if !p.accept("{") {
		return s, nil
	}
	level := func() (int, error) {
		if p.acceptWord("last") {
			return -1, nil
		}
		t := p.peek()
		n, err := strconv.Atoi(t.text)
		if err != nil || t.kind != number {
			return 0, p.unexpected()
		}
		p.rest = p.rest[1:]
		return n, nil
	}
	var err error
	if s.from, err = level(); err != nil {
		return nil, err
	}
	if s.to = s.from; p.acceptWord("to") {
		if s.to, err = level(); err != nil {
			return nil, err
		}
	}
	return s, p.expect("}")
}

// parseSubscripts parses the subscripts after an opening bracket, up to the closing one.
func (p *parser) parseSubscripts() (*step, error) {
	if p.accept("*") {
		return &step{op: "[*]"}, p.expect("]")
	}
	s := &step{op: "[]"}
	p.inIndex++
	defer func() { p.inIndex-- }()
	for {
		var pair [2]*expr
		var err error
		if pair[0], err = p.parseSum(); err == nil && p.acceptWord("to") {
			pair[1], err = p.parseSum()
		}
		if err != nil {
			return nil, err
		}
		if s.indexes = append(s.indexes, pair); !p.accept(",") {
			return s, p.expect("]")
		}
	}
}
