package textsearch

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// operatorCharacters end an operand.
const operatorCharacters = "!&|()<"

// A queryParser parses a query by recursive descent.
type queryParser struct {
	scanner
	configuration *Configuration // nil: operands are lexemes already
	nodes         int
	poller        *interrupt.Poller
}

func newQueryParser(poller *interrupt.Poller, text string, c *Configuration) *queryParser {
	return &queryParser{scanner: scanner{text: text, rest: text, of: "tsquery"}, configuration: c, poller: poller}
}

// ParseQuery parses a tsquery in text format.
func ParseQuery(text string) (*Query, error) { return newQueryParser(nil, text, nil).parse() }

// Query implements to_tsquery.
func (c *Configuration) Query(poller *interrupt.Poller, text string) (*Query, error) {
	return newQueryParser(poller, text, c).parse()
}

// PlainQuery implements plainto_tsquery, whose operator is And, and phraseto_tsquery.
func (c *Configuration) PlainQuery(poller *interrupt.Poller, text string, op Operator) (*Query, error) {
	p := newQueryParser(poller, text, c)
	return p.finish(p.normalize(Query{word: text}, op))
}

// parse parses the whole text as a tsquery with operators, and removes its stop words. It returns nil for a blank text.
func (p *queryParser) parse() (*Query, error) {
	if p.skipSpace(); p.rest == "" {
		return nil, nil
	}
	q, err := p.binary(Or)
	if err == nil && p.rest != "" {
		err = p.errSyntax()
	}
	if err != nil {
		return nil, err
	}
	return p.finish(q)
}

// finish removes the stop words from a parsed query. It returns an error if the query is too large.
func (p *queryParser) finish(q *Query) (*Query, error) {
	if p.isTooLarge() {
		return nil, nesting.TextQuery.Exceeded()
	}
	q, _, _ = q.withoutStopWords()
	return q, nil
}

func (p *queryParser) isTooLarge() bool { return p.nodes > nesting.TextQuery.Levels }

// newNode returns a new operator node, and counts it towards the limit.
func (p *queryParser) newNode(op Operator, left, right *Query, distance int) *Query {
	p.nodes++
	return &Query{op: op, left: left, right: right, distance: distance}
}

// binary parses operands that are joined by op, or by operators that bind more tightly.
func (p *queryParser) binary(op Operator) (*Query, error) {
	if op == Not {
		return p.unary()
	}
	left, err := p.binary(op + 1)
	for err == nil {
		distance, found := p.operator(op)
		if !found {
			break
		}
		if distance > maxDistance {
			return nil, errDistance()
		}
		var right *Query
		right, err = p.binary(op + 1)
		left = p.newNode(op, left, right, distance)
	}
	return left, err
}

// operator consumes the binary operator op if it is next. distance is N for the phrase operator <N>, and otherwise 1.
func (p *queryParser) operator(op Operator) (distance int, found bool) {
	p.skipSpace()
	if p.skip([...]string{Or: "|", And: "&", Phrase: "<->"}[op]) {
		return 1, true
	}
	if ahead := p.scanner; op == Phrase && ahead.skip("<") {
		if distance, found = ahead.number(); found && ahead.skip(">") {
			p.scanner = ahead
			return distance, true
		}
	}
	return 0, false
}

// unary parses a negation, a query in parentheses or an operand.
func (p *queryParser) unary() (*Query, error) {
	if p.nodes++; p.isTooLarge() {
		return nil, nesting.TextQuery.Exceeded()
	}
	switch p.skipSpace(); {
	case p.rest == "":
		return nil, sqlstate.New(sqlstate.SyntaxError, "no operand in tsquery: %q", p.text)
	case p.skip("!"):
		q, err := p.unary()
		return &Query{op: Not, right: q}, err
	case p.skip("("):
		q, err := p.binary(Or)
		if err == nil && !p.skip(")") {
			err = p.errSyntax()
		}
		return q, err
	case strings.IndexByte(operatorCharacters+":", p.rest[0]) >= 0:
		return nil, p.errSyntax()
	}
	return p.operand()
}

