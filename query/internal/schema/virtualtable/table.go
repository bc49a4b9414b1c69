package virtualtable

import (
	"cmp"
	"context"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Table is a system relation in one version of a schema.
type Table interface {
	// IsKey reports whether a lookup can have keys of a class for a column.
	IsKey(column int, class KeyClass) bool
	// TypicalRows guesses the number of rows. To count them would cost as much as a scan.
	TypicalRows() float64
	// Rows computes all rows without a cache or an index, for package naive.
	Rows() [][]value.Value
	// Open returns a reader, whose rows stay cached at least as long as the caller keeps it.
	Open() Reader
}

// A Reader reads a Table. Its results are read-only.
type Reader interface {
	// Scan returns all rows.
	Scan(ctx context.Context) ([]batch.Batch, error)
	// Lookup appends the rows that have one of the keys of each class, in the order of Scan. It returns false if a scan must find them.
	Lookup(rows []Row, keys *Keys) ([]Row, bool)
	// Names returns at least the values of a key column that begin with a prefix. It returns false if only a scan can tell.
	Names(column int, prefix string) ([]string, bool)
}

// A KeyClass says what the values of a key column identify.
type KeyClass int

// The classes.
const (
	Object    KeyClass = iota // an object, or one in each namespace
	Namespace                 // the namespace of the row's object
	KeyClasses
)

// MaxKeys is the number of keys, and of objects, beyond which a lookup gives way to a scan. A scan of cached rows copies nothing.
const MaxKeys = 512

// Keys has a list for each class, sorted by Compare. An empty list restricts nothing.
type Keys [KeyClasses][]Key

// A Key is a value of a key column: an OID or a name.
type Key struct {
	Column int
	OID    int64
	Name   string
}

// KeyOf returns the key for an integer or a string.
func KeyOf(column int, v value.Value) Key {
	if v.Kind() == value.Text {
		return Key{Column: column, Name: v.Text()}
	}
	return Key{Column: column, OID: v.Int()}
}

// Compare orders keys by column, and then by value.
func Compare(a, b Key) int {
	switch {
	case a.Column != b.Column:
		return a.Column - b.Column
	case a.OID != b.OID:
		return cmp.Compare(a.OID, b.OID)
	}
	return strings.Compare(a.Name, b.Name)
}

// A Row is a position in a batch.
type Row struct {
	Batch *batch.Batch
	Index int
}

// Value returns the value of a column.
func (r Row) Value(column int) value.Value { return r.Batch.Columns[column].Value(r.Index) }
