package textsearch

import (
	"strconv"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// An Operator is that of a node of a query. Later ones bind more tightly.
type Operator byte

// The operators.
const (
	Or Operator = iota
	And
	Phrase
	Not
	operand
)

// A Query is a tsquery. The nil Query is empty, and matches nothing. While a text is parsed it also represents a stop word.
type Query struct {
	op          Operator
	left, right *Query // Not has only right
	distance    int    // of a Phrase
	word        string
	weights     byte // a bit for each weight that matches; 0: all
	prefix      bool
}

// maxDistance is the greatest distance of a phrase operator.
const maxDistance = maxPosition + 1

func errDistance() error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "distance in phrase operator must be an integer value between zero and %d inclusive", maxDistance)
}

// Join combines two queries by And, Or, or Phrase with a distance of 1. It ignores an empty query.
func Join(op Operator, left, right *Query) *Query {
	switch {
	case left == nil:
		return right
	case right == nil:
		return left
	}
	return &Query{op: op, left: left, right: right, distance: 1}
}

// FollowedBy returns the query for q, and o at a distance after it.
func (q *Query) FollowedBy(o *Query, distance int) (*Query, error) {
	if distance < 0 || distance > maxDistance {
		return nil, errDistance()
	}
	if q == nil || o == nil {
		return Join(Phrase, q, o), nil
	}
	return &Query{op: Phrase, left: q, right: o, distance: distance}, nil
}

// Negated implements the operator !!.
func (q *Query) Negated() *Query {
	if q == nil {
		return nil
	}
	return &Query{op: Not, right: q}
}

// Nodes returns the number of operands and operators.
func (q *Query) Nodes() int {
	if q == nil {
		return 0
	}
	return 1 + q.left.Nodes() + q.right.Nodes()
}

// String returns the query in text format.
func (q *Query) String() string {
	if q == nil {
		return ""
	}
	return string(q.appendWithin(nil, Or))
}

// appendWithin appends the query, in parentheses if its operator binds less tightly than least.
func (q *Query) appendWithin(b []byte, least Operator) []byte {
	switch {
	case q.op < least:
		return append(q.appendWithin(append(b, "( "...), Or), " )"...)
	case q.op == operand:
		return q.appendOperand(b)
	case q.op == Not:
		return q.right.appendWithin(append(b, '!'), Not)
	}
	b = q.left.appendWithin(b, q.op)
	switch {
	case q.op == Or:
		return q.right.appendWithin(append(b, " | "...), Or)
	case q.op == And:
		return q.right.appendWithin(append(b, " & "...), And)
	case q.distance == 1:
		b = append(b, " <-> "...)
	default:
		b = append(strconv.AppendInt(append(b, " <"...), int64(q.distance), 10), "> "...)
	}
	return q.right.appendWithin(b, Not) // phrases are not associative
}

// appendOperand appends the quoted word of a leaf, with its prefix mark and weights, such as 'cat':*AB.
func (q *Query) appendOperand(b []byte) []byte {
	b = appendQuoted(b, q.word)
	if q.prefix || q.weights != 0 {
		b = append(b, ':')
	}
	if q.prefix {
		b = append(b, '*')
	}
	for weight := 3; weight >= 0; weight-- {
		if q.weights>>weight&1 == 1 {
			b = append(b, "DCBA"[weight])
		}
	}
	return b
}

// withoutStopWords removes the nil operands of a query that was just parsed. Phrases keep the distances of their other words: before and
// after are the positions that stop words took at the ends of the query.
func (q *Query) withoutStopWords() (rest *Query, before, after int) {
	if q == nil || q.op == operand {
		return q, 0, 0
	}
	right, rightBefore, rightAfter := q.right.withoutStopWords()
	if q.op == Not {
		return right.Negated(), rightBefore, rightAfter
	}
	left, leftBefore, leftAfter := q.left.withoutStopWords()
	switch phrase := q.op == Phrase; {
	case left == nil && right == nil && phrase:
		gap := leftBefore + q.distance + rightBefore
		return nil, gap, gap
	case left == nil && right == nil:
		return nil, max(leftBefore, rightBefore), max(leftBefore, rightBefore)
	case left == nil && phrase:
		return right, leftBefore + q.distance + rightBefore, rightAfter
	case left == nil:
		return right, rightBefore, rightAfter
	case right == nil && phrase:
		return left, leftBefore, leftAfter + q.distance + rightAfter
	case right == nil:
		return left, leftBefore, leftAfter
	case phrase:
		return &Query{op: Phrase, left: left, right: right, distance: min(q.distance+leftAfter+rightBefore, maxDistance)}, leftBefore, rightAfter
	}
	return Join(q.op, left, right), 0, 0
}

// RequiredWords returns a condition on the words of a vector that holds for all vectors that q matches. It builds the condition with
// and, or and word. and without arguments must be true, or without arguments false.
func RequiredWords[T any](q *Query, and, or func(...T) T, word func(word string, isPrefix bool) T) T {
	switch {
	case q == nil:
		return or()
	case q.op == Not:
		return and()
	case q.op == operand:
		return word(q.word, q.prefix)
	case q.op == Or:
		return or(RequiredWords(q.left, and, or, word), RequiredWords(q.right, and, or, word))
	}
	return and(RequiredWords(q.left, and, or, word), RequiredWords(q.right, and, or, word))
}