// operand parses a word with its modifiers, such as cat:*AB. With a configuration it returns the word's lexemes as a
// phrase, nil for a stop word.
func (p *queryParser) operand() (_ *Query, err error) {
	q := Query{op: operand}
	if q.word, err = p.word(operatorCharacters + ":"); err != nil {
		return nil, err
	}
	for more := p.skip(":"); more && p.rest != ""; {
		if p.skip("*") {
			q.prefix = true
		} else if more = weightOf(p.rest[0]) >= 0; more {
			q.weights, p.rest = q.weights|1<<weightOf(p.rest[0]), p.rest[1:]
		}
	}
	if p.configuration != nil {
		return p.normalize(q, Phrase), nil
	}
	if len(q.word) > maxLexemeBytes {
		return nil, sqlstate.New(sqlstate.ProgramLimit, "word is too long in tsquery: %q", p.text)
	}
	return &q, nil
}

// normalize returns the lexemes of an operand's text, joined by op. Each has the modifiers of the operand. It returns nil
// if there are none, as for a stop word.
func (p *queryParser) normalize(of Query, op Operator) (all *Query) {
	last := 0
	for position, w := range p.configuration.lexemes(p.poller, of.word) {
		q := &Query{op: operand, word: w, weights: of.weights, prefix: of.prefix}
		if all != nil {
			q = p.newNode(op, all, q, position-last)
		}
		if all, last = q, position; p.isTooLarge() {
			break
		}
	}
	return all
}

// WebQuery implements websearch_to_tsquery: words, "phrases", or, and - for not. It accepts any text.
func (c *Configuration) WebQuery(poller *interrupt.Poller, text string) (*Query, error) {
	p := newQueryParser(poller, text, c)
	var alternatives, all *Query
	for first, more := true, true; more && !p.isTooLarge(); {
		if q := p.webOperand(); first {
			all = q
		} else {
			all = p.newNode(And, all, q, 1)
		}
		p.skipWebOperators()
		if first, more = p.skipOr(), p.rest != ""; first || !more {
			alternatives = p.newNode(Or, alternatives, all, 1)
		}
	}
	return p.finish(alternatives)
}

// skipWebOperators skips blanks and the operators of to_tsquery, which mean nothing in a web search.
func (p *queryParser) skipWebOperators() {
	p.rest = strings.TrimLeftFunc(p.rest, classOr(isSpace, operatorCharacters))
}

// webOperand parses a word or a quoted phrase of a web search, perhaps negated. It returns nil at the end, and for stop
// words.
func (p *queryParser) webOperand() *Query {
	var text string
	switch p.skipWebOperators(); {
	case p.rest == "" || p.isTooLarge():
		return nil
	case p.skip("-"):
		q := p.newNode(Not, nil, nil, 0)
		q.right = p.webOperand()
		return q
	case p.skip(`"`):
		text, p.rest, _ = strings.Cut(p.rest, `"`)
	default:
		_, end := utf8.DecodeRuneInString(p.rest)
		if i := strings.IndexFunc(p.rest[end:], classOr(isSpace, operatorCharacters+`":`)); i >= 0 {
			end += i
		} else {
			end = len(p.rest)
		}
		text, p.rest = p.rest[:end], p.rest[end:]
	}
	return p.normalize(Query{word: text}, Phrase)
}

// skipOr skips the word "or" if an operand follows it, and reports whether it has done so.
func (p *queryParser) skipOr() bool {
	if len(p.rest) < 3 || !strings.EqualFold(p.rest[:2], "or") {
		return false
	}
	r, size := utf8.DecodeRuneInString(p.rest[2:])
	if r == '-' || r == '_' || isAlnum(r) || strings.TrimLeftFunc(p.rest[2+size:], isSpace) == "" {
		return false
	}
	p.rest = p.rest[2:]
	return true
}
