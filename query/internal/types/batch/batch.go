package batch

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Batch has rows in columnar form, with an optional selection vector.
type Batch struct {
	// Rows is the length of the columns.
	Rows int
	// Pick is the selection vector: if Some is set, the batch has only the rows with these indexes, which ascend.
	Some    bool
	Pick    []int32
	Columns []*Vector
}

// all is the selection vector of all rows of a full batch.
var all = func() (list [Size]int32) {
	for i := range list {
		list[i] = int32(i)
	}
	return list
}()

// All returns the numbers from 0 to n-1. The caller must not change them.
func All(n int) []int32 {
	if n <= Size {
		return all[:n]
	}
	list := make([]int32, n)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}

// SelectedRows returns the indexes of the selected rows.
func (b *Batch) SelectedRows() []int32 {
	if b.Some {
		return b.Pick
	}
	return All(b.Rows)
}

// Len returns the number of selected rows.
func (b *Batch) Len() int {
	if b.Some {
		return len(b.Pick)
	}
	return b.Rows
}

// AppendValues converts each selected row to a slice of values, and appends these to rows.
func (b *Batch) AppendValues(rows [][]value.Value) [][]value.Value {
	buffer := make([]value.Value, b.Len()*len(b.Columns))
	rows = slices.Grow(rows, b.Len())
	for _, i := range b.SelectedRows() {
		row := buffer[:len(b.Columns):len(b.Columns)]
		buffer = buffer[len(b.Columns):]
		for c, v := range b.Columns {
			row[c] = v.Value(int(i))
		}
		rows = append(rows, row)
	}
	return rows
}
