package catalog

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A BatchDecoder collects stored rows of a table, and decodes them at once. That takes one allocation for a batch
// instead of one for each row. It is for one goroutine.
type BatchDecoder struct {
	table   *Table
	decoder *Decoder
	keys    []string
	ends    []int // of the rows in data
	data    []byte
	batch   batch.Batch
}

// BatchDecoder returns a decoder of all columns.
func (t *Table) BatchDecoder() *BatchDecoder {
	all := make([]int, len(t.Columns))
	for i := range all {
		all[i] = i
	}
	return t.BatchDecoderOf(all)
}

// BatchDecoderOf returns a decoder of some columns.
func (t *Table) BatchDecoderOf(columns []int) *BatchDecoder {
	d := &BatchDecoder{table: t, decoder: t.Decoder(columns)}
	for range columns {
		d.batch.Columns = append(d.batch.Columns, new(batch.Vector))
	}
	return d
}

// Add adds a row, and returns how many there are. It copies data.
func (d *BatchDecoder) Add(key string, data []byte) int {
	d.data = d.decoder.AppendTrimmed(d.data, data)
	d.keys, d.ends = append(d.keys, key), append(d.ends, len(d.data))
	return len(d.keys)
}

// Decode returns the rows that were added since its last call, and their keys. Both are valid until the next Add. It calls large for
// each row with large values, whose columns have references.
func (d *BatchDecoder) Decode(large func(e *LargeError, columns []*batch.Vector, row int) error) (*batch.Batch, []string, error) {
	keys, ends, data, from := d.keys, d.ends, string(d.data), 0
	d.keys, d.ends, d.data = d.keys[:0], d.ends[:0], d.data[:0]
	d.batch.Rows = len(keys)
	d.decoder.Begin(d.batch.Columns, len(keys))
	for i, key := range keys {
		if err := d.decoder.Decode(key, data[from:ends[i]], d.batch.Columns, i); err != nil {
			if e := (*LargeError)(nil); errors.As(err, &e) {
				err = large(e, d.batch.Columns, i)
			}
			if err != nil {
				return nil, nil, sqlstate.New(sqlstate.DataCorrupted, "row at %q of table %q: %w", key, d.table.Name, err)
			}
		}
		from = ends[i]
	}
	return &d.batch, keys, nil
}
