package row

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Large is a reference to a text or bytea that is stored outside of its row, in pieces.
type Large struct {
	// ID identifies the pieces.
	ID [16]byte
	// Bytes is the length of the value, Sum its CRC-32C.
	Bytes uint64
	Sum   uint32
	// Attached says that the pieces are attachments of the row. Otherwise they follow the indexes of its bucket.
	Attached bool
}

// largeMark replaces the length of a text. Versions of the program that do not support Large report such a row as
// malformed.
const largeMark = 1 << 40

// attachedMark replaces the high half of the length if Attached. Package mvcc finds references by it.
const attachedMark = "\xf7ATT"

const largeBytes = 16 + 8 + 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// NewLarge returns a reference to a value.
func NewLarge(id [16]byte, text string) Large {
	return Large{ID: id, Bytes: uint64(len(text)), Sum: checksum(text)}
}

// Matches reports whether a text has the length and checksum of the stored value.
func (l *Large) Matches(text string) bool {
	return uint64(len(text)) == l.Bytes && checksum(text) == l.Sum
}

// checksum returns the CRC-32C of text.
func checksum(text string) uint32 {
	return crc32.Checksum(unsafe.Slice(unsafe.StringData(text), len(text)), castagnoli)
}

// append appends the reference as a row stores it: largeMark, then ID, length and checksum.
func (l *Large) append(b []byte) []byte {
	b = append(binary.AppendUvarint(b, largeMark), l.ID[:]...)
	b = binary.LittleEndian.AppendUint64(b, l.Bytes)
	if l.Attached {
		copy(b[len(b)-len(attachedMark):], attachedMark)
	}
	return binary.LittleEndian.AppendUint32(b, l.Sum)
}

// IsAttached reports whether s has the form of a reference that is Attached.
func IsAttached(s string) bool { return len(s) == largeBytes && s[20:24] == attachedMark }

// ParseLarge decodes a reference, which a Reader returns for the values in Reader.Large.
func ParseLarge(s string) (l Large, err error) {
	if len(s) != largeBytes {
		return l, ErrMalformed
	}
	copy(l.ID[:], s)
	l.Bytes = binary.LittleEndian.Uint64([]byte(s[16:]))
	l.Sum = binary.LittleEndian.Uint32([]byte(s[24:]))
	l.Attached = IsAttached(s)
	if l.Attached {
		l.Bytes &= math.MaxUint32
	}
	if l.Bytes > math.MaxInt32 {
		return l, ErrMalformed
	}
	return l, nil
}

// AppendLarge is Append with references in place of some values, by column index.
func AppendLarge(b []byte, values []value.Value, large map[int]Large) []byte {
	b, start := appendHeader(b, len(values))
	for i := range values {
		b = appendColumn(b, start, i, &values[i], large, i)
	}
	return b
}

// AppendColumns is AppendLarge for some of the values. columns and the keys of large are indexes in values.
func AppendColumns(b []byte, values []value.Value, columns []int, large map[int]Large) []byte {
	b, start := appendHeader(b, len(columns))
	for i, c := range columns {
		b = appendColumn(b, start, i, &values[c], large, c)
	}
	return b
}

// appendColumn appends the i-th value of a row whose bitmap of nulls begins at start, or the reference that large has for column.
func appendColumn(b []byte, start, i int, v *value.Value, large map[int]Large, column int) []byte {
	if v.IsNull() {
		b[start+i/8] |= 1 << (i % 8)
		return b
	}
	if len(large) > 0 {
		if l, is := large[column]; is {
			return l.append(b)
		}
	}
	return appendValue(b, v)
}

// appendHeader encodes the number of values, and reserves space for the bitmap of nulls.
func appendHeader(b []byte, values int) (_ []byte, start int) {
	b = binary.AppendUvarint(b, uint64(values))
	start = len(b)
	for range (values + 7) / 8 {
		b = append(b, 0)
	}
	return b, start
}

// Large returns the indexes of the values read so far that are references to large values: see ParseLarge.
func (r *Reader) Large() []int { return r.large }
