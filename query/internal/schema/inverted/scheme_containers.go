package inverted

import (
	"context"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonpath"
	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// The first byte of a term of a jsonb.
const (
	keyTerm  = 'k' // then a string for which the operator ? is true
	pathTerm = 'p' // then the hash of the keys that lead to a scalar, and the scalar
)

var containers = scheme{
	terms: func(c Column, v value.Value, add func(string)) {
		switch v.Kind() {
		case value.Array:
			elementTerms(v, add)
		case value.TSVector:
			for word := range textsearch.Vector(v.Text()).Words() {
				add(word)
			}
		case value.JSONB:
			pathTerms(v.Document(), 0, add)
			if !c.PathsOnly {
				keyTerms(v.Document(), add)
			}
		}
	},
	operators: map[string][2]string{
		"@>": {"@>", ""}, "<@": {"", "@>"}, "&&": {"&&", "&&"}, "@@": {"@@", "@@"}, "?": {"?", ""}, "?|": {"?|", ""}, "?&": {"?&", ""},
		"jsonb_contains": {"@>", ""}, "jsonb_contained": {"", "@>"}, "jsonb_exists": {"?", ""}, "jsonb_exists_any": {"?|", ""}, "jsonb_exists_all": {"?&", ""},
	},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		var leaves []*Query
		add := func(term string) { leaves = append(leaves, c.having(term)) }
		switch {
		case operator == "@@":
			return c.textQuery(operand.Text())
		case operator[0] == '?':
			leaves = eachElement(operand, c.havingKey)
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
	},
}

// TestsContainer reports whether a function looks for a part of an array, a jsonb or a tsvector.
func TestsContainer(function string) bool { return containers.operators[function] != [2]string{} }

func (c Column) havingKey(key value.Value) *Query { return c.having(termOfKey(key.Text())) }

// textQuery returns the query for a tsquery. It leaves negations, weights and positions to the recheck.
func (c Column) textQuery(text string) *Query {
	q, err := textsearch.ParseQuery(text)
	if err != nil {
		return nil // the recheck reports it
	}
	return textsearch.RequiredWords(q, And, Or, func(word string, isPrefix bool) *Query {
		if isPrefix {
			return c.havingPrefix(word)
		}
		return c.having(word)
	})
}

// elementTerms calls add for each element of an array that is not null. Equal elements, such as 1.0 and 1.00, have the same term.
func elementTerms(array value.Value, add func(term string)) {
	var b []byte
	for _, e := range array.AllElements() {
		if !e.IsNull() {
			b = row.AppendKey(b[:0], e)
			add(string(b))
		}
	}
}

// pathTerms calls add for each scalar of a document, at any depth. path is the hash of the keys that lead to d. Arrays are not part
// of a path, because @> ignores the positions of elements.
func pathTerms(d jsonb.Doc, path uint64, add func(term string)) {
	var buffer [maxTermBytes]byte
	prefix := binary.BigEndian.AppendUint64(append(buffer[:0], pathTerm), path)
	if !d.IsContainer() {
		add(string(d.AppendKey(prefix)))
	}
	for i := range d.Len() {
		below := path
		if d.Type() == jsonb.Object {
			below = xxhash.Sum64(append(prefix, d.Key(i)...))
		}
		pathTerms(d.Value(i), below, add)
	}
}

// keyTerms calls add for each string for which the operator ? is true.
func keyTerms(d jsonb.Doc, add func(term string)) {
	if d.Type() == jsonb.String {
		add(termOfKey(d.Text()))
	}
	for i := range d.Len() {
		if d.Type() == jsonb.Object {
			add(termOfKey(d.Key(i)))
		} else if e := d.Value(i); e.Type() == jsonb.String {
			add(termOfKey(e.Text()))
		}
	}
}

func termOfKey(key string) string { return string(keyTerm) + key }

var jsonPaths = scheme{
	operators: map[string][2]string{"@?": {"@?", ""}, "@@": {"@@", ""}},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		path, err := jsonpath.Parse(new(interrupt.NewPoller(context.Background())), operand.Text())
		if err != nil {
			return nil // the recheck reports it
		}
		return jsonpath.Requirements[*Query]{And: And, Or: Or, Scalar: c.havingScalar}.Of(path, operator == "@@")
	},
}

// havingScalar selects the documents in which some keys lead to a scalar that passes a comparison.
func (c Column) havingScalar(keys []string, comparison string, operand jsonb.Doc) *Query {
	prefix := binary.BigEndian.AppendUint64([]byte{pathTerm}, 0)
	for _, key := range keys {
		prefix = binary.BigEndian.AppendUint64([]byte{pathTerm}, xxhash.Sum64(append(prefix, key...)))
	}
	return c.comparing(string(prefix), comparison, string(operand.AppendKey(prefix)))
}
