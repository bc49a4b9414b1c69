package inverted

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxTermBytes is how much of a term a token keeps. A hash of the whole term replaces the rest.
const maxTermBytes = 64

// A Column is a column or an expression in the key of an index.
type Column struct {
	// Index is the ID of the index, and Position that of the column in its key.
	Index    uint16
	Position int
	// PathsOnly says that the operator class is jsonb_path_ops, which has no tokens for ?, ?| and ?&.
	PathsOnly bool
	Scheme    Scheme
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
