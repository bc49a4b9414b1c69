package jsonpath

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Path is a parsed path expression.
type Path struct {
	strict bool
	root   *expr
}

// Strict reports whether missing members and elements are errors.
func (p *Path) Strict() bool { return p.strict }

// An expr is an expression with the accessors after it.
type expr struct {
	op          string // see the parser
	left, right *expr
	value       jsonb.Doc // of a literal
	name        string    // of a variable
	match       *regexp.Regexp
	steps       []step
}

// predicate reports whether the expression is a condition.
func (e *expr) predicate() bool {
	switch e.op {
	case "&&", "||", "!", "==", "!=", "<", "<=", ">", ">=", "exists", "is unknown", "starts with", "like_regex":
		return len(e.steps) == 0
	}
	return false
}

// A step is an accessor, a filter or a method.
type step struct {
	op      string // ".", ".*", "**", "[]", "[*]", "?" or the name of a method
	key     string
	from    int // levels of **; -1 is the last one
	to      int
	indexes [][2]*expr // the second one is nil without "to"
	filter  *expr
}

// maxDepth is how deep an expression can be nested.
const maxDepth = 500

type parser struct {
	text     string
	rest     []token
	depth    int
	inFilter int
	inIndex  int
}

// Parse parses a path expression.
func Parse(text string) (*Path, error) {
	list, err := split(text)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type jsonpath: %q", text)
	}
	p := &parser{text: text, rest: list}
	path := &Path{strict: p.takeWord("strict")}
	if !path.strict {
		p.takeWord("lax")
	}
	if path.root, err = p.or(); err == nil && len(p.rest) > 0 {
		err = p.unexpected()
	}
	return path, err
}

func (p *parser) peek() token {
	if len(p.rest) == 0 {
		return token{at: len(p.text)}
	}
	return p.rest[0]
}

func (p *parser) unexpected() error { return syntaxError(p.text, p.peek()) }

// take skips an operator, and reports whether it was there.
func (p *parser) take(o string) bool {
	if t := p.peek(); t.kind != operator || t.text != o {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

func (p *parser) takeWord(w string) bool {
	if t := p.peek(); t.kind != word || t.text != w {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

func (p *parser) expect(o string) error {
	if !p.take(o) {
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
			if p.take(name) {
				o = name
				break
			}
		}
		if o == "" {
			break
		}
		e := &expr{op: o, left: left}
		e.right, err = operand()
		left = e
	}
	return left, err
}

func (p *parser) or() (*expr, error) { return p.binary(p.and, "||") }

func (p *parser) and() (*expr, error) { return p.binary(p.not, "&&") }

func (p *parser) not() (*expr, error) {
	if p.depth++; p.depth > maxDepth {
		return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded")
	}
	defer func() { p.depth-- }()
	if p.take("!") {
		of, err := p.not()
		if err == nil && !of.predicate() {
			err = p.unexpected()
		}
		return &expr{op: "!", left: of}, err
	}
	return p.comparison()
}

func (p *parser) comparison() (*expr, error) {
	left, err := p.sum()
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
		e.right, err = p.sum()
		return e, err
	case left.predicate() && p.takeWord("is"):
		if !p.takeWord("unknown") {
			return nil, p.unexpected()
		}
		return &expr{op: "is unknown", left: left}, nil
	case p.takeWord("starts"):
		if !p.takeWord("with") || p.peek().kind != quoted && p.peek().kind != variable {
			return nil, p.unexpected()
		}
		e := &expr{op: "starts with", left: left}
		e.right, err = p.primary()
		return e, err
	case p.takeWord("like_regex"):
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
	text, flags := pattern.text, ""
	if p.takeWord("flag") {
		t := p.peek()
		if t.kind != quoted {
			return nil, p.unexpected()
		}
		p.rest = p.rest[1:]
		for _, c := range t.text {
			switch c {
			case 'i', 's', 'm':
				flags += string(c)
			case 'q':
				text = regexp.QuoteMeta(text)
			case 'x':
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, `XQuery "x" flag (expanded regular expressions) is not implemented`)
			default:
				return nil, sqlstate.New(sqlstate.SyntaxError, "invalid input syntax for type jsonpath").With("Unrecognized flag character \""+string(c)+"\" in LIKE_REGEX predicate.", "")
			}
		}
	}
	if flags != "" {
		text = "(?" + flags + ")" + text
	}
	match, err := regexp.Compile(text)
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidPattern, "invalid regular expression: %w", err)
	}
	return &expr{op: "like_regex", left: of, match: match}, nil
}

func (p *parser) sum() (*expr, error) { return p.binary(p.product, "+", "-") }

func (p *parser) product() (*expr, error) { return p.binary(p.unary, "*", "/", "%") }

