package query

import (
	"context"
	"iter"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A tablePosition is a position in a scan of all rows of a table, whose batches can be read by different transactions.
// The zero value is the first row.
type tablePosition struct {
	bucket int
	from   string // first key that remains in the bucket, empty for the whole bucket
}

// isDone reports whether there are no rows left.
func (w tablePosition) isDone(t *catalog.Table) bool { return w.bucket == t.Group.Buckets }

// readBatch returns up to limit rows of one bucket, and the position after them. It can return none before the end.
func (w tablePosition) readBatch(ctx context.Context, tx *txn.Tx, t *catalog.Table, limit int) ([]txn.Row, tablePosition, error) {
	start, end := t.Span(w.bucket)
	rows, next, err := tx.ScanPage(ctx, max(start, w.from), end, limit)
	if next != "" {
		return rows, tablePosition{w.bucket, next}, err
	}
	return rows, tablePosition{bucket: w.bucket + 1}, err
}

// A batchSize is the number of rows to read at a time, so that a batch takes about batchBytes in memory. It adapts to the
// row size of the previous batch. The zero value is ready to use.
type batchSize int

const (
	firstBatch = 500
	batchBytes = 4 << 20
)

// rows returns the number of rows for the next batch.
func (p *batchSize) rows() int {
	if *p == 0 {
		*p = firstBatch
	}
	return int(*p)
}

// adapt adjusts the size after a batch of that many rows and bytes. It at most doubles, up to most.
func (p *batchSize) adapt(rows, bytes, most int) {
	if rows > 0 {
		*p = batchSize(max(1, min(2*p.rows(), most, batchBytes*rows/max(1, bytes))))
	}
}

// rowMemoryBytes estimates the memory of a row's values.
func rowMemoryBytes(row []value.Value) (n int) {
	for _, v := range row {
		n += 8 + len(v.Text())
	}
	return n
}

// storedBytes returns the size of stored rows.
func storedBytes(rows []txn.Row) (bytes int) {
	for _, r := range rows {
		bytes += len(r.Key) + len(r.Value)
	}
	return bytes
}

// scanTable returns all rows of a table that a transaction sees, in batches. An error ends the sequence.
func scanTable(ctx context.Context, tx *txn.Tx, t *catalog.Table) iter.Seq2[[]txn.Row, error] {
	return func(yield func([]txn.Row, error) bool) {
		var size batchSize
		for at := (tablePosition{}); !at.isDone(t); {
			rows, next, err := at.readBatch(ctx, tx, t, size.rows())
			if !yield(rows, err) || err != nil {
				return
			}
			size.adapt(len(rows), storedBytes(rows), rowsPerWrite)
			at = next
		}
	}
}
