package inverted

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Scheme is a way to divide values into terms. The numbers are stored.
type Scheme uint16

// The schemes.
const (
	// Containers has the elements of an array, the paths and keys of a jsonb, or the lexemes of a tsvector.
	Containers Scheme = iota
	// JSONPaths searches the terms that Containers has stored. Nodes up to 0.4.0 lack its operators.
	JSONPaths
	Scalars
	Trigrams
	Pairs
	Labels
	Networks
	// NoTerms is for a type of which no operator is searched.
	NoTerms
	Ranges
)

type scheme struct {
	// terms gets a value that is not null.
	terms func(c Column, v value.Value, add func(term string))
	// operators has, by the name of a function or a comparison, the operator that it applies to its first argument and to its second one.
	operators map[string][2]string
	// query gets an operand that is not null: see Column.Query.
	query func(c Column, operator string, operand, option value.Value) *Query
}

var schemes = [...]scheme{
	Containers: containers, JSONPaths: jsonPaths, Scalars: scalars, Trigrams: trigrams, Pairs: pairs, Labels: labels, Networks: networks, Ranges: ranges,
	NoTerms: {terms: func(Column, value.Value, func(string)) {}},
}

// AppendTokens appends the tokens of a value. A token can occur several times. Null has none.
func (c Column) AppendTokens(list []string, v value.Value) []string {
	add := func(term string) { list = append(list, c.token(term)) }
	if !v.IsNull() {
		schemes[c.Scheme].terms(c, v, add)
	}
	return list
}

// Operator returns the column and the operator by which Query answers a function that has c, of kind k, as its argument 0 or 1. The operator
// is empty if there is none.
func (c Column) Operator(k value.Kind, function string, argument int) (_ Column, operator string) {
	if c.Scheme == Containers && k == value.JSONB && jsonPaths.operators[function][0] != "" {
		c.Scheme = JSONPaths
	}
	operator = schemes[c.Scheme].operators[function][argument]
	if c.PathsOnly && strings.HasPrefix(operator, "?") {
		return c, ""
	}
	return c, operator
}

// Query returns a query for the rows in which an operator can be true of the column and an operand. option is the escape character of a
// pattern, the least similarity, or null.
func (c Column) Query(operator string, operand, option value.Value) *Query {
	if operand.IsNull() {
		return Or()
	}
	return schemes[c.Scheme].query(c, operator, operand, option)
}

// having selects the rows with a term.
func (c Column) having(term string) *Query { return &Query{index: c.Index, prefix: c.token(term)} }

// havingPrefix selects the rows with a term that begins with a prefix.
func (c Column) havingPrefix(prefix string) *Query {
	return &Query{index: c.Index, prefix: c.tokenPrefix(prefix)}
}

// between selects the rows with a term from first up to the terms that begin with last. All of these must begin with prefix.
func (c Column) between(prefix, first, last string) *Query {
	return &Query{index: c.Index, prefix: c.tokenPrefix(prefix), bounds: &bounds{c.tokenPrefix(first), c.tokenPrefix(last), c.Scheme != JSONPaths}}
}

// eachElement returns a query for each element of an array that is not null, or for a value that is no array.
func eachElement(v value.Value, query func(value.Value) *Query) (list []*Query) {
	if v.Kind() != value.Array {
		return []*Query{query(v)}
	}
	for _, e := range v.AllElements() {
		if !e.IsNull() {
			list = append(list, query(e))
		}
	}
	return list
}
