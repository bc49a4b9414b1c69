package value

import "github.com/phantomdb/phantomdb/query/internal/textsearch"

// The bytes of a tsvector are those of a textsearch.Vector. Those of a tsquery are its text, as it is written to clients.

// parseTextSearch parses a tsvector or a tsquery, as k says.
func parseTextSearch(text string, k Kind) (Value, error) {
	if _, err := checkedText(text); err != nil {
		return Value{}, err
	}
	if k == TSVector {
		v, err := textsearch.ParseVector(text)
		return Value{kind: k, s: string(v)}, err
	}
	q, err := textsearch.ParseQuery(text)
	return Value{kind: k, s: q.String()}, err
}