func (p *parser) unary() (*expr, error) {
	for _, o := range []string{"+", "-"} {
		if p.take(o) {
			if p.depth++; p.depth > maxDepth {
				return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded")
			}
			of, err := p.unary()
			p.depth--
			return &expr{op: "unary " + o, left: of}, err
		}
	}
	return p.path()
}

// path parses a primary with its accessors.
func (p *parser) path() (*expr, error) {
	e, err := p.primary()
	for err == nil {
		var s *step
		if s, err = p.step(); s == nil {
			break
		}
		if e.predicate() {
			e = &expr{op: "()", left: e}
		}
		e.steps = append(e.steps, *s)
	}
	return e, err
}

func literal(n jsonb.Node) (*expr, error) {
	d, err := n.Encode()
	return &expr{op: "literal", value: d}, err
}

func (p *parser) primary() (*expr, error) {
	t := p.peek()
	if len(p.rest) > 0 {
		p.rest = p.rest[1:]
	}
	switch {
	case t.kind == quoted:
		return literal(jsonb.StringOf(t.text))
	case t.kind == number:
		text := t.text
		if strings.HasPrefix(text, ".") {
			text = "0" + text
		}
		d, err := jsonb.Parse(strings.Replace(strings.TrimSuffix(text, "."), ".e", "e", 1))
		if err != nil {
			err = syntaxError(p.text, t)
		}
		return &expr{op: "literal", value: d}, err
	case t.kind == variable:
		return &expr{op: "variable", name: t.text}, nil
	case t.kind == operator && t.text == "$", t.kind == operator && t.text == "@" && p.inFilter > 0:
		return &expr{op: t.text}, nil
	case t.kind == operator && t.text == "@":
		return nil, sqlstate.New(sqlstate.SyntaxError, "@ is not allowed in root expressions")
	case t.kind == operator && t.text == "(":
		e, err := p.or()
		if err == nil {
			err = p.expect(")")
		}
		if err == nil && !e.predicate() {
			e = &expr{op: "()", left: e}
		}
		return e, err
	case t.kind != word:
	case t.text == "true" || t.text == "false":
		return literal(jsonb.Bool(t.text == "true"))
	case t.text == "null":
		return literal(jsonb.Scalar(jsonb.Null))
	case t.text == "last" && p.inIndex > 0:
		return &expr{op: "last"}, nil
	case t.text == "last":
		return nil, sqlstate.New(sqlstate.SyntaxError, "LAST is allowed only in array subscripts")
	case t.text == "exists" && p.take("("):
		e, err := p.sum()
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
	case p.take("["):
		return p.subscripts()
	case p.take("?"):
		if err := p.expect("("); err != nil {
			return nil, err
		}
		p.inFilter++
		e, err := p.or()
		p.inFilter--
		if err == nil && !e.predicate() {
			err = p.unexpected()
		}
		if err == nil {
			err = p.expect(")")
		}
		return &step{op: "?", filter: e}, err
	case !p.take("."):
		return nil, nil
	case p.take("*"):
		return &step{op: ".*"}, nil
	case p.take("**"):
		return p.levels()
	}
	t := p.peek()
	if t.kind != word && t.kind != quoted && t.kind != variable {
		return nil, p.unexpected()
	}
	p.rest = p.rest[1:]
	if t.kind == word && p.take("(") {
		return p.method(t)
	}
	if t.kind == variable {
		t.text = "$" + t.text
	}
	return &step{op: ".", key: t.text}, nil
}

func (p *parser) method(t token) (*step, error) {
	switch t.text {
	case "type", "size", "abs", "floor", "ceiling", "double":
		return &step{op: t.text}, p.expect(")")
	case "datetime", "keyvalue":
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the jsonpath item method .%s() is not supported", t.text)
	}
	return nil, syntaxError(p.text, t)
}

// levels parses the levels of **, as in **{1 to last}.
func (p *parser) levels() (*step, error) {
	s := &step{op: "**", to: -1}
	if !p.take("{") {
		return s, nil
	}
	level := func() (int, error) {
		if p.takeWord("last") {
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
	if s.to = s.from; p.takeWord("to") {
		if s.to, err = level(); err != nil {
			return nil, err
		}
	}
	return s, p.expect("}")
}

func (p *parser) subscripts() (*step, error) {
	if p.take("*") {
		return &step{op: "[*]"}, p.expect("]")
	}
	s := &step{op: "[]"}
	p.inIndex++
	defer func() { p.inIndex-- }()
	for {
		var pair [2]*expr
		var err error
		if pair[0], err = p.sum(); err == nil && p.takeWord("to") {
			pair[1], err = p.sum()
		}
		if err != nil {
			return nil, err
		}
		if s.indexes = append(s.indexes, pair); !p.take(",") {
			return s, p.expect("]")
		}
	}
}
