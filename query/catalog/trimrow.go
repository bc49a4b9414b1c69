package catalog

import (
	"encoding/binary"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/row"
)

// minTrimmedBytes is the size for each column from which parsing a row costs less than copying it.
const minTrimmedBytes = 32

// AppendTrimmed appends a stored row for a later Decode. In a long row it replaces the columns that d skips by nulls, so that a batch
// neither copies nor keeps them.
func (d *Decoder) AppendTrimmed(b, data []byte) []byte {
	if !d.skipsStrings || len(data) < minTrimmedBytes*(len(d.storedFields)+1) {
		return append(b, data...)
	}
	r, err := row.Read(unsafe.String(unsafe.SliceData(data), len(data)), len(d.storedFields))
	columns, size := binary.Uvarint(data)
	if err != nil || size <= 0 {
		return append(b, data...) // Decode reports it
	}
	nulls := len(b) + size
	trimmed := append(b, data[:size+(int(columns)+7)/8]...)
	for i := range int(columns) {
		f := &d.storedFields[i]
		encoded := r.NextEncoded(f.kind)
		if f.vector >= 0 {
			trimmed = append(trimmed, encoded...)
		} else {
			trimmed[nulls+i/8] |= 1 << (i % 8)
		}
	}
	if r.End() != nil {
		return append(b, data...)
	}
	return trimmed
}
