package mirror

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A rowDecoder decodes some columns of stored rows, for groups and for their deltas.
type rowDecoder struct {
	*catalog.BatchDecoder
	columns []int // sorted
}

func newRowDecoder(t *catalog.Table, columns []int) *rowDecoder {
	return &rowDecoder{t.BatchDecoderOf(columns), columns}
}

// decodedRows are valid until their decoder gets another row.
type decodedRows struct {
	*batch.Batch
	keys       []string
	references []reference // by row
}

// A reference is where a batch has a reference in place of a large value.
type reference struct{ row, place int }

// decode returns the rows that were added.
func (d *rowDecoder) decode() (rows decodedRows, err error) {
	rows.Batch, rows.keys, err = d.Decode(func(e *catalog.LargeError, _ []*batch.Vector, row int) error {
		for _, place := range e.Places {
			rows.references = append(rows.references, reference{row, place})
		}
		return nil
	})
	return rows, err
}

func allColumns(t *catalog.Table) []int {
	all := make([]int, len(t.Columns))
	for i := range all {
		all[i] = i
	}
	return all
}
