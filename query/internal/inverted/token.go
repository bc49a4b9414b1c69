package inverted

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/textsearch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxTermBytes is how much of a term a token keeps. A hash of the whole term replaces the rest.
const maxTermBytes = 64

// The first byte of a term of a jsonb.
const (
	keyTerm  = 'k' // then a string for which the operator ? is true
	pathTerm = 'p' // then the hash of the keys that lead to a scalar, and the scalar
)

// A Column is a column or an expression in the key of an index.
type Column struct {
	// Index is the ID of the index, and Position that of the column in its key.
	Index    uint16
	Position int
	// PathsOnly says that the operator class is jsonb_path_ops, which has no tokens for ?, ?| and ?&.
	PathsOnly bool
}

// token encodes a term of the column: its position and the term, both as package row encodes keys.
func (c Column) token(term string) string {
	if len(term) > maxTermBytes {
		term = string(binary.BigEndian.AppendUint64([]byte(term[:maxTermBytes]), xxhash.Sum64String(term)))
	}
	var buffer [2 * maxTermBytes]byte
	return string(row.AppendKey(row.AppendKey(buffer[:0], value.NewInt(value.Int4, int64(c.Position))), value.NewBytes(term)))
}

// tokenPrefix returns the common prefix of the tokens of all terms that begin with prefix.
func (c Column) tokenPrefix(prefix string) string {
	const terminatorBytes = 2 // of a text in a key
	token := c.token(prefix[:min(len(prefix), maxTermBytes)])
	return token[:len(token)-terminatorBytes]
}

// primaryKeyOf returns the part of an entry after its token.
func primaryKeyOf(entry string) (key string, err error) {
	if _, key, err = row.DecodeKey(entry, value.Int4); err == nil {
		_, key, err = row.DecodeKey(key, value.Bytea)
	}
	return key, err
}

// AppendTokens appends the tokens of an array, a jsonb or a tsvector. A token can occur several times. Null has none.
func (c Column) AppendTokens(list []string, v value.Value) []string {
	add := func(term string) { list = append(list, c.token(term)) }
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
	return list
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
