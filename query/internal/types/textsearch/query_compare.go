package textsearch

import (
	"cmp"
	"hash/crc32"
	"slices"
	"strings"
)

// Compare orders queries as PostgreSQL does: by size, and then by operators and checksums of words. It ignores weights and prefix
// marks.
func (q *Query) Compare(o *Query) int {
	wordBytes := func(q *Query) (n int) {
		for _, leaf := range q.appendOperands(nil) {
			n += len(leaf.word) + 1
		}
		return n
	}
	if order := cmp.Or(q.Nodes()-o.Nodes(), wordBytes(q)-wordBytes(o)); order != 0 {
		return cmp.Compare(order, 0)
	}
	return q.compareTrees(o)
}

// operatorOrder is PostgreSQL's order of nodes.
var operatorOrder = [...]int{Phrase: 0, Or: 1, And: 2, Not: 3, operand: 4}

func (q *Query) compareTrees(o *Query) int {
	switch {
	case q == nil: // and so is o
		return 0
	case q.op != o.op:
		return cmp.Compare(operatorOrder[q.op], operatorOrder[o.op])
	case q.op == operand:
		return cmp.Or(cmp.Compare(legacyChecksum(o.word), legacyChecksum(q.word)), strings.Compare(q.word, o.word))
	}
	return cmp.Or(q.right.compareTrees(o.right), q.left.compareTrees(o.left), cmp.Compare(o.distance, q.distance))
}

// legacyChecksum is PostgreSQL's old CRC, which combines the table of the reflected CRC-32 with the unreflected algorithm.
func legacyChecksum(word string) int32 {
	crc := ^uint32(0)
	for i := range len(word) {
		crc = crc32.IEEETable[byte(crc>>24)^word[i]] ^ crc<<8
	}
	return int32(^crc)
}

// Contains implements the operator @>: whether q has all words of o, with whichever operators.
func (q *Query) Contains(o *Query) bool {
	words := map[string]bool{}
	for _, leaf := range q.appendOperands(nil) {
		words[leaf.word] = true
	}
	return !slices.ContainsFunc(o.appendOperands(nil), func(leaf *Query) bool { return !words[leaf.word] })
}

// Indexable implements querytree: it returns the query without its negated parts, nil if an index cannot narrow the search.
func (q *Query) Indexable() *Query {
	switch {
	case q == nil || q.op == Not:
		return nil
	case q.op == operand:
		return q
	}
	left, right := q.left.Indexable(), q.right.Indexable()
	if left != nil && right != nil {
		return &Query{op: q.op, left: left, right: right, distance: q.distance}
	}
	if q.op == Or {
		return nil
	}
	return cmp.Or(left, right)
}

// Unmarked returns the query without weights and prefix marks. Two queries are equal if these have the same text.
func (q *Query) Unmarked() *Query {
	if q == nil {
		return nil
	}
	return &Query{op: q.op, left: q.left.Unmarked(), right: q.right.Unmarked(), distance: q.distance, word: q.word}
}
