package mirror

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// storedApart replaces a column with a large value that a load cannot read, so that scans do not load the group again.
var storedApart = new(batch.Packed)

// readLargeValues replaces the references in the rows of a group by their values, and ends the group early if these fill it. It returns
// the columns that still have references.
func (l *loader) readLargeValues(r *mvcc.Reader, g *group, rows decodedRows) (unread []int) {
	bytes, lastRow := 0, 0
	for _, at := range rows.references {
		if at.row > lastRow && bytes >= shortcut.Mirror.LimitBytes(groupBytes) {
			g.rows, g.span.End = at.row, rows.keys[at.row]
			break
		}
		lastRow = at.row
		column, text := l.decoder.columns[at.place], &rows.Columns[at.place].Texts[at.row]
		if slices.Contains(unread, column) {
			continue
		}
		if slices.Contains(l.withLarge, column) && readLargeValue(r, rows.keys[at.row], text) {
			bytes += len(*text)
		} else {
			unread = append(unread, column)
		}
	}
	g.storedBytes += bytes
	return unread
}

// readLargeValue replaces a reference by its value, if the shard has that and a row could have held it.
func readLargeValue(r *mvcc.Reader, key string, text *string) bool {
	large, err := row.ParseLarge(*text)
	if err != nil || large.Bytes > catalog.MaxRowBytes {
		return false
	}
	piece, _, err := r.Get(catalog.PieceKey(key, &large, 0), hlc.Max, 0) // pieces never change
	*text = string(piece.Value)
	return err == nil && large.Matches(*text)
}
