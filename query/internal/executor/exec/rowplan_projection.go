package exec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Projection is the columns of a row that a plan uses.
type Projection = interface {
	// Same reports whether two versions of the row at a key have identical values in these columns.
	Same(key string, a, b []byte) bool
}

// Same implements Projection. It compares encodings, because equal values such as 1.0 and 1.00 can be told apart.
func (f *rowFetch) Same(key string, a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, y := f.project(key, a), f.project(key, b)
	return x != nil && y != nil && bytes.Equal(x, y)
}

// project encodes a row with nulls in the columns that are not needed. It returns nil if the row is malformed. Large values are immutable, so their
// references stand for them.
func (f *rowFetch) project(key string, data []byte) []byte {
	all, needed := make([]value.Value, len(f.table.Columns)), make([]value.Value, len(f.table.Columns))
	err := f.table.Decode(key, string(data), all)
	large, hasLarge := errors.AsType[*catalog.LargeError](err)
	if err != nil && !hasLarge {
		return nil
	}
	var references []byte // their columns, since a short value can have the same bytes
	for _, i := range f.needed {
		needed[i] = all[i]
		if hasLarge && slices.Contains(large.Places, i) {
			references = binary.AppendUvarint(references, uint64(i))
		}
	}
	return append(f.table.AppendRow([]byte{}, needed), references...)
}
