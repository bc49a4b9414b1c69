package ltree

import (
	"slices"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const (
	// maxDepth bounds recursion. It limits the tree as well as the parentheses, because String may parenthesize every operator.
	maxDepth = 10000
	// maxTermOffsetBytes is PostgreSQL's limit on the terms before the last, each counted with a terminator.
	maxTermOffsetBytes = 65535
)

// A Search is an ltxtquery: a Boolean expression whose terms may match any label of a path.
type Search struct {
	operator    byte    // '|', '&', '!', or 0 for a term
	left, right *Search // '!' has only right
	term        term
	height      int
}

type searchParser struct {
	scanner
	termBytes int
}

// ParseSearch parses an ltxtquery.
func ParseSearch(text string) (*Search, error) {
	p := searchParser{scanner: scanner{typeName: "ltxtquery", text: text}}
	q, err := p.parseBinary("|&", 0)
	if err != nil {
		return nil, err
	}
	if !p.done() {
		return nil, p.syntaxError()
	}
	if q.height > maxDepth {
		return nil, tooDeep()
	}
	return q, nil
}

func tooDeep() error {
	return sqlstate.New(sqlstate.StatementTooComplex, "ltxtquery is nested more than %d levels deep", maxDepth)
}

func (p *searchParser) acceptToken(c byte) bool {
	p.scanWhile(unicode.IsSpace)
	return p.accept(c)
}

// parseBinary parses left-associative operators, which are listed by ascending precedence.
func (p *searchParser) parseBinary(operators string, depth int) (*Search, error) {
	if operators == "" {
		return p.parseNegation(depth)
	}
	left, err := p.parseBinary(operators[1:], depth)
	if err != nil {
		return nil, err
	}
	for p.acceptToken(operators[0]) {
		right, err := p.parseBinary(operators[1:], depth)
		if err != nil {
			return nil, err
		}
		left = &Search{operator: operators[0], left: left, right: right, height: max(left.height, right.height) + 1}
	}
	return left, nil
}

func (p *searchParser) parseNegation(depth int) (*Search, error) {
	negations := 0
	for p.acceptToken('!') {
		negations++
	}
	q, err := p.parseOperand(depth)
	if err != nil {
		return nil, err
	}
	if q.height+negations > maxDepth {
		return nil, tooDeep()
	}
	for range negations {
		q = &Search{operator: '!', right: q, height: q.height + 1}
	}
	return q, nil
}

func (p *searchParser) parseOperand(depth int) (*Search, error) {
	if p.acceptToken('(') {
		if depth == maxDepth {
			return nil, tooDeep()
		}
		q, err := p.parseBinary("|&", depth+1)
		if err == nil && !p.acceptToken(')') {
			return nil, p.syntaxError()
		}
		return q, err
	}
	t := p.scanTerm()
	switch {
	case t.text == "":
		return nil, p.syntaxError()
	case p.termBytes > maxTermOffsetBytes:
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "value is too big")
	case len(t.text) > maxLabelLength:
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "operand is too long")
	}
	p.termBytes += len(t.text) + 1
	return &Search{term: t}, nil
}

// String returns the search as PostgreSQL prints it.
func (q *Search) String() string {
	var out strings.Builder
	q.format(&out, false)
	return out.String()
}

func (q *Search) format(out *strings.Builder, parenthesize bool) {
	if parenthesize {
		out.WriteString("( ")
	}
	switch q.operator {
	case 0:
		q.term.format(out)
	case '!':
		out.WriteByte('!')
		q.right.format(out, q.right.operator != 0)
	default:
		q.left.format(out, q.left.operator == '|')
		out.Write([]byte{' ', q.operator, ' '})
		q.right.format(out, q.right.operator == '|')
	}
	if parenthesize {
		out.WriteString(" )")
	}
}

// Matches reports whether the labels of p satisfy the search.
func (q *Search) Matches(poller *interrupt.Poller, p Path) bool {
	return q.evaluate(poller, p.labels())
}

func (q *Search) evaluate(poller *interrupt.Poller, labels []string) bool {
	poller.Spend(1)
	switch q.operator {
	case '!':
		return !q.right.evaluate(poller, labels)
	case '&':
		return q.left.evaluate(poller, labels) && q.right.evaluate(poller, labels)
	case '|':
		return q.left.evaluate(poller, labels) || q.right.evaluate(poller, labels)
	}
	return slices.ContainsFunc(labels, func(label string) bool { return q.term.matches(poller, label) })
}
