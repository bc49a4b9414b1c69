package inverted

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/textsearch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Query selects rows by their tokens. The nil Query selects all rows, also those without tokens, so that no index can answer it.
// A Query is immutable.
type Query struct {
	// A leaf selects the rows with an entry that begins with prefix in an index. Other queries have no prefix.
	index  uint16
	prefix string
	// union says that a row must be in one of the operands, instead of all.
	union    bool
	operands []*Query
}

// And returns the intersection of queries. A nil query selects all rows: And ignores those, and returns nil if no other
// remains.
func And(list ...*Query) *Query {
	if list = slices.DeleteFunc(slices.Clone(list), func(q *Query) bool { return q == nil }); len(list) == 0 {
		return nil
	}
	return &Query{operands: list}
}

// Or returns the union of queries. That of none selects no row. It is nil, which selects all rows, if one of them is nil.
func Or(list ...*Query) *Query {
	if slices.Contains(list, nil) {
		return nil
	}
	return &Query{union: true, operands: list}
}

// Supports reports whether the column, whose values have the kind k, can answer an operator with the column on its left.
func (c Column) Supports(k value.Kind, operator string) bool {
	switch k {
	case value.Array:
		return operator == "@>" || operator == "&&"
	case value.JSONB:
		return operator == "@>" || !c.PathsOnly && (operator == "?" || operator == "?|" || operator == "?&")
	}
	return k == value.TSVector && operator == "@@"
}

// Query returns a query for the rows in which a supported operator can be true of the column and an operand.
func (c Column) Query(operator string, operand value.Value) *Query {
	var leaves []*Query
	add := func(term string) { leaves = append(leaves, &Query{index: c.Index, prefix: c.token(term)}) }
	switch {
	case operand.IsNull():
		return Or()
	case operator == "@@":
		return c.textQuery(operand.Text())
	case operator == "?":
		add(termOfKey(operand.Text()))
	case operator == "?|" || operator == "?&":
		for _, key := range operand.Elements() {
			if !key.IsNull() {
				add(termOfKey(key.Text()))
			}
		}
	case operand.Kind() == value.Array:
		elementTerms(operand, add)
	default:
		// The keys of a document are more common than its scalars. They only help where it has none, as in {"a": {}}.
		if pathTerms(operand.Document(), 0, add); leaves == nil && !c.PathsOnly {
			keyTerms(operand.Document(), add)
		}
	}
	if operator == "&&" || operator == "?|" {
		return Or(leaves...)
	}
	return And(leaves...)
}

// textQuery returns the query for a tsquery. It leaves negations, weights and positions to the recheck.
func (c Column) textQuery(text string) *Query {
	q, err := textsearch.ParseQuery(text)
	if err != nil {
		return nil // the recheck reports it
	}
	return textsearch.RequiredWords(q, And, Or, func(word string, isPrefix bool) *Query {
		if isPrefix {
			return &Query{index: c.Index, prefix: c.tokenPrefix(word)}
		}
		return &Query{index: c.Index, prefix: c.token(word)}
	})
}
