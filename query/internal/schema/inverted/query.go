package inverted

import (
	"slices"
)

// A Query selects rows by their tokens. The nil Query selects all rows, also those without tokens, so that no index can answer it.
// A Query is immutable.
type Query struct {
	// A leaf selects the rows with an entry that begins with prefix in an index. Other queries have no prefix.
	prefix string
	bounds *bounds // may be nil
	index  uint16
	// union says that a row must be in one of the operands, instead of all. A quorum above 0 says in how many.
	union    bool
	quorum   int32
	operands []*Query
}

// bounds restrict a leaf to the entries from first up to those that begin with last. Unless they are sent, nodes up to 0.4.0 can decode the leaf.
type bounds struct {
	first, last string
	areSent     bool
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

// atLeast returns the rows that are in n of some leaves.
func atLeast(n int, leaves []*Query) *Query {
	if n <= 0 {
		return nil
	}
	return &Query{quorum: int32(n), operands: leaves}
}
