package catalog

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Transcoder converts stored rows for a new primary key. It decodes only the columns of keys, and copies the bytes of the others.
// It is for one goroutine.
type Transcoder struct {
	columns []transcodedColumn
	stored  int // columns in a stored row of the old table
	encoded []string
}

// A transcodedColumn says what a Transcoder does with a column.
type transcodedColumn struct {
	kind    value.Kind
	read    bool // the old row stores it
	dropped bool
	notNull bool
	decode  bool // the new key or an index has it
	write   bool // the new row stores it
}

// NewTranscoder returns a transcoder from a table without a primary key to the same table with one. It returns nil for other tables, and if
// the new one has indexes whose entries are computed from whole rows.
func NewTranscoder(from, to *Table) *Transcoder {
	if to.Computes() || len(from.Columns) != len(to.Columns) {
		return nil
	}
	c := new(Transcoder)
	for i := range to.Columns {
		column := &to.Columns[i]
		t := transcodedColumn{
			kind: from.Columns[i].Type.Kind, read: !from.isDecodableFromKey(i), dropped: column.Dropped(), write: !to.isDecodableFromKey(i),
			decode: slices.Contains(to.Key, i) || slices.ContainsFunc(to.Indexes, func(x Index) bool { return slices.Contains(x.Columns, i) }),
		}
		if t.notNull = column.NotNull && !t.dropped; t.read {
			c.stored++
		} else if !t.dropped {
			return nil // its value is in the old key
		}
		c.columns = append(c.columns, t)
	}
	return c
}

// Append appends the new form of the stored row data to b, and sets the values of the columns of the new key and of indexes. Those may
// share memory with data.
//
// It returns false for a row that must be decoded instead: one that is malformed, is older than a column, may have large values, or has
// a null that the new table forbids.
func (c *Transcoder) Append(b []byte, data string, values []value.Value) (_ []byte, ok bool) {
	r, err := row.Read(data, c.stored)
	if err != nil || len(data) > MaxRowBytes/2 {
		return b, false
	}
	c.encoded = c.encoded[:0]
	for i := range c.columns {
		column, encoded := &c.columns[i], ""
		if column.read {
			if !r.Has() {
				return b, false
			}
			if column.decode {
				peek := r
				values[i] = peek.Next(column.kind)
			}
			if encoded = r.NextEncoded(column.kind); column.dropped {
				encoded = ""
			}
		}
		if column.notNull && encoded == "" {
			return b, false
		}
		if column.write {
			c.encoded = append(c.encoded, encoded)
		}
	}
	if r.End() != nil || len(r.Large()) > 0 {
		return b, false
	}
	return row.AppendEncoded(b, c.encoded), true
}
