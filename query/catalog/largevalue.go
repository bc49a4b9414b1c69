package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Large values are stored out of line, like PostgreSQL's TOAST: in pieces under keys of the same table and bucket, so that splits and
// DROP TABLE include them. The row has references to them. The transaction that writes or deletes the row also writes or deletes its
// pieces. Pieces are immutable: an UPDATE that does not change a value keeps them.
//
// The pieces are attachments of the row, and so in its shard: see mvcc.IsAttachment. If they were written before format 5, or the row's
// key is too long for that, they follow the indexes of the bucket. That can be another shard, so only very long rows have such pieces.
const (
	// MaxRowBytes is the total length of a row's values above which the longest ones are stored out of line even if they cannot be
	// attached.
	MaxRowBytes = 256 << 10
	// minOutOfLineBytes is the length from which a value is attached. It must not be raised: deleting a row with only shorter values
	// does not look for pieces.
	minOutOfLineBytes = 2 << 10
	// PieceBytes is the length of all pieces of a value but the last.
	PieceBytes = 1 << 20
	// largeValueIndex is the index number in the keys of pieces. No index has it. Exclusion keys share it: see exclusionIndex.
	largeValueIndex = 1<<16 - 1
)

// isLarge reports whether a value is long enough to be stored out of line.
func isLarge(v *value.Value) bool {
	return len(v.Text()) >= shortcut.Attachments.LimitBytes(minOutOfLineBytes) && v.Kind().Layout() == value.LayoutTexts
}

// AttachedColumns returns the columns of a row that are stored as attachments.
func (t *Table) AttachedColumns(values []value.Value) (list []int) {
	for i := range t.storedValues(values) {
		if isLarge(&values[i]) && !t.isDecodableFromKey(i) {
			list = append(list, i)
		}
	}
	return list
}

// LargeColumns returns the columns of a row that are stored out of line if it can have no attachments, the longest first.
func (t *Table) LargeColumns(values []value.Value) (list []int) {
	values = t.storedValues(values)
	size := 0
	for _, v := range values {
		size += len(v.Text())
	}
	if size <= MaxRowBytes {
		return nil
	}
	list = t.AttachedColumns(values)
	slices.SortStableFunc(list, func(a, b int) int { return len(values[b].Text()) - len(values[a].Text()) })
	for i, c := range list {
		if size <= MaxRowBytes {
			return list[:i]
		}
		size -= len(values[c].Text())
	}
	return list
}

// HadLarge reports whether stored rows can have out-of-line values in dropped columns.
func (t *Table) HadLarge() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool {
		k := c.Type.Kind
		short := k == value.UUID || k == value.Inet || k == value.CIDR
		return c.Dropped() && (k.Bytes() && !short || k == value.Numeric)
	})
}

// AppendLarge appends the encoding of a row like AppendRow. For the columns in large it stores the reference in place
// of the value.
func (t *Table) AppendLarge(b []byte, values []value.Value, large map[int]row.Large) []byte {
	var buffer [32]int // most rows have no more columns, and need no allocation
	stored := buffer[:0]
	n := len(t.Columns)
	if t.storedColumns > 0 {
		n = t.storedColumns
	}
	for i := range n {
		if !t.isDecodableFromKey(i) {
			stored = append(stored, i)
		}
	}
	return row.AppendColumns(b, values, stored, large)
}

// PieceKey returns the key of a piece of a large value, for the row at rowKey.
func PieceKey(rowKey string, l *row.Large, piece int) string {
	if l.Attached {
		return mvcc.AttachmentKey(rowKey, l.ID, piece)
	}
	b := append(make([]byte, 0, prefixBytes+len(l.ID)+4), rowKey[:prefixBytes-2]...)
	b = append(binary.BigEndian.AppendUint16(b, largeValueIndex), l.ID[:]...)
	return string(binary.BigEndian.AppendUint32(b, uint32(piece)))
}

// Pieces returns the number of pieces of a large value.
func Pieces(l *row.Large) int { return int((l.Bytes + PieceBytes - 1) / PieceBytes) }

// ReadLarge returns a large value of the row at rowKey. get returns a copy of a piece, which ReadLarge keeps.
func ReadLarge(rowKey string, l row.Large, get func(key string) (piece []byte, found bool, err error)) (string, error) {
	var b []byte
	for i := range Pieces(&l) {
		piece, found, err := get(PieceKey(rowKey, &l, i))
		if err != nil {
			return "", err
		}
		if !found {
			break
		}
		if i == 0 {
			b = slices.Grow(piece, max(0, int(l.Bytes)-len(piece)))
		} else {
			b = append(b, piece...)
		}
	}
	if text := unsafe.String(unsafe.SliceData(b), len(b)); l.Matches(text) {
		return text, nil
	}
	return "", sqlstate.New(sqlstate.DataCorrupted, "value of %d bytes is corrupt: %d bytes were found", l.Bytes, len(b))
}

// EndOfKeyKind returns the end of the key range after key that has only keys of the same kind: rows and index
// entries of one table, or pieces of large values.
func EndOfKeyKind(key string) (end string, pieces bool) {
	if len(key) < prefixBytes {
		return key + "\x00", false
	}
	end = string(binary.BigEndian.AppendUint16([]byte(key[:prefixBytes-2]), largeValueIndex))
	if key < end {
		return end, false
	}
	return end + strings.Repeat("\xff", 21), true // after any ID and number
}

// A LargeError says that a row was decoded except for some large values. Their columns have references for
// row.ParseLarge.
type LargeError struct {
	// Places are the positions of the columns: in the values, or in the vectors of a Decoder.
	Places []int
}

func (e *LargeError) Error() string {
	return fmt.Sprintf("catalog: %d values are in pieces", len(e.Places))
}

// largeError returns a LargeError if requested columns of the row have references, nil otherwise.
func (d *Decoder) largeError(r *row.Reader) error {
	var places []int
	for _, i := range r.Large() {
		if to := d.storedFields[i].vector; to >= 0 {
			places = append(places, to)
		}
	}
	if places == nil {
		return nil
	}
	return &LargeError{places}
}

// Resolve replaces the references at index i of the vectors by the values, which read returns.
func (e *LargeError) Resolve(into []*batch.Vector, i int, read func(row.Large) (string, error)) error {
	for _, p := range e.Places {
		l, err := row.ParseLarge(into[p].Texts[i])
		if err == nil {
			into[p].Texts[i], err = read(l)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
